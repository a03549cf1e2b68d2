"""A poll reads the platform from the node's attestation report, but only on request."""

import pytest

from ccf_operator.api.node_status import NodePlatform
from ccf_operator.ccf.http import NodeConnection
from ccf_operator.ccf.node_client import ask
from support.recorded_node import serve

STATE = b'{"node_id":"%s","state":"%s","last_signed_seqno":0,"startup_seqno":0}'


async def poll(tmp_path, report, state=b"PartOfNetwork", **options):
    def answer(path, own):
        return report if path == "/node/quotes/self" else (200, STATE % (own.encode(), state))

    async with serve(tmp_path, answer) as served:
        answers = await ask("127.0.0.1", served.port, expected_node_id=None, timeout=20, **options)
        return answers, b"/node/quotes/self" in served.received


@pytest.mark.parametrize(
    ("report", "platform"),
    [
        ((200, b'{"format":"Insecure_Virtual"}'), NodePlatform.VIRTUAL),
        ((200, b'{"format":"AMD_SEV_SNP_v1"}'), NodePlatform.SEV_SNP),
        ((200, b'{"format":"OE_SGX_v1"}'), NodePlatform.OTHER),
        ((200, b'{"format":"AMD_SEV_SNP_v2"}'), NodePlatform.OTHER),
        ((200, b'{"format":2}'), None),
        ((200, b"<html>"), None),
        ((404, b'{"format":"AMD_SEV_SNP_v1"}'), None),
    ],
)
async def test_platform_is_derived_from_the_report_format(tmp_path, report, platform):
    answers, was_requested = await poll(tmp_path, report, with_platform=True)
    assert (answers.platform, was_requested) == (platform, True)
    assert "quotes" not in answers.problem


@pytest.mark.parametrize("options", [{}, {"state": b"Pending", "with_platform": True}])
async def test_report_is_not_requested_by_default_or_from_a_pending_node(tmp_path, options):
    answers, was_requested = await poll(tmp_path, (200, b'{"format":"Insecure_Virtual"}'), **options)
    assert (answers.platform, was_requested) == (None, False)


async def test_a_timeout_is_reported_for_the_path_of_the_report(tmp_path, monkeypatch):
    get = NodeConnection.get

    async def get_or_time_out(connection, path):
        if path == "/node/quotes/self":
            raise TimeoutError
        return await get(connection, path)

    monkeypatch.setattr(NodeConnection, "get", get_or_time_out)
    answers, _ = await poll(tmp_path, None, with_platform=True)
    assert answers.unusable[-1].endpoint == "GET /node/quotes/self"

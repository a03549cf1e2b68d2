import pytest

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.service_status import LedgerVersions
from ccf_operator.api.status import CCFStatus
from ccf_operator.domain.presentation.image_summary import add_image_refusal, summarize_ccf
from ccf_operator.domain.presentation.message import Message
from support.domain.given import START, context, record, service, spec, status

ENDED = record("c", image="old", ccf_version="ccf-6.0.28", ended={"evidence": "ContainerTerminated", "at": START})


@pytest.mark.parametrize(
    ("nodes", "of_image", "expected"),
    [
        ([record("a", ccf_version="ccf-7.0.10"), record("b", ccf_version="ccf-7.0.9"), ENDED], "7.0.22", "7.0.9"),
        ([record("a"), ENDED], "7.0.22", "7.0.22"),
        ([], None, None),
    ],
)
def test_the_version_is_the_oldest_that_runs_or_else_that_of_the_image(
    nodes: list[NodeRecord], of_image: str | None, expected: str | None
) -> None:
    found = summarize_ccf(context(status(*nodes), spec=spec(ccfVersion=of_image)))
    assert found == (CCFStatus(version=expected) if expected is not None else None)


def refusal_of_newest(running: str, **fields: object) -> str:
    """Return what the status says about CCF 7.0.34 in a network that started with CCF 6 and has no known snapshot."""
    written = LedgerVersions(oldest="6.0.28", newest=running, running=running)
    known = status(record("a", image="old", ccf_version=running), service=service(versions=written))
    return str(add_image_refusal(context(known, spec=spec(image="new", ccfVersion="7.0.34", **fields)), Message("")))


def test_direct_upgrade_from_6_names_only_the_release_that_reads_its_snapshots() -> None:
    text = refusal_of_newest("6.0.28")
    assert "an image with CCF 7.0.24." in text
    assert "later release" not in text


@pytest.mark.parametrize(("interval", "step"), [("1h", "trigger_snapshot"), ("0s", "spec.storage.scrubInterval")])
def test_wait_for_a_snapshot_names_a_step_that_ends_it(interval: str, step: str) -> None:
    assert step in refusal_of_newest("7.0.24", storage={"scrubInterval": interval})

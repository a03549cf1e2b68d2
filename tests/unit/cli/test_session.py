import httpx
import pytest

from ccf_operator.ccf.governance.gov_api import GovernanceClient
from ccf_operator.ccf.governance.messages import Message
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.sessions.service import Expected
from ccf_operator.model.identity import key_fingerprint
from support.cli import phases
from support.cli.phases import observe
from support.consortium.members import generate_operator_member
from unit.cli.sessions import cluster_session

SERVICE = generate_operator_member("service").certificate_pem


async def failure_of_message(status: int, code: str, text: str) -> Failure:
    """Return the plugin's failure if CCF answers a signed message with this error."""
    answer = httpx.Response(status, json={"error": {"code": code, "message": text}})
    client = GovernanceClient("node:8080", SERVICE, transport=httpx.MockTransport(lambda _: answer))
    expected = Expected(SERVICE, key_fingerprint(SERVICE))
    session = cluster_session(observe(phases.awaiting_members()).network, expected, client=client)
    with pytest.raises(Failure) as failed:
        await session.send(Message("/gov/members/proposals/1/ballots/2:submit", b""))
    return failed.value


@pytest.mark.parametrize(
    ("status", "code", "exit_code"),
    [
        (504, "ForwardingTimeout", Exit.UNREACHABLE),
        (504, "InternalError", Exit.UNREACHABLE),
        (403, "AuthorizationFailed", Exit.REFUSED),
        (413, "RequestBodyTooLarge", Exit.REFUSED),
    ],
)
async def test_a_timeout_is_not_reported_as_a_refusal(status: int, code: str, exit_code: Exit, wording) -> None:
    failure = await failure_of_message(status, code, "no response was received")
    assert failure.code is exit_code
    assert str(failure) == wording
    assert ("maxBodySize" in failure.fix) == (status == 413)
    assert ("may also apply it later" in failure.fix) == (status == 504)


async def test_a_replayed_proposal_is_not_reported_as_having_no_effect() -> None:
    failure = await failure_of_message(400, "ProposalReplay", "already exists as proposal 1")
    assert failure.code is Exit.REFUSED
    assert "may have applied it" in failure.fix
    assert " proposals " in failure.fix.splitlines()[-1]

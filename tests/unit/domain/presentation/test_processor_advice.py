"""The advice for joiners that are refused for their CPU model or firmware outside a rollout."""

import pytest

from ccf_operator.api.status import JoinFailures, RefusedAttestation
from ccf_operator.domain.decide import decide
from ccf_operator.domain.observation import ProbeOutput
from support.domain.given import at, configuration, observation, pending, quorum, record, service, status, terminated
from unit.ccf.logged_attestation import CPUID, line

REFUSAL = """An error occurred while joining the network: 500 INTERNAL_SERVER_ERROR  \
'{"error":{"code":"InvalidQuote","message":"Unknown quote verification error"}}'"""


@pytest.mark.parametrize(("logged", "kind"), [(REFUSAL, "AllowCode"), ("", "FixNetwork")], ids=["refused", "silent"])
def test_running_joiner_gets_network_advice_unless_its_log_shows_a_refusal(logged, kind):
    joiner = record("j", started_at=at(0), unregistered_since=at(0), join_target="a", join_address="a:8080")
    unopened = service(opened_at=None, status="Opening")
    known = status(record("a", joined_at=at(0)), joiner, configuration=configuration("a"), service=unopened)
    answers = {**quorum("a", rows={"a": "Trusted"}, status="Opening"), "j": pending("j")}
    probes = {joiner.pod_uid: ProbeOutput(f"{line()}\n{logged}")}
    reported = decide(observation(known, after=60, answers=answers, probes=probes)).status
    assert reported.required_action.kind == kind
    assert (CPUID in reported.next_step) == ("CPU model" in reported.message) == bool(logged)


def test_members_are_asked_for_a_minimum_tcb_if_the_replacement_of_a_failed_node_was_refused():
    nodes = [record(name, joined_at=at(0), ended=terminated() if name == "c" else None) for name in "abc"]
    failures = JoinFailures(count=1, last_at=at(0), refused=RefusedAttestation.TCB)
    known = status(*nodes, configuration=configuration("a", "b", "c"), join_failures=failures)
    answers = {name: one for name, one in quorum("a", "b", "c").items() if name != "c"}
    assert "set_snp_minimum_tcb_version_hex" in decide(observation(known, answers=answers)).status.next_step

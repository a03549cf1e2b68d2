import json
import shlex

import pytest

from ccf_operator.api.node_status import StopReason
from ccf_operator.api.rollout_status import Revision, RolloutPhase, RolloutStatus
from ccf_operator.domain.decide import decide
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.effects import ReleasePod
from ccf_operator.domain.membership.joiner_state import count_failure
from ccf_operator.domain.nodes.records import pod_changes
from ccf_operator.domain.observation import ProbeOutput
from ccf_operator.domain.presentation.rollout_summary import advise_on_rollout
from ccf_operator.domain.rollout.host_data import application_file, with_attested_code
from ccf_operator.domain.spec_digests import pod_spec_digest
from support.domain.given import START, configuration, context, ended_container, pod, record, spec, status, terminated
from unit.ccf.logged_attestation import CPUID, HOST_DATA, MEASUREMENT, TCB, line


@pytest.mark.parametrize(
    ("command", "application"),
    [
        ("/app/bank --verbose", "/app/bank"),
        ("cchost --enclave-file /app/bank.so", "/app/bank.so"),
        ("cchost --enclave-file=/app/bank.so", "/app/bank.so"),
        ("cchost --enclave-file", "cchost"),
        ("/bin/sh -c /app/bank", None),
        ("/app/start.sh", None),
    ],
)
def test_application_file_is_the_executable_or_its_enclave_file(command: str, application: str | None) -> None:
    assert application_file(spec(command=command.split())) == application


def refused(why: str, output: ProbeOutput | None, after: float = 0) -> Draft:
    """Return a draft of a rollout in which the pod of a refused joiner still exists."""
    reported, wanted = f"InvalidQuote: {why}", spec(attestation={"snpEndorsementsFile": "/endorsements"})
    made = Revision(image="ccf:7", command=wanted.command)
    rollout = RolloutStatus(previous=made, to=made, total=3, phase=RolloutPhase.WAITING, started_at=START)
    ended = terminated().model_copy(update={"exit_code": 134, "message": reported})
    joiner = record("n", ended=ended, stop=StopReason.NOT_JOINED, spec_digest=pod_spec_digest(wanted))
    failures = count_failure(None, joiner, "it ended", START)
    known = status(record("a"), joiner, configuration=configuration("a"), join_failures=failures, rollout=rollout)
    pods, probes = {"n": pod("n", ccf=ended_container(134, message=reported))}, {"uid-n": output} if output else {}
    return context(known, spec=wanted, pods=pods, probes=probes, after=after)


def advice(ctx: Draft) -> tuple[str, str | None]:
    """Return the next step and its command."""
    step = advise_on_rollout(ctx)
    assert step is not None
    assert step.required is not None
    return step.next_step, step.required.command


@pytest.mark.parametrize(
    ("why", "action", "args"),
    [
        ("Quote host data is not authorised", "add_snp_host_data", {"host_data": HOST_DATA, "security_policy": ""}),
        ("Quote does not contain known enclave measurement", "add_snp_measurement", {"measurement": MEASUREMENT}),
        ("Quote CPUID is unknown", "set_snp_minimum_tcb_version_hex", {"cpuid": CPUID, "tcb_version": TCB}),
        ("Quote TCB version is too low", "set_snp_minimum_tcb_version_hex", {"cpuid": CPUID, "tcb_version": TCB}),
    ],
)
def test_suggested_proposal_contains_the_value_that_the_refused_node_logged(
    why: str, action: str, args: dict[str, str]
) -> None:
    ctx = refused(why, ProbeOutput(line()))
    ctx.status.join_failures = decide(ctx.observation).status.join_failures
    words, command = advice(ctx)
    assert action in words
    assert next(iter(args.values())) in words
    assert json.loads(shlex.split(command or "")[1]) == {"actions": [{"name": action, "args": args}]}


def test_refused_processor_is_found_in_the_log_if_the_termination_message_omits_it() -> None:
    ctx = refused("", ProbeOutput(f"{line()}\nInvalidQuote: Quote CPUID is unknown"))
    ctx.status.join_failures = with_attested_code(ctx)
    assert CPUID in advice(ctx)[0]


@pytest.mark.parametrize(
    ("logged", "action"),
    [
        ("Quote does not contain known enclave measurement", "add_snp_measurement"),
        ("UVM endorsements are not authorised", "add_snp_uvm_endorsement"),
        ("Quote host data is not authorised", "add_snp_host_data"),
    ],
)
def test_cause_of_a_refusal_is_taken_from_the_log_if_the_termination_message_omits_it(logged, action):
    ctx = refused("", ProbeOutput(f"InvalidQuote: {logged}"))
    ctx.status.join_failures = with_attested_code(ctx)
    assert action in advice(ctx)[0]


@pytest.mark.parametrize("why", ["", "Quote could not be verified"])
def test_no_proposal_is_advised_for_an_unknown_or_invalid_attestation(why):
    ctx = refused(why, ProbeOutput(line()))
    ctx.status.join_failures = with_attested_code(ctx)
    words, command = advice(ctx)
    assert "add_" not in words
    assert command is None


def test_advice_names_only_the_action_if_the_log_is_unreadable() -> None:
    ctx = refused("Quote host data is not authorised", ProbeOutput(problem="forbidden"))
    ctx.status.join_failures = with_attested_code(ctx)
    words, command = advice(ctx)
    assert "add_snp_host_data" in words
    assert command is None


@pytest.mark.parametrize(
    ("output", "after", "goes"),
    [(None, 9, False), (None, 10, True), (ProbeOutput(""), 0, True), (ProbeOutput(problem="forbidden"), 0, True)],
)
def test_pod_of_a_refused_joiner_is_kept_until_its_log_is_fetched_or_a_timeout_passes(
    output: ProbeOutput | None, after: int, goes: bool
) -> None:
    assert (ReleasePod("n", "uid-n") in pod_changes(refused("", output, after))) is goes

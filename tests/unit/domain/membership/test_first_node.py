from dataclasses import replace
from typing import Any

import pytest
from pydantic import Field

from ccf_operator.api.node_status import Command, Ended, NeverRan, NodeRecord, PodState, TerminationEvidence
from ccf_operator.api.service_status import ServiceStatus
from ccf_operator.api.spec import Storage
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.domain.default_durability import EffectiveSpec
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.membership.first_node import identified_service
from ccf_operator.domain.nodes.pod_progress import UNTIL_IT_RUNS
from ccf_operator.domain.observation import ClaimView, ContainerView
from ccf_operator.domain.steps.first_node import plan_first_node, retry_first_node
from support.domain.given import (
    NEW,
    OLD,
    answers,
    at,
    claim,
    config,
    context,
    inputs,
    machine,
    pod,
    quorum,
    record,
    spec,
    status,
    terminated,
)

ABC = [record("a", command=Command.START), record("b"), record("c")]
EMPTY = NetworkStatus()


def with_first_node(**observed: Any) -> Draft:
    ctx = context(EMPTY, **observed)
    plan_first_node(ctx)
    return ctx


def test_the_first_node_starts_a_service_on_a_new_volume() -> None:
    [first] = with_first_node().status.nodes
    assert (first.command, first.generation, first.name) == (Command.START, 0, "bank-0f1e2-0")


def starting(view_of_it: Any = None, **fields: Any) -> NetworkStatus:
    of = with_first_node().status.model_copy(deep=True)
    of.nodes[0] = of.nodes[0].model_copy(update={"pod_uid": "u", **fields})
    return of


def nodes_after_retry(of: NetworkStatus, **observed: Any) -> list[NodeRecord]:
    known: dict[str, Any] = {"pods": {}}
    ctx = context(of, **{**known, **observed})
    retry_first_node(ctx)
    return ctx.status.nodes


CORRECTED: dict[str, Any] = {"spec": spec(image="ccf:8")}
EXITED_WITH_ERROR = terminated().model_copy(update={"exit_code": 1})


@pytest.mark.parametrize(
    "changed",
    [
        CORRECTED,
        {"inputs": inputs().__class__(constitution=(("actions.js", "// corrected"),), members=inputs().members)},
        {"spec": spec(storage={"storageClassName": "another"})},
    ],
    ids=["the spec", "a file it refers to", "the storage"],
)
def test_failed_first_node_is_retried_once_for_each_change_of_its_inputs(changed: Any) -> None:
    failed = starting(ended=EXITED_WITH_ERROR)
    assert len(nodes_after_retry(failed)) == 1
    first, second = nodes_after_retry(failed, **changed)
    assert first.stop is not None
    assert second.volume != first.volume
    assert second.tries == 0
    again = failed.model_copy(update={"nodes": [first, second]})
    assert len(nodes_after_retry(again, **changed)) == 2, "once for each change"


@pytest.mark.parametrize(
    ("ended", "tried"),
    [
        (EXITED_WITH_ERROR, 2),
        (terminated(TerminationEvidence.NEVER_STARTED), 2),
        (terminated(TerminationEvidence.NEVER_STARTED).model_copy(update={"unseen": True}), 1),
        (terminated(), 1),
        (terminated(TerminationEvidence.MACHINE_DELETED), 1),
        (terminated(TerminationEvidence.OUT_OF_SERVICE), 1),
    ],
    ids=[
        "it gave up",
        "it never ran",
        "it was not seen to run",
        "it was killed",
        "its machine is gone",
        "its machine is out of service",
    ],
)
def test_first_node_that_may_have_served_clients_is_not_replaced(ended: Ended, tried: int) -> None:
    assert len(nodes_after_retry(starting(ended=ended), **CORRECTED)) == tried


def test_new_spec_fields_with_default_values_do_not_trigger_a_retry() -> None:
    class LaterStorage(Storage):
        novelty: str = "off"

    class LaterSpec(EffectiveSpec):
        storage: LaterStorage = Field(default_factory=LaterStorage)
        novelty: str = "off"
        novelties: list[str] = Field(default_factory=list)
        more: LaterStorage = Field(default_factory=LaterStorage)

    now = spec(storage={"size": "7Gi"})
    later = LaterSpec.model_validate(
        now.model_dump(mode="json", by_alias=True) | {"defaultDurability": now.default_durability}
    )
    failed = starting(ended=EXITED_WITH_ERROR)
    failed.nodes[0].started_from = with_first_node(spec=now).status.nodes[0].started_from
    assert len(nodes_after_retry(failed, spec=later)) == 1
    assert len(nodes_after_retry(failed, spec=later.model_copy(update={"novelty": "on"}))) == 2


def test_first_node_that_cannot_start_is_replaced_when_the_spec_changes() -> None:
    stuck = pod("bank-0f1e2-0", uid="u", ccf=ContainerView(waiting_reason="ImagePullBackOff"))
    assert len(nodes_after_retry(starting(), pods={stuck.name: stuck}, **CORRECTED)) == 2


NEVER_STARTED = terminated(TerminationEvidence.NEVER_STARTED)


def test_first_node_that_never_started_is_retried_with_backoff_on_the_same_volume() -> None:
    assert len(nodes_after_retry(starting(ended=NEVER_STARTED), after=4.9)) == 1
    first, second = nodes_after_retry(starting(ended=NEVER_STARTED), after=5)
    assert (second.volume, second.generation, second.tries) == (first.volume, 1, 1)
    assert len(nodes_after_retry(starting(ended=NEVER_STARTED, tries=3), after=39)) == 1
    assert len(nodes_after_retry(starting(ended=NEVER_STARTED, tries=3), after=40)) == 2
    assert len(nodes_after_retry(starting(ended=NEVER_STARTED, tries=99), after=300)) == 2


@pytest.mark.parametrize(("before", "same"), [(0, False), (1, False), (2, True), (3, False), (4, True), (5, True)])
def test_repeated_staging_failures_get_a_new_volume_less_and_less_often(before: int, same: bool) -> None:
    failed = NEVER_STARTED.model_copy(update={"never_ran": NeverRan.STAGE_FAILED, "exit_code": 1})
    first, second = nodes_after_retry(starting(ended=failed, tries=before), after=10**4)
    assert (first.volume == second.volume) is same


@pytest.mark.parametrize(("code", "again"), [(1, True), (137, True), (2, False), (3, False), (6, False), (None, False)])
def test_first_node_is_not_retried_after_stage_refuses_the_volume(code: int | None, again: bool) -> None:
    """The volume holds more than the status records, so another service may already exist."""
    refused = NEVER_STARTED.model_copy(update={"never_ran": NeverRan.STAGE_FAILED, "exit_code": code})
    assert (len(nodes_after_retry(starting(ended=refused), after=10**4)) == 2) is again


def test_volume_on_an_unready_host_or_with_other_storage_settings_is_not_reused() -> None:
    def same(**changes: Any) -> bool:
        of = starting(ended=NEVER_STARTED)
        of.volumes[0] = of.volumes[0].model_copy(update=changes)
        first, second = nodes_after_retry(of, after=5, machines={"m1": machine(), "m2": machine("m2", ready=False)})
        return first.volume == second.volume

    assert same()
    assert same(machine="m1")
    assert not same(machine="m2")
    assert not same(storage="another")


@pytest.mark.parametrize("state", sorted(UNTIL_IT_RUNS - {PodState.STAGING}))
def test_stuck_first_node_is_replaced_on_a_new_volume_after_the_deadline(state: PodState) -> None:
    stuck = pod("bank-0f1e2-0", uid="u", ccf=ContainerView(), stage=ContainerView())
    of = starting(state=state, state_since=at(0))
    assert len(nodes_after_retry(of, pods={stuck.name: stuck}, after=600)) == 1
    first, second = nodes_after_retry(of, pods={stuck.name: stuck}, after=601)
    assert (first.stop, second.tries) == ("NotStarted", 1)
    assert second.volume != first.volume, "it has not ended yet"


def test_unscheduled_first_node_is_replaced_if_its_pvc_or_host_is_unavailable() -> None:
    unplaced = pod("bank-0f1e2-0", uid="u", machine=None, ccf=ContainerView(), stage=ContainerView())

    def replaced(bound: ClaimView | None, on: str | None = None) -> bool:
        of = starting(state=PodState.UNSCHEDULED, state_since=at(0))
        name = of.volumes[0].name
        of.volumes[0] = of.volumes[0].model_copy(update={"machine": on, "uid": f"uid-{name}"})
        claims = {name: replace(bound, name=name, uid=f"uid-{name}")} if bound is not None else {}
        machines = {"m1": machine(), "m2": machine("m2", ready=False)}
        return (
            len(nodes_after_retry(of, pods={unplaced.name: unplaced}, claims=claims, machines=machines, after=10**5))
            == 2
        )

    assert not replaced(claim("x", phase="Pending", volume_name=None))
    assert not replaced(claim("x"))
    assert not replaced(claim("x"), on="m1")
    assert replaced(claim("x"), on="m2")
    assert replaced(None)


def test_unscheduled_first_node_is_stopped_at_its_deadline() -> None:
    unplaced = pod("bank-0f1e2-0", uid="u", machine=None, ccf=ContainerView(), stage=ContainerView())
    of = starting(state=PodState.UNSCHEDULED, state_since=at(0))
    assert [one.stop for one in nodes_after_retry(of, pods={unplaced.name: unplaced}, after=600)] == [None]
    assert [one.stop for one in nodes_after_retry(of, pods={unplaced.name: unplaced}, after=601)] == ["NotStarted"]


@pytest.mark.parametrize(("phase", "before", "same"), [("Pending", 0, True), ("Bound", 0, False), ("Bound", 2, True)])
def test_retry_reuses_the_volume_unless_it_may_have_prevented_scheduling(phase: str, before: int, same: bool) -> None:
    of = starting(ended=NEVER_STARTED.model_copy(update={"never_ran": NeverRan.NEVER_BOUND}), tries=before)
    name = of.volumes[0].name
    of.volumes[0].uid = f"uid-{name}"
    claims = {name: claim(name, phase=phase, volume_name="pv" if phase == "Bound" else None)}
    first, second = nodes_after_retry(of, claims=claims, after=300)
    assert (first.volume == second.volume) is same


def test_running_first_node_is_not_replaced_when_the_spec_changes() -> None:
    running = pod("bank-0f1e2-0", uid="u")
    assert len(nodes_after_retry(starting(), pods={running.name: running}, **CORRECTED)) == 1


def test_changing_the_node_count_or_recovery_mode_does_not_trigger_a_retry() -> None:
    failed = starting(ended=EXITED_WITH_ERROR)
    assert len(nodes_after_retry(failed, spec=spec(nodes=5, recovery={"mode": "Manual"}))) == 1


def test_first_node_is_not_retried_if_an_input_is_missing_or_a_service_exists() -> None:
    failed = starting(ended=EXITED_WITH_ERROR)
    assert len(nodes_after_retry(failed, inputs=inputs("missing"), **CORRECTED)) == 1
    made = failed.model_copy(update={"service": ServiceStatus(public_key=OLD)})
    assert len(nodes_after_retry(made, **CORRECTED)) == 1


def identified_key(of: list[NodeRecord], said: dict[str, NodeAnswers]) -> str | None:
    ctx = context(status(*of, service=ServiceStatus()), answers=said)
    return identified_service(ctx).public_key


def test_service_is_identified_once_the_first_node_is_its_primary() -> None:
    assert identified_key(ABC[:1], quorum("a")) == OLD
    assert identified_key(ABC[:1], {"a": answers("a", configs=None)}) is None
    assert identified_key(ABC[:1], {"a": answers("a", configs=[config("a")])}) is None


def test_first_node_that_is_being_replaced_does_not_identify_the_service() -> None:
    # The node may still respond, but its service terminates with it.
    going = record("a", command=Command.START, stop="Replaced")
    responses = {**quorum("a"), **quorum("z", key=NEW)}
    assert identified_key([going, record("z", command=Command.START)], responses) == NEW
    assert identified_key([going], responses) is None

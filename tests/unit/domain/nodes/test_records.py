from typing import Any

import pytest

from ccf_operator.api.attempt_status import Opening, PriorNetwork
from ccf_operator.api.node_status import Command, Ended, NodeRecord, TerminationEvidence
from ccf_operator.api.service_status import Configuration, ServiceStatus
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.effects import (
    CreateClaim,
    CreateNode,
    DeleteConfigMap,
    DeletePod,
    Effect,
    HoldPod,
    PublishEvent,
    ReleasePod,
)
from ccf_operator.domain.nodes.records import joiners_without_spec, label_changes, needed_records, pod_changes
from ccf_operator.domain.observation import ContainerView, MachineView, PodView
from ccf_operator.domain.quorum.traffic import nodes_for_clients
from ccf_operator.domain.spec_digests import pod_spec_digest
from ccf_operator.domain.steps.records import update_records
from ccf_operator.model import labels
from support.domain.given import (
    NEW,
    OLD,
    START,
    answers,
    at,
    attempt,
    candidate,
    chosen_node,
    claim,
    config,
    configuration,
    context,
    ended_container,
    host_record,
    labels_of,
    machine,
    node_id,
    pod,
    quorum,
    record,
    recovered,
    spec,
    status,
    terminated,
    view,
    volume,
)

A = record("a", command=Command.START)
WINNER = chosen_node("r-a")


def reconcile(of: NetworkStatus, after: float = 0, **observed: Any) -> Draft:
    ctx = context(of, after=after, **observed)
    update_records(ctx)
    return ctx


def only_node(ctx: Draft) -> NodeRecord:
    [found] = ctx.status.nodes
    return found


def pod_effects(ctx: Draft, *kinds: type[Effect]) -> list[Effect]:
    return [effect for effect in pod_changes(ctx) if isinstance(effect, kinds)]


# Recorded facts about a node


def test_boot_id_is_recorded_while_ccf_runs_and_is_kept_after_a_reboot() -> None:
    new = record("a", machine=None)
    waiting = {"a": pod("a", ccf=ContainerView(), stage=ContainerView(running=True))}
    noted = only_node(reconcile(status(new), pods=waiting)).machine
    assert noted is not None
    assert (noted.name, noted.uid, noted.boot_id) == ("m1", "uid-m1", None)
    noted = only_node(reconcile(status(record("a", machine=noted)))).machine
    assert noted is not None
    assert noted.boot_id == "boot-m1"
    rebooted = {"m1": machine(boot_id="another")}
    noted = only_node(reconcile(status(record("a", machine=noted)), machines=rebooted)).machine
    assert noted is not None
    assert noted.boot_id == "boot-m1"


def test_start_time_is_recorded_once_when_ccf_is_first_seen_running() -> None:
    waiting = {"a": pod("a", ccf=ContainerView(waiting_reason="PodInitializing"))}
    assert only_node(reconcile(status(A), pods=waiting)).started_at is None
    first = reconcile(status(A), after=3)
    assert only_node(first).started_at == at(3)
    assert only_node(reconcile(first.status, after=9)).started_at == at(3)


def test_disk_is_not_assumed_intact_if_the_node_is_first_seen_after_it_terminated() -> None:
    # The operator was not running, so the host's current boot ID may differ from the one under which CCF ran.
    found = only_node(reconcile(status(record("a", machine=None)), pods={"a": pod("a", ccf=ended_container())}))
    assert found.ended is not None
    assert not found.ended.disk_kept


def test_node_id_is_recorded_at_first_contact_and_never_overwritten() -> None:
    responses = {"a": NodeAnswers(reached=True, node_id=node_id("x"))}
    assert only_node(reconcile(status(record("a", node_id=None)), answers=responses)).node_id == node_id("x")
    assert only_node(reconcile(status(A), answers=responses)).node_id == node_id("a")


def test_reported_version_is_kept_when_the_node_stops_responding() -> None:
    reported = NodeAnswers(reached=True, node_id=node_id("a"), version="ccf-7.0.0")
    observed = reconcile(status(A), answers={"a": reported})
    assert only_node(observed).ccf_version == "ccf-7.0.0"
    assert only_node(reconcile(observed.status)).ccf_version == "ccf-7.0.0"


def test_id_of_an_unreached_node_is_read_from_the_node_table() -> None:
    of = status(A, record("b", node_id=None))
    responses = {"a": answers("a", configs=[config("a", "b")], rows={"a": "Trusted", "b": "Trusted"})}
    assert [r.node_id for r in reconcile(of, answers=responses).status.nodes] == [node_id("a"), node_id("b")]


@pytest.mark.parametrize(
    ("service", "expected"),
    [("Open", node_id("j")), ("Recovering", None), ("WaitingForRecoveryShares", None)],
)
def test_node_table_of_the_winner_identifies_an_unreached_joiner_only_after_the_opening(service, expected) -> None:
    # An unopened service trusts any joiner, and a joiner can publish any name.
    winner = record("r-a", command=Command.RECOVER, attempt=1)
    gone = record("j", attempt=1, node_id=None, ended=terminated())
    of = status(winner, gone, attempt=attempt(recovered("a", "2.20"), winner=WINNER))
    rows, configs = {"r-a": "Trusted", "j": "Trusted"}, [config("r-a"), config("r-a", "j")]
    responses = {"r-a": answers("r-a", configs=configs, key=NEW, rows=rows, status=service)}
    assert [r.node_id for r in reconcile(of, answers=responses).status.nodes] == [node_id("r-a"), expected]


def test_note_is_cleared_when_its_cause_disappears(wording) -> None:
    ctx = reconcile(status(A), pods={})
    assert only_node(ctx).note
    assert only_node(ctx).note == wording
    assert only_node(reconcile(ctx.status, pods={"a": pod("a")})).note is None


def test_impostor_is_noted_and_does_not_change_the_node_id() -> None:
    found = only_node(reconcile(status(A), answers={"a": NodeAnswers(impostor=True, problem="it is node 1234")}))
    assert "1234" in (found.note or "")
    assert found.node_id == node_id("a")


# Termination


def test_termination_is_recorded_once_and_removes_the_node_from_traffic() -> None:
    ctx = reconcile(status(record("a", serving=True)), pods={"a": pod("a", ccf=ended_container(137))}, after=3)
    found = only_node(ctx)
    assert (found.serving, found.ended and found.ended.exit_code) == (False, 137)
    assert [effect.reason for effect in ctx.effects if isinstance(effect, PublishEvent)] == ["NodeEnded"]
    again = reconcile(ctx.status, pods={"a": pod("a", ccf=ended_container(137))}, after=9)
    assert again.status == ctx.status
    assert not again.effects


def test_out_of_service_taint_does_not_prove_termination_of_a_responding_node() -> None:
    tainted = {"m1": machine(out_of_service=True)}
    responses = quorum("a")
    assert only_node(reconcile(status(A), machines=tainted, answers=responses)).ended is None
    assert only_node(reconcile(status(A), machines=tainted)).ended is not None


def test_termination_based_on_a_taint_is_revoked_when_the_node_responds() -> None:
    gone = record("a", ended=terminated(TerminationEvidence.OUT_OF_SERVICE))
    ctx = reconcile(status(gone), pods={"a": pod("a")}, answers=quorum("a"))
    assert only_node(ctx).ended is None
    assert [r.reason for r in ctx.effects if isinstance(r, PublishEvent)] == ["NodeReturned"]


def test_termination_reported_by_the_kubelet_is_kept_despite_a_response() -> None:
    gone = record("a", ended=terminated())
    assert only_node(reconcile(status(gone), pods={"a": pod("a")}, answers=quorum("a"))).ended is not None


def test_node_stopped_before_pod_creation_counts_as_terminated_unless_the_pod_appears() -> None:
    ctx = reconcile(status(record("a", stop="NotNeeded", pod_uid=None)), pods={})
    assert only_node(ctx).ended is not None
    assert only_node(reconcile(ctx.status, pods={"a": pod("a")})).ended is None


def test_pod_with_the_same_name_and_another_uid_is_ignored() -> None:
    impostor = pod("a", uid="another", ccf=ended_container())
    assert only_node(reconcile(status(A), pods={"a": impostor})).ended is None
    gone = record("a", ended=terminated(), stop="Fenced")
    assert only_node(reconcile(status(gone), pods={"a": impostor})).released


def rejected(**fields: Any) -> PodView:
    return pod("a", **{"phase": "Failed", "reason": "NodeAffinity", "stage": NO_STATUS, "ccf": NO_STATUS, **fields})


NO_STATUS = ContainerView()


def test_never_started_evidence_is_revoked_once_the_node_has_an_id() -> None:
    taken = record("a", node_id=None, ended=terminated(TerminationEvidence.NEVER_STARTED))
    learned = taken.model_copy(update={"node_id": node_id("a")})
    assert only_node(reconcile(status(taken), pods={"a": rejected()})).ended is not None
    assert only_node(reconcile(status(learned), pods={"a": rejected()})).ended is None


def test_uncertain_never_started_evidence_is_replaced_by_stronger_evidence() -> None:
    first = reconcile(status(record("a", node_id=None)), pods={"a": rejected()})
    assert [e.reason for e in first.effects if isinstance(e, PublishEvent)] == ["NodeEnded"]
    again = reconcile(first.status, pods={"a": rejected()}, after=9)
    assert again.status.nodes == first.status.nodes
    report = only_node(reconcile(first.status, pods={"a": rejected(ccf=ended_container(0))})).ended
    word = only_node(
        reconcile(first.status, pods={"a": rejected()}, machines={"m1": machine(out_of_service=True)})
    ).ended
    assert report is not None
    assert word is not None
    assert (report.evidence, word.evidence) == (
        TerminationEvidence.CONTAINER_TERMINATED,
        TerminationEvidence.OUT_OF_SERVICE,
    )
    assert not report.unseen


def test_impostor_at_the_address_of_a_rejected_pod_is_not_reported() -> None:
    responses = {"a": NodeAnswers(impostor=True, problem="it is node 1234")}
    assert "1234" not in (only_node(reconcile(status(A), pods={"a": rejected()}, answers=responses)).note or "")


def test_pod_ip_is_kept_after_the_pod_loses_it() -> None:
    first = reconcile(status(A))
    assert only_node(first).pod_ip == "10.0.0.1"
    assert only_node(reconcile(first.status, pods={"a": rejected(ip=None)})).pod_ip == "10.0.0.1"


# Pods


def test_a_planned_node_gets_its_volume_and_its_pod() -> None:
    of = status(record("a", pod_uid=None, node_id=None), volumes=[volume("v-a", [], uid=None)])
    ctx = context(of, pods={}, claims={})
    assert list(pod_changes(ctx)) == [CreateClaim("v-a"), CreateNode("a")]


@pytest.mark.parametrize("heard", [True, False])
def test_node_that_responded_after_its_host_was_registered_again_is_not_marked_terminated(heard: bool) -> None:
    pods, machines = {"a": pod("a")}, {"m1": machine(uid="another", boot_id="another")}
    responses = {"a": answers("a")} if heard else {}
    first = reconcile(status(record("a", machine=host_record())), answers=responses, pods=pods, machines=machines)
    assert (only_node(first).ended is None) is heard
    assert (only_node(reconcile(first.status, pods=pods, machines=machines)).ended is None) is heard


@pytest.mark.parametrize(
    ("there", "of", "ended"),
    [
        (machine(uid="another"), pod("a"), False),
        (machine(uid="another", boot_id="another"), pod("a"), True),
        (machine(uid="another", ready=False), pod("a"), True),
        (machine(uid="another", out_of_service=True), pod("a"), True),
        (machine(uid="another"), None, True),
    ],
    ids=["the same boot", "it has booted", "it does not report", "the word is given again", "the pod is gone"],
)
def test_host_registered_again_with_the_same_boot_id_and_pod_does_not_prove_termination(
    there: MachineView, of: PodView | None, ended: bool
) -> None:
    ctx = reconcile(
        status(record("a", machine=host_record())), pods={"a": of} if of is not None else {}, machines={"m1": there}
    )
    assert (only_node(ctx).ended is not None) is ended


def test_wrong_host_in_the_record_is_corrected_from_the_pod() -> None:
    ctx = reconcile(
        status(record("a", machine=host_record("elsewhere"))), pods={"a": pod("a")}, machines={"m1": machine()}
    )
    assert only_node(ctx).machine == host_record()
    assert only_node(ctx).ended is None


@pytest.mark.parametrize("ended", [terminated(), None])
def test_candidate_is_not_created_while_the_previous_node_of_its_volume_is_alive(ended: Ended | None) -> None:
    planned = record("r-a", volume="v-a", generation=1, command=Command.RECOVER, attempt=1, pod_uid=None)
    ctx = context(status(record("a", ended=ended), planned), pods={"a": pod("a")})
    assert pod_effects(ctx, CreateNode) == ([CreateNode("r-a")] if ended else [])


def test_deleted_pvc_is_never_recreated() -> None:
    # An empty PVC with the name of the original would look as if its ledger had disappeared.
    ctx = context(status(record("a", pod_uid=None, node_id=None)), pods={}, claims={})
    assert list(pod_changes(ctx)) == [CreateNode("a")]


@pytest.mark.parametrize(
    ("now", "planned", "given_up"),
    [
        pytest.param({"logLevel": "Debug"}, {"image": "ccf:7"}, True, id="it cannot be made any more"),
        pytest.param({"image": "ccf:8"}, {"image": "ccf:7"}, False, id="its image is on record"),
        pytest.param({"logLevel": "Debug"}, {}, False, id="an earlier operator planned it"),
    ],
)
def test_pending_joiner_is_stopped_when_the_spec_it_was_planned_from_is_unavailable(
    now: dict[str, Any], planned: dict[str, Any], given_up: bool
) -> None:
    """This applies with or without a primary."""
    spec_digest = {"spec_digest": pod_spec_digest(spec()), "entrypoint": spec().command, **planned}
    ctx = context(status(record("j", pod_uid=None, node_id=None, **spec_digest)), spec=spec(**now), pods={})
    assert joiners_without_spec(ctx) == ([only_node(ctx)] if given_up else [])
    assert pod_effects(ctx, CreateNode) == ([] if given_up else [CreateNode("j")])


def test_deleted_pod_is_never_recreated() -> None:
    ctx = context(status(A), pods={})
    assert not list(pod_changes(ctx))


@pytest.mark.parametrize(("stop", "grace_seconds"), [("Loser", 2), ("Fenced", None), ("Retired", None)])
def test_losing_candidate_gets_a_short_grace_period(stop: str, grace_seconds: int | None) -> None:
    ctx = reconcile(status(record("a", stop=stop)), pods={"a": pod("a")})
    assert list(pod_changes(ctx)) == [DeletePod("a", "uid-a", grace_seconds)]


@pytest.mark.parametrize(
    ("changed", "grace_seconds"),
    [
        pytest.param({}, 5, id="survivor"),
        pytest.param({"state": "Failed"}, None, id="not synchronous"),
        pytest.param({"nodes": [node_id("a")]}, None, id="alone"),
        pytest.param({"pending": [[node_id("a")]]}, None, id="about to be alone"),
        pytest.param({"configuration": None}, None, id="unknown configuration"),
        pytest.param({"attempt": None}, None, id="no recovery"),
    ],
)
def test_recovery_waits_briefly_for_a_node_whose_commits_are_on_its_disk(changed, grace_seconds) -> None:
    survivor = record("a", stop="Fenced", durability={"mode": "Synchronous", "state": changed.get("state", "Working")})
    of = status(survivor, attempt=changed.get("attempt", attempt()))
    nodes, pending = changed.get("nodes", [node_id(it) for it in "abc"]), changed.get("pending", [])
    known = Configuration(seqno=1, nodes=nodes, pending=pending, service=OLD, seen_at=START)
    of.configuration = changed.get("configuration", known)
    assert list(pod_changes(context(of, pods={"a": pod("a")}))) == [DeletePod("a", "uid-a", grace_seconds)]


def test_stopped_node_is_deleted_by_uid_and_released_after_its_termination_is_recorded() -> None:
    of = status(record("a", stop="Fenced"))
    ctx = reconcile(of, pods={"a": pod("a")})
    assert list(pod_changes(ctx)) == [DeletePod("a", "uid-a")]
    ctx = reconcile(of, pods={"a": pod("a", deleting=True)})
    assert not list(pod_changes(ctx))
    ctx = reconcile(of, pods={"a": pod("a", deleting=True, ccf=ended_container(0))})
    assert pod_effects(ctx, ReleasePod, DeletePod) == [ReleasePod("a", "uid-a")]


def test_manually_deleted_pod_is_released_after_its_termination_is_recorded() -> None:
    ctx = reconcile(status(A), pods={"a": pod("a", deleting=True)})
    assert not list(pod_changes(ctx)), "its process may still run"
    ctx = reconcile(status(A), pods={"a": pod("a", deleting=True, ccf=ended_container(0))})
    assert pod_effects(ctx, ReleasePod) == [ReleasePod("a", "uid-a")]
    ctx = reconcile(ctx.status, pods={}, config_maps=frozenset({"a"}))
    assert only_node(ctx).released
    assert pod_effects(ctx, DeleteConfigMap) == [DeleteConfigMap("a")]


def test_pod_of_a_terminated_member_is_kept_as_evidence() -> None:
    ctx = reconcile(status(A), pods={"a": pod("a", ccf=ended_container())})
    assert not pod_effects(ctx, ReleasePod, DeletePod)


def stray(name: str = "bank-0f1e2-7", **fields: Any) -> dict[str, Any]:
    return {"pods": {"a": pod("a"), name: pod(name, labels={labels.VOLUME: "v-x"}, **fields)}}


def test_pod_that_appears_after_its_record_was_removed_is_deleted_and_released() -> None:
    ctx = context(status(A), **stray())
    assert list(pod_changes(ctx)) == [DeletePod("bank-0f1e2-7", "uid-bank-0f1e2-7")]
    ctx = context(status(A), **stray(deleting=True))
    assert not list(pod_changes(ctx))
    ctx = context(status(A), **stray(deleting=True, ccf=ended_container()))
    assert list(pod_changes(ctx)) == [ReleasePod("bank-0f1e2-7", "uid-bank-0f1e2-7")]


def test_pod_with_an_unassigned_name_or_another_owner_is_not_deleted() -> None:
    for pod_view in (stray("bank-0f1e2-100"), stray("bank-other"), stray(owner_uid="another network")):
        ctx = context(status(A), **pod_view)
        assert not list(pod_changes(ctx))


def test_empty_status_does_not_cause_unrecorded_pods_to_be_deleted() -> None:
    knows_nothing = NetworkStatus(counters=status().counters)
    ctx = context(knows_nothing, config_maps=frozenset({"bank-0f1e2-7"}), **stray(ccf=ended_container()))
    assert not list(pod_changes(ctx))


@pytest.mark.parametrize(
    ("fields", "held"),
    [
        ({"finalizers": ()}, True),
        ({"finalizers": ("another",)}, True),
        ({}, False),
        ({"finalizers": (), "deleting": True}, False),
        ({"finalizers": (), "owner_uid": "another network"}, False),
    ],
)
def test_missing_pod_finalizer_is_restored(fields: dict[str, Any], held: bool) -> None:
    ctx = context(status(A), pods={"a": pod("a", **fields)})
    assert (HoldPod("a", "uid-a") in list(pod_changes(ctx))) is held


@pytest.mark.parametrize(
    ("fields", "again"),
    [
        ({"ip": None}, True),
        ({"ip": None, "machine": None}, True),
        ({"ip": None, "deleting": True}, False),
        ({"stage": ContainerView(running=True)}, False),
        ({"stage": ended_container(0), "ccf": ContainerView(running=True)}, False),
    ],
)
def test_config_map_deleted_before_it_is_mounted_is_recreated(fields: dict[str, Any], again: bool) -> None:
    new = record("a", node_id=None, machine=None)
    waits = {"stage": ContainerView(), "ccf": ContainerView(), "phase": "Pending", **fields}
    for there, made in ((frozenset[str](), again), (frozenset({"a"}), False)):
        ctx = context(status(new), pods={"a": pod("a", **waits)}, config_maps=there)
        assert (CreateNode("a") in list(pod_changes(ctx))) is made


# Labels


def changed_labels(ctx: Draft) -> dict[str, dict[str, str | None]]:
    return {e.pod: dict(e.labels) for e in label_changes(ctx, nodes_for_clients(ctx))}


def test_trusted_and_traffic_labels_are_set_only_when_missing() -> None:
    of = status(record("a", serving=True), record("b"), configuration=configuration("a"))
    right = {labels.TRAFFIC: "true", labels.TRUSTED: "true", labels.ROLE: "node"}
    made = {name: {k: v for k, v in labels_of(record(name)).items() if k != labels.ROLE} for name in ("a", "b")}
    pods = {"a": pod("a", labels=made["a"]), "b": pod("b", labels={**made["b"], labels.ROLE: "node"})}
    assert changed_labels(context(of, pods=pods)) == {"a": right}
    assert changed_labels(context(of, pods={**pods, "a": pod("a", labels={**made["a"], **right})})) == {}


def test_retired_node_keeps_the_trusted_label_for_the_disruption_budget() -> None:
    """Kubernetes would continue to count the pod if the label were removed."""
    of = status(record("a"), configuration=configuration("b"))
    retired = pod("a", labels={**labels_of(record("a")), labels.TRUSTED: "true"})
    assert changed_labels(context(of, pods={"a": retired})) == {}


def test_removed_or_changed_labels_are_restored() -> None:
    of = status(record("a"))
    made = labels_of(record("a"))
    for key in made:
        kept = {name: value for name, value in made.items() if name != key}
        assert changed_labels(context(of, pods={"a": pod("a", labels=kept)})) == {"a": {key: made[key]}}
    theirs = pod("a", labels={**made, labels.MANAGED_BY: "somebody", labels.NETWORK: "mint"})
    ours = {labels.MANAGED_BY: "ccf-operator", labels.NETWORK: "bank"}
    assert changed_labels(context(of, pods={"a": theirs})) == {"a": ours}


def test_generation_and_volume_labels_are_not_overwritten_from_the_status() -> None:
    """These labels are evidence when the status is older than the running pods."""
    made = {**labels_of(record("a")), labels.GENERATION: "7", labels.VOLUME: "v-other"}
    assert changed_labels(context(status(record("a")), pods={"a": pod("a", labels=made)})) == {}


def test_nodes_of_the_recovering_network_get_the_trusted_label() -> None:
    joiner = record("j", attempt=1)
    winner = record("r-a", attempt=1, command=Command.RECOVER)
    of = status(
        joiner,
        winner,
        configuration=configuration("a", "b", "c"),
        attempt=attempt(recovered("a", "2.20"), winner=WINNER, network=configuration("r-a", "j")),
    )
    found = changed_labels(context(of))
    assert found["j"] == {labels.TRUSTED: "true"}
    assert found["r-a"] == {labels.TRUSTED: "true", labels.ROLE: "winner"}


# Removal of records


def kept_records(of: NetworkStatus, *, led: bool = True, **observed: Any) -> set[str]:
    responses = quorum("a") if led else {}
    ctx = context(of, answers=responses, **observed)
    return {r.name for r in needed_records(ctx, led=view(ctx).primary is not None)}


def released_node(name: str, **fields: Any) -> NodeRecord:
    return record(name, ended=terminated(), released=True, stop="Retired", **fields)


def test_record_of_a_released_node_is_removed_once_no_configuration_includes_it() -> None:
    assert kept_records(status(A, released_node("b"), configuration=configuration("a"))) == {"a"}
    assert kept_records(status(A, released_node("b"), configuration=configuration("a", "b"))) == {"a", "b"}
    assert kept_records(status(A, released_node("b"), configuration=configuration("a", pending=["ab"]))) == {"a", "b"}


def test_latest_first_node_record_is_kept_until_the_service_is_identified() -> None:
    first, again = (released_node(name, command=Command.START) for name in "ab")
    assert kept_records(status(first, again, service=ServiceStatus())) == {"b"}
    assert kept_records(status(first, again)) == set()


def test_record_is_kept_until_its_pod_and_config_map_are_gone() -> None:
    of = status(A, record("b", ended=terminated()), configuration=configuration("a"))
    assert kept_records(of) == {"a", "b"}
    assert kept_records(
        status(A, released_node("b"), configuration=configuration("a")), config_maps=frozenset({"b"})
    ) == {"a", "b"}


def test_record_of_a_joiner_that_ran_is_kept_until_a_primary_confirms_it_is_not_a_member() -> None:
    of = status(A, released_node("b"), configuration=configuration("a"))
    assert kept_records(of, led=False) == {"a", "b"}
    never = record("b", ended=terminated(TerminationEvidence.NEVER_STARTED), released=True, stop="NotNeeded")
    assert kept_records(status(A, never, configuration=configuration("a")), led=False) == {"a"}


def test_recovery_keeps_the_records_of_candidates_and_of_the_lost_configuration() -> None:
    running = attempt(candidate("a"), members="abc")
    of = status(
        released_node("a"),
        released_node("r-a", command=Command.RECOVER, attempt=1),
        released_node("j", attempt=1),
        released_node("z"),
        attempt=running,
    )
    assert kept_records(of, led=False) == {"a", "r-a", "j", "z"}
    tried_again = attempt(candidate("a", node="r-a2"), members="abc")
    assert "r-a" not in kept_records(of.model_copy(update={"attempt": tried_again}), led=False)


def test_node_records_of_a_prior_network_are_kept() -> None:
    prior = PriorNetwork(
        opening=Opening.DOUBTFUL,
        attempt=1,
        public_key=NEW,
        certificate="PEM",
        recovery_count=1,
        configuration=configuration("w"),
    )
    of = status(
        A,
        released_node("w", command=Command.RECOVER, attempt=1),
        configuration=configuration("a"),
        prior_networks=[prior],
    )
    assert kept_records(of) == {"a", "w"}


def test_pvcs_are_identified_by_uid() -> None:
    of = status(A)
    assert context(of).claim("v-a") is not None
    assert context(of, claims={"v-a": claim("v-a", uid="another")}).claim("v-a") is None
    assert context(of, claims={}).claim("v-a") is None

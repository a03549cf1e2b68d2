from __future__ import annotations

from typing import Any

import pytest

from ccf_operator.api.attempt_status import Opening, PriorNetwork
from ccf_operator.api.node_status import Command, Ended, NodeRecord, TerminationEvidence
from ccf_operator.api.service_status import ServiceStatus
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
from ccf_operator.domain.spec_digests import pod_spec_digest
from ccf_operator.domain.steps.records import update_records
from ccf_operator.model import labels
from unit.domain.given import (
    NEW,
    UID,
    answers,
    at,
    attempt,
    candidate,
    chosen_node,
    claim,
    config,
    configuration,
    context,
    end,
    ended_container,
    labels_of,
    machine,
    node_id,
    on,
    pod,
    quorum,
    record,
    recovered,
    spec,
    status,
    view,
    volume,
)

A = record("a", command=Command.START)
CHOSEN = chosen_node("r-a")


def after_pass(of: NetworkStatus, after: float = 0, **observed: Any) -> Draft:
    ctx = context(of, after=after, **observed)
    update_records(ctx)
    return ctx


def only(ctx: Draft) -> NodeRecord:
    [found] = ctx.status.nodes
    return found


def asked(ctx: Draft, *kinds: type[Effect]) -> list[Effect]:
    return [effect for effect in pod_changes(ctx) if isinstance(effect, kinds)]


# What is noted of a node


def test_the_boot_id_is_that_of_the_machine_while_the_process_ran() -> None:
    new = record("a", machine=None)
    waiting = {"a": pod("a", ccf=ContainerView(), stage=ContainerView(running=True))}
    noted = only(after_pass(status(new), pods=waiting)).machine
    assert noted is not None
    assert (noted.name, noted.uid, noted.boot_id) == ("m1", "uid-m1", None)
    noted = only(after_pass(status(record("a", machine=noted)))).machine
    assert noted is not None
    assert noted.boot_id == "boot-m1"
    rebooted = {"m1": machine(boot_id="another")}
    noted = only(after_pass(status(record("a", machine=noted)), machines=rebooted)).machine
    assert noted is not None
    assert noted.boot_id == "boot-m1"


def test_that_it_was_seen_to_run_is_noted_once() -> None:
    waiting = {"a": pod("a", ccf=ContainerView(waiting_reason="PodInitializing"))}
    assert only(after_pass(status(A), pods=waiting)).started_at is None
    first = after_pass(status(A), after=3)
    assert only(first).started_at == at(3)
    assert only(after_pass(first.status, after=9)).started_at == at(3)


def test_an_end_first_seen_after_a_reboot_tells_nothing_of_the_disk() -> None:
    # The operator was away: the machine's boot id now says nothing about the time when the process ran.
    found = only(after_pass(status(record("a", machine=None)), pods={"a": pod("a", ccf=ended_container())}))
    assert found.ended is not None
    assert not found.ended.disk_kept


def test_the_node_id_is_that_of_the_first_contact() -> None:
    said = {"a": NodeAnswers(reached=True, node_id=node_id("x"))}
    assert only(after_pass(status(record("a", node_id=None)), answers=said)).node_id == node_id("x")
    assert only(after_pass(status(A), answers=said)).node_id == node_id("a")


def test_its_version_is_the_one_it_says_and_stays_when_it_is_silent() -> None:
    said = NodeAnswers(reached=True, node_id=node_id("a"), version="ccf-7.0.0")
    heard = after_pass(status(A), answers={"a": said})
    assert only(heard).ccf_version == "ccf-7.0.0"
    assert only(after_pass(heard.status)).ccf_version == "ccf-7.0.0"


def test_the_id_of_a_node_that_was_never_reached_comes_from_the_services_rows() -> None:
    of = status(A, record("b", node_id=None))
    said = {"a": answers("a", configs=[config("a", "b")], rows={"a": "Trusted", "b": "Trusted"})}
    assert [r.node_id for r in after_pass(of, answers=said).status.nodes] == [node_id("a"), node_id("b")]


def test_so_does_that_of_a_joiner_of_a_service_that_is_being_recovered() -> None:
    # It was trusted and died between two passes: only whoever waits for it in vain can tell its id.
    winner = record("r-a", command=Command.RECOVER, attempt=1)
    gone = record("j", attempt=1, node_id=None, ended=end())
    of = status(winner, gone, attempt=attempt(recovered("a", "2.20"), winner=CHOSEN))
    rows = {"r-a": "Trusted", "j": "Trusted"}
    said = {"r-a": answers("r-a", configs=[config("r-a"), config("r-a", "j")], key=NEW, rows=rows)}
    assert [r.node_id for r in after_pass(of, answers=said).status.nodes] == [node_id("r-a"), node_id("j")]


def test_a_note_goes_when_its_reason_does(wording) -> None:
    ctx = after_pass(status(A), pods={})
    assert only(ctx).note
    assert only(ctx).note == wording
    assert only(after_pass(ctx.status, pods={"a": pod("a")})).note is None


def test_an_impostor_is_noted_and_changes_nothing_else() -> None:
    found = only(after_pass(status(A), answers={"a": NodeAnswers(impostor=True, problem="it is node 1234")}))
    assert "1234" in (found.note or "")
    assert found.node_id == node_id("a")


# Ends


def test_an_end_is_recorded_once_and_takes_it_from_traffic() -> None:
    ctx = after_pass(status(record("a", serving=True)), pods={"a": pod("a", ccf=ended_container(137))}, after=3)
    found = only(ctx)
    assert (found.serving, found.ended and found.ended.exit_code) == (False, 137)
    assert [effect.reason for effect in ctx.effects if isinstance(effect, PublishEvent)] == ["NodeEnded"]
    again = after_pass(ctx.status, pods={"a": pod("a", ccf=ended_container(137))}, after=9)
    assert again.status == ctx.status
    assert not again.effects


def test_a_persons_word_about_a_machine_does_not_end_a_node_that_answers() -> None:
    tainted = {"m1": machine(out_of_service=True)}
    said = quorum("a")
    assert only(after_pass(status(A), machines=tainted, answers=said)).ended is None
    assert only(after_pass(status(A), machines=tainted)).ended is not None


def test_a_node_that_was_ended_by_word_and_answers_has_not_ended() -> None:
    gone = record("a", ended=end(TerminationEvidence.OUT_OF_SERVICE))
    ctx = after_pass(status(gone), pods={"a": pod("a")}, answers=quorum("a"))
    assert only(ctx).ended is None
    assert [r.reason for r in ctx.effects if isinstance(r, PublishEvent)] == ["NodeReturned"]


def test_a_report_of_the_kubelet_stands_whatever_answers() -> None:
    gone = record("a", ended=end())
    assert only(after_pass(status(gone), pods={"a": pod("a")}, answers=quorum("a"))).ended is not None


def test_a_node_given_up_before_its_pod_was_made_has_ended_unless_the_pod_turns_up() -> None:
    ctx = after_pass(status(record("a", stop="NotNeeded", pod_uid=None)), pods={})
    assert only(ctx).ended is not None
    assert only(after_pass(ctx.status, pods={"a": pod("a")})).ended is None


def test_another_pod_of_its_name_is_not_the_node() -> None:
    impostor = pod("a", uid="another", ccf=ended_container())
    assert only(after_pass(status(A), pods={"a": impostor})).ended is None
    gone = record("a", ended=end(), stop="Fenced")
    assert only(after_pass(status(gone), pods={"a": impostor})).released


def rejected(**fields: Any) -> PodView:
    return pod("a", **{"phase": "Failed", "reason": "NodeAffinity", "stage": NOTHING, "ccf": NOTHING, **fields})


NOTHING = ContainerView()


def test_what_was_taken_for_never_started_and_has_run_has_not_ended() -> None:
    taken = record("a", node_id=None, ended=end(TerminationEvidence.NEVER_STARTED))
    learned = taken.model_copy(update={"node_id": node_id("a")})
    assert only(after_pass(status(taken), pods={"a": rejected()})).ended is not None
    assert only(after_pass(status(learned), pods={"a": rejected()})).ended is None


def test_what_may_have_run_unseen_is_ended_by_more_when_that_comes() -> None:
    first = after_pass(status(record("a", node_id=None)), pods={"a": rejected()})
    assert [e.reason for e in first.effects if isinstance(e, PublishEvent)] == ["NodeEnded"]
    again = after_pass(first.status, pods={"a": rejected()}, after=9)
    assert again.status.nodes == first.status.nodes
    report = only(after_pass(first.status, pods={"a": rejected(ccf=ended_container(0))})).ended
    word = only(after_pass(first.status, pods={"a": rejected()}, machines={"m1": machine(out_of_service=True)})).ended
    assert report is not None
    assert word is not None
    assert (report.evidence, word.evidence) == (
        TerminationEvidence.CONTAINER_TERMINATED,
        TerminationEvidence.OUT_OF_SERVICE,
    )
    assert not report.unseen


def test_a_rejected_pods_address_may_be_anothers_by_now() -> None:
    said = {"a": NodeAnswers(impostor=True, problem="it is node 1234")}
    assert "1234" not in (only(after_pass(status(A), pods={"a": rejected()}, answers=said)).note or "")


def test_where_a_node_ran_is_remembered() -> None:
    first = after_pass(status(A))
    assert only(first).pod_ip == "10.0.0.1"
    assert only(after_pass(first.status, pods={"a": rejected(ip=None)})).pod_ip == "10.0.0.1"


# Pods


def test_a_planned_node_gets_its_volume_and_its_pod() -> None:
    of = status(record("a", pod_uid=None, node_id=None), volumes=[volume("v-a", [], uid=None)])
    ctx = context(of, pods={}, claims={})
    assert list(pod_changes(ctx)) == [CreateClaim("v-a"), CreateNode("a")]


@pytest.mark.parametrize("heard", [True, False])
def test_a_node_that_has_answered_since_its_machine_was_registered_anew_may_be_silent(heard: bool) -> None:
    pods, machines = {"a": pod("a")}, {"m1": machine(uid="another", boot_id="another")}
    said = {"a": answers("a")} if heard else {}
    first = after_pass(status(record("a", machine=on())), answers=said, pods=pods, machines=machines)
    assert (only(first).ended is None) is heard
    assert (only(after_pass(first.status, pods=pods, machines=machines)).ended is None) is heard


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
def test_a_machine_that_its_kubelet_has_registered_again_is_the_same(
    there: MachineView, of: PodView | None, ended: bool
) -> None:
    ctx = after_pass(
        status(record("a", machine=on())), pods={"a": of} if of is not None else {}, machines={"m1": there}
    )
    assert (only(ctx).ended is not None) is ended


def test_a_pod_never_changes_its_machine() -> None:
    ctx = after_pass(status(record("a", machine=on("elsewhere"))), pods={"a": pod("a")}, machines={"m1": machine()})
    assert only(ctx).machine == on()
    assert only(ctx).ended is None


@pytest.mark.parametrize("ended", [end(), None])
def test_a_candidate_is_not_made_beside_a_node_that_has_returned(ended: Ended | None) -> None:
    planned = record("r-a", volume="v-a", generation=1, command=Command.RECOVER, attempt=1, pod_uid=None)
    ctx = context(status(record("a", ended=ended), planned), pods={"a": pod("a")})
    assert asked(ctx, CreateNode) == ([CreateNode("r-a")] if ended else [])


def test_a_claim_that_was_there_is_never_made_anew() -> None:
    # An empty volume under the name of one that held a ledger would look like a ledger that has vanished.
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
def test_a_joiner_is_given_up_where_the_spec_it_was_planned_from_is_no_more(
    now: dict[str, Any], planned: dict[str, Any], given_up: bool
) -> None:
    """Whoever leads, or nobody."""
    spec_digest = {"spec_digest": pod_spec_digest(spec()), "entrypoint": spec().command, **planned}
    ctx = context(status(record("j", pod_uid=None, node_id=None, **spec_digest)), spec=spec(**now), pods={})
    assert joiners_without_spec(ctx) == ([only(ctx)] if given_up else [])
    assert asked(ctx, CreateNode) == ([] if given_up else [CreateNode("j")])


def test_a_pod_that_was_there_is_never_made_anew() -> None:
    ctx = context(status(A), pods={})
    assert not list(pod_changes(ctx))


@pytest.mark.parametrize(("stop", "grace_seconds"), [("Loser", 2), ("Fenced", None), ("Retired", None)])
def test_only_a_losing_candidate_is_not_given_its_time_to_end(stop: str, grace_seconds: int | None) -> None:
    ctx = after_pass(status(record("a", stop=stop)), pods={"a": pod("a")})
    assert list(pod_changes(ctx)) == [DeletePod("a", "uid-a", grace_seconds)]


def test_a_stopped_node_is_deleted_by_uid_and_released_only_when_its_end_is_on_record() -> None:
    of = status(record("a", stop="Fenced"))
    ctx = after_pass(of, pods={"a": pod("a")})
    assert list(pod_changes(ctx)) == [DeletePod("a", "uid-a")]
    ctx = after_pass(of, pods={"a": pod("a", deleting=True)})
    assert not list(pod_changes(ctx))
    ctx = after_pass(of, pods={"a": pod("a", deleting=True, ccf=ended_container(0))})
    assert asked(ctx, ReleasePod, DeletePod) == [ReleasePod("a", "uid-a")]


def test_a_pod_deleted_by_hand_is_released_after_its_end_is_on_record() -> None:
    ctx = after_pass(status(A), pods={"a": pod("a", deleting=True)})
    assert not list(pod_changes(ctx)), "its process may still run"
    ctx = after_pass(status(A), pods={"a": pod("a", deleting=True, ccf=ended_container(0))})
    assert asked(ctx, ReleasePod) == [ReleasePod("a", "uid-a")]
    ctx = after_pass(ctx.status, pods={}, config_maps=frozenset({"a"}))
    assert only(ctx).released
    assert asked(ctx, DeleteConfigMap) == [DeleteConfigMap("a")]


def test_a_dead_members_pod_stays_as_evidence() -> None:
    ctx = after_pass(status(A), pods={"a": pod("a", ccf=ended_container())})
    assert not asked(ctx, ReleasePod, DeletePod)


def stray(name: str = "bank-0f1e2-7", **fields: Any) -> dict[str, Any]:
    return {"pods": {"a": pod("a"), name: pod(name, labels={labels.VOLUME: "v-x"}, **fields)}}


def test_a_pod_that_turns_up_after_its_node_was_forgotten_is_ended_and_released() -> None:
    ctx = context(status(A), **stray())
    assert list(pod_changes(ctx)) == [DeletePod("bank-0f1e2-7", "uid-bank-0f1e2-7")]
    ctx = context(status(A), **stray(deleting=True))
    assert not list(pod_changes(ctx))
    ctx = context(status(A), **stray(deleting=True, ccf=ended_container()))
    assert list(pod_changes(ctx)) == [ReleasePod("bank-0f1e2-7", "uid-bank-0f1e2-7")]


def test_a_pod_whose_number_was_never_given_out_is_not_ours_to_end() -> None:
    for pod_view in (stray("bank-0f1e2-100"), stray("bank-other"), stray(owner_uid="another network")):
        ctx = context(status(A), **pod_view)
        assert not list(pod_changes(ctx))


def test_a_status_that_knows_of_nothing_does_not_say_that_a_node_is_forgotten() -> None:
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
def test_a_pod_that_has_lost_its_finalizer_gets_it_again(fields: dict[str, Any], held: bool) -> None:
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
def test_a_configuration_that_is_deleted_before_it_is_mounted_is_made_again(
    fields: dict[str, Any], again: bool
) -> None:
    new = record("a", node_id=None, machine=None)
    waits = {"stage": ContainerView(), "ccf": ContainerView(), "phase": "Pending", **fields}
    for there, made in ((frozenset[str](), again), (frozenset({"a"}), False)):
        ctx = context(status(new), pods={"a": pod("a", **waits)}, config_maps=there)
        assert (CreateNode("a") in list(pod_changes(ctx))) is made


# Labels


def changed_labels(ctx: Draft) -> dict[str, dict[str, str | None]]:
    return {e.pod: dict(e.labels) for e in label_changes(ctx)}


def test_the_trusted_and_the_serving_are_labelled_and_a_label_that_is_right_is_left_alone() -> None:
    of = status(record("a", serving=True), record("b"), configuration=configuration("a"))
    right = {labels.TRAFFIC: "true", labels.TRUSTED: "true", labels.ROLE: "node"}
    made = {name: {k: v for k, v in labels_of(record(name)).items() if k != labels.ROLE} for name in ("a", "b")}
    pods = {"a": pod("a", labels=made["a"]), "b": pod("b", labels={**made["b"], labels.ROLE: "node"})}
    assert changed_labels(context(of, pods=pods)) == {"a": right}
    assert changed_labels(context(of, pods={**pods, "a": pod("a", labels={**made["a"], **right})})) == {}


def test_a_retired_node_stays_under_the_budget_for_kubernetes_would_go_on_counting_it() -> None:
    of = status(record("a"), configuration=configuration("b"))
    retired = pod("a", labels={**labels_of(record("a")), labels.TRUSTED: "true"})
    assert changed_labels(context(of, pods={"a": retired})) == {}


def test_labels_that_others_have_changed_are_put_back() -> None:
    of = status(record("a"))
    made = labels_of(record("a"))
    for key in made:
        kept = {name: value for name, value in made.items() if name != key}
        assert changed_labels(context(of, pods={"a": pod("a", labels=kept)})) == {"a": {key: made[key]}}
    theirs = pod("a", labels={**made, labels.MANAGED_BY: "somebody", labels.NETWORK: "mint"})
    ours = {labels.MANAGED_BY: "ccf-operator", labels.NETWORK: "bank"}
    assert changed_labels(context(of, pods={"a": theirs})) == {"a": ours}


def test_what_a_pod_says_of_its_node_is_not_overwritten_by_what_is_on_record() -> None:
    """It is evidence where a status is older than what runs."""
    made = {**labels_of(record("a")), labels.GENERATION: "7", labels.VOLUME: "v-other"}
    assert changed_labels(context(status(record("a")), pods={"a": pod("a", labels=made)})) == {}


def test_in_a_recovery_the_trusted_are_those_of_the_recovering_network() -> None:
    joiner = record("j", attempt=1)
    winner = record("r-a", attempt=1, command=Command.RECOVER)
    of = status(
        joiner,
        winner,
        configuration=configuration("a", "b", "c"),
        attempt=attempt(recovered("a", "2.20"), winner=CHOSEN, network=configuration("r-a", "j")),
    )
    found = changed_labels(context(of))
    assert found["j"] == {labels.TRUSTED: "true"}
    assert found["r-a"] == {labels.TRUSTED: "true", labels.ROLE: "winner"}


# Forgetting


def kept(of: NetworkStatus, *, led: bool = True, **observed: Any) -> set[str]:
    said = quorum("a") if led else {}
    ctx = context(of, answers=said, **observed)
    return {r.name for r in needed_records(ctx, led=view(ctx).primary is not None)}


def gone(name: str, **fields: Any) -> NodeRecord:
    return record(name, ended=end(), released=True, stop="Retired", **fields)


def test_a_node_that_is_gone_is_forgotten_once_no_configuration_names_it() -> None:
    assert kept(status(A, gone("b"), configuration=configuration("a"))) == {"a"}
    assert kept(status(A, gone("b"), configuration=configuration("a", "b"))) == {"a", "b"}
    assert kept(status(A, gone("b"), configuration=configuration("a", pending=["ab"]))) == {"a", "b"}


def test_how_the_first_node_ended_is_kept_until_the_service_was_met() -> None:
    first, again = (gone(name, command=Command.START) for name in "ab")
    assert kept(status(first, again, service=ServiceStatus())) == {"b"}
    assert kept(status(first, again)) == set()


def test_not_before_its_pod_and_configuration_are_gone() -> None:
    of = status(A, record("b", ended=end()), configuration=configuration("a"))
    assert kept(of) == {"a", "b"}
    assert kept(status(A, gone("b"), configuration=configuration("a")), config_maps=frozenset({"b"})) == {"a", "b"}


def test_a_joiner_that_ran_is_kept_until_a_primary_has_told_that_it_is_in_no_configuration() -> None:
    of = status(A, gone("b"), configuration=configuration("a"))
    assert kept(of, led=False) == {"a", "b"}
    never = record("b", ended=end(TerminationEvidence.NEVER_STARTED), released=True, stop="NotNeeded")
    assert kept(status(A, never, configuration=configuration("a")), led=False) == {"a"}


def test_during_a_recovery_candidates_and_the_lost_configuration_are_kept() -> None:
    running = attempt(candidate("a"), members="abc")
    of = status(
        gone("a"), gone("r-a", command=Command.RECOVER, attempt=1), gone("j", attempt=1), gone("z"), attempt=running
    )
    assert kept(of, led=False) == {"a", "r-a", "j", "z"}
    tried_again = attempt(candidate("a", node="r-a2"), members="abc")
    assert "r-a" not in kept(of.model_copy(update={"attempt": tried_again}), led=False)


def test_what_a_prior_network_was_made_of_is_kept() -> None:
    prior = PriorNetwork(
        opening=Opening.DOUBTFUL,
        attempt=1,
        public_key=NEW,
        certificate="PEM",
        recovery_count=1,
        configuration=configuration("w"),
    )
    of = status(
        A, gone("w", command=Command.RECOVER, attempt=1), configuration=configuration("a"), prior_networks=[prior]
    )
    assert kept(of) == {"a", "w"}


def test_claims_are_known_by_their_uid() -> None:
    of = status(A)
    assert context(of).claim("v-a") is not None
    assert context(of, claims={"v-a": claim("v-a", uid="another")}).claim("v-a") is None
    assert context(of, claims={}).claim("v-a") is None
    assert UID.startswith("0f1e2"), "the names above hold its first five characters"
    assert on().uid == "uid-m1"

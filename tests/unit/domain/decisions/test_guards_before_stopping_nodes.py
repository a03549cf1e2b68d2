"""Each condition for fencing a stuck quorum (rule 40), or for a Start decision, keeps the nodes running by itself."""

from dataclasses import replace

import pytest

from ccf_operator.api.attempt_status import ArchiveClaim, ArchiveClaimState, Paused, Start, Timeline
from ccf_operator.api.decision import Action, CCFRecoveryDecisionSpec, RefusedDecision
from ccf_operator.api.label_status import RefusedLabels
from ccf_operator.api.node_status import AbsenceCause, Backfill, NodeAbsence, StopReason
from ccf_operator.api.obstacle_status import Obstacle, ObstacleReason, ObstacleSource
from ccf_operator.api.rollout_status import Fallback, FallbackFailure, FallbackReason, Revision
from ccf_operator.api.service_status import HighWaterMark, QuorumStatus, StuckQuorum
from ccf_operator.api.site_status import SiteRole, SiteStatus
from ccf_operator.api.status import Condition
from ccf_operator.api.volume_status import LedgerCheck
from ccf_operator.contract.archive import Result
from ccf_operator.domain.archive.pods import ArchivePod
from ccf_operator.domain.decisions import start_recovery, timed_fencing
from ccf_operator.domain.effects import DeletePod
from ccf_operator.domain.helper_pods.lifecycle import WantedPod
from ccf_operator.domain.observation import ContainerView, DecisionView, RefusedEffect, SyncReport
from ccf_operator.domain.quorum.quorum_loss import Deadlock, QuorumLoss
from ccf_operator.domain.quorum.stuck_quorum import (
    is_quorum_stuck,
    leaderless_nodes,
    may_have_unknown_voters,
    silent_or_stuck_nodes,
    updated_stuck_quorum,
)
from ccf_operator.domain.recovery.fencing import nodes_to_fence
from support.domain.given import (
    NEW,
    OLD,
    START,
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
    failed_write_check,
    host_record,
    labels_of,
    machine,
    node_id,
    pending,
    pod,
    prior_network,
    record,
    service,
    spec,
    status,
    terminated,
    view,
    volume,
)
from support.domain.given_archive import archive_view, report, task_pod

WAIT = 120
UNPROVEN = QuorumLoss(False, "a node is unresponsive")
STUCK_SINCE_START = StuckQuorum(since=START, commit="2.20")
HUNG_DISK = {"b": SyncReport(age=60)}


def settings(**fields):
    return spec(recovery={"fenceStuckQuorumAfter": f"{WAIT}s"} | fields)


def leaderless(name, **consensus):
    said = answers(name, configs=[config("a", "b", "c")])
    return replace(said, consensus=replace(said.consensus, **consensus))


def stuck(a=None, b=None, c=None, others=(), network=None, **observed):
    """Return a network whose wait is over: node a has crashed, b reports no primary, and c is unresponsive."""
    nodes = [
        record("a", **{"joined_at": START, "ended": terminated()} | (a or {})),
        record("b", **{"joined_at": START} | (b or {})),
        record("c", **{"joined_at": START} | (c or {})),
    ]
    known = {
        "configuration": configuration("a", "b", "c"),
        "quorum": QuorumStatus(stuck=STUCK_SINCE_START),
        "high_water_mark": HighWaterMark(tx_id="2.20", service=OLD, seen_at=START),
    }
    seen = {"spec": settings(), "answers": {"b": leaderless("b")}, "after": WAIT, "watched_since": START}
    return context(status(*nodes, *others, **known | (network or {})), **seen | observed)


def with_volume_of_a(**fields):
    return stuck(network={"volumes": [volume("v-a", **fields), volume("v-b"), volume("v-c")]})


def with_claim_of_c(**fields):
    return stuck(claims={"v-a": claim("v-a"), "v-b": claim("v-b"), "v-c": claim("v-c", **fields)})


def with_condition(kind, value, reason="Any"):
    return stuck(
        network={"conditions": [Condition(type=kind, status=value, reason=reason, last_transition_time=START)]}
    )


def with_obstacle(reason):
    found = Obstacle(source=ObstacleSource.STORAGE, object="PVC v-a", reason=reason, message="", since=START)
    return stuck(network={"obstacles": [found]})


def site_with_claim(state):
    claimed = ArchiveClaim(state=state, since=START) if state is not None else None
    return stuck(network={"attempt": attempt(claim=claimed)}, archive=archive_view())


FENCED = {
    "one crash and one hang": stuck(),
    "other condition is false": with_condition("Ready", "False"),
    "required condition is true": with_condition("Recoverable", "True"),
    "other obstacle": with_obstacle("Other"),
    "confirmed claim": site_with_claim(ArchiveClaimState.CONFIRMED),
    "new voter is not running": stuck(c={"joined_at": None}, pods={"b": pod("b")}),
}


@pytest.mark.parametrize("network", FENCED.values(), ids=FENCED)
def test_stuck_quorum_is_fenced_after_the_wait(network):
    assert timed_fencing.with_stuck_quorum(network, UNPROVEN).deadlock is Deadlock.CONFIRMED


def test_proven_loss_is_not_weakened_to_a_deadlock():
    assert timed_fencing.with_stuck_quorum(stuck(), QuorumLoss(True, "lost")).proven


PAUSED = Paused(token="t", attempt=1, decision="pause", at=START)
NOT_FENCED = {
    "not stuck": stuck(network={"quorum": QuorumStatus()}),
    "wait not over": stuck(after=WAIT - 1),
    "fewer than three elections": stuck(
        spec=spec(recovery={"fenceStuckQuorumAfter": f"{WAIT}s"}, consensus={"electionTimeout": "50s"})
    ),
    "no wait in the spec": stuck(spec=spec()),
    "manual mode": stuck(spec=settings(mode="Manual")),
    "paused": stuck(network={"paused": PAUSED}),
    "never opened": stuck(network={"service": service(opened_at=None)}),
    "earlier service": stuck(network={"prior_networks": [prior_network()]}),
    "attempt has a winner": stuck(network={"attempt": attempt(winner=chosen_node("r-a"))}),
    "voter may load a snapshot": stuck(c={"joined_at": None}),
    "pending configuration": stuck(network={"configuration": configuration("a", "b", "c", pending=["bc", "c"])}),
    "survivor is not reported running": stuck(pods={}),
    "survivor's disk hangs": stuck(syncs=HUNG_DISK),
    "ledger is only in a running node": stuck(c={"write_check": failed_write_check()}),
    "backfill": stuck(a={"backfill": Backfill()}),
    "damaged ledger": with_volume_of_a(check=LedgerCheck(at=START, generation=0, damage="bad")),
    "later generation": stuck(a={"generation": 1}),
    "own VM": stuck(a={"own_vm": True}),
    "never caught up": stuck(a={"joined_at": None}),
    "lost writes": stuck(a={"ended": terminated(kept=False)}),
    "unknown boot ID": stuck(b={"machine": host_record(boot_id=None)}),
    "full volume": with_obstacle(ObstacleReason.VOLUME_FULL),
    "disk error": with_volume_of_a(check=LedgerCheck(at=START, generation=0, failure="DiskError")),
    "disk error in the log": stuck(a={"ended": terminated().model_copy(update={"message": "Input/output error"})}),
    "disk hung": stuck(a={"absence": NodeAbsence(cause=AbsenceCause.DISK_HUNG, since=START, acknowledged=0)}),
    "terminating namespace": stuck(namespace_terminating=True),
    "unknown host": stuck(a={"machine": None}),
    "cordoned host": stuck(machines={"m1": machine(cordoned=True)}),
    "name taken": stuck(name_taken=("Service bank",)),
    "site without a CCFArchive": stuck(network={"archive": SiteStatus(role=SiteRole.ACTIVE)}),
    "owner not checked": stuck(archive=archive_view()),
    "no claim": site_with_claim(None),
    "pending claim": site_with_claim(ArchiveClaimState.PENDING),
    "not recoverable": with_condition("Recoverable", "False"),
    "recoverability not derived": with_condition("Recoverable", "Unknown", "InternalError"),
    "services not ready": with_condition("ServicesReady", "False"),
}


@pytest.mark.parametrize("network", NOT_FENCED.values(), ids=NOT_FENCED)
def test_stuck_quorum_is_not_fenced_unless_every_condition_holds(network):
    assert timed_fencing.with_stuck_quorum(network, UNPROVEN) == UNPROVEN


@pytest.mark.parametrize(
    "finding",
    [
        {"may_still_answer": True},
        {"may_start_candidate": False},
        {"requires_snp": True, "nodes_not_on_snp": ["b"]},
    ],
    ids=str,
)
def test_finding_of_another_rule_prevents_fencing(finding, monkeypatch):
    for rule, result in finding.items():
        monkeypatch.setattr(timed_fencing, rule, lambda *_, result=result: result)
    assert timed_fencing.with_stuck_quorum(stuck(), UNPROVEN) == UNPROVEN


def test_policy_names_a_missing_wait_and_a_superseded_site():
    superseded = stuck(network={"archive": SiteStatus(role=SiteRole.SUPERSEDED)})
    assert "is not set" in timed_fencing.policy_obstacle(stuck(spec=spec()))
    assert "no open service" in timed_fencing.policy_obstacle(superseded)


NOT_STUCK = {
    "no configuration": stuck(network={"configuration": None}),
    "configuration of another service": stuck(
        network={"configuration": configuration("a", "b", "c").model_copy(update={"service": NEW})}
    ),
    "survivor follows a primary": stuck(answers={"b": leaderless("b", primary_id=record("c").node_id)}),
    "survivor leads": stuck(answers={"b": leaderless("b", leadership="Leader")}),
    "survivor is retired": stuck(answers={"b": leaderless("b", membership="Retired")}),
    "survivor's disk hangs": stuck(syncs=HUNG_DISK),
    "survivor runs another service": stuck(answers={"b": answers("b", key=NEW, recovery_count=1)}),
    "majority responds": stuck(a={"ended": None}, answers={name: leaderless(name) for name in "ab"}),
    "nobody is silent": stuck(c={"ended": terminated()}),
    "majority is silent": stuck(a={"ended": None}),
    "voter without a record": stuck(c={"node_id": None}),
    "silent joiner": stuck(others=[record("d")]),
}


@pytest.mark.parametrize("network", NOT_STUCK.values(), ids=NOT_STUCK)
def test_quorum_is_not_stuck_if_it_may_commit_or_heal(network):
    assert not is_quorum_stuck(network, view(network))
    assert updated_stuck_quorum(network, view(network)) is None


def test_wait_continues_while_the_operator_watches_and_nothing_commits():
    assert updated_stuck_quorum(stuck(), view(stuck())) == STUCK_SINCE_START


def test_no_wait_begins_unless_the_spec_sets_one():
    assert updated_stuck_quorum(stuck(spec=spec()), view(stuck())) is None


RESTARTED = {
    "first seen": stuck(network={"quorum": QuorumStatus()}),
    "other commit": stuck(network={"quorum": QuorumStatus(stuck=StuckQuorum(since=START, commit="2.10"))}),
    "raised mark": stuck(network={"high_water_mark": HighWaterMark(tx_id="2.10", service=OLD, seen_at=START)}),
    "not watched": stuck(watched_since=None),
    "gap in the watch": stuck(watched_since=at(1)),
    "clock set back": stuck(after=-1),
}


@pytest.mark.parametrize("network", RESTARTED.values(), ids=RESTARTED)
def test_wait_restarts_after_a_commit_or_a_gap(network):
    assert updated_stuck_quorum(network, view(network)).since == network.now


def test_node_whose_disk_hangs_is_fenced_only_once_the_loss_is_proven():
    network, deadlock = stuck(syncs=HUNG_DISK), QuorumLoss(False, "stuck", Deadlock.CONFIRMED)
    assert nodes_to_fence(network, candidate("b"), deadlock) == []
    assert nodes_to_fence(network, candidate("b"), QuorumLoss(True, "lost")) == [network.status.node("b")]
    assert nodes_to_fence(stuck(), candidate("b"), deadlock) == [network.status.node("b")]


def start(network, action=Action.START, **fields):
    token = start_recovery.next_recovery_token(stuck().status, UID)
    wanted = CCFRecoveryDecisionSpec(network="bank", token=token, action=Action.START)
    wanted = wanted.model_copy(update={"action": action, **fields})
    return start_recovery.start(network, DecisionView("go", "uid-go", START, wanted))


NO_LEDGER = {"write_check": failed_write_check()}
REFUSED_STARTS = {
    "attempt in progress": (stuck(network={"attempt": attempt()}), "already in progress"),
    "token of another service": (stuck(network={"service": service(public_key=NEW)}), "token does not match"),
    "name taken": (stuck(name_taken=("Service bank",)), "another owner"),
    "no configuration": (NOT_STUCK["no configuration"], "does not know the committed"),
    "other configuration": (NOT_STUCK["configuration of another service"], "does not know the committed"),
    "no ledger on any volume": (stuck(a=NO_LEDGER, b=NO_LEDGER, c=NO_LEDGER), "would destroy the ledger"),
    "unbound PVC": (with_claim_of_c(phase="Pending"), "not bound: v-c"),
    "missing PVCs": (stuck(claims={"v-a": claim("v-a")}), "only 1 of 3"),
    "terminating PVC": (stuck(claims={"v-a": claim("v-a"), "v-b": claim("v-b", deleting=True)}), "only 1 of 3"),
    "pending configuration": (
        stuck(network={"configuration": configuration("a", "b", "c", pending=["cde"])}),
        "only 1 of 3",
    ),
}


@pytest.mark.parametrize(("network", "why"), REFUSED_STARTS.values(), ids=REFUSED_STARTS)
def test_start_is_refused_if_the_service_might_not_be_recoverable(network, why):
    with pytest.raises(RefusedDecision, match=why):
        start(network)


@pytest.mark.parametrize("fields", [{"to_site": "west"}, {"action": Action.SWITCHOVER}], ids=str)
def test_only_a_switchover_names_a_site(fields):
    with pytest.raises(RefusedDecision, match="requires toSite"):
        start(stuck(), **fields)


def test_obstacle_after_a_proven_loss_refuses_only_a_switchover():
    lost = stuck(c={"ended": terminated()}, name_taken=("Service bank",))
    assert start(lost)[1] == "Recovery attempt 1 begins."
    with pytest.raises(RefusedDecision, match=r"sets spec\.site"):
        start(lost, Action.SWITCHOVER, to_site="west")


def test_switchover_is_refused_unless_it_can_rule_out_loss(monkeypatch):
    monkeypatch.setattr(start_recovery, "switchover_obstacle", lambda *_: None)
    doubtful = stuck(a={"own_vm": True}, b={"own_vm": True})
    assert "cannot rule out data loss" in start_recovery.obstacle(doubtful, "west")
    assert start_recovery.obstacle(doubtful) is None
    assert start_recovery.obstacle(stuck(), "west") is None


def test_nodes_stop_only_after_the_request_is_stored_and_the_clients_are_gone():
    requested = {"start": Start(token="t", attempt=1, decision="go", at=START)}
    serving = pod("b", labels=labels_of(record("b", serving=True)))
    assert start_recovery.may_stop_service(stuck(network=requested))
    assert not start_recovery.may_stop_service(stuck())
    assert not start_recovery.may_stop_service(stuck(network=requested, pods={"b": serving}))


def test_stop_does_not_wait_for_a_terminated_node_or_a_label_that_cannot_be_removed():
    requested = {"start": Start(token="t", attempt=1, decision="go", at=START)}
    refused = {"refused_labels": RefusedLabels(nodes=["b"], first_replacement=100)}
    serving = {name: pod(name, labels=labels_of(record(name, serving=True))) for name in "ab"}
    assert start_recovery.may_stop_service(stuck(network=requested, pods={"a": serving["a"]}))
    assert start_recovery.may_stop_service(stuck(network=requested | refused, pods={"b": serving["b"]}))


def test_request_that_is_only_in_the_draft_stops_no_node():
    network = stuck()
    network.status.start = Start(token="t", attempt=1, decision="go", at=START)
    assert not start_recovery.may_stop_service(network)


def test_switchover_cannot_rule_out_loss_without_a_boot_id(monkeypatch):
    monkeypatch.setattr(start_recovery, "switchover_obstacle", lambda *_: None)
    unknown_hosts = {"b": {"machine": None}, "c": {"machine": None}}
    assert "cannot rule out" in start_recovery.obstacle(stuck(**unknown_hosts), "west")
    assert start_recovery.obstacle(stuck(), "west") is None


def test_intact_joiner_does_not_replace_the_ledgers_of_the_voters():
    network = stuck(a=NO_LEDGER, b=NO_LEDGER, c=NO_LEDGER, others=[record("d")])
    assert "would destroy the ledger" in start_recovery.obstacle(network)


def test_no_start_token_is_offered_during_an_attempt():
    assert start_recovery.next_recovery_token(stuck(network={"attempt": attempt()}).status, UID) is None


def test_node_that_is_being_fenced_keeps_the_deadlock_expected():
    network = stuck(
        b={"stop": StopReason.FENCED},
        network={"attempt": attempt(timeline=Timeline(proven_at=at(WAIT))), "paused": PAUSED},
        pods={"b": pod("b", deleting=True), "c": pod("c")},
        answers={},
    )
    assert timed_fencing.with_stuck_quorum(network, UNPROVEN).deadlock is Deadlock.EXPECTED
    assert timed_fencing.with_stuck_quorum(network, UNPROVEN).permits_fencing is False


def test_refused_pod_deletion_prevents_fencing():
    refusal = RefusedEffect(DeletePod("b", "uid-b"), ObstacleSource.API_SERVER, "Pod b", "Forbidden", "", START)
    assert "refuses a request for Pod b" in timed_fencing.fencing_obstacle(stuck(refusals=(refusal,)))


def test_failed_fallback_image_prevents_fencing():
    fallback = Fallback(
        image="ccf:6",
        command=[],
        instead_of=Revision(image="ccf:7", command=[]),
        reason=FallbackReason.FAILED,
        message="",
        failure=FallbackFailure.GIVES_UP,
    )
    assert "no usable image" in timed_fencing.fencing_obstacle(stuck(network={"fallback": fallback}))


@pytest.mark.parametrize(("outdated", "is_checked"), [(False, True), (True, False)])
def test_only_a_recent_check_of_the_owner_counts(outdated, is_checked, monkeypatch):
    done = report(result=Result.DONE)
    check = ArchivePod(WantedPod("p", None, outdated=outdated), task_pod(), done, done)
    monkeypatch.setattr(timed_fencing, "owner_check_pod", lambda _: check)
    assert timed_fencing.is_archive_checked(stuck(archive=archive_view())) is is_checked


def test_unfinished_check_of_the_owner_does_not_count(monkeypatch):
    monkeypatch.setattr(timed_fencing, "owner_check_pod", lambda _: ArchivePod(WantedPod("p", None), None, None, None))
    assert not timed_fencing.is_archive_checked(stuck(archive=archive_view()))


def test_failed_check_of_the_owner_prevents_fencing_only_at_a_site(monkeypatch):
    monkeypatch.setattr(timed_fencing, "owner_check_pod", lambda _: "a pod")
    monkeypatch.setattr(timed_fencing, "failure_of", lambda *_: "Access is denied.")
    site = stuck(network={"archive": SiteStatus(role=SiteRole.ACTIVE)}, archive=archive_view())
    assert "cannot be claimed" in timed_fencing.fencing_obstacle(site)
    assert timed_fencing.fencing_obstacle(stuck()) is None


def test_responding_node_counts_as_unresponsive_only_while_its_disk_hangs():
    everywhere = {name: SyncReport(age=60) for name in "abc"}
    assert [node.name for node in silent_or_stuck_nodes(stuck())] == ["c"]
    assert [node.name for node in silent_or_stuck_nodes(stuck(syncs=everywhere))] == ["c", "b"]


def test_follower_of_a_primary_is_not_leaderless():
    assert leaderless_nodes(NOT_STUCK["survivor follows a primary"]) == []


def test_voter_without_a_record_is_unknown():
    assert may_have_unknown_voters(stuck(), {node_id("d")})


def test_quorum_is_not_stuck_while_any_node_names_a_primary():
    said = {"b": leaderless("b"), "c": leaderless("c", primary_id=node_id("a"))}
    network = stuck(answers=said, syncs={"c": SyncReport(age=60)})
    assert not is_quorum_stuck(network, view(network))


def test_joiner_that_waits_to_be_trusted_reports_no_primary():
    network = stuck(others=[record("d")], answers={"d": pending("d")})
    assert [node.name for node in leaderless_nodes(network)] == ["d"]


def test_silent_node_is_no_unknown_voter_if_it_is_a_voter_or_has_joined():
    voters = set(map(node_id, "abc"))
    assert not may_have_unknown_voters(stuck(c={"joined_at": None}), voters)
    assert not may_have_unknown_voters(stuck(others=[record("d", joined_at=START)]), voters)


def test_silent_joiner_is_no_unknown_voter_once_it_is_being_fenced():
    def has_unknown_voters(deleting):
        network = stuck(
            others=[record("d", stop=StopReason.FENCED)],
            network={"attempt": attempt(timeline=Timeline(proven_at=at(WAIT)))},
            pods={"d": pod("d", deleting=deleting)},
        )
        return may_have_unknown_voters(network, set(map(node_id, "abc")))

    assert has_unknown_voters(deleting=False)
    assert not has_unknown_voters(deleting=True)


def test_joiner_that_never_started_is_no_unknown_voter():
    network = stuck(others=[record("d", node_id=None)], pods={"d": pod("d", ccf=ContainerView())})
    assert not may_have_unknown_voters(network, set(map(node_id, "abc")))

"""Fixed histories, one for each failure mode. Each fails unless the network reaches the expected state."""

import copy
from collections.abc import Callable
from functools import cache

from ccf_operator.api.attempt_status import AttemptPhase, AttemptResult, Candidate, CandidateResult, CandidateStage
from ccf_operator.api.ccf_settings import LogLevel
from ccf_operator.api.decision import Action, DecisionState
from ccf_operator.api.node_status import PodState
from ccf_operator.api.obstacle_status import ObstacleReason
from ccf_operator.api.reasons import Reason
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.service_status import ServiceStatus, Verdict
from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.contract.layout import CCF, STAGE
from ccf_operator.domain import effects as fx
from ccf_operator.model import labels
from model import staging
from model.ccf_model import Entry, Generation, Process
from model.history import History
from model.kubernetes_model import IMAGES
from model.releases import LONE_VERSION
from model.steps.running_service import run_for

Scenario = Callable[[], list[str] | None]
"""A scenario may return messages that it has seen. They are compared with the golden file."""


@cache
def _opened(nodes: int, _with_staging_pods: bool) -> History:
    history = History(nodes)
    history.settle()
    history.open()
    history.settle()
    assert history.is_healthy(), (history.status.phase, history.status.message)
    return history


def opened(nodes: int = 3) -> History:
    """Return a running network with a few committed transactions."""
    history = copy.deepcopy(_opened(nodes, staging.is_enabled()))
    for _ in range(3):
        history.write()
    return history


def kill(history: History, *names: str) -> None:
    for name in names or [pod.name for pod in history.processes()]:
        history.kill(name)


def assert_writes_commit(history: History, writes: int = 1) -> None:
    """Send client writes, and check that at least one entry commits."""
    before = len(history.committed)
    for _ in range(writes):
        history.write()
    assert len(history.committed) > before


def names(history: History) -> list[str]:
    return [pod.name for pod in history.processes()]


def heal_and_assert_healthy(history: History) -> None:
    """Repair all faults, and check that the network becomes healthy and idle without data loss.

    Only the ledger of a node that committed alone may need an approval, because that node replies before it writes.
    """
    history.run_to_completion()
    if (attempt := history.status.attempt) is not None and 1 in map(len, (attempt.configuration, *attempt.pending)):
        history.run_to_completion(decides=history.ccf.version != LONE_VERSION)
    assert_healthy_without_loss(history)


def heal_and_approve_if_needed(history: History) -> None:
    """Like `heal_and_assert_healthy`, if the advice is a taint, after which a ledger may lack its last writes."""
    history.run_to_completion()
    history.run_to_completion(decides=history.needs_approval())
    assert_healthy_without_loss(history)


def assert_healthy_without_loss(history: History) -> None:
    """Check that the network is healthy and idle, and has every committed entry."""
    assert history.is_healthy(), (history.status.phase, history.status.reason, history.status.message)
    history.check_nothing_is_lost()
    history.check_is_settled()


def assert_blocked_without_winner(history: History) -> None:
    """Check that the recovery is blocked without a winner, because data may be missing."""
    history.run_to_completion()
    assert history.status.phase is Phase.BLOCKED, (history.status.phase, history.status.reason)
    assert history.status.attempt is not None
    assert history.status.attempt.winner is None


def reconcile_until(history: History, what: Callable[[], object], passes: int = 60) -> None:
    for _ in range(passes):
        if what():
            return
        history.reconcile()
    raise AssertionError(f"never came: {history.status.phase} {history.status.reason} {history.status.message}")


def has_winner(history: History) -> bool:
    return history.status.attempt is not None and history.status.attempt.winner is not None


def is_awaiting_members(history: History) -> bool:
    attempt = history.status.attempt
    return attempt is not None and attempt.phase is AttemptPhase.AWAITING_MEMBERS


def awaiting_members() -> History:
    """Return a recovered network that waits for its members to open it."""
    history = opened()
    kill(history)
    reconcile_until(history, lambda: is_awaiting_members(history))
    return history


# The scenarios


def a_majority_is_killed() -> None:
    history = opened()
    kill(history, *names(history)[:2])
    heal_and_assert_healthy(history)


def operator_crashes_in_every_second_reconcile() -> None:
    """One operator writes the status and crashes. The next applies the effects and publishes the Events."""
    history = opened()
    kill(history, *names(history)[:2])
    for _ in range(40):
        history.reconcile(stop_after=0)
        history.reconcile()
    heal_and_assert_healthy(history)
    assert [past.number for past in history.status.history] == [1]


def kubelets_are_cut_off() -> None:
    """Two kubelets are disconnected for a long time while their nodes keep running. No recovery starts."""
    history = opened()
    for name in ("m0", "m1"):
        history.cluster.machines[name].cut = True
    for _ in range(30):
        history.pass_time(30)
        history.reconcile()
        history.write()
    assert history.status.attempt is None
    heal_and_assert_healthy(history)
    assert history.status.recoveries == 0


def all_nodes_are_unresponsive() -> None:
    history = opened()
    for pod in history.processes():
        history.process(pod.name).mute = True
    for _ in range(30):
        history.pass_time(60)
        history.reconcile()
        assert history.status.attempt is None
    heal_and_assert_healthy(history)
    assert history.status.recoveries == 0


def the_operator_is_cut_off() -> None:
    """The operator reaches no node of any network. The service continues, and no advice says to stop a node."""
    history = opened()
    before = {pod.name for pod in history.processes()}
    history.cut_operator_off()
    for _ in range(30):
        history.pass_time(60)
        history.reconcile()
        history.write()
        assert history.status.attempt is None
        assert {pod.name for pod in history.processes()} == before
    assert history.status.reason == "OperatorIsolated"
    heal_and_assert_healthy(history)
    assert {pod.name for pod in history.processes()} == before
    assert history.status.recoveries == 0


def service_is_recovered_twice() -> None:
    """The second recovery reads a ledger that spans two generations."""
    history = opened(1)
    for _ in range(2):
        kill(history)
        heal_and_assert_healthy(history)
        history.write()
    assert history.status.recoveries == 2


def a_candidate_hangs() -> None:
    """The hung candidate has the longest ledger, so it could have won."""
    history = opened()
    leader = history.leader()
    assert leader is not None
    volume = next(pod.volume for pod in history.processes() if pod.process is leader)
    history.append_uncommitted(leader.pod, 3)
    kill(history)
    reconcile_until(history, lambda: len(history.processes()) == 3)
    freeze_candidates(history, volume)
    for _ in range(40):
        history.reconcile()
        history.pass_time(60)
    assert has_winner(history), history.status.message


def freeze_candidates(history: History, *volumes: str) -> None:
    for pod in history.processes():
        if pod.volume in volumes:
            pod.process.frozen = True  # type: ignore[union-attr]


def candidate_that_cannot_win_hangs() -> None:
    """The survey shows that a hung candidate cannot have a better ledger, so the choice does not wait for it."""
    history = opened()
    kill(history)
    reconcile_until(history, lambda: len(history.processes()) == 3)
    freeze_candidates(history, *[pod.volume for pod in history.processes()[1:]])
    reconcile_until(history, lambda: has_winner(history), passes=5)
    heal_and_assert_healthy(history)


def complete_ledgers_recover_last() -> None:
    history = opened()
    third = names(history)[2]
    history.process(third).slow = True
    assert_writes_commit(history, 3)
    volumes = [pod.volume for pod in history.processes() if pod.name != third]
    kill(history)
    reconcile_until(history, lambda: len(history.processes()) == 3)
    freeze_candidates(history, *volumes)
    for _ in range(5):
        history.reconcile()
    assert not has_winner(history)
    for pod in history.processes():
        pod.process.frozen = False  # type: ignore[union-attr]
    heal_and_assert_healthy(history)


def volume_holds_an_earlier_service() -> None:
    """A volume restored from a backup has a much longer ledger than the current service (CCF facts §8.8)."""
    history = opened()
    kill(history)
    heal_and_assert_healthy(history)
    history.write()
    history.settle()
    volume = next(v for v in history.status.volumes if v.lineage == max(v.lineage for v in history.status.volumes))
    claim = history.cluster.claims[volume.name]
    old = [Entry(2, "of an earlier service", "0" * 64, "Open", frozenset({"x"}))]
    claim.foreign = True
    claim.generations[volume.lineage[-1]] = Generation(0, [*old, *(Entry(99, f"old {n}") for n in range(99))])
    kill(history)
    heal_and_assert_healthy(history)


def damage_hides_committed_entries() -> None:
    """The complete ledger is lost, the second is damaged, and the third lags behind."""
    history = opened()
    first, second, third = names(history)
    history.process(third).slow = True
    for _ in range(3):
        history.write()
    volumes = {pod.name: pod.volume for pod in history.processes()}
    kill(history)
    history.cluster.claims[volumes[second]].damage = 4
    history.lose_claim(volumes[first])
    assert_blocked_without_winner(history)


def ledger_is_corrupt_where_ccf_does_not_read() -> None:
    """The corrupted ledger is the one that would win a tie."""
    history = opened()
    history.cluster.has_long_ledgers = True
    rotten = min(history.cluster.claims)
    history.cluster.claims[rotten].damage = 4
    kill(history)
    reconcile_until(history, lambda: has_winner(history))
    history.cluster.claims[rotten].damage = None
    heal_and_assert_healthy(history)
    assert history.status.history[0].winner_volume != rotten


def comparers_are_refused() -> None:
    history = opened()
    history.cluster.has_long_ledgers, history.refused = True, frozenset({fx.CompareLedger})
    kill(history)
    for _ in range(20):
        history.pass_time(5)
        history.reconcile()
    assert has_winner(history)
    heal_and_assert_healthy(history)


def primary_appends_entries_that_never_commit() -> None:
    """The greater seqno is on the branch that never committed (CCF facts §8.3)."""
    history = opened()
    cut_off = history.leader()
    assert cut_off is not None
    cut_off.side = 1
    history.append_uncommitted(cut_off.pod, 20)
    history.pass_time(5)
    for _ in range(3):
        history.write()
    history.settle()
    kill(history)
    heal_and_assert_healthy(history)
    assert "Fork" in {event.reason for event in history.published}


def joiners_commit_before_their_trust_is_observed() -> None:
    """The first node terminates at that moment. The operator already knows the volumes with the joiners' commits."""
    history = opened(1)
    history.spec = history.spec.model_copy(update={"nodes": 3})
    history.generation += 1
    history.settle()
    first = history.leader()
    assert first is not None
    for process in history.ccf.processes.values():
        process.slow = process is not first
    history.trust_and_remove()
    history.reconcile()
    for process in history.ccf.processes.values():
        process.slow = False
    history.ccf.spread(first)
    history.kill(first.pod)
    history.reconcile()
    assert_writes_commit(history)
    kill(history)
    heal_and_assert_healthy(history)


def _cut_off_with_a_joiner(history: History) -> tuple[Process, Process]:
    """Partition the primary from its backups while it trusts a joiner. Return the primary and the joiner."""
    history.spec = history.spec.model_copy(update={"nodes": 4})
    history.generation += 1
    history.settle()
    isolated = history.leader()
    joiner = next(process for process in history.ccf.processes.values() if process.registered and not process.log)
    assert isolated is not None
    isolated.side = joiner.side = 1
    history.ccf.change_nodes(isolated, isolated.nodes() | {joiner.node_id})
    assert joiner.log == isolated.log
    return isolated, joiner


def a_primary_trusts_a_joiner_as_it_is_cut_off() -> None:
    """The primary sends its keys to the joiner. The other nodes elect a primary that does not know the joiner."""
    history = opened()
    isolated, joiner = _cut_off_with_a_joiner(history)
    history.ccf.tick()
    isolated.side = joiner.side = 0
    heal_and_assert_healthy(history)
    assert history.status.recoveries == 0
    assert joiner.pod not in names(history)


def backups_elect_a_primary_that_commits_nothing() -> None:
    """The new primary does not know the joiner, but the partitioned primary can still win an election, and does."""
    history = opened()
    isolated, joiner = _cut_off_with_a_joiner(history)
    others = [process for process in history.ccf.processes.values() if process not in (isolated, joiner)]
    for process in others:
        process.gets = len(process.log)
    for _ in range(20):
        history.pass_time(5)
        history.reconcile()
        assert joiner.alive, "it is part of the configuration that is committed in the end"
    assert history.status.quorum.verdict is Verdict.DEGRADED
    elected = next(process for process in others if process.leads)
    history.kill(elected.pod)
    for process in others:
        process.gets = 10**6
    heal_and_assert_healthy(history)
    assert history.status.recoveries == 0
    assert joiner.pod in names(history)


def a_survivor_cannot_be_fenced() -> None:
    """The survivor hangs on a host with a disconnected kubelet. The recovery continues without its ledger."""
    history = opened()
    first, second, third = names(history)
    history.process(third).mute = True
    history.cluster.machines[history.cluster.pods[third].machine or ""].cut = True
    kill(history, first, second)
    for _ in range(40):
        history.reconcile()
        history.pass_time(20)
    assert has_winner(history), history.status.message
    heal_and_assert_healthy(history)


def a_survivor_that_is_needed_cannot_be_fenced() -> None:
    """The other disks may lack the last writes. The recovery waits for the survivor, and then requires approval."""
    history = opened()
    first, second, third = names(history)
    history.process(third).mute = True
    machines = [history.cluster.pods[name].machine or "" for name in (first, second, third)]
    history.cluster.machines[machines[2]].cut = True
    for machine in machines[:2]:
        history.cluster.power_off(machine)
        history.cluster.power_on(machine)
    reconcile_until(history, lambda: history.status.attempt is not None)
    for _ in range(40):
        history.reconcile()
        history.pass_time(20)
    assert history.status.attempt is not None
    assert history.status.attempt.phase is AttemptPhase.AWAITING_APPROVAL


def a_candidate_lies(how: int, result: CandidateResult) -> None:
    """A candidate's response contradicts the survey of its ledger."""
    history = opened()
    kill(history)
    reconcile_until(history, lambda: len(history.processes()) == 3)
    liar = history.processes()[0]
    assert liar.process is not None
    liar.process.lie = how
    reconcile_until(history, lambda: has_winner(history))
    attempt = history.status.attempt
    assert attempt is not None
    assert {c.node: c.result for c in attempt.candidates}[liar.name] is result
    heal_and_assert_healthy(history)


def candidate_reports_wrong_recovery_count() -> None:
    a_candidate_lies(1, CandidateResult.WRONG_SERVICE)


def candidate_reports_wrong_previous_service() -> None:
    a_candidate_lies(2, CandidateResult.WRONG_SERVICE)


def candidate_reports_txid_beyond_its_ledger() -> None:
    a_candidate_lies(3, CandidateResult.DAMAGED)


def configuration_grows_while_operator_is_down() -> None:
    """While the operator is down, two joiners are trusted and continue without the first node."""
    history = opened(1)
    history.spec = history.spec.model_copy(update={"nodes": 3})
    history.generation += 1
    history.settle()
    leader = history.leader()
    assert leader is not None
    history.trust_and_remove()
    history.pass_time(1)
    history.kill(leader.pod)
    history.pass_time(1)
    assert_writes_commit(history)
    kill(history)
    assert_blocked_without_winner(history)


def only_a_lagging_ledger_remains() -> None:
    history = opened()
    first, second, third = names(history)
    history.settle()
    history.process(third).slow = True
    volumes = {pod.name: pod.volume for pod in history.processes()}
    for _ in range(3):
        history.write()
    kill(history)
    history.lose_claim(volumes[first])
    history.lose_claim(volumes[second])
    assert_blocked_without_winner(history)


def power_cut_loses_observed_commits() -> None:
    """A power cut on all hosts loses entries that the high-water mark covers."""
    history = opened()
    history.pass_time(6)
    history.settle()
    for machine in history.cluster.machines:
        history.cluster.power_off(machine, unsynced=2)
    assert_blocked_without_winner(history)
    assert "The operator saw transaction" in history.status.attempt.message


def power_cut_loses_unobserved_commits() -> None:
    """A power cut on all hosts loses entries that the operator has not observed."""
    history = opened()
    history.settle()
    for _ in range(3):
        history.write()
    for machine in history.cluster.machines:
        history.cluster.power_off(machine, unsynced=3)
    assert_blocked_without_winner(history)


def power_cut_shows_only_in_boot_ids() -> None:
    """After the hosts return, their new boot IDs are the only sign of the power cut."""
    history = opened()
    history.settle()
    for _ in range(3):
        history.write()
    for machine in history.cluster.machines:
        history.cluster.power_off(machine, unsynced=3)
    for machine in history.cluster.machines:
        history.cluster.power_on(machine, says="Error")
    assert_blocked_without_winner(history)


def approval_covers_only_the_reported_loss() -> None:
    history = opened()
    history.settle()
    for machine in history.cluster.machines:
        history.cluster.power_off(machine, unsynced=1)
    history.heal()
    reconcile_until(history, lambda: history.status.reason == "ApprovalRequired")
    attempt = history.status.attempt
    assert attempt is not None
    shown = attempt.token
    history.decide(Action.EXCLUDE, volume=attempt.candidates[0].volume)
    history.reconcile()
    history.decide(Action.APPROVE, token=shown)
    assert_blocked_without_winner(history)
    history.run_to_completion(decides=True)
    assert history.is_healthy(), history.status.message


def a_joiner_lags_behind() -> None:
    """The joiner is trusted and knows its service, but lacks later commits (CCF facts §8.8)."""
    history = opened()
    kill(history)
    recovered = len(next(iter(history.ccf.processes.values())).log)
    history.ccf.next_joiners_get = [10**6, recovered + 1]
    history.settle()
    late = [process for process in history.ccf.processes.values() if process.gets == recovered + 1]
    record = history.status.node(late[0].pod)
    assert record is not None
    assert record.joined_at is None
    late[0].gets = 10**6
    heal_and_assert_healthy(history)


def all_nodes_join_before_members_are_awaited() -> None:
    history = awaiting_members()
    assert sum(record.joined_at is not None for record in history.status.nodes if record.attempt) == 3
    heal_and_assert_healthy(history)


def a_joiner_dies_while_the_ledger_is_read() -> None:
    history = awaiting_members()
    history.accept()
    history.submit_shares(reading=30)
    history.kill(next(p.pod for p in history.ccf.processes.values() if p.alive and p.target))
    for _ in range(10):
        history.reconcile()
    heal_and_assert_healthy(history)


def the_winner_cannot_read_its_private_ledger() -> None:
    history = awaiting_members()
    leader = history.recovering_leader()
    assert leader is not None
    leader.rotten = True
    history.accept()
    history.submit_shares(reading=3)
    heal_and_assert_healthy(history)
    assert history.status.recoveries == 1


def a_ledger_does_not_decrypt() -> None:
    """Decryption fails whenever this ledger wins. The next attempt chooses another ledger with the same TxID."""
    history = opened()
    kill(history)
    for _ in range(4):
        reconcile_until(history, lambda: is_awaiting_members(history))
        attempt = history.status.attempt
        assert attempt is not None
        assert attempt.winner is not None
        bad = attempt.winner.volume if not attempt.tried else attempt.tried[0]
        for pod in history.processes():
            pod.process.rotten = attempt.winner.volume == bad  # type: ignore[union-attr]
        history.accept()
        history.submit_shares(reading=3)
        history.settle()
        if history.status.recoveries:
            break
    heal_and_assert_healthy(history)
    assert history.status.recoveries == 1


def no_node_can_read_the_private_ledger() -> None:
    history = awaiting_members()
    for pod in history.processes():
        pod.process.rotten = True  # type: ignore[union-attr]
    history.accept()
    history.submit_shares(reading=3)
    heal_and_assert_healthy(history)
    assert history.status.recoveries == 1


def service_is_opened_early_and_lost() -> None:
    """No reconcile runs between the choice and the loss, so only the winner's volume records the opening."""
    history = opened()
    kill(history)
    reconcile_until(history, lambda: has_winner(history))
    history.accept()
    history.submit_shares()
    assert_writes_commit(history)
    kill(history)
    history.run_to_completion(decides=True)
    heal_and_assert_healthy(history)


def an_impostor_answers() -> None:
    """Another process responds at the address of a node's pod."""
    history = opened()
    history.settle()
    pod = history.processes()[0]
    pod.impostor = True
    for _ in range(10):
        history.pass_time(20)
        history.reconcile()
    record = history.status.node(pod.name)
    assert record is not None
    assert "12345678" in (record.note or ""), "the ID of the node that answered"
    assert history.status.attempt is None
    heal_and_assert_healthy(history)


def members_are_slow() -> None:
    history = awaiting_members()
    history.reconcile()  # The advice changes once, when the operator has read the members.
    step = history.status.next_step
    for _ in range(20):
        history.pass_time(10**5)
        history.reconcile()
    assert (history.status.phase, history.status.next_step) == (Phase.AWAITING_MEMBERS, step)
    heal_and_assert_healthy(history)


def an_opening_is_seen_before_it_commits() -> None:
    """The winner reports Open and dies before that commits. CCF 7.0.17 cannot leave this state (CCF facts §8.8)."""
    history = awaiting_members()
    history.accept()
    history.reconcile()
    leader = history.recovering_leader()
    assert leader is not None
    for process in history.ccf.group(leader):
        process.slow, process.version = True, "7.0.17"
    history.submit_shares(commit=False)
    history.reconcile()
    history.kill(leader.pod)
    heal_and_assert_healthy(history)


def the_winner_dies_among_its_joiners() -> None:
    history = awaiting_members()
    assert history.status.attempt is not None
    assert history.status.attempt.winner is not None
    history.kill(history.status.attempt.winner.node)
    history.settle()
    assert history.status.attempt is not None
    assert history.status.attempt.number == 1, "a quorum of the recovering network lives"
    heal_and_assert_healthy(history)


def service_is_opened_and_lost_while_operator_is_down() -> None:
    """While the operator is down, the members open the recovered service, clients write, and the nodes die."""
    history = awaiting_members()
    history.accept()
    history.submit_shares()
    history.pass_time(1)
    assert_writes_commit(history, writes=3)
    kill(history)
    heal_and_assert_healthy(history)
    assert history.status.recoveries == 2


def service_is_opened_and_lost_while_joiners_are_partitioned() -> None:
    """Two joiners are partitioned from the winner, which trusts two more after the network is scaled up.

    The members open the service on a majority, clients write, and that majority dies before the next reconcile. The
    remaining nodes are more numerous, but they do not know of the opening and can never elect a primary.
    """
    history = awaiting_members()
    winner = history.recovering_leader()
    assert winner is not None
    first = [it for it in history.ccf.group(winner) if it is not winner]
    for joiner in first:
        joiner.slow = True
    history.spec = history.spec.model_copy(update={"nodes": 5})
    reconcile_until(history, lambda: len(winner.nodes()) == 5)
    for joiner in first:
        joiner.slow, joiner.side = False, 1
    history.pass_time(1)
    history.accept()
    history.submit_shares()
    assert_writes_commit(history, writes=3)
    kill(history, *(joiner.pod for joiner in first))
    heal_and_assert_healthy(history)
    assert history.status.recoveries == 2


def winner_dies_before_members_are_awaited() -> None:
    history = opened(1)
    kill(history)
    reconcile_until(history, lambda: has_winner(history))
    kill(history)
    heal_and_assert_healthy(history)
    assert [past.result for past in history.status.history].count(AttemptResult.SUPERSEDED) >= 1


def joiners_get_no_snapshot(*, minutes: int) -> None:
    """The winner is alive, so an administrator must abort the attempt. The next attempt replays the whole ledger."""
    history = opened()
    history.cluster.snapshot = 3
    kill(history)
    reconcile_until(history, lambda: history.status.join_failures is not None, passes=200)
    for _ in range(2 * minutes):
        history.pass_time(30)
        history.settle()
    assert not history.status.history
    assert not is_awaiting_members(history)
    assert '"Abort"' in history.status.next_step
    history.decide(Action.ABORT)
    reconcile_until(history, lambda: history.status.paused is not None)
    history.decide(Action.RESUME)
    heal_and_assert_healthy(history)
    assert history.status.history[-1].failed_snapshot == 3


def joiners_get_no_snapshot_before_members_are_asked() -> None:
    joiners_get_no_snapshot(minutes=0)


def joiners_get_no_snapshot_for_long() -> None:
    joiners_get_no_snapshot(minutes=11)


def the_winners_disk_fills(*received: int, after: tuple[Callable[[History], None], ...] = ()) -> None:
    """Only the members need to act. The recovery continues with the joiners or with another winner.

    `received` is the number of entries that each joiner has when the disk fills. `after` lists the members' actions
    before that.
    """
    history = opened()
    kill(history)
    before = set(history.ccf.processes)
    history.ccf.next_joiners_get = list(received)

    def joined() -> list[Process]:
        return [it for pod, it in history.ccf.processes.items() if pod not in before and it.joined is not None]

    reconcile_until(history, lambda: len(joined()) == len(received))
    for members_act in after:
        members_act(history)
    first = history.status.attempt
    assert first is not None
    assert first.winner is not None
    history.cluster.fill(first.winner.volume)
    for joiner in joined():
        joiner.gets = 10**6
    for _ in range(40):
        for _ in range(5):
            history.reconcile()
        history.accept()
        history.submit_shares()
        history.trust_and_remove()
        if history.is_healthy():
            run_for(history, 400)  # No deadline of the finished recovery may disturb the service.
            break
    assert_healthy_without_loss(history)
    assert history.status.recoveries == 1


def the_winners_disk_fills_before_its_joiners_have_received_anything() -> None:
    """The winner's service cannot elect a primary, and it cannot have been opened."""
    the_winners_disk_fills(0, 0)


def every_disk_fills_after_the_choice() -> None:
    """The status reports the missing disk space, and the recovery continues when that space is available."""
    history = opened()
    kill(history)
    reconcile_until(history, lambda: has_winner(history))
    volumes = list(history.cluster.claims)
    for volume in volumes:
        history.cluster.fill(volume)
    reconcile_until(
        history, lambda: any(it.reason == ObstacleReason.VOLUME_TOO_FULL for it in history.status.obstacles)
    )
    action = history.status.required_action
    assert action is not None
    assert action.targets[0].removeprefix("PersistentVolumeClaim ") in volumes
    assert (action.kind, action.errno, action.missing_bytes) == (ActionKind.REMOVE_OBSTACLE, "ENOSPC", 1_234_567)
    assert "1,234,567" in history.status.message
    assert "ENOSPC" in history.status.message
    assert "spec.storage.size" in history.status.next_step
    for volume in volumes:
        history.cluster.drain(volume)
    heal_and_assert_healthy(history)


def retired_node_is_not_stopped_early() -> None:
    history = opened()
    history.spec = history.spec.model_copy(update={"nodes": 2})
    history.generation += 1
    history.settle()
    leader = history.leader()
    assert leader is not None
    for process in history.ccf.group(leader):
        process.slow = process is not leader
    history.trust_and_remove()  # The reconfiguration does not commit yet.
    history.settle()
    heal_and_assert_healthy(history)


def a_drill() -> None:
    """An administrator starts the recovery of a healthy service, while a connected client keeps writing."""
    history = opened()
    history.start_recovery()
    reconcile_until(history, lambda: history.status.start is not None)
    while history.status.attempt is None:
        history.write()
        history.reconcile()
    heal_and_assert_healthy(history)
    assert history.status.recoveries == 1


def a_drill_whose_operator_dies_at_every_effect() -> None:
    history = opened()
    history.start_recovery()
    for effects in range(12):
        history.write()
        history.reconcile(stop_after=effects % 4)
        history.apply_delayed_effects()
    heal_and_assert_healthy(history)
    assert history.status.recoveries == 1


def drill_with_disconnected_kubelets() -> None:
    """Two disconnected kubelets do not stop their nodes. No attempt begins until they do."""
    history = opened()
    for name in ("m0", "m1"):
        history.cluster.machines[name].cut = True
    history.start_recovery()
    for _ in range(20):
        history.pass_time(30)
        history.reconcile()
        history.write()
    assert history.status.attempt is None
    assert history.status.reason == "EndingNodes"
    heal_and_assert_healthy(history)
    assert history.status.recoveries == 1


def administrator_stops_hung_nodes() -> None:
    """Unresponsive nodes do not prove a quorum loss. An administrator stops them, and their terminations prove it."""
    history = opened()
    for pod in history.processes()[:2]:
        history.process(pod.name).frozen = True
    history.pass_time(60)
    reconcile_until(history, lambda: history.status.reason == "QuorumSuspected")
    history.start_recovery()
    reconcile_until(history, lambda: history.status.attempt is not None, passes=400)
    heal_and_assert_healthy(history)


def network_is_deleted_and_reapplied() -> None:
    """An administrator decides whether to recover the existing volumes. No node starts before that."""
    history = opened()
    history.settle()
    history.delete_and_apply()
    history.settle()
    assert (history.status.phase, history.status.reason) == (Phase.BLOCKED, "VolumesFound")
    assert not history.cluster.pods
    history.run_to_completion(decides=True)
    heal_and_assert_healthy(history)


def network_is_deleted_during_recovery() -> None:
    history = opened()
    kill(history)
    reconcile_until(history, lambda: has_winner(history))
    history.delete_and_apply()
    history.run_to_completion(decides=True)
    heal_and_assert_healthy(history)


def status_of_healthy_network_is_lost() -> None:
    """The operator rebuilds the status from the nodes and their PVCs."""
    history = opened()
    kill(history)
    heal_and_assert_healthy(history)
    history.write()
    history.settle()
    pods = names(history)
    history.lose_status()
    history.settle()
    assert history.is_healthy(), (history.status.phase, history.status.reason, history.status.message)
    assert names(history) == pods
    assert history.status.recoveries == 1
    kill(history)
    heal_and_assert_healthy(history)


def the_status_is_lost_after_a_pod_has_gone() -> None:
    """The node's identity is no longer known. The status asks the members to remove it if it is not running."""
    history = opened()
    gone = names(history)[0]
    history.delete_by_hand(gone)
    reconcile_until(history, lambda: gone not in history.cluster.pods)
    history.lose_status()
    history.pass_time(60)
    heal_and_assert_healthy(history)


def the_status_is_lost_before_anything_was_recovered() -> None:
    """Candidates run without records. An administrator stops them and adopts the volumes."""
    history = opened()
    kill(history)
    reconcile_until(history, lambda: len(history.processes()) == 3)
    history.lose_status()
    adopt_and_assert_healthy(history)


def the_status_is_lost_while_members_are_awaited() -> None:
    """The operator waits for the members, and continues after they open the service."""
    history = awaiting_members()
    history.accept()
    history.submit_shares(reading=5)
    history.lose_status()
    history.reconcile()
    assert (history.status.phase, history.status.reason) == (Phase.BLOCKED, "VolumesFound")
    history.settle()
    assert history.is_healthy(), (history.status.phase, history.status.reason, history.status.message)
    assert history.status.recoveries == 1
    kill(history)
    heal_and_assert_healthy(history)


def status_is_lost_and_members_never_vote() -> None:
    history = awaiting_members()
    history.lose_status()
    adopt_and_assert_healthy(history)


def status_and_then_recovered_service_are_lost() -> None:
    """The PVC annotations name the previous service, so the operator reads the volumes before it adopts them."""
    history = awaiting_members()
    history.accept()
    history.submit_shares()
    assert_writes_commit(history)
    kill(history)
    history.lose_status()
    adopt_and_assert_healthy(history)
    assert history.status.recoveries == 2


def declare_hosts_lost(history: History, *machines: str) -> None:
    """Disconnect hosts and taint them out-of-service, while their nodes keep running."""
    for name in machines:
        history.cluster.disconnect_host(name)
        history.cluster.declare_host_lost(name, deleted=False, lingers=True)


def reconnect_hosts(history: History, *machines: str) -> None:
    for name in machines:
        history.cluster.reconnect_nodes(name)
        history.cluster.readmit_host(name)


def record_attempt_without_effects(history: History) -> None:
    """Reconcile until the status records an attempt. The operator crashes before it applies any effect."""
    for _ in range(10):
        if history.status.attempt is None:
            history.reconcile(stop_after=0)
    assert history.status.attempt is not None


def a_service_comes_back_before_anything_was_fenced() -> None:
    history = opened()
    before = names(history)
    declare_hosts_lost(history, "m0", "m1")
    record_attempt_without_effects(history)
    reconnect_hosts(history, "m0", "m1")
    heal_and_assert_healthy(history)
    assert names(history) == before
    assert [past.result for past in history.status.history] == [AttemptResult.ABANDONED]


def node_returns_before_its_candidate_is_created() -> None:
    history = opened()
    declare_hosts_lost(history, "m0", "m1")
    record_attempt_without_effects(history)
    reconnect_hosts(history, "m1")
    history.cluster.machines["m1"].cut = False
    for _ in range(3):
        history.reconcile()
    heal_and_assert_healthy(history)
    assert history.status.recoveries == 0


def there_are_two_services(of_two: Action = Action.ABORT) -> None:
    """The old service returns after the members opened another, which was recovered from one volume with approval."""
    history = opened()
    history.of_two = of_two
    declare_hosts_lost(history, "m0", "m1")
    reconcile_until(history, lambda: history.status.attempt is not None)
    history.pass_time(700)
    reconcile_until(history, lambda: history.status.reason == "ApprovalRequired")
    history.decide(Action.APPROVE)
    reconcile_until(history, lambda: is_awaiting_members(history))
    history.accept()
    history.submit_shares()
    reconnect_hosts(history, "m0", "m1")
    history.pass_time(2)
    history.write()
    history.reconcile()
    assert (history.status.phase, history.status.reason) == (Phase.BLOCKED, "TwoServices")
    history.run_to_completion(decides=True)
    heal_and_assert_healthy(history)
    assert history.status.recoveries == 1


def administrator_keeps_the_recovered_service() -> None:
    there_are_two_services(Action.APPROVE)


def adopt_and_assert_healthy(history: History) -> None:
    """Check that the network is blocked until an administrator stops the nodes and adopts the volumes."""
    history.settle()
    assert (history.status.phase, history.status.reason) == (Phase.BLOCKED, "VolumesFound")
    for name in names(history):
        history.delete_by_hand(name)
    history.run_to_completion(decides=True)
    heal_and_assert_healthy(history)


def _candidates(history: History) -> list[Candidate]:
    assert history.status.attempt is not None
    return history.status.attempt.candidates


def recovery_pods_never_start() -> None:
    """Candidates get stuck in each pod state. A lost sandbox is permanent, and the other causes are repaired."""
    for state in (PodState.ATTACHING, PodState.PULLING, PodState.CREATING, PodState.STAGING, PodState.STAGED):
        history = opened()
        history.cluster.sticks += [state] * 3
        kill(history)
        history.settle()
        assert {one.stage for one in _candidates(history)} == {CandidateStage(state.value)}, state
        heal_and_assert_healthy(history)


def stuck_candidate_is_unblocked_after_its_deadline() -> None:
    history = opened()
    history.cluster.sticks += [PodState.PULLING] * 6
    kill(history)
    history.settle()
    history.pass_time(601)
    history.settle()
    assert {one.result for one in _candidates(history)} == {CandidateResult.UNREACHABLE}
    heal_and_assert_healthy(history)


def candidates_get_too_little_memory() -> None:
    """The status reports the OOM kill of either container. Candidates are retried even after many failures."""
    for container in (STAGE, CCF):
        history = opened()
        history.cluster.oom_container = container
        kill(history)
        for _ in range(60):
            history.reconcile()
            history.pass_time(10)
        assert history.status.reason == Reason.NOTHING_RECOVERED
        assert "OOMKilled" in history.status.message
        assert "spec.pods.resources.limits.memory" in history.status.next_step
        history.cluster.oom_container = None
        for _ in range(20):
            history.reconcile()
            history.pass_time(120)
        assert "OOMKilled" not in history.status.message
        heal_and_assert_healthy(history)


def candidates_are_evicted_before_they_start() -> list[str]:
    """The status reports why nothing was recovered. Candidates are retried once their hosts accept them."""
    history = opened()
    history.cluster.sticks += [PodState.ATTACHING] * 30
    kill(history)
    for _ in range(60):
        history.reconcile()
        for pod in [p for p in history.cluster.pods.values() if p.machine and p.stuck and not p.rejected]:
            history.cluster.reject(pod.name, "Evicted", runs_on=False, reports="deleted")
        history.pass_time(5)
    assert history.status.reason == Reason.NOTHING_RECOVERED
    assert "Evicted" in history.status.message
    assert history.requires_action(ActionKind.DECIDE)
    reported = [history.status.message, history.status.next_step]
    history.cluster.sticks.clear()
    for _ in range(10):
        history.reconcile()
        history.pass_time(120)
    heal_and_assert_healthy(history)
    return reported


def rejected_candidate_keeps_running() -> None:
    """The candidate is unresponsive. Its kubelet reports the termination only on deletion. It is then replaced."""
    history = opened(1)
    kill(history)
    reconcile_until(history, lambda: history.processes())
    [candidate] = names(history)
    history.process(candidate).answers_after = 14.0
    history.reconcile()
    history.cluster.reject(candidate, "Evicted", runs_on=True, reports="deleted")
    for _ in range(80):
        history.reconcile()
        history.pass_time(10)
    assert has_winner(history), history.status.message
    heal_and_assert_healthy(history)


def unstarted_pods_get_the_corrected_spec() -> None:
    history = opened()
    history.cluster.sticks += [PodState.PULLING] * 3
    kill(history)
    history.settle()
    stuck = {one.node for one in _candidates(history)}
    history.spec = history.spec.model_copy(update={"image": "ccf:corrected"})
    history.settle()
    assert not stuck & {one.node for one in _candidates(history)}
    heal_and_assert_healthy(history)


def refused_joiner_is_not_created_from_a_changed_spec() -> None:
    """This holds even if there is no primary through which a replacement could join."""
    history = opened()
    history.refused = frozenset({fx.CreateNode})
    kill(history, history.processes()[0].name)
    history.settle()
    refused = history.status.nodes[-1].name
    kill(history, history.processes()[0].name)
    history.spec = history.spec.model_copy(update={"log_level": LogLevel.DEBUG})
    history.refused = frozenset()
    history.settle()
    assert refused not in names(history)
    heal_and_assert_healthy(history)


def first_nodes_never_start() -> None:
    """The operator does not wait indefinitely for the first node or a joiner of a new service."""
    for state in (PodState.ATTACHING, PodState.CREATING, PodState.STAGED):
        history = History(3)
        history.cluster.sticks += [state] * 2
        history.settle()
        history.pass_time(601)
        history.settle()
        assert len(names(history)) == 0, "its second try is stuck as well"
        heal_and_assert_healthy(history)


def exit_of_rejected_winner_is_never_reported() -> None:
    """The status explains how to check whether the winner still runs, and how to confirm that it does not."""
    history = opened(1)
    kill(history, *names(history))
    reconcile_until(history, lambda: has_winner(history))
    (winner,) = names(history)
    history.cluster.reject(winner, "NodeAffinity", runs_on=False, reports="never")
    heal_and_approve_if_needed(history)


def rejected_node_keeps_running() -> None:
    """Clients are no longer routed to the node, and the status explains how to replace it."""
    for nodes in (1, 3):
        history = opened(nodes)
        history.cluster.reject(names(history)[0], "Evicted", runs_on=True, reports="deleted")
        history.settle()
        assert "Evicted" in history.status.message
        assert history.requires_action(ActionKind.END_NODES)
        assert history.status.required_action.targets == names(history)[:1]
        assert f"delete pod {names(history)[0]}" in history.status.next_step
        heal_and_assert_healthy(history)


def every_claim_is_deleted_in_use_and_two_nodes_die() -> None:
    """No pod is released if that would destroy its ledger. The recovery completes once the volumes are retained."""
    history = opened()
    history.delete_claims(*history.cluster.claims, retained=False)
    history.settle()
    assert history.status.phase is Phase.RUNNING
    assert "persistentVolumeReclaimPolicy" in history.status.next_step
    kill(history, *names(history)[:2])
    history.settle()
    assert (history.status.phase, history.status.reason) == (Phase.BLOCKED, Reason.VOLUMES_TAKEN)
    heal_and_assert_healthy(history)
    assert history.cluster.destroyed == []


def pods_are_deleted_that_hold_ledgers() -> None:
    """Their PVCs are also being deleted, so releasing the pods would destroy the volumes."""
    history = opened()
    history.delete_claims(*history.cluster.claims, retained=False)
    dead = names(history)[:2]
    kill(history, *dead)
    for name in dead:
        history.delete_by_hand(name)
    history.settle()
    heal_and_assert_healthy(history)
    assert history.cluster.destroyed == []


def pods_that_hold_ledgers_lose_their_labels() -> None:
    """A pod uses its PVC regardless of its labels. The labels are restored when the API server allows it."""
    history = opened()
    history.refused = frozenset({fx.LabelPod})
    history.delete_claims(*history.cluster.claims, retained=False)
    first, second, third = names(history)
    for pod in history.processes():
        pod.labels.clear()
    kill(history, first, second)
    for name in (first, second):
        history.delete_by_hand(name)
    history.settle()
    history.refused = frozenset()
    history.pass_time(30)
    history.settle()
    assert history.cluster.pods[third].labels[labels.VOLUME] == history.cluster.pods[third].volume
    heal_and_assert_healthy(history)
    assert history.cluster.destroyed == []


def a_volume_is_deleted_by_force_and_all_nodes_die() -> list[str]:
    """The recovery does not wait for the deleted volume, because the others have every committed entry."""
    history = opened()
    [lost, *_] = history.cluster.claims.values()
    lost.lost = True
    history.settle()
    assert history.requires_action(ActionKind.KEEP_VOLUMES)
    reported = [history.status.next_step]
    kill(history)
    reconcile_until(history, lambda: has_winner(history))
    [detail] = [one.detail for one in _candidates(history) if lost.volume in (one.detail or "")]
    reported.append(detail)
    heal_and_assert_healthy(history)
    return reported


def pods_lose_their_finalizers_and_are_deleted() -> None:
    """The operator restores the finalizers, so it sees the terminations and proves the quorum loss."""
    history = opened()
    for pod in history.processes():
        pod.finalizer = False
    history.settle()
    for name in names(history)[:2]:
        history.delete_by_hand(name)
    heal_and_assert_healthy(history)
    assert history.status.recoveries == 1


def a_candidate_pod_vanishes_before_its_exit_is_observed() -> list[str]:
    """The volume is not read while the candidate may run. The status explains how to confirm its termination."""
    history = opened(1)
    history.cluster.sticks += [PodState.PULLING]
    kill(history)
    reconcile_until(history, lambda: len(history.cluster.pods) == 1 and not history.processes())
    for _ in range(3):
        history.reconcile()
    [pod] = history.cluster.pods.values()
    pod.finalizer = False
    history.delete_by_hand(pod.name)
    while pod.name in history.cluster.pods:
        history.pass_time(1)
    for _ in range(40):
        history.reconcile()
        history.pass_time(10)
    assert history.status.reason == Reason.NOTHING_RECOVERED
    assert pod.record.name in history.status.message
    reported = [history.status.message]
    assert "node.kubernetes.io/out-of-service" in history.status.next_step
    heal_and_approve_if_needed(history)
    return reported


def deletion_of_losing_candidates_is_refused() -> None:
    """The status points to the policy that refuses the deletion, and not to the hosts."""
    history = opened()
    history.refused = frozenset({fx.DeletePod})
    kill(history)
    for _ in range(40):
        history.reconcile()
        history.pass_time(10)
    assert history.status.reason == Reason.LOSERS_REMAIN
    assert "a policy says no" in history.status.message
    assert history.requires_action(ActionKind.REMOVE_OBSTACLE)
    assert history.status.obstacles[0].reason == ObstacleReason.FORBIDDEN
    assert "out-of-service" not in history.status.next_step
    heal_and_assert_healthy(history)


def the_namespace_is_deleted_at_any_moment() -> None:
    """The status reports the terminating namespace, whatever the network is waiting for."""
    for passes in (0, 2, 4, 14, None):
        history = opened() if passes is not None else History(3)
        kill(history)
        for _ in range(passes or 0):
            history.reconcile()
            history.accept()
            history.submit_shares()
        history.cluster.namespace_terminating = True
        for _ in range(10):
            history.reconcile()
        obstacles = [(one.object, one.reason) for one in history.status.obstacles]
        assert ("Namespace default", ObstacleReason.NAMESPACE_TERMINATING) in obstacles, passes
        assert "NamespaceTerminating" in history.status.message, passes
        assert history.status.next_step, passes
        assert "get pvc" not in history.status.next_step, "no PVC can be created, so nobody is told to wait for one"


def pvcs_of_retained_volumes_are_deleted() -> None:
    history = opened()
    history.delete_claims(*history.cluster.claims, retained=True)
    kill(history, *names(history)[:2])
    heal_and_assert_healthy(history)


def a_claim_is_deleted_in_the_middle_of_a_recovery() -> None:
    history = opened()
    kill(history, *names(history)[:2])
    reconcile_until(history, lambda: history.status.attempt is not None)
    history.delete_claims(*history.cluster.claims, retained=False)
    history.settle()
    heal_and_assert_healthy(history)
    assert history.cluster.destroyed == []


def pvc_is_replaced_by_an_unrelated_pvc() -> None:
    """The new PVC has a different volume and stays unused. The other volumes are sufficient."""
    history = opened()
    [name, *_] = sorted(history.cluster.claims)
    history.delete_claims(name, retained=True)
    kill(history, *[pod.name for pod in history.processes() if pod.volume == name])
    reconcile_until(history, lambda: name not in history.cluster.claims)
    history.cluster.released.clear()
    history.cluster.create_claim(name)
    history.cluster.claims[name].machine = "m4"
    kill(history, *names(history)[:1])
    history.settle()
    attempt = history.status.attempt
    assert attempt is not None
    assert {c.result for c in attempt.candidates if c.volume == name} == {CandidateResult.UNREACHABLE}
    assert history.cluster.claims[name].claimed == {}


def recovered_once() -> tuple[History, NetworkStatus]:
    """Return a network with writes after one recovery, and its status from before that recovery."""
    history = opened()
    history.settle()
    before = history.status
    kill(history, *names(history)[:2])
    history.run_to_completion()
    assert history.is_healthy(), (history.status.phase, history.status.message)
    assert_writes_commit(history, 5)
    history.settle()
    return history, before


def recovery_is_requested_from_a_stale_status() -> None:
    """The serving nodes are kept, and the decision for the old status is refused."""
    history, before = recovered_once()
    running = set(names(history))
    history.restore_status(before)
    history.start_recovery()
    history.reconcile()
    assert history.status.decisions[0].state is DecisionState.REFUSED, history.status.decisions[0].message
    assert history.status.service.recovery_count == 1
    heal_and_assert_healthy(history)
    assert set(names(history)) == running
    assert history.status.counters.next_attempt > 2


def stale_status_is_restored_after_all_nodes_exit() -> None:
    """The newest service on the volumes is recovered after an administrator's decision."""
    history, before = recovered_once()
    kill(history)
    history.pass_time(5)
    history.restore_status(before)
    history.start_recovery()
    history.reconcile()
    assert history.status.decisions[0].state is DecisionState.REFUSED
    history.settle()
    assert (history.status.reason, history.status.attempt) == ("StatusOutdated", None)
    history.run_to_completion(decides=True)
    assert history.is_healthy(), (history.status.phase, history.status.reason, history.status.message)
    assert history.status.service.recovery_count == 2
    history.check_nothing_is_lost()
    history.check_is_settled()


def nodes_are_edited_out_of_the_status() -> None:
    history = opened()
    history.settle()
    running = set(names(history))
    edits: tuple[dict[str, object], ...] = (
        {"nodes": []},
        {"volumes": []},
        {"nodes": history.status.nodes[1:]},
        {"service": ServiceStatus()},
    )
    for fields in edits:
        history.edit_status(**fields)
        heal_and_assert_healthy(history)
        assert set(names(history)) == running, fields
        assert_writes_commit(history)


def check_status_edit_stops_no_node(network: History, **fields: object) -> None:
    """Edit a running network's status while its primary is briefly unresponsive. Check that no node is stopped."""
    running, primary = set(names(network)), network.leader()
    assert primary is not None
    network.edit_status(**fields)
    primary.mute = True
    network.reconcile()
    network.reconcile()
    primary.mute = False
    heal_and_assert_healthy(network)
    assert set(names(network)) == running, fields


def finished_adoption_is_restored_to_status() -> None:
    """During an adoption, the absence of a primary is enough to prove a quorum loss."""
    history = opened()
    kill(history)
    history.pass_time(5)
    history.lose_status()
    history.settle()
    history.make_requested_decision()
    reconcile_until(history, lambda: history.status.adopted is not None)
    adopted = history.status.adopted
    history.run_to_completion(decides=True)
    assert_writes_commit(history, 3)
    check_status_edit_stops_no_node(history, adopted=adopted)


def finished_start_decision_is_restored_to_status() -> None:
    """The Start decision is still recorded, but it may stop the nodes only once."""
    history = opened()
    history.start_recovery()
    reconcile_until(history, lambda: history.status.start is not None)
    start = history.status.start
    history.run_to_completion()
    assert_writes_commit(history, 3)
    check_status_edit_stops_no_node(history, start=start)
    check_status_edit_stops_no_node(history, start=start, history=[])


def a_node_is_given_another_id() -> None:
    """The responding node is not an impostor, because its service or its PVC confirms its ID."""
    for nodes in (1, 3):
        history = opened(nodes)
        history.settle()
        first, *others = history.status.nodes
        check_status_edit_stops_no_node(history, nodes=[first.model_copy(update={"node_id": "f" * 64}), *others])
        assert history.status.nodes[0].node_id == first.node_id


def stale_configuration_is_restored_and_all_nodes_exit() -> None:
    """None of the old configuration's nodes has a record, so no termination could prove the quorum loss."""
    for configuration in (None, "empty"):
        history, before = recovered_once()
        known = before.configuration
        assert known is not None
        history.edit_status(configuration=known.model_copy(update={"nodes": []} if configuration else {}))
        kill(history)
        history.settle()
        assert (history.status.phase, history.status.reason) == (Phase.BLOCKED, "StatusOutdated")
        history.run_to_completion(decides=True)
        assert history.is_healthy(), (history.status.phase, history.status.reason, history.status.message)
        history.check_nothing_is_lost()


def candidates_are_edited_out_of_an_attempt() -> None:
    """The operator needs the winning candidate's record to locate the ledger after the service opens."""
    history = opened()
    kill(history, *names(history)[:2])
    reconcile_until(history, lambda: has_winner(history))
    attempt = history.status.attempt
    assert attempt is not None
    history.edit_status(attempt=attempt.model_copy(update={"candidates": []}))
    history.run_to_completion(decides=True)
    assert history.is_healthy(), (history.status.phase, history.status.reason, history.status.message)
    history.check_nothing_is_lost()


def kubelets_register_their_machines_again() -> None:
    """Kubernetes Nodes are deleted and immediately registered again, while their CCF nodes are unresponsive."""
    history = opened()
    running = names(history)
    silent = [pod for pod in history.processes() if pod.name != running[-1]]
    for pod in silent:
        assert pod.machine is not None
        history.cluster.disconnect_host(pod.machine)
        history.cluster.declare_host_lost(pod.machine, deleted=True, lingers=True)
        history.cluster.readmit_host(pod.machine)
        history.cluster.machines[pod.machine].cut = False
    history.settle()
    assert history.status.attempt is None
    heal_and_assert_healthy(history)
    assert names(history) == running


def a_late_pod_is_no_sign_of_an_old_status() -> None:
    """A delayed request creates a node that has no record. The node reports that it is outside the service."""
    history = opened()
    kill(history, *names(history)[:2])
    history.reconcile(stop_after=0)
    history.run_to_completion()
    history.apply_delayed_effects()
    history.pass_time(5)
    heal_and_assert_healthy(history)


def a_new_node_lags_while_nodes_are_replaced() -> None:
    """No other node is replaced until the new node has caught up."""
    history = opened()
    history.correct_image(IMAGES[1])
    reconcile_until(history, lambda: history.requires_action(ActionKind.TRUST_OR_REMOVE_NODES))
    [newcomer] = [pod for pod in history.processes() if pod.image == IMAGES[1]]
    leader, process = history.leader(), history.process(newcomer.name)
    assert leader is not None
    process.gets, trusted_at = 3, len(leader.log) + 1
    history.trust_and_remove()
    assert_writes_commit(history)
    history.pass_time(5)
    history.reconcile()
    process.gets = trusted_at  # It receives the entry that trusts it, but not the commit that the operator has seen.
    for _ in range(40):
        history.trust_and_remove()
        assert_writes_commit(history)
        history.reconcile()
    assert len([pod for pod in history.processes() if pod.image == IMAGES[1]]) == 1
    process.gets = 10**6
    heal_and_assert_healthy(history)
    assert {pod.image for pod in history.processes()} == {IMAGES[1]}


ALL: tuple[Scenario, ...] = (
    operator_crashes_in_every_second_reconcile,
    a_new_node_lags_while_nodes_are_replaced,
    every_claim_is_deleted_in_use_and_two_nodes_die,
    pods_are_deleted_that_hold_ledgers,
    pods_that_hold_ledgers_lose_their_labels,
    the_namespace_is_deleted_at_any_moment,
    pods_lose_their_finalizers_and_are_deleted,
    a_candidate_pod_vanishes_before_its_exit_is_observed,
    deletion_of_losing_candidates_is_refused,
    a_volume_is_deleted_by_force_and_all_nodes_die,
    pvcs_of_retained_volumes_are_deleted,
    a_claim_is_deleted_in_the_middle_of_a_recovery,
    pvc_is_replaced_by_an_unrelated_pvc,
    recovery_is_requested_from_a_stale_status,
    stale_status_is_restored_after_all_nodes_exit,
    nodes_are_edited_out_of_the_status,
    finished_adoption_is_restored_to_status,
    finished_start_decision_is_restored_to_status,
    a_node_is_given_another_id,
    stale_configuration_is_restored_and_all_nodes_exit,
    candidates_are_edited_out_of_an_attempt,
    kubelets_register_their_machines_again,
    a_late_pod_is_no_sign_of_an_old_status,
    a_service_comes_back_before_anything_was_fenced,
    node_returns_before_its_candidate_is_created,
    there_are_two_services,
    administrator_keeps_the_recovered_service,
    status_of_healthy_network_is_lost,
    the_status_is_lost_after_a_pod_has_gone,
    the_status_is_lost_before_anything_was_recovered,
    the_status_is_lost_while_members_are_awaited,
    status_is_lost_and_members_never_vote,
    status_and_then_recovered_service_are_lost,
    a_majority_is_killed,
    kubelets_are_cut_off,
    all_nodes_are_unresponsive,
    the_operator_is_cut_off,
    service_is_recovered_twice,
    a_candidate_hangs,
    volume_holds_an_earlier_service,
    damage_hides_committed_entries,
    primary_appends_entries_that_never_commit,
    joiners_commit_before_their_trust_is_observed,
    a_primary_trusts_a_joiner_as_it_is_cut_off,
    backups_elect_a_primary_that_commits_nothing,
    a_survivor_cannot_be_fenced,
    a_survivor_that_is_needed_cannot_be_fenced,
    candidate_reports_wrong_recovery_count,
    candidate_reports_wrong_previous_service,
    candidate_reports_txid_beyond_its_ledger,
    configuration_grows_while_operator_is_down,
    only_a_lagging_ledger_remains,
    power_cut_loses_observed_commits,
    power_cut_loses_unobserved_commits,
    power_cut_shows_only_in_boot_ids,
    approval_covers_only_the_reported_loss,
    a_joiner_lags_behind,
    all_nodes_join_before_members_are_awaited,
    a_joiner_dies_while_the_ledger_is_read,
    the_winner_cannot_read_its_private_ledger,
    a_ledger_does_not_decrypt,
    no_node_can_read_the_private_ledger,
    service_is_opened_early_and_lost,
    an_impostor_answers,
    members_are_slow,
    ledger_is_corrupt_where_ccf_does_not_read,
    comparers_are_refused,
    candidate_that_cannot_win_hangs,
    complete_ledgers_recover_last,
    an_opening_is_seen_before_it_commits,
    the_winner_dies_among_its_joiners,
    service_is_opened_and_lost_while_operator_is_down,
    service_is_opened_and_lost_while_joiners_are_partitioned,
    winner_dies_before_members_are_awaited,
    joiners_get_no_snapshot_before_members_are_asked,
    joiners_get_no_snapshot_for_long,
    the_winners_disk_fills_before_its_joiners_have_received_anything,
    every_disk_fills_after_the_choice,
    retired_node_is_not_stopped_early,
    a_drill,
    a_drill_whose_operator_dies_at_every_effect,
    drill_with_disconnected_kubelets,
    administrator_stops_hung_nodes,
    network_is_deleted_and_reapplied,
    network_is_deleted_during_recovery,
    recovery_pods_never_start,
    stuck_candidate_is_unblocked_after_its_deadline,
    candidates_get_too_little_memory,
    rejected_candidate_keeps_running,
    candidates_are_evicted_before_they_start,
    unstarted_pods_get_the_corrected_spec,
    refused_joiner_is_not_created_from_a_changed_spec,
    first_nodes_never_start,
    exit_of_rejected_winner_is_never_reported,
    rejected_node_keeps_running,
)


def recover_without_two_running_nodes(history):
    declare_hosts_lost(history, "m0", "m1")
    reconcile_until(history, lambda: history.status.attempt is not None)
    history.pass_time(700)
    reconcile_until(history, lambda: history.status.reason == Reason.APPROVAL_REQUIRED)
    history.decide(Action.APPROVE)
    reconcile_until(history, lambda: is_awaiting_members(history))

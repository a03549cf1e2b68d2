"""The invariants of a network's history. The name of each check has the number of its recovery rule.

The models enforce some rules themselves. `kubernetes_model` rejects a candidate on a volume with an active writer (rule
3), and a generation that is assigned twice (rules 4 and 11).
"""

import re
from collections.abc import Iterable, Set
from itertools import pairwise
from typing import TYPE_CHECKING

from ccf_operator.api.attempt_status import Attempt, AttemptPhase, AttemptResult, CandidateResult, Winner
from ccf_operator.api.node_status import Command, NodeRecord, PodState, StopReason, TerminationEvidence
from ccf_operator.api.reasons import Reason
from ccf_operator.api.rollout_status import RolloutPhase
from ccf_operator.api.status import NetworkStatus
from ccf_operator.contract.volume_annotation import read_annotation
from ccf_operator.domain.nodes.termination import MACHINE_EVIDENCE, may_have_run_unseen
from ccf_operator.domain.service_identity import IdentityView
from ccf_operator.model.labels import VOLUME_ANNOTATION
from ccf_operator.model.txid import TxID
from model.ccf_model import (
    OPEN,
    WAITING,
    Entry,
    Process,
    configurations,
    created_at,
    digest,
    has_opened,
    last_tx_id,
    majority_of,
    previous_service,
    read_lineage,
    recoveries_in,
    service_of,
    status_of,
)
from model.checks import member_endpoint
from model.checks.copied_entries import check_copied_entries
from model.checks.durability_invariants import StandingTerms, check_durable_condition
from model.checks.loss_verdicts import LossVerdicts
from model.checks.silent_waits import SilenceTimer
from model.kubernetes_model import Violation
from simulator.versions import Behaviour

if TYPE_CHECKING:
    from model.history import History

_SEEN_BY_THE_KUBELET = frozenset({TerminationEvidence.CONTAINER_TERMINATED, TerminationEvidence.NEVER_STARTED})


class Invariants:
    """The checks of one history, with the earlier state that they need."""

    def __init__(self) -> None:
        self._winners: dict[int, Winner] = {}
        self._attempt: Attempt | None = None
        self._opened: dict[str, int] = {}
        """How many recoveries led to each service that was ever open."""
        self._committed: dict[str | None, set[TxID]] = {}
        """The TxIDs that each service committed while it was open, by its key."""
        self._seen_commit: dict[str, int] = {}
        self._nodes: dict[str, NodeRecord] = {}
        self._ancestors: dict[tuple[str, int], list[list[Entry]]] = {}
        self._claims: set[tuple[str, str]] = set()
        self._said_gone: set[str] = set()
        """Nodes that were declared lost and have not responded to the operator since."""
        self.superseded_on_declaration: set[int] = set()
        """The attempts that were superseded while one of their nodes was only declared lost."""
        self._heard_on: dict[str, str] = {}
        """For each node, the UID that its Kubernetes Node had when the node last responded."""
        self._given_up: set[str] = set()
        """Keys of the services that an administrator abandoned when there were two."""
        self._forgone: set[str] = set()
        """Keys of the services whose recovery was approved despite possible data loss."""

        self._standing = StandingTerms()
        self._silence = SilenceTimer()
        self._verdicts = LossVerdicts()

        self._requested: set[str] = set()
        """The keys of the services that members were ever asked to act on."""
        self._stopped_while_staging: set[str] = set()
        self._caught_up: set[str] = set()
        """IDs of the CCF nodes that have received every commit from before they were trusted."""
        self._changes: set[str] = set()
        """The reconfigurations that were already checked."""
        self._ended_by_operator: set[str] = set()
        """IDs of the running CCF nodes that the operator stopped."""

    def forget_status(self, instead: NetworkStatus | None = None) -> None:
        """Forget the status and its attempt. `instead` is the status that replaces it."""
        self._winners.clear()
        self._verdicts.forget_status()
        self._stopped_while_staging.clear()
        self._nodes = {record.name: record for record in instead.nodes} if instead is not None else {}
        self._attempt = None
        if instead is not None and instead.attempt is not None and instead.attempt.winner is not None:
            self._winners[instead.attempt.number] = instead.attempt.winner  # That status had already chosen it.

    def start_over(self) -> None:
        """Treat all earlier services as lost and abandoned, so that the next service counts as the first."""
        self._opened = dict.fromkeys(self._opened, -1)
        self._verdicts.start_over()

    def record_committed(self, service: str, tx_id: TxID) -> None:
        """Record a commit that these checks did not observe."""
        self._committed.setdefault(service, set()).add(tx_id)
        self._verdicts.knows_every_commit = False

    def record_archived(self, service: str, tx_id: TxID) -> None:
        """Record the end of an archive, whose service may have opened at another site."""
        self._opened.setdefault(service, -1)
        self.record_committed(service, tx_id)

    def record_services_of(self, other: Invariants) -> None:
        """Record the services of another cluster, whose volumes may be copied to this one."""
        self._opened |= dict.fromkeys(other._opened, -1)
        self._requested |= other._requested
        self._verdicts.knows_every_commit = False
        for service, tx_ids in other._committed.items():
            self._committed.setdefault(service, set()).update(tx_ids)

    def give_up(self, services: Iterable[str | None]) -> None:
        """Allow the operator to stop these services, because another site has taken over."""
        self._given_up.update(filter(None, services))

    def check(self, history: History) -> None:
        """Check the invariants that must hold at every moment."""
        self._record_opened_services(history)
        self._record_commits(history)
        self._standing.record(history)
        self.rule_4_ancestor_generations_are_unchanged(history)
        self.rule_8_the_winner_has_all_that_was_committed(history)
        self.rule_9_the_mark_was_committed_by_the_open_service(history)
        self.rule_10_one_service_is_offered_and_opened(history)
        self.rule_16_operator_deletes_no_pvc(history)
        self.rule_22_remaining_nodes_form_a_quorum(history)
        self.rule_22_the_operator_takes_no_majority_away(history)
        self.rule_30_a_node_that_was_stopped_while_staging_never_runs(history)
        self.rule_31_members_reach_one_service(history)

    def check_written(self, history: History) -> None:
        """Check the invariants that must hold after a status write, before its effects run."""
        self.blocked_names_its_cause_and_its_command(history)
        self._record_nodes_declared_lost(history)
        self._record_opened_services(history)
        self._record_commits(history)
        self.rule_1_attempts_follow_one_another(history)
        self._record_abandoned_service(history)
        self.rule_2_recorded_terminations_are_true(history)
        self.rule_5_all_candidates_start_at_once(history)
        self.rule_6_candidate_results_match_their_ledgers(history)
        self.rule_7_winner_has_the_highest_txid(history)
        self.rule_10_two_open_services_are_reported(history)
        self.rule_11_joiners_count_when_they_have_caught_up_and_come_before_the_shares(history)
        check_copied_entries(history)
        self.rule_12_service_recorded_as_open_has_opened(history)
        self.rules_13_15_viable_network_is_not_abandoned(history)
        self.rules_14_17_lineages_are_complete_and_from_opened_services(history)
        self.rule_18_node_id_never_changes(history)
        self.rule_46_no_own_node_is_said_to_read_the_private_data(history)
        self.rule_30_a_terminated_node_has_no_running_staging_pod(history)
        self.rule_8_durability_is_claimed_only_if_it_is_in_effect(history)
        self.rule_8_the_verdict_on_data_loss_is_true(history)
        self.rule_48_only_a_spec_of_one_node_opens_alone(history)
        self._silence.check(history)
        self._requested.update(filter(None, [member_endpoint.requested_service(history.status)]))
        self._attempt = history.status.attempt
        self._nodes = {record.name: record for record in history.status.nodes}

    def rule_48_only_a_spec_of_one_node_opens_alone(self, history: History) -> None:
        """When the members may first act on a new or recovered service, a second node has its ledger."""
        status, key = history.status, member_endpoint.requested_service(history.status)
        is_open = status.attempt is None and status.service.opened_at is not None
        if key is None or key in self._requested or is_open or history.spec.nodes == 1:
            return
        if sum(service_of(process.log) == key for process in history.ccf.processes.values()) < 2:
            raise Violation(f"the members may open {key} with one node, although the spec has {history.spec.nodes}")

    def rule_31_members_reach_one_service(self, history: History) -> None:
        member_endpoint.check_one_service(history, self._requested)

    def rule_8_durability_is_claimed_only_if_it_is_in_effect(self, history: History) -> None:
        check_durable_condition(history)

    def rule_22_remaining_nodes_form_a_quorum(self, history: History) -> None:
        """Check each reconfiguration of an open service that replaces a running node."""
        leader, rollout = history.leader(), history.status.rollout
        if leader is None:
            return
        living = {p.node_id for p in history.ccf.processes.values() if p.alive}
        for (_, before), (seqno, after) in pairwise(configurations(leader.log)):
            change = leader.log[seqno - 1]
            if change.what in self._changes:
                continue
            self._changes.add(change.what)
            replaced = status_of(leader.log[:seqno]) == OPEN and (before - after) & living and len(before) > 1
            if rollout is None or rollout.phase is RolloutPhase.COMPLETE or not replaced:
                continue
            if not majority_of(after, set(before & after & self._caught_up)):
                raise Violation(f"{change.what}: those who stay are no quorum with all that was committed")
        self._caught_up |= {
            p.node_id for p in history.ccf.group(leader) if p.node_id not in self._caught_up and _has_its_own_trust(p)
        }

    def record_stop_by_operator(self, history: History, name: str, uid: str, status: NetworkStatus) -> None:
        """Record that the operator deleted a running pod based on `status`, even if the request was delayed.

        Other rules cover the deletions during an attempt.
        """
        if status.attempt is not None:
            return
        pod = history.cluster.pods.get(name)
        if pod is not None and pod.uid == uid and pod.process is not None and pod.process.alive:
            self._ended_by_operator.add(pod.process.node_id)

    def rule_22_the_operator_takes_no_majority_away(self, history: History) -> None:
        """A majority of each configuration of the open service is alive, unless other causes stopped too many nodes.

        For the committed configuration, that majority must also have the ledger up to the configuration.
        """
        status = history.status
        newest = _newest(history, status.service.public_key)
        if newest is None or status.attempt is not None or status.start is not None or history.deleting:
            return
        if status_of(newest.log[: newest.commit]) != OPEN or status.service.public_key in history.given_up:
            return
        if status.archive is not None and status.service.public_key in self._given_up:
            return
        alive = {p.node_id for p in history.ccf.processes.values() if p.alive}
        for seqno, nodes in newest.active():
            late = {p.node_id for p in history.ccf.processes.values() if len(p.log) < seqno <= newest.commit}
            if majority_of(nodes, (alive | self._ended_by_operator) - late) and not majority_of(nodes, alive - late):
                raise Violation(f"of {len(nodes)} nodes too few live, and others have not ended so many")

    # The attempt

    def rule_1_attempts_follow_one_another(self, history: History) -> None:
        before, now = self._attempt, history.status.attempt
        if before is None or (now is not None and now.number == before.number):
            return
        if before.number not in {past.number for past in history.status.history}:
            raise Violation(f"attempt {before.number} is gone, and nobody has ended it")
        if now is not None and now.number < before.number:
            raise Violation(f"attempt {now.number} follows attempt {before.number}")

    def rule_2_recorded_terminations_are_true(self, history: History) -> None:
        if history.status.outdated is not None:
            return  # The operator neither changes an outdated status nor acts on it.
        taken = _declared_lost(history.status) & history.ccf.processes.keys()
        superseded = (record for record in history.status.nodes if record.stop is StopReason.SUPERSEDED)
        self.superseded_on_declaration.update(record.attempt for record in superseded if record.name in taken)
        if observed := taken - self._said_gone - _ended(history):
            raise Violation(f"{observed} count as terminated, but were never declared lost or have responded since")
        for record in history.status.nodes:
            if record.ended is None or record.ended.evidence not in _SEEN_BY_THE_KUBELET:
                continue
            if may_have_run_unseen(record.ended):
                continue  # The node counts as possibly running.
            process = history.ccf.processes.get(record.name)
            if process is not None and process.alive and record.ended.reason != "NeverCreated":
                raise Violation(f"{record.name} is said to have ended, and runs")

    def rule_2_needed_nodes_are_not_stopped(self, history: History, name: str, uid: str, known: NetworkStatus) -> None:
        """A node that an open service may still need is stopped only after a decision about that service.

        `known` is the status on which the operator based the deletion.
        """
        pod = history.cluster.pods.get(name)
        process = pod.process if pod is not None and pod.uid == uid else None
        if process is None or not process.alive or not process.log or history.deleting:
            return
        key = service_of(process.log)
        log = process.log[: process.commit]
        if status_of(log) != OPEN or service_of(log) != key or key in self._given_up:
            return
        record = history.status.node(name)
        if key in history.given_up and record is not None and record.stop is StopReason.RECOVERY_STARTED:
            return
        superseded_attempt = record.attempt if record is not None and record.stop is StopReason.SUPERSEDED else None
        if superseded_attempt in self.superseded_on_declaration:
            return  # An attempt that a wrong declaration has ended cannot resume. The next one recovers its ledger.
        if process.node_id in _needed(history, key) and _could_form_quorum(history, key, _declared_lost(known)):
            raise Violation(f"{name} is ended although its service could go on")

    def rule_2_running_pods_are_not_released(self, history: History, name: str, uid: str, known: NetworkStatus) -> None:
        pod = history.cluster.pods.get(name)
        if pod is None or pod.uid != uid or history.deleting or known.is_drill_finished:
            return
        record = known.node(name)
        if record is not None and record.ended is not None and may_have_run_unseen(record.ended):
            return  # The kubelet stops anything that it started, and the node counts as possibly running.
        if pod.process is not None and pod.process.alive and name not in _declared_lost(known):
            raise Violation(f"{name} is released while it runs")

    def _record_nodes_declared_lost(self, history: History) -> None:
        """Record the nodes on hosts that were declared lost.

        A response from a node disproves the declaration. If the node becomes unresponsive again, that proves nothing.
        """
        for pod in history.cluster.pods_and_orphans():
            machine = history.cluster.machines.get(pod.machine or "")
            if machine is None:
                continue
            if history.responds_to_operator(pod):
                self._said_gone.discard(pod.name)
                self._heard_on[pod.name] = machine.uid
            elif machine.given_up or machine.uid != self._heard_on.get(pod.name, machine.first_uid):
                self._said_gone.add(pod.name)

    def is_abandoned_with_approval(self, leader: Process) -> bool:
        """Return whether the node was declared lost and its service was recovered with approved data loss."""
        return leader.pod in self._said_gone and service_of(leader.log) in self._forgone

    def may_have_two_services(self, history: History) -> bool:
        """Return whether two services may exist, because the old one can return after an approved recovery."""
        attempt, status = history.status.attempt, history.status
        chosen = attempt is not None and attempt.winner is not None and attempt.base_service in self._forgone
        return chosen or bool(status.prior_networks and self._forgone)

    def _record_abandoned_service(self, history: History) -> None:
        """Record which of two services an administrator abandoned. The loss of its commits must have been reported."""
        before, now = self._attempt, history.status.attempt
        if before is None or (now is not None and now.number == before.number):
            if now is not None and _is_old_service_abandoned(now):
                self._given_up.add(now.base_service)
            return
        past = next((past for past in history.status.history if past.number == before.number), None)
        if past is None:
            return
        if past.result is AttemptResult.SUCCEEDED:
            kept = history.status.service.public_key
            reported = history.status.service.approved_loss is not None
            self._given_up |= {before.base_service} if reported else set()
        elif before.reason == Reason.TWO_SERVICES:
            recovered = before.winner.public_key if before.winner is not None else before.base_service
            self._given_up.add(recovered)
            kept, reported = history.status.service.public_key, True
        elif before.reason == Reason.MAY_HAVE_OPENED and past.approval is not None:
            self._given_up.add(before.base_service)
            kept, reported = history.status.service.public_key, bool(past.approval.possible_loss)
        else:
            return
        self._forget_commits_missing_from(history, kept, reported)

    def _forget_commits_missing_from(self, history: History, kept: str | None, told: bool) -> None:
        logs = [p.log for p in history.ccf.processes.values() if service_of(p.log) == kept]
        log = max(logs, key=last_tx_id, default=[])  # The service may have run at another site.
        for seqno, entry in list(history.committed.items()):
            if len(log) < seqno or log[seqno - 1] != entry:
                if not told:
                    raise Violation(f"{entry.what} at {seqno} is given up, and nobody was told")
                del history.committed[seqno]

    def blocked_names_its_cause_and_its_command(self, history: History) -> None:
        outdated = history.status.outdated
        if outdated is not None and not history.deleting and not (outdated.evidence and history.status.next_step):
            raise Violation("the status is out of date, and it is not said why, or what to do")

    # Writes other than the status

    def volume_annotations_never_regress(
        self, history: History, volume: str, annotation: str, status: NetworkStatus
    ) -> None:
        """An older volume annotation replaces a newer one only after an administrator's decision."""
        claim = history.cluster.claims.get(volume)
        before = read_annotation(claim.annotations.get(VOLUME_ANNOTATION)) if claim is not None else None
        after = read_annotation(annotation)
        if before is None or after is None or status.adopted is not None or before.network_uid != after.network_uid:
            return
        if after.recovery_count < before.recovery_count:
            raise Violation(f"what is said of {volume} is older than what was said of it")

    def published_identity_is_never_older(
        self, before: IdentityView | None, after: IdentityView, status: NetworkStatus
    ) -> None:
        """An older service replaces the published one only after an Adopt or an Ignore decision."""
        if before is None or status.adopted is not None or before.fingerprint in status.ignored:
            return
        if after.recovery_count < before.recovery_count:
            raise Violation("clients are told of an older service")

    # Candidates

    def rule_4_ancestor_generations_are_unchanged(self, history: History) -> None:
        """The generations that a candidate reads do not change while it runs."""
        if history.cluster.has_shared_storage:
            return  # A node that was wrongly declared lost can still write to its volume.
        for name, claim in history.cluster.claims.items():
            for generation, node in claim.claimed.items():
                process = history.ccf.processes.get(node)
                if process is None or not process.alive or not claim.lineages[generation]:
                    continue
                now = [claim.generations[n].entries for n in claim.lineages[generation]]
                known = self._ancestors.setdefault((claim.uid, generation), [list(entries) for entries in now])
                if now != known:
                    raise Violation(f"the ledger that {node} reads on {name} has been changed")

    def rule_5_all_candidates_start_at_once(self, history: History) -> None:
        """A candidate waits only for its volume to be fenced, for its VolumeSnapshot, or for an unknown image."""
        status, attempt = history.status, history.status.attempt
        if attempt is None or attempt.winner is not None or status.outdated is not None or _is_image_new(history):
            return
        if status.adopted is not None and status.reason == "ImageRefused":  # An adoption knows no earlier image.
            return
        known = {record.name for record in status.nodes}
        for candidate in attempt.candidates:
            if candidate.node is not None or candidate.result is not None or candidate.retry_at is not None:
                continue
            if candidate.volume_snapshot is not None and candidate.volume_snapshot.state == "Pending":
                continue
            used = any(r.volume == candidate.volume and r.ended is None for r in status.nodes)
            foreign = any(p.volume == candidate.volume and p.name not in known for p in history.cluster.pods.values())
            if not used and not foreign and candidate.volume in history.cluster.claims:
                raise Violation(f"{candidate.volume} is fenced and has no candidate")

    def rule_6_candidate_results_match_their_ledgers(self, history: History) -> None:
        attempt = history.status.attempt
        for candidate in attempt.candidates if attempt is not None else ():
            process = history.ccf.processes.get(candidate.node or "")
            if attempt is None or process is None or candidate.result is not CandidateResult.RECOVERED:
                continue
            log = process.log
            made = created_at(log)
            assert made is not None
            if process.partial:
                raise Violation(f"{candidate.volume} counts as recovered, but is damaged")
            if process.lie:
                raise Violation(f"{candidate.volume} counts as recovered, but it lies")
            if previous_service(log) != attempt.base_service or recoveries_in(log) != attempt.base_recovery_count + 1:
                raise Violation(f"{candidate.volume} counts as recovered, but is of another service")
            if candidate.tx_id != last_tx_id(log[: made.seqno - 1]):
                raise Violation(f"{candidate.volume} has recovered something else than {candidate.tx_id}")

    # The choice

    def rule_7_winner_has_the_highest_txid(self, history: History) -> None:
        attempt = history.status.attempt
        if attempt is None or attempt.winner is None or attempt.winner.node in self._chosen_nodes():
            return
        found = [c.tx_id for c in attempt.candidates if c.tx_id is not None and c.result is CandidateResult.RECOVERED]
        found += [
            c.survey.last_signed
            for c in attempt.candidates
            if c.result is CandidateResult.SURPASSED and c.survey is not None and c.survey.last_signed is not None
        ]
        if attempt.pinned is None and attempt.winner.tx_id != max(found):
            raise Violation(f"{attempt.winner.tx_id} is chosen, where there is {max(found)}")

    def _chosen_nodes(self) -> set[str]:
        return {winner.node for winner in self._winners.values()}

    def rule_8_the_winner_has_all_that_was_committed(self, history: History) -> None:
        """The winner is recorded once. It has every entry that clients saw committed, unless a loss was approved."""
        attempt = history.status.attempt
        if attempt is None:
            return
        known = self._winners.get(attempt.number)
        if known is not None and attempt.winner != known:
            raise Violation(f"the winner of attempt {attempt.number} was {known.node}, now {attempt.winner}")
        if attempt.winner is None or known is not None:
            return
        self._winners[attempt.number] = winner = attempt.winner
        log = history.ccf.processes[winner.node].log
        lost = [n for n, entry in history.committed.items() if len(log) < n or log[n - 1] != entry]
        if lost and (attempt.approval is None or not attempt.approval.possible_loss):
            raise Violation(f"{winner.node} is chosen without {history.committed[lost[0]].what} at {lost[0]}")
        if attempt.approval is not None and attempt.approval.standing is not None:
            self._standing.check(history, attempt, {seqno: history.committed[seqno] for seqno in lost})
        if attempt.approval is not None and attempt.approval.possible_loss:
            self._forgone.add(attempt.base_service)
        for seqno in lost:
            del history.committed[seqno]

    def rule_8_the_verdict_on_data_loss_is_true(self, history: History) -> None:
        self._verdicts.check(history)

    def _record_commits(self, history: History) -> None:
        self._verdicts.record_commits(history)
        for process in history.ccf.processes.values():
            seen = self._seen_commit.get(process.pod, 0)
            if process.alive and process.commit > seen:
                log = process.log[: process.commit]
                if status_of(log) == OPEN:
                    known = self._committed.setdefault(service_of(log), set())
                    known |= {TxID(e.view, n) for n, e in enumerate(log, 1) if n > seen}
                    self._seen_commit[process.pod] = process.commit

    def rule_9_the_mark_was_committed_by_the_open_service(self, history: History) -> None:
        mark = history.status.high_water_mark
        if mark is not None and mark.tx_id not in self._committed.get(mark.service, set()):
            raise Violation(f"the service never committed its high-water mark {mark.tx_id}")

    def rule_10_one_service_is_offered_and_opened(self, history: History) -> None:
        """While the operator awaits the members, only the winner runs, except for nodes declared lost (rule 2)."""
        attempt = history.status.attempt
        if attempt is None or attempt.winner is None or attempt.phase is not AttemptPhase.AWAITING_MEMBERS:
            return
        for pod in history.processes():
            of_it = pod.record.attempt == attempt.number and pod.record.command is Command.RECOVER
            if of_it and pod.name != attempt.winner.node and pod.name not in self._said_gone:
                raise Violation(f"members are asked while {pod.name} runs beside the winner")

    def rule_10_two_open_services_are_reported(self, history: History) -> None:
        """If two services are open, the status reports that with a next step, unless one of them was abandoned."""
        attempt = history.status.attempt
        if attempt is None or attempt.winner is None or _is_old_service_abandoned(attempt):
            return
        if all(_serves(history, key) for key in (attempt.base_service, attempt.winner.public_key)):
            reported = attempt.reason == Reason.TWO_SERVICES and attempt.token in history.status.next_step
            if not reported and history.status.outdated is None:
                raise Violation(f"two services are open, and the status says {history.status.reason}")

    def _record_opened_services(self, history: History) -> None:
        """Record the opened services. A second successor of a service never opens while any of the first remains."""
        for process in history.ccf.processes.values():
            committed = process.log[: process.commit]
            key = service_of(committed)
            if key is None or status_of(committed) != OPEN or key in self._opened:
                continue
            rivals = {other for other, count in self._opened.items() if count == recoveries_in(committed)}
            if any(
                has_node_or_ledger(history, it) and not _approved_despite_opening(history, it)
                for it in rivals - self._given_up
            ):
                raise Violation(f"{key[:8]} is the second service that was opened after so many recoveries")
            self._opened[key] = recoveries_in(committed)

    # After the choice

    def rule_11_joiners_count_when_they_have_caught_up_and_come_before_the_shares(self, history: History) -> None:
        for record in history.status.nodes:
            before, process = self._nodes.get(record.name), history.ccf.processes.get(record.name)
            if record.joined_at is not None and (before is None or before.joined_at is None) and process is not None:
                leader = history.ccf.leader(service_of(process.log))
                if not _has_its_own_trust(process):
                    raise Violation(f"{record.name} counts as joined, and lacks entries from before it was trusted")
                if leader is not None and not has_opened(leader.log) and len(process.log) < leader.commit:
                    raise Violation(f"{record.name} counts as joined, and lags behind")
            if before is None and record.command is Command.JOIN and record.attempt is not None:
                winner = history.status.attempt.winner if history.status.attempt is not None else None
                key = winner.public_key if winner is not None else None
                if any(p.reading and p.alive and service_of(p.log) == key for p in history.ccf.processes.values()):
                    raise Violation(f"{record.name} is to join while the private ledger is being read")

    def rule_12_service_recorded_as_open_has_opened(self, history: History) -> None:
        service = history.status.service
        if service.opened_at is not None and not self._may_have_opened(history, service.public_key):
            raise Violation(f"{service.public_key} counts as open, and never was")

    def _may_have_opened(self, history: History, key: str | None) -> bool:
        """Return whether the service opened, or whether a ledger that could be chosen records its opening."""
        logs = (process.log for process in history.ccf.processes.values())
        return key in self._opened or any(service_of(log) == key and has_opened(log) for log in logs)

    def rules_13_15_viable_network_is_not_abandoned(self, history: History) -> None:
        """A recovered network is abandoned only if it lost its quorum or CCF can no longer open it."""
        before, now = self._attempt, history.status.attempt
        if before is None or before.winner is None or (now is not None and now.number == before.number):
            return
        ended = next((past for past in history.status.history if past.number == before.number), None)
        if ended is None or ended.result is not AttemptResult.SUPERSEDED:
            return
        key = before.winner.public_key
        if history.status.service.public_key == key:
            return  # The status was outdated. The service has opened, and the status is rebuilt from it.
        mine = _live_processes(history, key, self._said_gone)
        missed_opening = any(p.decrypted and not p.has(Behaviour.NEXT_PRIMARY_OPENS) for p in mine)
        dead_end = missed_opening and any(status_of(p.log) == WAITING for p in mine)
        has_own_node = any(pod.process is p for pod in history.cluster.pods_and_orphans() for p in mine)  # Rule 46
        if has_own_node and _could_form_quorum(history, key, self._said_gone) and not dead_end:
            raise Violation(f"attempt {before.number} is given up ({ended.message}), but its network lives")

    def rules_14_17_lineages_are_complete_and_from_opened_services(self, history: History) -> None:
        """Each lineage is recoverable on its own, and has no generation from an attempt that never opened."""
        for volume in history.status.volumes:
            claim = history.cluster.claims.get(volume.name)
            if claim is None or claim.uid != volume.uid or not volume.lineage or claim.foreign:
                continue
            if any(generation not in claim.generations for generation in volume.lineage):
                continue
            log = read_lineage(claim.generations[generation] for generation in volume.lineage)
            if log is None:
                raise Violation(f"{volume.name} {volume.lineage} does not hold a ledger from its beginning")
            key = service_of(log)
            if key is not None and recoveries_in(log) > 0 and not self._may_have_opened(history, key):
                raise Violation(f"{volume.name} {volume.lineage} is of a service that was never opened")

    # Volumes and trust

    def rule_16_operator_deletes_no_pvc(self, history: History) -> None:
        there = {(name, claim.uid) for name, claim in history.cluster.claims.items()}
        if gone := self._claims - there - history.lost_claims:
            raise Violation(f"claims are gone: {gone}")
        self._claims |= there

    def rule_46_no_own_node_is_said_to_read_the_private_data(self, history: History) -> None:
        for process in history.ccf.processes.values():
            if process.node_id in (history.status.service.exposed_to or ()) and process.pod.startswith("bank-"):
                raise Violation(f"the status takes {process.pod} for a foreign node that reads the private data")

    def rule_18_node_id_never_changes(self, history: History) -> None:
        for record in history.status.nodes:
            if record.node_id not in (None, digest(record.name)):
                raise Violation(f"{record.name} is taken for another node")
            before = self._nodes.get(record.name)
            if before is not None and before.node_id is not None and record.node_id is None:
                raise Violation(f"it is forgotten who {record.name} is")

    # Staging pods

    def rule_30_a_node_that_was_stopped_while_staging_never_runs(self, history: History) -> None:
        if history.cluster.forgetful:
            return  # A restored status can show a running node as staging.
        for record in history.status.nodes:
            if record.staging is not None and not record.has_own_pod and (record.stop or record.ended):
                self._stopped_while_staging.add(record.name)
            elif record.stop is None and record.ended is None:
                self._stopped_while_staging.discard(record.name)
        if started := self._stopped_while_staging & history.ccf.processes.keys():
            raise Violation(f"{started} started CCF after being stopped")

    def rule_30_a_terminated_node_has_no_running_staging_pod(self, history: History) -> None:
        for pod in history.cluster.pods.values():
            record, before = history.status.node(pod.record.name), self._nodes.get(pod.record.name)
            is_new = record is not None and record.ended is not None and before is not None and before.ended is None
            machine = history.cluster.machines.get(pod.machine or "")
            is_running = pod.is_staging and pod.stuck is PodState.STAGING and not pod.terminal and not pod.rejected
            if (
                is_new
                and is_running
                and machine is not None
                and not machine.given_up
                and machine.uid == machine.first_uid
            ):
                raise Violation(f"{pod.record.name} is recorded as terminated while its staging pod runs")


def rules_checked() -> set[int]:
    """Return the numbers of the rules that have a check."""
    named = (name for name in vars(Invariants) if name.startswith("rule"))
    return {int(number) for name in named for number in re.findall(r"_(\d+)(?=_)", name)}


def _is_old_service_abandoned(attempt: Attempt) -> bool:
    """Return whether an administrator preferred the recovered service to the old one after the winner was chosen."""
    approval, winner = attempt.approval, attempt.winner
    return approval is not None and winner is not None and approval.at > winner.chosen_at


def _serves(history: History, key: str) -> bool:
    """Return whether a service is open and the operator reaches a quorum of its nodes."""
    leader = history.ccf.leader(key)
    if leader is None or status_of(leader.log[: leader.commit]) != OPEN:
        return False
    observed = {
        pod.process.node_id
        for pod in history.cluster.pods.values()
        if pod.process is not None and history.responds_to_operator(pod) and pod.process.primary == leader.node_id
    }
    return leader.node_id in observed and all(majority_of(nodes, observed) for _, nodes in leader.active())


def has_node_or_ledger(history: History, key: str) -> bool:
    """Return whether a service still has a running node, or a volume with a ledger that one of its nodes wrote."""
    claims = (*history.cluster.claims.values(), *history.cluster.released.values())
    kept = {id(generation) for claim in claims for generation in claim.generations.values()}
    written = (p for p in history.ccf.processes.values() if service_of(p.log) == key)
    return any(process.alive or id(process.disk) in kept for process in written)


def _approved_despite_opening(history: History, key: str) -> bool:
    """Return whether an administrator approved a recovery after being warned that this service had opened."""
    status = history.status
    approvals = [status.attempt.approval if status.attempt is not None else None]
    approvals += [past.approval for past in status.history]
    return any(key[:8] in text for given in approvals if given is not None for text in given.possible_loss)


def _declared_lost(status: NetworkStatus) -> Set[str]:
    """Return the nodes that are recorded as terminated because their hosts were declared lost."""
    return {
        record.name for record in status.nodes if record.ended is not None and record.ended.evidence in MACHINE_EVIDENCE
    }


def _has_its_own_trust(process: Process) -> bool:
    """Return whether a node has the entry that trusted it, and therefore all earlier ones."""
    return any(process.node_id in nodes for _, nodes in configurations(process.log))


def _ended(history: History) -> Set[str]:
    return {pod for pod, process in history.ccf.processes.items() if not process.alive}


def _live_processes(history: History, key: str | None, said_gone: Set[str] = frozenset()) -> list[Process]:
    found = history.ccf.processes.values()
    return [p for p in found if p.alive and p.pod not in said_gone and service_of(p.log) == key]


def _newest(history: History, key: str | None) -> Process | None:
    return max(_live_processes(history, key), key=lambda p: last_tx_id(p.log), default=None)


def _needed(history: History, key: str | None) -> frozenset[str]:
    newest = _newest(history, key)
    return frozenset[str]().union(*(nodes for _, nodes in newest.active())) if newest is not None else frozenset()


def _could_form_quorum(history: History, key: str | None, said_gone: Set[str]) -> bool:
    """Return whether the running nodes could form a majority of every active configuration."""
    newest = _newest(history, key)
    alive = {p.node_id for p in _live_processes(history, key, said_gone)}
    return newest is not None and all(majority_of(nodes, alive) for _, nodes in newest.active())


def _is_image_new(history: History) -> bool:
    """Return whether no recorded node uses the spec's image, and its CCF version is unknown."""
    spec, status = history.spec, history.status
    reported = {one.image for one in status.images if one.version is not None}
    return spec.ccf_version is None and spec.image not in reported | {record.image for record in status.nodes}

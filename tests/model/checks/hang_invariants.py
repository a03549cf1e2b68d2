"""Checks timed fencing, traffic and the removal of nodes that still run, against the model's processes and ledgers."""

from datetime import datetime, timedelta

from ccf_operator.api.attempt_status import AttemptPhase
from ccf_operator.api.node_status import StopReason
from ccf_operator.domain.effects import LabelPod, SetGovernanceLabel, SetPrimaryLabel
from ccf_operator.model import labels
from model.ccf_model import OPEN, Process, last_tx_id, majority_of, service_of, status_of
from model.checks.invariants import Invariants
from model.consortium import REMOVE, TRUST, nodes_in
from model.kubernetes_model import Violation

SERVICE_LABELS = frozenset({labels.TRAFFIC, labels.GOVERNANCE, labels.PRIMARY})
TRAFFIC_ENDS_WITHIN = timedelta(seconds=8)
ELECTION_SETTLES_WITHIN = timedelta(seconds=2)
SYNC_OVERDUE_SECONDS = 10


def participants(history) -> set[str]:
    """Return the IDs of the primary and of the nodes that acknowledge its entries, however slowly."""
    leader = history.leader()
    if leader is None:
        return set()
    following = (node for node in history.ccf.group(leader) if node.primary == leader.node_id)
    return {node.node_id for node in following if node is leader or not (node.rejects_entries or node.ignores_primary)}


def commits(history, without: frozenset[str] = frozenset()) -> bool:
    """Return whether the service would commit a write, even without the nodes with these IDs."""
    leader = history.leader()
    if leader is None or is_stalled_by_rekey(leader):
        return False
    return _is_quorum(leader, participants(history) - without)


def is_stalled_by_rekey(leader: Process) -> bool:
    return leader.decryptable_part() != leader.log


def _is_quorum(process: Process, voters: set[str]) -> bool:
    return all(majority_of(nodes, voters) for _, nodes in process.active())


class HangInvariants(Invariants):
    """Adds the checks that need a history in which the status is never lost or edited."""

    def __init__(self) -> None:
        super().__init__()
        self._could_commit_at: datetime | None = None
        self._timed_out: set[str] = set()
        """The keys of the services that were fenced on a timer."""
        self._removed: set[str] = set()
        """The IDs of the nodes that CCF has listed as removable."""
        self._stalled_primaries: set[str] = set()
        """The IDs of the primaries that were stopped after a rekey. Other nodes can fail before they terminate."""
        self._undisturbed_attempt: int | None = None
        """The attempt that fenced on a timer, unless a fault has happened since."""
        self._hung_since: dict[str, datetime] = {}
        """When each hung process stopped running, by pod."""
        self._elected_at: dict[tuple[str, int], datetime] = {}
        """When each primary was first seen, by its ID and view."""
        self._proposed_in: dict[str, int] = {}
        """The generation of the spec in which each proposal was first seen, by its ID."""

    def record_fault(self) -> None:
        self._undisturbed_attempt = None

    def check(self, history) -> None:
        super().check(history)
        if commits(history):
            self._could_commit_at = history.now
        self._record_removals(history)
        self._volume_has_one_writer(history)
        self._record_hangs_and_elections(history)
        for _, proposal in history.consortium.open:
            self._proposed_in.setdefault(proposal.proposal_id, history.generation)

    def check_written(self, history) -> None:
        self._record_nodes_declared_lost(history)
        self._record_removals(history)
        if self._begins_timed_fencing(history):
            self._committing_service_is_not_fenced(history)
        self._timed_fencing_needs_no_approval(history)
        self._primary_is_stopped_only_for_a_rekey(history)
        self._running_nodes_keep_their_records(history)
        self._removed_nodes_do_not_serve(history)
        self._working_nodes_do_not_count_as_absent(history)
        self._replacements_stay_during_a_vote(history)
        self._waiting_for_a_host_is_no_failure(history)
        self._count_stalled_joiners(history)
        super().check_written(history)

    # Timed fencing

    def rule_2_needed_nodes_are_not_stopped(self, history, name, uid, known) -> None:
        """Allow the stops that were checked when they were recorded. A delayed request cannot be withdrawn."""
        record = known.node(name)
        if record is not None and record.stop is StopReason.REKEY_STALLED:
            if known is history.status:
                _check_primary_can_be_spared(history, name)
        elif record is None or record.stop is not StopReason.FENCED or known.service.public_key not in self._timed_out:
            super().rule_2_needed_nodes_are_not_stopped(history, name, uid, known)
        elif known is history.status and commits(history) and record.node_id in participants(history):
            raise Violation(f"{name} is fenced while its service commits")

    def _begins_timed_fencing(self, history) -> bool:
        """Return whether this status fences a voter, although the nodes that may be running form a quorum."""
        status = history.status
        fenced = {
            record.node_id
            for record in status.live_nodes()
            if record.stop is StopReason.FENCED and self._nodes[record.name].stop is None
        }
        if not fenced or status.attempt is None:
            return False
        nodes = [node for node in history.ccf.processes.values() if service_of(node.log) == status.service.public_key]
        newest = max(nodes, key=lambda node: (node.alive and node.node_id not in self._removed, last_tx_id(node.log)))
        voters = {record.node_id for record in status.live_nodes()}
        return bool(fenced & newest.nodes()) and _is_quorum(newest, voters)

    def _committing_service_is_not_fenced(self, history) -> None:
        history.counts["timed fencing"] += 1
        self._timed_out.add(history.status.service.public_key)
        wait = history.spec.recovery.fence_stuck_quorum_after
        if not wait:
            raise Violation("a service is fenced on a timer that is not set")
        if history.now - self._could_commit_at < wait:
            raise Violation(f"a service is fenced before its wait has passed: it committed at {self._could_commit_at}")
        pods = (history.cluster.pods.get(record.name) for record in history.status.live_nodes())
        if all(pod is not None and _seems_responsive(history, pod) for pod in pods):
            raise Violation("a service is fenced on a timer although every running node responds")
        if any(pod.process.waits_for_disk and history.responds_to_operator(pod) for pod in history.processes()):
            history.counts["timed fencing while a node with a hung disk responds"] += 1
        if not _has_hidden_fault(history):
            self._undisturbed_attempt = history.status.attempt.number

    def _timed_fencing_needs_no_approval(self, history) -> None:
        """Without an approval, the check of rule 8 allows no loss."""
        attempt = history.status.attempt
        if attempt is None or attempt.number != self._undisturbed_attempt:
            return
        if attempt.phase is AttemptPhase.AWAITING_APPROVAL or attempt.approval is not None:
            raise Violation(f"a timed fencing needs an approval: {attempt.possible_loss}")
        if attempt.winner is not None:
            history.counts["timed fencing, then a winner without a further fault"] += 1

    # Stalled rekeys

    def _primary_is_stopped_only_for_a_rekey(self, history) -> None:
        for record in history.status.live_nodes():
            if record.stop is StopReason.REKEY_STALLED and self._nodes[record.name].stop is None:
                history.counts["primary stopped after a rekey"] += 1
                self._stalled_primaries.add(record.node_id)
                _check_primary_can_be_spared(history, record.name)

    # Repairs do no harm

    def _replacements_stay_during_a_vote(self, history) -> None:
        """The last ballot would remove a running node and trust a terminated one."""
        status = history.status
        for service, proposal in history.consortium.open:
            is_current = self._proposed_in.get(proposal.proposal_id) == history.generation
            old = [status.by_node_id(node) for node in nodes_in(proposal.actions, REMOVE)]
            if service != status.service.public_key or not is_current or status.rollout is None:
                continue
            if not any(record is not None and record.ended is None and record.stop is None for record in old):
                continue
            history.counts["reconcile during a vote on a replacement"] += 1
            for joiner in filter(None, map(status.by_node_id, nodes_in(proposal.actions, TRUST))):
                if joiner.stop is StopReason.NOT_NEEDED and self._nodes[joiner.name].stop is None:
                    raise Violation(f"{joiner.name} is stopped while the members vote on it")

    def _waiting_for_a_host_is_no_failure(self, history) -> None:
        status, rollout = history.status, history.status.rollout
        if rollout is not None and not rollout.previous.is_same(rollout.to):
            return  # The changed spec may be what no host can run.
        for record in status.nodes:
            known, claim = self._nodes.get(record.name), history.cluster.claims.get(record.volume)
            is_given_up = record.stop is StopReason.NOT_STARTED and known is not None and known.stop is None
            if is_given_up and record.machine is None and claim is not None and claim.machine is None:
                history.counts["joiner recreated while it waits for a host"] += 1
                if status.join_failures is not None and status.join_failures.node == record.name:
                    raise Violation(f"{record.name} counts as a failure, although it only waits for a host")

    def _count_stalled_joiners(self, history) -> None:
        rollout = history.status.rollout
        replaced = set(rollout.unhealthy_nodes if rollout is not None else ()) - set(history.spec.rollout.replace)
        for record in history.status.live_nodes():
            if record.name in replaced and record.joined_at is None and record.absence is not None:
                history.counts["reconcile while a stalled joiner is replaced without a request"] += 1

    # Traffic

    def _record_hangs_and_elections(self, history) -> None:
        hung = (pod.name for pod in history.processes() if not pod.process.runs)
        self._hung_since = {name: self._hung_since.get(name, history.now) for name in hung}
        if (leader := history.leader()) is not None:
            self._elected_at.setdefault((leader.node_id, leader.view), history.now)

    def check_traffic(self, history, effects) -> None:
        """Check the labels that a plan asks for, before any of its effects changes the model."""
        if history.status.outdated is not None or history.deleting:
            return
        for pod in history.processes():
            record = history.status.node(pod.name)
            if record is None or record.ended is not None or record.stop is not None:
                continue
            before, after = SERVICE_LABELS & pod.labels.keys(), _planned_service_labels(pod, effects)
            if not pod.process.runs and labels.TRAFFIC in after - before:
                raise Violation(f"{pod.name} gets clients again while it hangs")
            if after and self._must_have_lost_traffic(history, pod):
                raise Violation(f"{pod.name} hangs, but keeps the labels {sorted(after)}")
            if record.serves_complete_ledger and labels.TRAFFIC in before - after:
                history.counts["traffic removed before the poll timed out"] += 1
                _check_early_removal(history, pod)

    def _must_have_lost_traffic(self, history, pod) -> bool:
        if history.now - self._hung_since.get(pod.name, history.now) < TRAFFIC_ENDS_WITHIN:
            return False
        if not _is_quorum_visible(history):
            return False
        leader = history.leader()
        elected_at = self._elected_at.get((leader.node_id, leader.view), history.now)
        return history.now - elected_at >= ELECTION_SETTLES_WITHIN and service_of(pod.process.log) == service_of(
            leader.log
        )

    # Removal is not termination

    def rule_22_the_operator_takes_no_majority_away(self, history) -> None:
        """The operator may stop a removable node, even if a survivor that lags still has it in its configuration."""
        self._ended_by_operator -= self._removed | self._stalled_primaries
        super().rule_22_the_operator_takes_no_majority_away(history)

    def _record_removals(self, history) -> None:
        leader = history.leader()
        if leader is None or status_of(leader.log) != OPEN:
            return
        removed = history.ccf.removable(leader) - self._removed
        self._removed |= removed
        for pod in history.cluster.pods.values():
            if pod.process is not None and pod.process.node_id in removed and _has_missed_its_removal(pod, leader):
                is_requested = pod.name in history.spec.rollout.replace
                history.counts[f"unresponsive node removed {'on' if is_requested else 'without a'} request"] += 1

    def _working_nodes_do_not_count_as_absent(self, history) -> None:
        """The operator's own failure to reach a node is no evidence against it."""
        working = participants(history)
        if not _is_quorum_visible(history):
            return
        for pod in history.processes():
            record = history.status.node(pod.name)
            if record is None or record.absence is None or record.stop is not None or pod.deleting:
                continue
            is_trusted = record.node_id in working & history.leader().nodes()
            if is_trusted and pod.process.log == history.leader().log:
                raise Violation(f"{pod.name} works, but counts as absent: {record.absence.cause}")

    def _volume_has_one_writer(self, history) -> None:
        """A losing candidate is an exception. A joiner can start in another generation while it terminates."""
        running = (pod for pod in history.cluster.pods_and_orphans() if pod.process and pod.process.alive)
        writers = {}
        for pod in running:
            first = writers.setdefault(pod.volume, pod)
            if first is not pod and status_of(first.process.log) == OPEN:
                raise Violation(f"{pod.name} and {first.name} both write to {pod.volume}")

    def _running_nodes_keep_their_records(self, history) -> None:
        """The checks of rule 2 reject a false termination, and the release of a running pod."""
        status = history.status
        for pod in history.processes():
            if pod.name in self._said_gone or pod.name not in self._nodes:
                continue
            if status.node(pod.name) is None:
                raise Violation(f"the record of {pod.name} is dropped while it runs")
            is_reused = any(record.name not in self._nodes for record in status.nodes_on_volume(pod.volume))
            if is_reused and status_of(pod.process.log) == OPEN:
                raise Violation(f"{pod.volume} is given to a new node while {pod.name} runs")
            if status.surplus_claims is not None and pod.volume in status.surplus_claims.names:
                raise Violation(f"{pod.volume} is reported as surplus while {pod.name} runs")

    def _removed_nodes_do_not_serve(self, history) -> None:
        for pod in history.processes():
            record = history.status.node(pod.name)
            if record is None or record.stop is not StopReason.RETIRED:
                continue
            if record.node_id not in self._removed:
                raise Violation(f"{pod.name} is stopped as retired before CCF lists it as removable")
            if record.serving:
                raise Violation(f"{pod.name} gets clients after its removal")
            if history.status.attempt is not None:
                history.counts["removed node still runs during a recovery"] += 1
                if pod.process.runs:
                    history.counts["removed node is back during a recovery"] += 1

    def check_labels(self, history) -> None:
        """Check the Services after a reconcile whose effects were all applied."""
        for pod in history.processes():
            record = history.status.node(pod.name)
            if record is not None and record.stop is StopReason.RETIRED and SERVICE_LABELS & pod.labels.keys():
                raise Violation(f"a Service selects {pod.name} after its removal")


def _check_primary_can_be_spared(history, name: str) -> None:
    primary = history.ccf.processes[name]
    if not primary.alive:
        return
    if not primary.leads or not is_stalled_by_rekey(primary):
        raise Violation(f"{name} is stopped for a rekey that has not stalled it")
    committed = primary.log[: primary.commit]
    others = (node for node in history.ccf.processes.values() if node.runs and node is not primary)
    if not _is_quorum(primary, {node.node_id for node in others if node.log[: primary.commit] == committed}):
        raise Violation(f"{name} is stopped for a rekey, although the other nodes cannot take over")


def _seems_responsive(history, pod) -> bool:
    """Return whether a node responds to the operator, and has no `sync` container that reports an overdue sync."""
    report = history.cluster.sync_reports(history.now).get(pod.name)
    return history.responds_to_operator(pod) and (report is None or report.age <= SYNC_OVERDUE_SECONDS)


def _is_unseen(history, pod) -> bool:
    return pod.process is not None and not history.responds_to_operator(pod)


def _is_quorum_visible(history) -> bool:
    """Return whether the primary and a majority that follows it respond to the operator."""
    unseen = frozenset(pod.process.node_id for pod in history.cluster.pods_and_orphans() if _is_unseen(history, pod))
    return commits(history, without=unseen) and history.leader().node_id not in unseen


def _planned_service_labels(pod, effects) -> set[str]:
    planned = dict(pod.labels)
    for effect in effects:
        match effect:
            case LabelPod(pod=pod.name):
                planned |= dict(effect.labels)
            case SetGovernanceLabel(pod=pod.name):
                planned[labels.GOVERNANCE] = effect.service
            case SetPrimaryLabel(pod=pod.name):
                planned[labels.PRIMARY] = effect.service
    return {label for label in SERVICE_LABELS if planned.get(label) is not None}


def _check_early_removal(history, pod) -> None:
    """A node that still counts as serving may lose its clients only if the operator and the primary both miss it."""
    if _seems_responsive(history, pod):
        raise Violation(f"{pod.name} loses its clients although it responds")
    if history.cut_off_since is not None:
        raise Violation(f"{pod.name} loses its clients while the operator is cut off")
    if pod.process.node_id in participants(history):
        raise Violation(f"{pod.name} loses its clients although it takes part")


def _has_missed_its_removal(pod, leader: Process) -> bool:
    process = pod.process
    is_of_service = service_of(process.log) == service_of(leader.log)
    return pod.seen.running and is_of_service and (process.node_id in process.nodes() or process.drops_outgoing)


def _has_hidden_fault(history) -> bool:
    """Return whether a fault that the operator cannot see yet will keep a candidate from starting."""
    cluster = history.cluster
    used = {pod.volume for pod in history.processes()}
    return bool(cluster.sticks) or any(claim.hangs and name not in used for name, claim in cluster.claims.items())

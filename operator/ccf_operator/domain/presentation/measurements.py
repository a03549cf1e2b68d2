"""Computes the values of a network's metrics in each reconcile.

Names and labels follow the Prometheus conventions. A metric for a state has one sample for each possible state, and
the sample for the current state is 1. An alert can therefore wait until a state has lasted for some time.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from functools import lru_cache

from ccf_operator.api.attempt_status import AttemptPhase, CandidateResult
from ccf_operator.api.condition_types import ConditionType
from ccf_operator.api.required_action import Actor
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.domain.archive.standby import followed_volumes
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.governance.certificates import certificate_ends
from ccf_operator.domain.placement.outlook import is_survival_expected, placement_outlook
from ccf_operator.domain.presentation.availability import count_missing_nodes, has_outage, should_serve
from ccf_operator.domain.presentation.durability_summary import DurabilityReason
from ccf_operator.domain.presentation.join_port_summary import JoinReason
from ccf_operator.domain.recovery.data_loss.assessment import tolerated_volume_losses
from ccf_operator.domain.volumes.measurement_age import unmeasured_volumes

METRICS: Mapping[str, str] = {
    "ccf_network_phase": "Phase of the network. The sample for the current phase is 1",
    "ccf_network_quorum": "The operator's verdict on the quorum. The sample for the current verdict is 1",
    "ccf_network_condition": "Conditions of the network. The sample for the current status of each condition is 1",
    "ccf_network_unrecoverable": "1, with the label reason, while the Recoverable condition is False. Otherwise absent",
    "ccf_network_required_action": "Whether the network waits for an action. The sample for the actor who must act "
    "is 1",
    "ccf_network_outage": "Whether clients cannot commit transactions, as far as the operator can tell. Absent for a "
    "standby, a restore drill, and a network that is superseded, is being deleted or has never opened",
    "ccf_network_nodes_wanted": "Number of nodes in spec.nodes",
    "ccf_network_nodes_serving": "Number of nodes that serve clients",
    "ccf_network_nodes_missing": "Number of additional working nodes that spec.nodes requires. Absent unless "
    "ccf_network_outage is 0",
    "ccf_network_nodes_planned": "Number of nodes that the operator has ever planned for the network",
    "ccf_network_failed_nodes_removed": "Number of nodes that were removed from the service because they had failed",
    "ccf_network_recoveries": "Number of disaster recoveries that the network has completed",
    "ccf_network_approval_timestamp_seconds": "Unix time of the latest approval of a recovery in the status. The label "
    "by is Decision for a CCFRecoveryDecision, and AllVolumesVerified or OutOfService for the standing approval",
    "ccf_network_tolerated_volume_losses": "Number of additional Kubernetes nodes that can be lost with their volumes "
    "before a recovery requires approval. A negative value means that a recovery would already require approval. "
    "Absent with spec.confidential, where data loss can never be ruled out",
    "ccf_network_join_protection": "Reasons of the JoinProtected condition. The sample for the current reason is 1",
    "ccf_network_durability": "Reasons of the Durable condition. The sample for the current reason is 1",
    "ccf_volume_sync_age_seconds": "Age of the last successful periodic sync of a node's ledger at the last reconcile. "
    "An age above 10 seconds causes a reconcile",
    "ccf_network_survives_loss": "Whether a quorum remains after the loss of any one failure domain. The label domain "
    "is host or zone. Absent if unknown",
    "ccf_network_survival_expected": "Whether the spec requires the network to survive the loss of any one failure "
    "domain, or the cluster allows a placement that does. A zone in which the network ran counts even if it has no "
    "Kubernetes node now, unless spec.pods.acceptedZones accepts its loss",
    "ccf_network_committed_view": "View of the highest TxID that the operator has seen committed",
    "ccf_network_committed_seqno": "Sequence number of the highest TxID that the operator has seen committed",
    "ccf_network_committed_timestamp_seconds": "Unix time at which the operator saw the highest committed TxID",
    "ccf_network_commit_lag": "Number of transactions that the slowest serving node had not yet committed at the last "
    "reconcile. The operator rarely reconciles an idle network",
    "ccf_network_members_awaited_since_timestamp_seconds": "Unix time since which the network has waited for its "
    "members to act. Absent if it is not waiting for them",
    "ccf_network_unmeasured_volumes": "Number of serving nodes' volumes whose free space is unknown, because their "
    "scrubs fail or are overdue",
    "ccf_volume_capacity_bytes": "Size of a node's or a standby's volume when its ledger was last verified",
    "ccf_volume_available_bytes": "Free space on a node's or a standby's volume when its ledger was last verified",
    "ccf_volume_ledger_bytes": "Size of the committed ledger files on a node's volume",
    "ccf_network_certificate_expiry_timestamp_seconds": "Unix time at which a certificate expires. For node "
    'certificates, this is the earliest expiry. `of="replaced"` is a service certificate from before a renewal',
    "ccf_recovery_phase": "Phase of the current recovery attempt. The sample for the current phase is 1. Absent if no "
    "recovery is in progress",
    "ccf_recovery_candidates": "Number of candidates in the current recovery attempt, by result",
}
"""The help text of each metric of a network. All of them are gauges."""


@dataclass(frozen=True, slots=True)
class Sample:
    """One value of a metric in `METRICS`. `labels` does not include the labels that identify the network."""

    metric: str
    value: float
    labels: Mapping[str, str] = field(default_factory=dict)


def measure(context: ReadOnlyContext) -> Iterator[Sample]:
    """Yield the samples of one network, based on the results of this reconcile."""
    status = context.status
    yield from _states("ccf_network_phase", "phase", Phase, status.phase)
    yield from _states("ccf_network_quorum", "verdict", Verdict, status.quorum.verdict)
    yield from _conditions(status)
    for record in status.current_nodes():
        if (sync := context.observation.syncs.get(record.name)) is not None:
            yield Sample("ccf_volume_sync_age_seconds", sync.age, {"persistentvolumeclaim": record.volume})
    asked = status.required_action.actor if status.required_action is not None else None
    yield from _states("ccf_network_required_action", "actor", Actor, asked)
    yield from _availability(context)
    yield from _node_counts(context)
    yield Sample("ccf_network_recoveries", status.recoveries)
    yield from _approvals(status)
    if context.spec.confidential is None and (tolerated := tolerated_volume_losses(context)) is not None:
        yield Sample("ccf_network_tolerated_volume_losses", tolerated)
    yield from _survival(context)
    if (mark := status.high_water_mark) is not None:
        committed = mark.tx_id
        yield Sample("ccf_network_committed_view", committed.view)
        yield Sample("ccf_network_committed_seqno", committed.seqno)
        yield Sample("ccf_network_committed_timestamp_seconds", mark.seen_at.timestamp())
    if (lag := _commit_lag(context)) is not None:
        yield Sample("ccf_network_commit_lag", lag)
    if (asking := status.condition(ConditionType.GOVERNANCE_REQUIRED)) is not None and asking.status == "True":
        yield Sample("ccf_network_members_awaited_since_timestamp_seconds", asking.last_transition_time.timestamp())
    yield from _volumes(status)
    yield Sample("ccf_network_unmeasured_volumes", len(unmeasured_volumes(context)))
    for use in filter(None, followed_volumes(context).values()):
        yield Sample("ccf_volume_capacity_bytes", use.size, {"persistentvolumeclaim": use.volume})
        yield Sample("ccf_volume_available_bytes", use.free, {"persistentvolumeclaim": use.volume})
    for of, ends in certificate_ends(context).items():
        yield Sample("ccf_network_certificate_expiry_timestamp_seconds", ends.timestamp(), {"of": of})
    yield from _recovery(status)


def _states(metric: str, label: str, states: type[StrEnum], present: StrEnum | None) -> Iterator[Sample]:
    for state in states:
        yield _state(metric, state is present, **{label: state.value})


@lru_cache(maxsize=512)
def _state(metric: str, value: float, /, **labels: str) -> Sample:
    """Return a cached sample. Most samples describe states and are identical across networks, which share them."""
    return Sample(metric, value, labels)


def _conditions(status: NetworkStatus) -> Iterator[Sample]:
    for condition in status.conditions:
        for value in ("True", "False", "Unknown"):
            yield _state(
                "ccf_network_condition", condition.status == value, condition=condition.type, status=value.lower()
            )
        if condition.type == ConditionType.RECOVERABLE and condition.status == "False":
            yield _state("ccf_network_unrecoverable", 1, reason=condition.reason)
        if condition.type == ConditionType.DURABLE:
            yield from (
                _state("ccf_network_durability", condition.reason == it, reason=it.value) for it in DurabilityReason
            )
        if condition.type == ConditionType.JOIN_PROTECTED:
            yield from (
                _state("ccf_network_join_protection", condition.reason == it, reason=it.value) for it in JoinReason
            )


def _availability(context: ReadOnlyContext) -> Iterator[Sample]:
    if not should_serve(context):
        return
    is_down = has_outage(context)
    yield _state("ccf_network_outage", is_down)
    if not is_down:
        yield _state("ccf_network_nodes_missing", count_missing_nodes(context))


def _node_counts(context: ReadOnlyContext) -> Iterator[Sample]:
    status = context.status
    yield Sample("ccf_network_nodes_wanted", context.spec.nodes)
    yield Sample("ccf_network_nodes_serving", sum(it.serves_complete_ledger for it in status.nodes))
    yield Sample("ccf_network_nodes_planned", status.counters.next_node)
    yield Sample("ccf_network_failed_nodes_removed", status.failed_nodes_removed or 0)


def _approvals(status: NetworkStatus) -> Iterator[Sample]:
    oldest_first = (it.approval for it in (*reversed(status.history), status.attempt) if it is not None)
    latest = {it.standing or "Decision": it.at for it in oldest_first if it is not None}
    for by, at in latest.items():
        yield Sample("ccf_network_approval_timestamp_seconds", at.timestamp(), {"by": str(by)})


def _survival(context: ReadOnlyContext) -> Iterator[Sample]:
    outlook = placement_outlook(context)
    if outlook is None:
        return
    for domain, exposure in outlook.exposures.items():
        if exposure.survives is not None:
            expected = is_survival_expected(context, outlook, domain)
            yield _state("ccf_network_survives_loss", exposure.survives, domain=domain.lower())
            yield _state("ccf_network_survival_expected", expected, domain=domain.lower())


def _commit_lag(context: ReadOnlyContext) -> int | None:
    serving = [context.answers(record) for record in context.status.nodes if record.serving]
    commits = [answers.commit.seqno for answers in serving if answers is not None and answers.commit is not None]
    return max(commits) - min(commits) if commits else None


def _volumes(status: NetworkStatus) -> Iterator[Sample]:
    """Yield the disk usage of the volumes of live nodes only, because the number of other volumes is unbounded."""
    for name in sorted({record.volume for record in status.current_nodes()}):
        volume = status.volume(name)
        if volume is None or volume.check is None:
            continue
        labels = {"persistentvolumeclaim": name}  # The kubelet's own metrics use the same label.
        for metric, size in (
            ("ccf_volume_capacity_bytes", volume.check.size_bytes),
            ("ccf_volume_available_bytes", volume.check.free_bytes),
            ("ccf_volume_ledger_bytes", volume.check.ledger_bytes),
        ):
            if size is not None:
                yield Sample(metric, size, labels)


def _recovery(status: NetworkStatus) -> Iterator[Sample]:
    attempt = status.attempt
    if attempt is None:
        return
    yield from _states("ccf_recovery_phase", "phase", AttemptPhase, attempt.phase)
    results = [candidate.result for candidate in attempt.candidates]
    yield Sample("ccf_recovery_candidates", results.count(None), {"result": "None"})
    for result in CandidateResult:
        yield Sample("ccf_recovery_candidates", results.count(result), {"result": result.value})

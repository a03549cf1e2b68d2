"""What is measured of a network in each pass: the values of its metrics.

Names and labels follow Prometheus' conventions. States are sets: one sample for each state, 1 for the present one, so
that an alert can wait for a state to last.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from functools import lru_cache

from ccf_operator.api.attempt_status import AttemptPhase, CandidateResult
from ccf_operator.api.required_action import Actor
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.governance.certificates import certificate_ends
from ccf_operator.domain.presentation.conditions import ConditionType
from ccf_operator.domain.recovery.data_loss.assessment import tolerated_volume_losses

METRICS: Mapping[str, str] = {
    "ccf_network_phase": "Where the network is in its life: 1 for the present phase",
    "ccf_network_quorum": "What is proven about the quorum: 1 for the present verdict",
    "ccf_network_condition": "Conditions of the network: 1 for the present status",
    "ccf_network_required_action": "Whether somebody must do something before the network goes on, by who: 1 if so",
    "ccf_network_nodes_wanted": "Nodes that the spec asks for",
    "ccf_network_nodes_serving": "Nodes that serve clients",
    "ccf_network_recoveries": "Recoveries that the network has come through",
    "ccf_network_tolerated_volume_losses": "How many more machines may be lost with their volumes before a recovery "
    "needs a person's approval; below 0: it would need it now",
    "ccf_network_committed_view": "View of the greatest TxID that was seen committed",
    "ccf_network_committed_seqno": "Seqno of the greatest TxID that was seen committed",
    "ccf_network_committed_timestamp_seconds": "When that was seen, in seconds since 1970",
    "ccf_network_commit_lag": "Transactions that the serving node farthest behind had yet to commit, as of the "
    "last pass over the network; at rest passes are rare",
    "ccf_network_members_awaited_since_timestamp_seconds": "Since when something is awaited of the members, in seconds "
    "since 1970; absent where nothing is",
    "ccf_volume_capacity_bytes": "Size of a node's volume, when its ledger was last read",
    "ccf_volume_available_bytes": "Room that was left on it then",
    "ccf_volume_ledger_bytes": "Size of the committed files of the ledger on it",
    "ccf_network_certificate_expiry_timestamp_seconds": "When a certificate runs out, in seconds since 1970; of the "
    "nodes' the first",
    "ccf_recovery_phase": "Step of the recovery in progress: 1 for the present one; absent where there is none",
    "ccf_recovery_candidates": "Candidates of the recovery in progress, by result",
}
"""Metrics of a network, all gauges, with their help texts."""


@dataclass(frozen=True, slots=True)
class Sample:
    """One value of a metric of `METRICS`; `labels` are those beside the network's own."""

    metric: str
    value: float
    labels: Mapping[str, str] = field(default_factory=dict)


def measure(context: ReadOnlyContext) -> Iterator[Sample]:
    """The samples of one network, from what has been decided in this pass."""
    status = context.status
    yield from _states("ccf_network_phase", "phase", Phase, status.phase)
    yield from _states("ccf_network_quorum", "verdict", Verdict, status.quorum.verdict)
    for condition in status.conditions:
        for value in ("True", "False", "Unknown"):
            yield _state(
                "ccf_network_condition", condition.status == value, condition=condition.type, status=value.lower()
            )
    asked = status.required_action.actor if status.required_action is not None else None
    yield from _states("ccf_network_required_action", "actor", Actor, asked)
    yield Sample("ccf_network_nodes_wanted", context.spec.nodes)
    yield Sample("ccf_network_nodes_serving", sum(it.serves_whole_ledger for it in status.nodes))
    yield Sample("ccf_network_recoveries", status.recoveries)
    if (tolerated := tolerated_volume_losses(context)) is not None:
        yield Sample("ccf_network_tolerated_volume_losses", tolerated)
    if (mark := status.high_water_mark) is not None:
        committed = mark.tx_id
        yield Sample("ccf_network_committed_view", committed.view)
        yield Sample("ccf_network_committed_seqno", committed.seqno)
        yield Sample("ccf_network_committed_timestamp_seconds", mark.seen_at.timestamp())
    if (lag := _commit_lag(context)) is not None:
        yield Sample("ccf_network_commit_lag", lag)
    for condition in status.conditions:
        if condition.type == ConditionType.GOVERNANCE_REQUIRED and condition.status == "True":
            since = condition.last_transition_time.timestamp()
            yield Sample("ccf_network_members_awaited_since_timestamp_seconds", since)
    yield from _volumes(status)
    for of, ends in certificate_ends(context).items():
        yield Sample("ccf_network_certificate_expiry_timestamp_seconds", ends.timestamp(), {"of": of})
    yield from _recovery(status)


def _states(metric: str, label: str, states: type[StrEnum], present: StrEnum | None) -> Iterator[Sample]:
    for state in states:
        yield _state(metric, state is present, **{label: state.value})


@lru_cache(maxsize=512)
def _state(metric: str, value: float, /, **labels: str) -> Sample:
    """Most samples are of states, and the same for all networks: these share them."""
    return Sample(metric, value, labels)


def _commit_lag(context: ReadOnlyContext) -> int | None:
    serving = [context.answers(record) for record in context.status.nodes if record.serving]
    commits = [answers.commit.seqno for answers in serving if answers is not None and answers.commit is not None]
    return max(commits) - min(commits) if commits else None


def _volumes(status: NetworkStatus) -> Iterator[Sample]:
    """Room on the volumes of the nodes there are; a network may keep any number of others."""
    for name in sorted({record.volume for record in status.live_nodes()}):
        volume = status.volume(name)
        if volume is None or volume.check is None:
            continue
        labels = {"persistentvolumeclaim": name}  # as the kubelet's own metrics call it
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

"""Builds the Durable condition, which reports whether committed transactions survive a power failure."""

from __future__ import annotations

from enum import StrEnum

from ccf_operator.api.durability import Durability, SyncState
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.presentation.message import ConditionState
from ccf_operator.domain.protection.unopened_service import were_members_asked
from ccf_operator.domain.recovery.data_loss.assessment import may_commit_before_writing
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.model.durations import milliseconds

WRITES_PER_ELECTION_TIMEOUT = 200
"""A disk is too slow if a burst of this many transactions can delay a heartbeat until an election starts."""

_ADVICE = "To survive a power failure without approval, set spec.storage.durability to Synchronous."
SINGLE_NODE_RISK = (
    "The field spec.nodes is 1. A network with only one node can lose committed transactions in every durability mode, "
    "because one disk holds them. From CCF 7.0.15, that node can also report a commit before it writes it."
)


class DurabilityReason(StrEnum):
    """Reasons of the Durable condition."""

    SYNCHRONOUS = "Synchronous"
    SLOW_DISK = "SlowDisk"
    PERIODIC = "Periodic"
    NOT_SYNCED = "NotSynced"
    UNSUPPORTED = "Unsupported"
    SYNC_FAILING = "SyncFailing"
    SINGLE_NODE = "SingleNode"
    SINGLE_TEST_NODE = "SingleTestNode"
    ROLLOUT_PENDING = "RolloutPending"
    NOT_REPORTED = "NotReported"


DURABILITY_PROBLEMS = frozenset(
    {
        DurabilityReason.SLOW_DISK,
        DurabilityReason.UNSUPPORTED,
        DurabilityReason.SYNC_FAILING,
        DurabilityReason.SINGLE_NODE,
    }
)
"""The reasons that mean that the durability in the spec does not work as intended."""


def warns_of_single_node(spec: CCFNetworkSpec, *, is_disposable: bool) -> bool:
    """Return whether the spec asks for one node, although the network's commits matter."""
    return spec.nodes == 1 and not _is_for_tests(spec, is_disposable=is_disposable)


def _is_for_tests(spec: CCFNetworkSpec, *, is_disposable: bool) -> bool:
    return is_disposable or spec.restore_drill is not None


def may_report_unwritten_commits(status: NetworkStatus) -> bool:
    """Return whether a node commits alone, so that even a crash of its process can lose a commit."""
    return any(may_commit_before_writing(status, record.node_id or "") for record in status.joined_nodes())


def summarize_durability(context: ReadOnlyContext) -> ConditionState:
    """Return the Durable condition. It is True only if synchronous writes were verified for every joined node."""
    nodes = context.status.joined_nodes()
    if not nodes:
        return ConditionState(None, DurabilityReason.NOT_REPORTED)
    found = _summarize_writes(context, nodes)
    if not warns_of_single_node(context.spec, is_disposable=context.observation.is_disposable):
        return found
    # A recovered service may be about to open alone, and more nodes in the spec would hold it again.
    attempt = context.status.attempt
    when = "Set" if attempt is None or were_members_asked(attempt) else "As soon as the members are asked, set"
    warning = f"{SINGLE_NODE_RISK} {when} spec.nodes to 3."
    if found.reason in (DurabilityReason.SYNC_FAILING, DurabilityReason.UNSUPPORTED):
        return found._replace(message=join_sentences(found.message, warning))  # These reasons have their own alert.
    return ConditionState(found.status, DurabilityReason.SINGLE_NODE, warning)


def _summarize_writes(context: ReadOnlyContext, nodes: list[NodeRecord]) -> ConditionState:
    spec = context.spec
    for record in nodes:
        if (known := record.durability) is not None and known.state is SyncState.FAILED:
            if known.mode is Durability.PERIODIC:
                problem = f"The ledger of node {record.name} is not being synced. {known.message}"
                return ConditionState(False, DurabilityReason.SYNC_FAILING, problem)
            return ConditionState(False, DurabilityReason.UNSUPPORTED, _describe_unsupported(context, record))
    accepted = (spec.durability, spec.durability_of_new_nodes)
    if earlier := [record for record in nodes if _mode(record) not in accepted]:
        message = (
            f"Node {earlier[0].name} has the durability {_mode(earlier[0])}. It must be replaced before "
            f"{spec.durability} takes effect."
        )
        return ConditionState(False, DurabilityReason.ROLLOUT_PENDING, message)
    if spec.durability is Durability.SYNCHRONOUS:
        return _synchronous(context, nodes)
    advice = "" if spec.is_confidential else f" {_ADVICE}"
    if any(record.durability is None for record in nodes):
        message = f"Nothing syncs the ledger, so a power failure can lose about 30 seconds of commits.{advice}"
        return ConditionState(False, DurabilityReason.NOT_SYNCED, message)
    unmonitored = " The operator cannot monitor the sync in a confidential pod." if spec.is_confidential else ""
    message = f"The ledger is synced about every 100 ms, so a power failure can lose the last commits.{unmonitored}"
    return ConditionState(False, DurabilityReason.PERIODIC, message + advice)


def _describe_unsupported(context: ReadOnlyContext, record: NodeRecord) -> str:
    assert record.durability is not None
    pod = context.pod(record)
    return join_sentences(
        f"Node {record.name} does not write its ledger synchronously.",
        record.durability.message,
        "It has a sync container instead." if pod is not None and pod.syncer is not None else None,
    )


def _mode(record: NodeRecord) -> Durability:
    return record.durability.mode if record.durability is not None else Durability.NONE


def _synchronous(context: ReadOnlyContext, nodes: list[NodeRecord]) -> ConditionState:
    latencies = {
        record.name: known.latency_ms
        for record in nodes
        if (known := record.durability) is not None and known.latency_ms is not None
    }
    if len(latencies) < len(nodes):
        return ConditionState(None, DurabilityReason.NOT_REPORTED)
    if may_report_unwritten_commits(context.status):
        message = "In this CCF version, a single node can report a commit before it writes it. Run at least two nodes."
        is_exempt = _is_for_tests(context.spec, is_disposable=context.observation.is_disposable)
        reason = DurabilityReason.SINGLE_TEST_NODE if is_exempt else DurabilityReason.SINGLE_NODE
        return ConditionState(False, reason, message)
    durable = "Every committed transaction is on a majority of the disks."
    slowest, timeout = max(latencies, key=latencies.__getitem__), milliseconds(context.spec.consensus.election_timeout)
    if latencies[slowest] * WRITES_PER_ELECTION_TIMEOUT <= timeout:
        return ConditionState(True, DurabilityReason.SYNCHRONOUS, durable)
    warning = (
        f"One write takes {latencies[slowest]} ms on node {slowest}, so a burst of transactions can exceed the "
        f"election timeout of {timeout} ms. Use faster storage, or increase spec.consensus.electionTimeout."
    )
    return ConditionState(True, DurabilityReason.SLOW_DISK, f"{durable} {warning}")

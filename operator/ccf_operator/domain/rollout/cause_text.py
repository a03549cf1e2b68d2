"""Describes why a rollout replaces its nodes."""

from collections.abc import Iterable
from typing import assert_never

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.disruptions import describe_disruption
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.rollout.revisions import ReplacementCause, replacement_cause
from ccf_operator.domain.sentences import join_sentences


def describe_causes(context: ReadOnlyContext, observed: ServiceView, records: Iterable[NodeRecord]) -> str:
    """Return a sentence for each node's cause. A cause in the spec appears only once."""
    sentences = []
    for record in records:
        cause = replacement_cause(context, observed, record)
        if cause is not None:
            sentences.append(_describe(context, record, cause))
    return join_sentences(*dict.fromkeys(sentences))


def _describe(context: ReadOnlyContext, record: NodeRecord, cause: ReplacementCause) -> str | None:
    match cause:
        case ReplacementCause.REQUESTED:
            return f"Node {record.name} is listed in spec.rollout.replace."
        case ReplacementCause.ABSENT:
            assert record.absence is not None
            return f"Node {record.name} takes no part in the service ({record.absence.cause})."
        case ReplacementCause.REMOVAL_PROPOSED:
            return f"The removal of node {record.name} is already proposed."
        case ReplacementCause.UNHEALTHY:
            assert record.unhealthy is not None
            return f"Node {record.name} is unhealthy ({record.unhealthy.reason})."
        case ReplacementCause.DRAINED:
            return f"Node {record.name} runs on a cordoned Kubernetes node."
        case ReplacementCause.DISRUPTED:
            return describe_disruption(record, context.pod(record))
        case ReplacementCause.LABELS_REFUSED:
            return f"The labels of node {record.name} cannot change, because admission would rewrite its pod."
        case ReplacementCause.STORAGE_CLASS:
            return f"The spec requests the StorageClass {context.spec.storage.storage_class_name}."
        case ReplacementCause.REBALANCING:
            return f"Node {record.name} moves to improve the placement."
        case ReplacementCause.OLD_REVISION:
            return "The settings for nodes in the spec have changed."
        case ReplacementCause.FAILED_REVISION:
            return "Nodes with the settings in the spec have failed."
        case ReplacementCause.NOT_SYNCED:
            return f"Nothing syncs the ledger of node {record.name}. Its replacement gets a sync container."
        case _:
            assert_never(cause)

"""When the nodes that a rollout brings are worse than those that they replace, so that it stops by itself."""

from __future__ import annotations

from collections.abc import Set
from datetime import datetime

from ccf_operator.api.node_status import NodeRecord, UnhealthyReason
from ccf_operator.api.rollout_status import FallbackReason, RolloutFailure
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import JoinFailures
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.termination import describe_ccf_failure
from ccf_operator.domain.rollout.unhealthy_nodes import is_unhealthy_for_long
from ccf_operator.domain.spec_digests import pod_spec_digest, revision_digest

TRIES = 3
"""How many new nodes in a row may fail to join: one may have had bad luck."""


def find_failure(context: ReadOnlyContext, since: datetime, trusted: Set[str] = frozenset()) -> RolloutFailure | None:
    """Why the nodes that the spec asks for must not replace others; None if nothing is known against them.

    `since`: when the rollout began, or was resumed. `trusted`: CCF ids of the nodes of the service.
    """
    found = _crash(context, since, trusted) or _lag(context, since) or _failures_to_join(context, since)
    return _as_failure(context, found)


def find_storage_class_failure(context: ReadOnlyContext, since: datetime) -> RolloutFailure | None:
    """The same where only the storage class is new. Old and new nodes are of one revision then, so that one crashes or
    lags says nothing."""
    failure = _as_failure(context, _failures_to_join(context, since))
    if failure is None:
        return None
    return failure.model_copy(update={"storage_class": context.spec.storage.storage_class_name})


def _as_failure(context: ReadOnlyContext, found: tuple[str | None, str] | None) -> RolloutFailure | None:
    if found is None:
        return None
    node, why = found
    return RolloutFailure(node=node, message=why, revision=context.revision, resumed_at=context.spec.rollout.resumed_at)


def awaits_permission(failures: JoinFailures | None, spec: CCFNetworkSpec) -> bool:
    """Whether the new nodes cannot join before the members have allowed their code: that is no failure of theirs."""
    return failures is not None and failures.refused is not None and failures.spec_digest == pod_spec_digest(spec)


def has_way_back(context: ReadOnlyContext) -> bool:
    """Whether the rollout has failed, and nodes can be made as they were before it."""
    fallback, rollout = context.status.active_fallback, context.status.rollout
    if rollout is None or rollout.failure is None or fallback is None or fallback.reason is not FallbackReason.FAILED:
        return False
    return revision_digest(context.node_spec) != context.revision


def describe_failure_to_join(failures: JoinFailures | None, spec: CCFNetworkSpec) -> str | None:
    """That too many nodes of a spec could not join, and why the last; None as long as more are tried."""
    if failures is None or failures.count < TRIES or failures.spec_digest != pod_spec_digest(spec):
        return None
    return f"{failures.count} new nodes in a row could not join, last {failures.message}"


def _failures_to_join(context: ReadOnlyContext, since: datetime) -> tuple[str | None, str] | None:
    """Each rollout has one try, whatever has failed before it: somebody may have mended the cause."""
    failures, why = context.status.join_failures, describe_failure_to_join(context.status.join_failures, context.spec)
    if (
        failures is None
        or why is None
        or failures.last_at < since
        or awaits_permission(context.status.join_failures, context.spec)
    ):
        return None
    return failures.node, why


def _crash(context: ReadOnlyContext, since: datetime, trusted: Set[str]) -> tuple[str | None, str] | None:
    for record in context.status.nodes:
        has_joined = record.joined_at is not None or record.node_id in trusted
        if has_joined and record.revision == context.revision and (why := _gave_up(record, since)) is not None:
            return record.name, f"{record.name} had joined, and then {why}"
    return None


def _lag(context: ReadOnlyContext, since: datetime) -> tuple[str | None, str] | None:
    for record in context.status.live_nodes():
        lags = record.unhealthy is not None and record.unhealthy.reason is UnhealthyReason.LAGGING
        is_new = record.revision == context.revision and record.planned_at >= since
        if lags and is_new and is_unhealthy_for_long(context, record):
            return record.name, f"{record.name} does not keep up with what is committed"
    return None


def _gave_up(record: NodeRecord, since: datetime) -> str | None:
    """Why a node has ended by itself since then; None of one that was ended from outside."""
    if record.ended is None or record.ended.at < since:
        return None
    return "needed more memory than its limit" if record.ended.out_of_memory else describe_ccf_failure(record.ended)

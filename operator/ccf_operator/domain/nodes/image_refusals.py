"""Whether nodes may be started of the spec's image: the rules of `ccf.versions.upgrades` for what is on record.

What is not known of a network that an earlier operator has made speaks against nothing.
"""

from __future__ import annotations

from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.versions.upgrades import (
    Refused,
    refused_candidate,
    refused_downgrade,
    refused_first_node,
    refused_joiner,
)
from ccf_operator.ccf.versions.version import CCFVersion, version_or_none
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.image_probe import has_run, is_awaited
from ccf_operator.domain.nodes.scrubbing import present_check


def may_start_first_node(context: ReadOnlyContext) -> bool:
    """Whether a node of the spec's image may make a new service now."""
    return not is_awaited(context) and first_node_refusal(context) is None


def may_start_candidate(context: ReadOnlyContext) -> bool:
    """Whether a node may be started now that recovers the ledger: of the spec's image, or of one that runs."""
    return context.status.active_fallback is not None or (
        not is_awaited(context) and candidate_refusal(context) is None
    )


def may_start_joiner(context: ReadOnlyContext) -> bool:
    """Whether a node of the spec's image may join the network now."""
    return not is_awaited(context) and joiner_refusal(context) is None


def first_node_refusal(context: ReadOnlyContext) -> Refused | None:
    """Why a node of the spec's image makes no new service; None also while its version is awaited."""
    return None if _is_not_judged(context) else refused_first_node(context.version_of(context.spec))


def candidate_refusal(context: ReadOnlyContext) -> Refused | None:
    """Why a node of the spec's image does not recover the ledger; None also while its version is awaited."""
    if _is_not_judged(context):
        return None
    version, written = context.version_of(context.spec), context.status.service.versions
    newest = version_or_none(written.newest) if written is not None else None
    if newest is None:
        return None if has_run(context) else refused_first_node(version)
    return (refused_candidate(version, newest) or _downgrade_refusal(context)) if version != newest else None


def joiner_refusal(context: ReadOnlyContext) -> Refused | None:
    """Why a node of the spec's image does not join; None also while its version is awaited."""
    if _is_not_judged(context):
        return None
    version = context.version_of(context.spec)
    running = {
        found
        for record in context.status.live_nodes()
        if record.stop is None and (found := version_or_none(record.ccf_version)) is not None
    }
    if not running:
        return None if has_run(context) else refused_first_node(version)
    if running == {version}:
        return None
    return refused_joiner(version, running, _snapshot_version(context.status)) or _downgrade_refusal(context)


def _downgrade_refusal(context: ReadOnlyContext) -> Refused | None:
    """By the nodes that were trusted: a joiner that waits has written nothing."""
    version, written = context.version_of(context.spec), context.status.service.versions
    if version is None or written is None or _may_go_back(context):
        return None
    newest, running = version_or_none(written.newest), version_or_none(written.running)
    return refused_downgrade(version, newest, running) if newest and running else None


def _may_go_back(context: ReadOnlyContext) -> bool:
    """Whether a person says so, a rollout is taken back, or the image is the one that all nodes were last made of: a
    tag that is moved back leaves no other to replace them by."""
    spec, current, rollout = context.spec, context.status.current_revision, context.status.rollout
    return (
        spec.rollout.allow_downgrade
        or (rollout is not None and rollout.rollback and rollout.to.image == spec.image)
        or (current is not None and current.image == spec.image)
    )


def _is_not_judged(context: ReadOnlyContext) -> bool:
    """Whether the version of the image is being found out, or nobody needs to know it: a node has run it."""
    return context.version_of(context.spec) is None and (has_run(context) or is_awaited(context))


def _snapshot_version(status: NetworkStatus) -> CCFVersion | None:
    """The oldest version that ran when the newest snapshot was made that is known of; None if there is none."""
    written = status.service.versions
    checks = (present_check(status, record) for record in status.live_nodes())
    newest = max((check.newest_snapshot or 0 for check in checks if check is not None), default=0)
    if written is None or newest == 0:
        return None
    return version_or_none(written.running if newest > written.running_since else written.oldest)

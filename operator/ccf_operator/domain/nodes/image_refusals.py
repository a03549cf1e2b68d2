"""This module decides whether nodes may start from the spec's image.

It applies the rules in `ccf.versions.upgrades` to the status. Information that a previous operator release did not
record is never a reason to refuse an image.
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
from ccf_operator.domain.nodes.ledger_sources import present_check
from ccf_operator.domain.security_policy import has_usable_policy


def may_start_first_node(context: ReadOnlyContext) -> bool:
    """Return whether a node with the spec's image may create a new service now."""
    return not is_awaited(context) and first_node_refusal(context) is None


def may_start_candidate(context: ReadOnlyContext) -> bool:
    """Return whether a recovery candidate may start now, with either the spec's image or the fallback image."""
    if not has_usable_policy(context, context.node_spec):
        return False
    return context.status.active_fallback is not None or (
        not is_awaited(context) and candidate_refusal(context) is None
    )


def may_start_joiner(context: ReadOnlyContext) -> bool:
    """Return whether a node with the spec's image may join the network now."""
    return not is_awaited(context) and joiner_refusal(context) is None


def first_node_refusal(context: ReadOnlyContext) -> Refused | None:
    """Return why the spec's image may not create a service, or None if it may or the version probe is pending."""
    return None if _skips_version_check(context) else refused_first_node(context.version_of(context.spec))


def candidate_refusal(context: ReadOnlyContext) -> Refused | None:
    """Return why the spec's image may not recover the ledger, or None if it may or the version probe is pending."""
    if _skips_version_check(context):
        return None
    version, written = context.version_of(context.spec), context.status.service.versions
    newest = version_or_none(written.newest) if written is not None else None
    if newest is None:
        return None if has_run(context) else refused_first_node(version)
    return (refused_candidate(version, newest) or _downgrade_refusal(context)) if version != newest else None


def joiner_refusal(context: ReadOnlyContext) -> Refused | None:
    """Return why the spec's image may not join the network, or None if it may or the version probe is pending."""
    if _skips_version_check(context):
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
    written = context.status.service.versions
    oldest = version_or_none(written.oldest) if written is not None else None
    return refused_joiner(version, running, _snapshot_version(context.status), oldest) or _downgrade_refusal(context)


def _downgrade_refusal(context: ReadOnlyContext) -> Refused | None:
    """Return the refusal if the spec's image is a forbidden downgrade, or else None.

    The image is compared only with the versions of nodes that were trusted, because a pending joiner has written
    nothing to the ledger.
    """
    version, written = context.version_of(context.spec), context.status.service.versions
    if version is None or written is None or _is_downgrade_allowed(context):
        return None
    newest, running = version_or_none(written.newest), version_or_none(written.running)
    return refused_downgrade(version, newest, running) if newest and running else None


def _is_downgrade_allowed(context: ReadOnlyContext) -> bool:
    """Return whether the image may have an older CCF version than the ledger.

    It may if the spec allows downgrades, if a rollout is being rolled back, or if all nodes last ran this image. The
    last case covers a tag that was moved back, which leaves no other image to replace the nodes with.
    """
    spec, current, rollout = context.spec, context.status.current_revision, context.status.rollout
    return (
        spec.rollout.allow_downgrade
        or (rollout is not None and rollout.rollback and rollout.to.image == spec.image)
        or (current is not None and current.image == spec.image)
    )


def _skips_version_check(context: ReadOnlyContext) -> bool:
    """Return whether the version is unknown, and either the probe is pending or a node has already run the image."""
    return context.version_of(context.spec) is None and (has_run(context) or is_awaited(context))


def _snapshot_version(status: NetworkStatus) -> CCFVersion | None:
    """Return the oldest version that was running when the newest known snapshot was taken, or None if there is none."""
    written = status.service.versions
    checks = (present_check(status, record) for record in status.live_nodes())
    newest = max((check.newest_snapshot or 0 for check in checks if check is not None), default=0)
    if written is None or newest == 0:
        return None
    return version_or_none(written.running if newest > written.running_since else written.oldest)

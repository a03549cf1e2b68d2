"""Detects that the replacement of a missing node depends on pod settings that a rollout has yet to prove."""

from __future__ import annotations

from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.spec_digests import pod_settings_digest, with_settings


def replacements_use_new_pod_settings(context: ReadOnlyContext) -> bool:
    """Return whether the replacement of a missing node has other pod settings than all nodes last ran with.

    Such a replacement tries a part of the rollout, even if it has an earlier image or omits a new sidecar.
    """
    current = context.status.current_revision
    if current is None:
        return False
    return pod_settings_digest(context.node_spec) != pod_settings_digest(with_settings(context.spec, current.settings))

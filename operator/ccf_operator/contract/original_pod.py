"""Defines how a helper pod proves that the operator created it, and that no backup tool copied it.

A tool can copy everything in a pod except its UID, which the API server assigns. The operator therefore creates the pod
with a scheduling gate. One patch then removes the gate and writes the pod's UID to an annotation. A copy from before
that patch is never scheduled, and a later copy has the UID of another pod in its annotation.
"""

from __future__ import annotations

POD_UID_VARIABLE = "CCF_POD_UID"
"""The environment variable with the pod's own UID."""

ORIGINAL_UID_VARIABLE = "CCF_ORIGINAL_POD_UID"
"""The environment variable with the annotation `labels.ORIGINAL_UID`. It is empty if the annotation is missing."""


def is_original(pod_uid: str, original_uid: str | None) -> bool:
    """Return whether the operator has confirmed that it created the pod with this UID."""
    return bool(original_uid) and original_uid == pod_uid

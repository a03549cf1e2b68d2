"""Decides whether the preStop hook of `spec.ignoreFirstSigterm` works in an image, from how deleted nodes exited.

Only the hook's SIGHUP makes such a node exit. If the hook cannot run, the kubelet sends SIGTERM, which CCF ignores, and
kills the node after the grace period. The event FailedPreStopHook proves less: the kubelet can drop it, and also
records it if the container exits before a working hook does.
"""

from __future__ import annotations

from collections.abc import Sequence

from ccf_operator.api.node_status import Ended
from ccf_operator.cli.cluster.kubectl import Object
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.contract.layout import CCF

_KILLED = (137, "Error")
"""The exit code and the reason after a SIGKILL. A lack of memory and a lost container have other reasons."""

_UNTESTED = "Whether the image has the shell that ignoreFirstSigterm needs"


def has_hook(pod: Object) -> bool:
    """Return whether the kubelet runs a hook before it stops the pod's CCF container."""
    containers = pod["spec"]["containers"]
    return any(one["name"] == CCF and "preStop" in one.get("lifecycle", {}) for one in containers)


def judge_stops(pods: Sequence[Object | None], endings: Sequence[Ended | None]) -> str | None:
    """Return None if the hook works, or else what remains untested. Raises Failure if the hook does not work.

    `pods` were read before their deletion, and `endings` are those of their nodes. None is one that was not seen.
    """
    if not all(pods):
        return f"{_UNTESTED}, because the drill did not find a pod that it was going to delete."
    if not all(has_hook(pod) for pod in pods if pod):
        return f"{_UNTESTED}, because that setting has no effect on this version of CCF."
    exits = [(ended.exit_code, ended.reason) for ended in endings if ended is not None]
    if any(code == 0 for code, _ in exits):
        return None
    if _KILLED in exits:
        raise Failure(
            Exit.CHECK_FAILED,
            "A deleted node did not exit until the kubelet killed it, so the preStop hook of ignoreFirstSigterm does "
            "not work in this image. A node takes its whole grace period to stop, which delays a recovery.",
            "Add /bin/sh and sleep to the image, and run CCF as process 1. Or remove spec.ignoreFirstSigterm.",
        )
    return f"{_UNTESTED}, because the drill did not see a deleted node exit normally."

"""This module deletes a namespace of the demo, including its networks and PVCs."""

import time

from e2e.demo.screen import Screen
from e2e.demo.status_watch import POLL_INTERVAL, Stuck
from e2e.harness.kubectl import Kubectl, KubectlFailed

REMOVAL_TIMEOUT = 180.0
"""Seconds to wait for a deletion."""


def clean(kubectl: Kubectl, screen: Screen) -> None:
    """Delete kubectl's namespace and its networks, if it exists. Raises Stuck if the deletion does not finish."""
    namespace = kubectl.namespace
    if not kubectl.exists("namespace", namespace):
        return
    screen.say("kubectl", f"Deleting namespace {namespace} and its contents, which the demo created earlier.")
    deadline = time.monotonic() + REMOVAL_TIMEOUT
    with screen.waiting(f"Waiting for the deletion of namespace {namespace}") as wait:
        if _has_networks(kubectl):
            kubectl.delete_networks(kubectl.names("ccfnetwork"), "--wait=false")
        kubectl.delete("namespace", [namespace], "--wait=false")
        while kubectl.exists("namespace", namespace):
            remaining = _remaining(kubectl)
            wait.show(f"Remaining: {remaining}")
            if time.monotonic() > deadline:
                raise Stuck(
                    f"Namespace {namespace} still exists after {REMOVAL_TIMEOUT:g} s. Check that the operator is "
                    f"running, because it must remove each network's finalizer. Remaining: {remaining}"
                )
            time.sleep(POLL_INTERVAL)


def _has_networks(kubectl: Kubectl) -> bool:
    try:
        return bool(kubectl.names("ccfnetwork"))
    except KubectlFailed:
        return False


def _remaining(kubectl: Kubectl) -> str:
    try:
        names = kubectl.run("get", "pods,pvc", "--output", "name").split()
    except KubectlFailed as problem:
        return str(problem)
    if _has_networks(kubectl):
        names.insert(0, "the network")
    return ", ".join(names) or "the namespace itself"

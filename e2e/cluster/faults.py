"""Finds the targets of faults by name, partitions pods, and sends signals to containers."""

import os
import signal
from contextlib import suppress

from e2e.cluster import cgroups, containers, network
from e2e.cluster.api import Api, Object
from e2e.cluster.layout import HOST_ADDRESS, Machine, machines
from e2e.cluster.say import ClusterError

# These signals go to every process of a container. Other signals go only to its main process.
_FOR_ALL_PROCESSES = {signal.SIGKILL, signal.SIGSTOP, signal.SIGCONT}


def machines_named(words: str) -> list[Machine]:
    """Return the Kubernetes nodes for `all`, or for numbers or names such as `machine-2`, separated by commas."""
    known = machines()
    if words == "all":
        return known
    by_word = {word: machine for machine in known for word in (str(machine.number), machine.name)}
    for word in words.split(","):
        if word not in by_word:
            raise ClusterError(f"there is no machine {word}: say all, a number up to {len(known)}, or a name")
    return list(dict.fromkeys(by_word[word] for word in words.split(",")))


def addresses(api: Api, namespace: str, pods: str) -> list[str]:
    """Return the IP addresses of comma-separated pods. An item can also be `NAMESPACE/POD`, or `host` for the host."""
    return [_address(api, namespace, word) for word in pods.split(",")]


def _address(api: Api, namespace: str, word: str) -> str:
    if word == "host":
        return HOST_ADDRESS
    found = _pod(api, namespace, word)["status"].get("podIP")
    if not found:
        raise ClusterError(f"pod {word} has no address")
    return str(found)


def partition(api: Api, namespace: str, pods: str, others: str) -> None:
    """Drop the packets between the two sides, both ways, until `heal`."""
    network.partition(addresses(api, namespace, pods), addresses(api, namespace, others), namespace)


def signal_containers(api: Api, namespace: str, pods: str, container: str, sent: signal.Signals) -> list[int]:
    """Signal a container in each of the comma-separated pods, from outside the container, as the kernel would.

    All containers get the signal simultaneously. Returns the PIDs that were signalled.
    """
    reached: list[int] = []
    for first in [_first_process(api, namespace, name, container) for name in pods.split(",")]:
        reached += cgroups.processes_with(first) if sent in _FOR_ALL_PROCESSES else [first]
    for pid in reached:
        with suppress(ProcessLookupError):
            os.kill(pid, sent)
    return reached


def _first_process(api: Api, namespace: str, name: str, container: str) -> int:
    pod = _pod(api, namespace, name)
    status = pod["status"]
    statuses = status.get("containerStatuses", []) + status.get("initContainerStatuses", [])
    identifiers = [one.get("containerID", "") for one in statuses if one["name"] == container]
    if not identifiers or not identifiers[0]:
        raise ClusterError(f"pod {name} has no started container {container}")
    machine = machines_named(pod["spec"]["nodeName"])[0]
    first = containers.process_of(machine, identifiers[0].removeprefix("containerd://"))
    if first is None:
        raise ClusterError(f"container {container} of pod {name} does not run")
    return first


def _pod(api: Api, namespace: str, word: str) -> Object:
    place, _, name = word.rpartition("/")
    return api.get(f"/api/v1/namespaces/{place or namespace}/pods/{name}")

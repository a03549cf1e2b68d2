"""The events whose effect on a client is measured. Each function returns when the network is whole again."""

import time
from collections.abc import Callable
from typing import Any

from e2e.harness.network import Network
from e2e.harness.policy_engine import policy_engine
from e2e.harness.waiting import eventually, throughout

Notes = dict[str, float]
"""Further durations that an event measured, in seconds."""


def roll_out(network: Network) -> Notes:
    old = set(network.trusted())
    network.spec["env"] = [{"name": "ROLLOUT", "value": str(time.time())}]
    network.kubectl.apply(network.manifest())
    wait_until_replaced(network, old)
    return {}


def drain_primary(network: Network) -> Notes:
    primary = network.primary()
    host = network.machine_of(primary)
    try:
        network.kubectl.run("drain", host, "--ignore-daemonsets", "--delete-emptydir-data", timeout=300)
        wait_until_replaced(network, {primary})
    finally:
        network.kubectl.run("uncordon", host)
    return {}


def crash_primary(network: Network) -> Notes:
    primary = network.primary()
    network.kill(primary)
    wait_until_replaced(network, {primary})
    return {}


def crash_backup(network: Network) -> Notes:
    backup = network.backups()[0]
    network.kill(backup)
    wait_until_replaced(network, {backup})
    return {}


def hang_primary(network: Network) -> Notes:
    return _hang(network, network.primary())


def hang_backup(network: Network) -> Notes:
    return _hang(network, network.backups()[0])


def crash_majority(network: Network) -> Notes:
    majority = network.majority()
    return _recover(network, lambda: network.kill(*majority))


def crash_majority_with_silent_webhook(network: Network) -> Notes:
    with policy_engine(network.kubectl) as engine:
        engine.fall_silent()
        return crash_majority(network)


def crash_with_hang(network: Network) -> Notes:
    primary, backup = network.primary(), network.backups()[0]

    def fault() -> None:
        network.freeze(backup)
        network.kill(primary)

    return _recover(network, fault)


def cut_power(network: Network, boot: Callable[[], None] | None = None) -> Notes:
    """`boot` starts the Kubernetes nodes again, if they need limits."""

    def fault() -> None:
        network.setting.faults.power_off("all")
        if boot is None:
            network.setting.faults.power_on("all")
        else:
            boot()

    return _recover(network, fault)


def _hang(network: Network, node: str) -> Notes:
    """The node is killed after it has lost its traffic, because its replacement would otherwise take five minutes."""
    assert node in network.endpoints()
    began = time.monotonic()
    network.freeze(node)
    eventually(f"{node} loses its traffic", lambda: node not in network.endpoints(), within=60, every=0.1)
    notes = {"until the node lost its traffic": time.monotonic() - began}
    # This outlasts the client's timeout. An earlier kill would end the requests that wait for the node.
    throughout(f"{node} gets no traffic", lambda: node not in network.endpoints(), during=10)
    network.kill(node)
    wait_until_replaced(network, {node})
    return notes


def _recover(network: Network, fault: Callable[[], None]) -> Notes:
    recoveries = network.status()["recoveries"]
    fault()
    network.wait_for_recovered(recoveries + 1, within=400)
    return {}


def wait_until_replaced(network: Network, old: set[str]) -> None:
    def is_replaced(status: dict[str, Any]) -> bool:
        serving = {record["name"] for record in status["nodes"] if record.get("serving")}
        return is_settled(status) and len(serving) == network.nodes and not serving & old

    network.wait_for(f"{', '.join(sorted(old))} are replaced", is_replaced, within=300)


def is_settled(status: dict[str, Any]) -> bool:
    """Return whether the network runs, and no rollout is in progress."""
    return status["phase"] == "Running" and (status.get("rollout") or {}).get("phase", "Complete") == "Complete"

"""Steps for the tests of a recovery that waits for a disk that hangs."""

from model.hang_history import HangHistory, Setup, network
from model.steps.running_service import backups


def periodic(**settings) -> HangHistory:
    """Return a network that needs every volume to recover from a power cut without an approval."""
    return network(Setup(operator_member=False, durability="Periodic", **settings))


def cut_power(history: HangHistory) -> tuple[str, str]:
    """Restart all hosts. Return the volume and the host of a backup."""
    pod = history.cluster.pods[backups(history)[0].pod]
    for host in history.cluster.machines:
        history.cluster.power_off(host)
        history.cluster.power_on(host)
    return pod.volume, pod.machine


def with_hung_disk(history: HangHistory) -> tuple[str, str]:
    volume, host = cut_power(history)
    history.cluster.hang_disk(volume, history.now)
    return volume, host


def set_recovery(history: HangHistory, **fields) -> None:
    history.spec = history.spec.model_copy(update={"recovery": history.spec.recovery.model_copy(update=fields)})
    history.generation += 1

"""Disasters that take hosts or page caches down while a client writes. `pick` selects hosts, and `how` a variant."""

from collections.abc import Callable

from ccf_operator.api.durability import Durability
from ccf_operator.api.reasons import Reason
from model.history import History

UNSYNCED = 2
"""How many transactions a client commits immediately before a disaster. A page cache can lose all of them."""


def _hosts(history: History, pick: int) -> list[str]:
    """Return the hosts of the running nodes. If `pick` is odd, leave out the host of one backup."""
    pods = sorted(history.processes(), key=lambda pod: pod.process.leads)
    if pick % 2 and len(pods) > 1:
        del pods[pick // 2 % (len(pods) - 1)]
    return [pod.machine for pod in pods]


def _write_on(history: History, hosts: list[str]) -> None:
    """Commit transactions that only the nodes on these hosts receive. The others lag from now on."""
    for pod in history.processes():
        pod.process.slow = pod.machine not in hosts
    for _ in range(UNSYNCED):
        history.write()


def _power_off(history: History, hosts: list[str]) -> None:
    for host in hosts:
        history.cluster.power_off(host, unsynced=UNSYNCED)


def _reboot(history: History, hosts: list[str], how: int) -> None:
    """Cut the power. In half of the variants, a fencing operator taints the hosts before they return."""
    _power_off(history, hosts)
    if how % 2:
        _taint(history, hosts)
        history.reconcile()
    for host in hosts:
        history.cluster.power_on(host, says="Error" if how % 4 > 1 else "Unknown")


def _taint(history: History, hosts: list[str]) -> None:
    for host in hosts:
        history.cluster.declare_host_lost(host, deleted=False, lingers=False)


def _reboot_while_writing(history: History, pick: int, how: int) -> None:
    hosts = _hosts(history, pick)
    _write_on(history, hosts)
    _reboot(history, hosts, how)


def _crash(history: History, pick: int, _how: int) -> None:
    hosts = _hosts(history, pick)
    _write_on(history, hosts)
    for pod in history.processes():
        if pod.machine in hosts:
            history.kill(pod.name)


def _reboot_after_crash(history: History, pick: int, how: int) -> None:
    """The operator sees the terminations on running hosts. They lose power `how // 2` reconciles later."""
    hosts = _hosts(history, pick)
    _crash(history, pick, how)
    history.pass_time(0)
    history.reconcile(stop_after=0)
    for _ in range(how // 2):
        history.reconcile()
    _reboot(history, hosts, 0)


def _reboot_with_hung_sync(history: History, pick: int, how: int) -> None:
    """The periodic sync hangs. In half of the variants, the operator sees the last commits before they are lost."""
    for pod in history.processes():
        pod.sync_hangs_since = pod.sync_hangs_since or history.now
    history.pass_time(60)
    history.reconcile()
    hosts = _hosts(history, pick)
    _write_on(history, hosts)
    history.pass_time(10)
    if how > 3:
        history.reconcile()
    _reboot(history, hosts, how)


def _reboot_with_bad_disks(history: History, pick: int, how: int) -> None:
    """The volumes of a majority, which have the last transactions, look empty or are damaged after a reboot."""
    hosts = _hosts(history, pick | 1)
    _write_on(history, hosts)
    for claim in history.cluster.claims.values():
        if claim.machine in hosts:
            claim.looks_empty, claim.damage = (True, None) if how % 2 else (False, 2)
    for host in hosts:
        history.cluster.power_off(host)
        history.cluster.power_on(host)


def _reboot_during_rollout(history: History, pick: int, how: int) -> None:
    """The durability becomes Synchronous, and the power fails after `how` steps of the rollout."""
    storage = history.spec.storage.model_copy(update={"durability": Durability.SYNCHRONOUS})
    history.spec, history.generation = history.spec.model_copy(update={"storage": storage}), history.generation + 1
    for _ in range(how):
        history.settle(2)
        history.trust_and_remove()
    _reboot_while_writing(history, pick, 0)


def _reboot_after_flag_fails(history: History, pick: int, how: int) -> None:
    """New ledgers can no longer be synchronous. A node is replaced, and the power fails after `how` steps."""
    history.cluster.supports_synchronous_writes = False
    history.roll_out(replace=[record.name for record in history.status.joined_nodes()][: 1 + pick % 3])
    for _ in range(how * 2):
        history.settle(2)
        history.trust_and_remove()
    _reboot_while_writing(history, pick, 0)


def _reboot_during_recovery(history: History, pick: int, how: int) -> None:
    """The members open the winner's service `how // 2` reconciles after the choice, and then the power fails."""
    _crash(history, pick, how)
    _wait(history, pick, how)
    for _ in range(how // 2):
        history.reconcile()
    history.accept()
    history.submit_shares()
    history.write()
    hosts = _hosts(history, 0)
    for host in hosts:
        history.cluster.power_off(host, unsynced=10)
    _reboot(history, hosts, how)


def _forget_and_adopt(history: History, pick: int, how: int) -> None:
    """After `pick` reconciles, the network is deleted and applied again, or its status is lost or set back."""
    for _ in range(pick):
        history.reconcile()
    if how % 4 == 1:
        history.lose_status()
    elif how % 4 > 1:
        history.restore_older_status(8 if how < 4 else 20)
    if how % 2 == 0:
        history.delete_and_apply()
    history.settle()
    if history.status.orphaned_volumes is None:
        return
    for pod in history.processes():
        history.delete_by_hand(pod.name)
    history.settle()
    history.make_requested_decision()


def _adopt_after_erased_opening(history: History, pick: int, how: int) -> None:
    _reboot_during_recovery(history, 0, 0)
    _forget_and_adopt(history, pick, how)


def _destroy(history: History, pick: int, how: int) -> None:
    """A majority is destroyed and tainted. Before that, the operator may have been down or cut off for an hour."""
    hosts = _hosts(history, pick | 1)
    history.write()  # The survivor will report a commit that the operator has not seen.
    _write_on(history, hosts)
    if how % 3 == 2:
        for host in hosts:
            history.cluster.disconnect_host(host)
        history.reconcile()
    history.pass_time(3600 if how % 3 else 1)
    _power_off(history, hosts)
    _taint(history, hosts)


def _declare_partition_lost(history: History, pick: int, how: int) -> None:
    """The Nodes of a partitioned majority are deleted or tainted. It keeps committing while its volumes are read."""
    hosts = _hosts(history, pick | 1)
    for host in hosts:
        history.cluster.disconnect_host(host)
        history.cluster.declare_host_lost(host, deleted=how % 4 > 0, lingers=False)
    for _ in range(6):
        history.reconcile()
        _write_on(history, hosts)


def _wait(history: History, _pick: int, _how: int) -> None:
    """Reconcile until the recovery has chosen a winner or needs approval. No host returns."""
    history.reconcile()
    for _ in range(30):
        history.reconcile()
        attempt = history.status.attempt
        if attempt is None or attempt.winner is not None or attempt.reason == Reason.APPROVAL_REQUIRED:
            return


DISASTERS: dict[str, Callable[[History, int, int], None]] = {
    "reboot": _reboot_while_writing,
    "crash": _crash,
    "reboot after crash": _reboot_after_crash,
    "reboot with hung sync": _reboot_with_hung_sync,
    "reboot with bad disks": _reboot_with_bad_disks,
    "reboot during rollout": _reboot_during_rollout,
    "reboot after the flag fails": _reboot_after_flag_fails,
    "reboot during recovery": _reboot_during_recovery,
    "destroy": _destroy,
    "partition declared lost": _declare_partition_lost,
}

ADOPTIONS: dict[str, Callable[[History, int, int], None]] = {
    "forget and adopt": _forget_and_adopt,
    "adopt after an erased opening": _adopt_after_erased_opening,
}

POWER = {**DISASTERS, **ADOPTIONS, "wait": _wait}

"""Creates divergent ledgers: an isolated primary appends entries that cannot commit, while the others continue."""

from dataclasses import dataclass

from e2e.harness.client import Written
from e2e.harness.consortium import NodeInterface, retry
from e2e.harness.network import Network
from e2e.harness.waiting import eventually


@dataclass(frozen=True)
class Branches:
    """The two ledger branches of a network whose nodes have all terminated."""

    isolated: str
    """The volume of the isolated primary. Its branch is longer, but has the lower view."""
    committed: list[Written]
    """The entries that the other nodes committed during the partition."""


def kill_with_two_branches(bank: Network) -> Branches:
    """Isolate the primary, write on both sides of the partition, and kill all nodes simultaneously."""
    isolated = bank.primary()
    volume = bank.volume_of(isolated)
    others = [name for name in bank.trusted() if name != isolated]
    old_interface = bank.interface(isolated)
    bank.setting.faults.partition(bank.kubectl, [isolated], others)
    _append_what_cannot_commit(bank, old_interface)
    interface, node = bank.interface(others[0]), str(bank.record(isolated)["nodeId"])
    eventually("the others have a primary", lambda: _primary_id(interface) not in (None, node), within=60)
    committed = retry("the others commit", lambda: bank.client.write(interface, 3))
    bank.kill(*others, isolated)
    bank.setting.faults.heal()
    return Branches(volume, committed)


def _append_what_cannot_commit(bank: Network, interface: NodeInterface) -> None:
    """Write to the isolated primary until it steps down (CCF facts §9), in batches to outgrow the other branch."""
    for _ in range(10):
        try:
            bank.client.write_uncommitted(interface, 50)
        except Exception:
            return


def _primary_id(interface: NodeInterface) -> str | None:
    found: str | None = interface.ask(lambda c: c.get("/node/network"))["primary_id"]
    return found

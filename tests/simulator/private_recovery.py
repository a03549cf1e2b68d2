"""The steps from recovered ledger secrets to an open service (CCF facts §8.2, §8.8)."""

import asyncio
from collections.abc import Mapping
from typing import TYPE_CHECKING

from simulator.exits import abort
from simulator.gov_tables import service_status
from simulator.ledger_replay import replay_private
from simulator.service import complete_recovery
from simulator.versions import Behaviour

if TYPE_CHECKING:
    from simulator.node import SimulatedNode


class PrivateRecovery:
    """Reads the private ledger. A primary then opens the service, and a backup continues to follow."""

    def __init__(self, node: SimulatedNode) -> None:
        self._node = node

    async def run(self, secrets: Mapping[int, bytes]) -> None:
        """Run the private recovery. Raises NodeExit or LedgerError where a node aborts."""
        node = self._node
        node.faults.reach("private")
        for version, secret in secrets.items():
            node.replica.secrets.add(version, secret)
        target = node.store.current.seqno
        if node.started_from is not None:
            node.started_from.load_private(node.store)
        node.recovery_progress = (target, node.startup_seqno)
        for seqno in replay_private(node.replica.ledger, node.store, target, after=node.startup_seqno):
            read = seqno - node.recovery_progress[1]
            node.recovery_progress = (target, seqno)
            for _ in range(read):
                await asyncio.sleep(node.faults.private_delay)
        node.log(f"Try end private recovery at {target}")
        node.faults.reach("opening")
        node.recovery_progress = None
        node.state = "PartOfNetwork"
        if node.can_write():
            self._open()

    async def retry_opening(self) -> None:
        """As a new primary, repeat an opening that an election rolled back. Only some CCF versions do this."""
        node = self._node
        waiting = service_status(node.store.begin()) == "WaitingForRecoveryShares"
        opens = node.config.build.has(Behaviour.NEXT_PRIMARY_OPENS)
        if opens and waiting and node.state == "PartOfNetwork" and node.can_write():
            self._open()

    def _open(self) -> None:
        tx = self._node.store.begin()
        if self._node.config.build.has(Behaviour.NEXT_PRIMARY_OPENS) and service_status(tx) == "Open":
            return  # another node has opened the service
        try:
            complete_recovery(tx, self._node)
        except RuntimeError as error:
            raise abort(f"Failed to open the recovered service: {error}") from error
        self._node.execute(tx)

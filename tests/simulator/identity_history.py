"""Finds the identities of earlier services, which the receipts for their transactions include (#7922).

The node's state holds the identity of the previous service. The node reads all older ones from the ledger, once.
"""

import asyncio
import json
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from simulator.config import IdentityHistoryFetch
from simulator.gov_tables import SERVICE_INFO, SINGLETON
from simulator.kv import TxID
from simulator.ledger import LedgerDirectory, LedgerError
from simulator.ledger_format import decode_entry, decode_public_domain

Service = Mapping[str, Any]
"""A row of `SERVICE_INFO`."""


@dataclass
class IdentityHistory:
    """The result of one node's search."""

    is_complete: bool = False
    given_up: bool = False

    async def fetch(self, ledger: LedgerDirectory, service: Service, how: IdentityHistoryFetch) -> None:
        """Follow the chain of services back to the first one. Stop after the configured number of attempts."""
        earliest: Service | None = service
        for _ in range(how.max_attempts):
            try:
                while earliest is not None:
                    earliest = _before(ledger, earliest)
            except LedgerError:
                await asyncio.sleep(how.retry_interval)
            else:
                self.is_complete = True
                return
        self.given_up = True

    def is_unavailable(self, ledger: LedgerDirectory, service: Service, seqno: int) -> bool:
        """Return whether the node has stopped looking for the service that signed `seqno`. Raises LedgerError."""
        previous = _before(ledger, service) if self.given_up else None
        return previous is not None and seqno < TxID.parse(previous["current_service_create_txid"]).seqno


def service_at(ledger: LedgerDirectory, service: Service, seqno: int) -> Service:
    """Return the service that wrote `seqno`, which is `service` or an earlier one. Raises LedgerError."""
    while seqno < TxID.parse(service["current_service_create_txid"]).seqno and (previous := _before(ledger, service)):
        service = previous
    return service


def _before(ledger: LedgerDirectory, service: Service) -> Service | None:
    """Return the previous service, or None for the first service. Raises LedgerError."""
    seqno = service.get("previous_service_identity_version")
    if seqno is None:
        return None
    tables = decode_public_domain(decode_entry(ledger.read(seqno)).public_domain).tables
    rows = (value for table in tables if table.name == SERVICE_INFO for key, value in table.writes if key == SINGLETON)
    return next(map(json.loads, rows), None)

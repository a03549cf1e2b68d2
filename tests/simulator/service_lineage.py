"""The chain of services in a ledger. Each service is endorsed by the one that recovered it."""

import json
from collections.abc import Iterator

from simulator.gov_tables import PREVIOUS_SERVICE_IDENTITY, SERVICE_INFO, SINGLETON
from simulator.identity import certificate_key
from simulator.ledger import LedgerDirectory, LedgerError
from simulator.ledger_format import decode_entry, decode_public_domain, split_entries

_BATCH = 100


def services_before(ledger: LedgerDirectory, service: str, after: int) -> Iterator[str]:
    """Yield the certificates of the services before `service`, newest first, using only entries after `after`."""
    endorsed = _endorsements(ledger, after)
    while (before := endorsed.get(certificate_key(service))) is not None:
        yield before
        service = before


def _endorsements(ledger: LedgerDirectory, after: int) -> dict[bytes, str]:
    """Map the key of each service that opened to the certificate of the previous service."""
    found: dict[bytes, str] = {}
    previous: str | None = None
    for writes in _public_writes(ledger, after):
        if PREVIOUS_SERVICE_IDENTITY in writes:
            previous = json.loads(writes[PREVIOUS_SERVICE_IDENTITY])
        info = json.loads(writes.get(SERVICE_INFO, b"{}"))
        if previous is not None and info.get("status") == "Open":
            found[certificate_key(info["cert"])] = previous
    return found


def _public_writes(ledger: LedgerDirectory, after: int) -> Iterator[dict[str, bytes]]:
    """Yield each entry's writes to public single-row tables. Stop at the end of the ledger or at a gap."""
    at = after + 1
    while at <= ledger.last:
        try:
            entries = list(split_entries(ledger.read_range(at, at + _BATCH - 1)))
        except LedgerError:
            return
        for entry in entries:
            domain = decode_public_domain(decode_entry(entry).public_domain)
            yield {table.name: value for table in domain.tables for key, value in table.writes if key == SINGLETON}
        at += len(entries)

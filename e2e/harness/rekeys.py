"""Rekeys the ledger while clients write. With real CCF, about one such rekey in four stalls the commits."""

import os
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from threading import Event

import pytest

from ccf_operator.ccf.governance.actions import trigger_ledger_rekey
from ccf_operator.ccf.rekey_log import has_refused_entry
from e2e.harness.client import write_steadily
from e2e.harness.network import Network
from e2e.harness.waiting import eventually

needs_real_ccf = pytest.mark.skipif(not os.environ.get("CCF_IMAGE"), reason="only real CCF has the race in a rekey")

CLIENTS, WRITES_PER_SECOND, VALUE_BYTES = 3, 40, 1000


@contextmanager
def busy_clients(bank: Network) -> Iterator[None]:
    """Write to whichever node is the primary, without waiting for commits."""
    over = Event()

    def write() -> None:
        while not over.wait(0.5):
            with suppress(Exception):  # The primary refuses writes during a stall, and then terminates.
                write_steadily(bank.interface(bank.primary()), WRITES_PER_SECOND, VALUE_BYTES, over.is_set)

    with ThreadPoolExecutor() as pool:
        for _ in range(CLIENTS):
            pool.submit(write)
        try:
            yield
        finally:
            over.set()


def rekey(bank: Network) -> bool:
    """Pass a proposal that rekeys the ledger. Return whether it commits, and False as soon as a backup refuses it."""
    primary, backups = bank.interface(bank.primary()), bank.backups()
    members, actions = bank.consortium.members, [trigger_ledger_rekey()]
    accepted = primary.ask(lambda client: client.accept_proposal(members, actions))

    def outcome() -> str | None:
        if bank.client.status(primary, str(accepted.transaction_id)) == "Committed":
            return "committed"
        logs = (bank.kubectl.run("logs", node, "--container=ccf", "--since=2s") for node in backups[:1])
        return "refused" if any(map(has_refused_entry, logs)) else None

    return eventually("the rekey commits or is refused", outcome, within=30) == "committed"

"""Builds manifests without ledgers, for the tests of decisions about backups."""

from datetime import datetime

from ccf_operator.backup.manifest import Manifest, ServiceIdentity, StoredFile
from support.backups.copies import NOON


def backup(
    name: str,
    seqno: int = 1,
    services: str = "A",
    *,
    by: str = "production",
    at: datetime = NOON,
    schedule: str | None = "hourly",
    verified: bool = True,
    files: str = "1",
) -> Manifest:
    """Return a manifest. `services` is a chain such as `A B@26`, in which service B starts at seqno 26."""
    chain = [(one.partition("@")[0], int(one.partition("@")[2] or 1)) for one in services.split()]
    return Manifest(
        backup=name,
        backup_uid=name,
        schedule=schedule,
        network="bank",
        namespace="default",
        network_uid=by,
        node="bank-0",
        created_at=at,
        tx_id=f"{2 * len(chain)}.{seqno}",
        recovery_count=len(chain) - 1,
        services=tuple(
            ServiceIdentity(certificate=key, recovery_count=count, since=since)
            for count, (key, since) in enumerate(chain)
        ),
        chunks=tuple(StoredFile(name=f"ledger_{d}-{d}.committed", size=1, digest=d * 64, end=d * 64) for d in files),
        checkpoint="checkpoint" if verified else None,
    )

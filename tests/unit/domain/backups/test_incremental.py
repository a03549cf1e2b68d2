from __future__ import annotations

import pytest

from ccf_operator.api.backup import CCFBackupSpec, CCFBackupStatus
from ccf_operator.domain.backups.conditions import set_verified
from ccf_operator.domain.backups.incremental import EarlierBackup, trusted_manifest
from unit.domain.given import at


def backup(
    began: int, read: int | None, damage: str | None = None, network: str = "bank", to: str = "kept"
) -> EarlierBackup:
    spec = CCFBackupSpec.model_validate(
        {"network": network, "destination": {"persistentVolumeClaim": {"claimName": to}}}
    )
    status = CCFBackupStatus(manifest_digest=f"of {began}")
    if read is not None:
        set_verified(status, damage, at(read))
    return EarlierBackup(at(began), spec, status)


@pytest.mark.parametrize(
    ("another", "base"),
    [
        pytest.param(backup(20, 21), "of 20", id="the newest"),
        pytest.param(backup(20, None), "of 10", id="one that nobody has read"),
        pytest.param(backup(20, 21, to="elsewhere"), "of 10", id="another place"),
        pytest.param(backup(20, 21, network="other"), "of 10", id="another network"),
        pytest.param(backup(1, 5, "rot"), "of 10", id="damage that a backup has followed"),
        pytest.param(backup(1, 11, "rot"), None, id="damage found since the newest began"),
    ],
)
def test_what_an_incremental_backup_goes_on_from(another: EarlierBackup, base: str | None) -> None:
    assert trusted_manifest(backup(30, None).spec, [backup(10, 12), another]) == base

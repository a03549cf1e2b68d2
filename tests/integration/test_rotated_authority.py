"""A long-running pod trusts a CA that is added to its mounted bundle."""

from datetime import timedelta

import pytest

from ccf_operator.backup.archive.log_writer import LogWriter
from ccf_operator.backup.opening import open_store
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.contract.backup_order import AUTHORITIES, Location
from integration.bucket import BUCKET, KEYS, authority_and_certificate, serving_private_bucket


def test_open_log_follows_a_rotated_ca_bundle(tmp_path):
    former, _ = authority_and_certificate(tmp_path, "127.0.0.1")
    (keys := tmp_path / "keys").mkdir()
    for name, value in {**KEYS, AUTHORITIES: former}.items():
        (keys / name).write_text(value)
    with serving_private_bucket(tmp_path) as server:
        log = LogWriter(open_store(Location("bank", BUCKET, server.endpoint), keys, patience=timedelta(seconds=10)))
        with pytest.raises(StoreFailed, match="InvalidCertificate"):
            log.refresh_head()
        (keys / AUTHORITIES).write_text(server.authority)
        assert log.refresh_head() is None

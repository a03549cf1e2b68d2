"""Tests when the repair of a stored file may delete it."""

from unittest.mock import Mock

import pytest

from ccf_operator.backup.object_store import Corrupted
from ccf_operator.backup.store_errors import Locked
from ccf_operator.contract.backup_report import Failure
from support.backups.copies import store_in


def test_stored_file_is_not_deleted_for_a_damaged_source_if_the_upload_is_refused(tmp_path, monkeypatch):
    """The storage can refuse the upload of a large file before the source has been read to its end."""
    store = store_in(tmp_path / "store")
    (source := tmp_path / "source").write_bytes(b"intact")
    digest = store.ensure_file(source, 6, ())
    source.write_bytes(b"broken")
    monkeypatch.setattr(store, "add_file", Mock(side_effect=[Locked(Failure.REQUEST_REJECTED, "Locked."), Corrupted()]))
    with pytest.raises(Corrupted):
        store.replace_file(source, digest, 6)
    assert store.is_intact(digest)

"""Errors for backup manifests that cannot be read."""

import pytest

from ccf_operator.backup.manifest import BadManifest, load


@pytest.mark.parametrize("content", [b'{"version": 1, "back', b"[]", b"{}"], ids=["torn", "array", "no fields"])
def test_the_error_names_a_field_only_if_one_is_at_fault(content: bytes, wording) -> None:
    with pytest.raises(BadManifest) as raised:
        load(content)
    assert not str(raised.value).startswith(":")
    assert str(raised.value) == wording

"""The plugin generates private key files, and never overwrites one."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from ccf_operator.cli.arguments.key_files import ensure_encryption_key, ensure_signing_key, key_directory
from ccf_operator.cli.errors import Failure

both_kinds = pytest.mark.parametrize("ensure", [ensure_signing_key, ensure_encryption_key])


def contents(directory):
    return {file.name: file.read_bytes() for file in directory.iterdir()}


def test_new_files_are_private_and_have_the_names_that_ccf_uses():
    directory = key_directory("bank")
    assert not directory.parent.parent.exists()
    ensure_signing_key(directory, "a")
    ensure_encryption_key(directory, "a")
    assert set(contents(directory)) == {"a_cert.pem", "a_privk.pem", "a_enc_pubk.pem", "a_enc_privk.pem"}
    assert {file.stat().st_mode & 0o777 for file in directory.iterdir()} == {0o600}
    assert {one.stat().st_mode & 0o777 for one in (directory, *directory.parents[:2])} == {0o700}


@pytest.mark.parametrize("value", ["", "relative"])
def test_empty_or_relative_config_home_is_ignored(monkeypatch, tmp_path, value):
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("XDG_CONFIG_HOME", value)
    assert key_directory("bank") == tmp_path / ".config/kubectl-ccf/keys/bank"


@both_kinds
def test_concurrent_commands_get_the_same_files(ensure, tmp_path):
    with ThreadPoolExecutor(4) as pool:
        assert len(set(pool.map(lambda _: ensure(tmp_path, "a").public.read_bytes(), range(4)))) == 1


@both_kinds
def test_key_is_kept_after_a_crash_between_the_two_files(ensure, tmp_path):
    pair = ensure(tmp_path, "a")
    key = pair.private.read_bytes()
    pair.public.unlink()
    assert ensure(tmp_path, "a").public.exists()
    assert pair.private.read_bytes() == key


@both_kinds
def test_missing_or_unrelated_key_is_refused_and_nothing_changes(ensure, tmp_path):
    ensure(tmp_path, "a").private.replace(ensure(tmp_path, "b").private)
    before = contents(tmp_path)
    for name, problem in (("a", "is missing"), ("b", "is not the key of")):
        with pytest.raises(Failure, match=problem):
            ensure(tmp_path, name)
    assert contents(tmp_path) == before


@both_kinds
@pytest.mark.parametrize("name", ["", "..", "../a", "a/b", "-a", "a\n", "a_enc", "a" * 65])
def test_invalid_name_creates_nothing(ensure, tmp_path, name):
    with pytest.raises(Failure, match="cannot be used"):
        ensure(tmp_path / "keys", name)
    assert contents(tmp_path) == {}

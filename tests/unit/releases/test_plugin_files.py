"""Today's plugin finds the keys and the saved key paths of each released plugin."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from ccf_operator.cli.arguments import key_files, saved_keys
from ccf_operator.cli.arguments.target import Target
from ccf_operator.cli.cluster.kubectl import Kubectl
from members import generate_member
from unit.cli.kubectl_stub import stub
from unit.releases.released import FIXTURES, read, releases_with

pytestmark = [pytest.mark.component, pytest.mark.parametrize("release", releases_with("config"))]


@pytest.fixture(autouse=True)
def configuration(release, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "config"))
    monkeypatch.setenv("KUBECTL", stub(tmp_path).program)
    return shutil.copytree(FIXTURES / release / "config", tmp_path / "config")


@pytest.mark.parametrize(("name", "url"), [("bank", None), (None, "https://bank.example:443")])
async def test_saved_paths_are_found(name, url):
    saved = await saved_keys.load(Target(Kubectl(), name, url))
    paths = [saved.member.cert, saved.member.key, saved.member.enc_key, saved.user.cert, saved.user.key]
    assert paths == [Path(f"/keys/{file}.pem") for file in ("cert", "key", "enc", "user", "user-key")]


def test_existing_keys_are_used_unchanged(release, configuration):
    alice = generate_member("alice")
    contents = (alice.certificate_pem, alice.encryption_key_pem, alice.encryption_public_key_pem, alice.key_pem)
    for (path, first_line), content in zip(read(release, "keys.json").items(), contents, strict=True):
        assert content.startswith(first_line)
        (configuration / path).parent.mkdir(parents=True, exist_ok=True)
        (configuration / path).write_text(content)

    signing = key_files.ensure_signing_key(key_files.key_directory("bank"), "alice")
    encryption = key_files.ensure_encryption_key(key_files.key_directory("bank"), "alice")

    files = (signing.public, encryption.private, encryption.public, signing.private)
    assert tuple(file.read_text() for file in files) == contents

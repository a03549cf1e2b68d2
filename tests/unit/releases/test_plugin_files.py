"""Today's plugin finds the keys, the saved key paths and the records of each released plugin."""

import json
import shutil
from pathlib import Path

import pytest

from ccf_operator.cli.arguments import key_files, key_owners, saved_keys
from ccf_operator.cli.arguments.target import Target
from ccf_operator.cli.cluster.kubectl import Kubectl
from ccf_operator.cli.drill import inventory
from ccf_operator.cli.governance import removals
from ccf_operator.cli.sessions.knowledge import read_agent_state
from ccf_operator.cli.sessions.record_files import record_file
from ccf_operator.cli.sessions.successor_record import signed_keys
from ccf_operator.member import agent_state
from support.cli.kubectl_stub import stub
from support.consortium.members import generate_member
from support.releases.released import FIXTURES, lost, read, releases_with

pytestmark = pytest.mark.component


@pytest.fixture(autouse=True)
def configuration(release, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "config"))
    monkeypatch.setenv("KUBECTL", stub(tmp_path).program)
    return shutil.copytree(FIXTURES / release / "config", tmp_path / "config")


@pytest.mark.parametrize(("name", "url"), [("bank", None), (None, "https://bank.example:443")])
@pytest.mark.parametrize("release", releases_with("config"))
async def test_saved_paths_are_found(name, url):
    saved = await saved_keys.load(Target(Kubectl(), name, url))
    paths = [saved.member.cert, saved.member.key, saved.member.enc_key, saved.user.cert, saved.user.key]
    assert paths == [Path(f"/keys/{file}.pem") for file in ("cert", "key", "enc", "user", "user-key")]


@pytest.mark.parametrize("release", releases_with("keys.json"))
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


@pytest.mark.parametrize("release", releases_with("key-owners.json"))
async def test_each_role_and_cluster_finds_its_own_key(release, configuration, tmp_path):
    recorded = read(release, "key-owners.json")
    (tmp_path / "kubeconfig.json").write_text(json.dumps(recorded["kubeconfig"]))
    for key in recorded["keys"]:
        key_files.ensure_signing_key(configuration / key["directory"], "alice")

    for key in recorded["keys"]:
        target = Target(Kubectl(context=key["context"]), "shop")
        assert await key_owners.find(target, key_owners.Role(key["role"]), "alice") == configuration / key["directory"]


@pytest.mark.parametrize("release", releases_with("service.json"))
async def test_record_of_a_service_is_found_and_loses_no_value(release):
    file = await record_file(Target(Kubectl(), None, read(release, "service.json")["url"]))
    rewritten = agent_state.to_file(agent_state.Stored(read_agent_state(file), member=None))
    assert list(lost(json.loads(file.read_bytes()), rewritten)) == []


@pytest.mark.parametrize("release", releases_with("successors.json"))
def test_record_of_successors_is_found_and_loses_no_value(release, configuration):
    assert read(release, "successors.json")["signedFor"] in signed_keys()
    [file] = configuration.glob("kubectl-ccf/successors/*.json")
    rewritten = agent_state.to_file(agent_state.Stored(read_agent_state(file), member=None))
    assert list(lost(json.loads(file.read_bytes()), rewritten)) == []


@pytest.mark.parametrize("release", releases_with("removals.json"))
def test_recorded_removals_are_kept_when_another_is_added(release):
    removals.record([{"name": "remove_user", "args": {"user_id": "another"}}])
    assert removals.recorded() == {*read(release, "removals.json"), "another"}


@pytest.mark.parametrize("release", releases_with("drill.json"))
async def test_record_of_a_killed_drill_is_found_and_loses_no_value(release, tmp_path, monkeypatch):
    monkeypatch.setattr(inventory, "HEARTBEAT_SECONDS", 0)
    metadata = read(release, "drill.json")
    stub(tmp_path).put("configmaps", {"metadata": metadata})
    kubectl = Kubectl(namespace=metadata["namespace"])

    [killed] = await inventory.abandoned_drills(kubectl, await inventory.find_drills(kubectl), 1)

    assert metadata["labels"][inventory.LABEL] == killed.name
    assert list(lost(json.loads(metadata["annotations"]["ccf.dev/drill-record"]), killed.record)) == []

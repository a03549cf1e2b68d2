"""Networks and roles get their own keys and saved paths, and the files of release 0.3.0 keep working."""

import json
import shutil
from pathlib import Path

import pytest

from ccf_operator.ccf.governance.actions import remove_member, remove_user
from ccf_operator.ccf.governance.messages import member_id
from ccf_operator.cli.app import run
from ccf_operator.cli.arguments.key_files import config_directory, ensure_signing_key, key_directory
from ccf_operator.cli.errors import Exit
from ccf_operator.cli.governance import removals
from support.cli.kubectl_stub import stub
from support.releases.released import FIXTURES

pytestmark = pytest.mark.component

INIT = "init bank --image app:1 --member alice"
LOCAL = "https://127.0.0.1:1"


@pytest.fixture(autouse=True)
def ccf(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("KUBECTL", stub(tmp_path).program)
    use_cluster()

    def command(line, code=Exit.DONE):
        assert run(line.split()) == code
        return capsys.readouterr()

    return command


def use_cluster(server="https://a.example", authority="first", context="test"):
    config = {
        "current-context": context,
        "contexts": [{"name": context, "context": {"cluster": "main", "namespace": "ccf"}}],
        "clusters": [{"name": "main", "cluster": {"server": server, "certificate-authority-data": authority}}],
    }
    Path("kubeconfig.json").write_text(json.dumps(config))


def certificate(directory):
    return Path(directory, "alice_cert.pem").read_text()


def saved_certificate(ccf):
    member = json.loads(ccf("keys show bank -o json").out)["member"]
    return member and Path(member["cert"])


def test_second_cluster_gets_its_own_keys_and_the_first_keeps_the_documented_paths(ccf):
    ccf(f"{INIT} --directory staging")
    use_cluster("https://b.example")
    output = ccf(f"{INIT} --directory prod")
    ccf("keys save bank --member alice")

    assert certificate(key_directory("bank")) == certificate("staging/members")
    assert certificate("prod/members") != certificate("staging/members")
    assert saved_certificate(ccf).read_text() == certificate("prod/members")
    assert str(saved_certificate(ccf).parent) in output.err


def test_keys_generated_without_kubectl_are_found_by_their_namespace(ccf, monkeypatch):
    with monkeypatch.context() as offline:
        offline.setenv("KUBECTL", "./absent")
        ccf(f"{INIT} -n staging --directory staging")
        ccf(f"{INIT} -n ccf")

    assert "Reusing" in ccf("keys save bank --member alice").err
    assert saved_certificate(ccf).read_text() == certificate("bank/members")
    assert "Several keys" in ccf("keys save bank --member alice -n third", Exit.USAGE).err


def test_repeated_init_in_a_new_cluster_reports_that_it_keeps_the_keys_of_the_directory(ccf):
    assert "Reusing" not in ccf(INIT).err
    use_cluster("https://b.example")
    assert "Reusing the key of member alice (cluster https://a.example" in ccf(INIT).err


def test_init_in_a_directory_from_another_computer_generates_no_keys(ccf):
    ccf(INIT)
    shutil.rmtree(config_directory())
    assert "alice_cert.pem" in ccf(INIT, Exit.USAGE).err
    assert not config_directory().exists()


def test_init_needs_no_usable_output_from_kubectl(ccf):
    Path("kubeconfig.json").write_text("A wrapper's greeting")
    ccf(INIT)


def test_password_in_the_address_of_a_cluster_is_not_stored_or_printed(ccf):
    use_cluster("https://admin:hunter22@a.example")
    outputs = [*ccf(INIT), *ccf(INIT), *ccf("keys save bank --member alice"), *ccf("keys show bank -o json")]
    assert "hunter22" not in "".join(outputs + [file.read_text() for file in config_directory().rglob("*.json")])


def test_member_key_is_used_as_a_user_only_with_a_notice(ccf):
    ccf(INIT)
    assert "Reusing the key of member alice" in ccf("keys save bank --user alice").err


def test_user_and_member_with_the_same_name_each_find_their_own_key(ccf):
    user = ensure_signing_key(key_directory("bank"), "alice")
    ccf(INIT)
    ccf("keys save bank --member alice --user alice")

    assert saved_certificate(ccf).read_text() == certificate("bank/members")
    assert json.loads(ccf("keys show bank -o json").out)["user"]["cert"] == str(user.public)


def test_member_key_of_another_network_is_never_used_as_a_user(ccf):
    ccf(INIT)
    use_cluster("https://b.example")
    ccf("keys save bank --user alice", Exit.NOT_FOUND)


def test_unrecorded_keys_stay_usable_but_are_not_given_to_a_new_user(ccf):
    ccf(f"{INIT} --operator-member")
    shutil.rmtree(key_directory("bank") / "owners")

    assert ccf(f"{INIT} --operator-member --directory again").err.count("Reusing") == 2
    assert "Reusing the key of member alice" in ccf("keys save bank --user alice").err
    assert ccf("user add bank alice --dry-run", Exit.NOT_FOUND).out == ""


@pytest.mark.parametrize(
    ("before", "after", "applies"),
    [
        ({}, {"server": "https://b.example"}, False),
        ({}, {"authority": "rotated"}, True),
        ({}, {"context": "another-member"}, False),
        ({"server": LOCAL}, {"server": "https://127.0.0.1:2"}, True),
        ({"server": LOCAL}, {"server": LOCAL, "authority": "other"}, False),
    ],
)
def test_saved_paths_follow_the_cluster(ccf, before, after, applies):
    use_cluster(**before)
    ccf(f"keys save bank --cert {ensure_signing_key(Path(), 'alice').public}")
    use_cluster(**after)
    assert bool(saved_certificate(ccf)) is applies
    ccf("keys forget bank")
    assert saved_certificate(ccf) is None


@pytest.mark.parametrize("is_released", [False, True])
def test_saving_and_forgetting_keep_the_paths_of_another_cluster(ccf, is_released):
    if is_released:
        shutil.copytree(FIXTURES / "d4580347/config", config_directory().parent)
    else:
        ccf(f"keys save bank --cert {ensure_signing_key(Path(), 'cert').public.rename('cert.pem')}")
    use_cluster("https://b.example")
    ccf(f"keys save bank --cert {ensure_signing_key(Path(), 'bob').public}")
    assert saved_certificate(ccf).name == "bob_cert.pem"
    ccf("keys forget bank")
    assert saved_certificate(ccf) is None
    use_cluster()
    assert saved_certificate(ccf).name == "cert.pem"


@pytest.mark.parametrize("directory", ["backup-2026", "user-old", "user-0123456789ab.bak"])
def test_directory_that_the_plugin_did_not_create_is_not_searched(ccf, directory):
    ensure_signing_key(key_directory("bank") / directory, "carol")
    ccf("keys save bank --user carol", Exit.NOT_FOUND)


def test_new_network_gets_the_key_of_a_removed_member_only_if_it_is_named(ccf):
    ccf(INIT)
    removals.record([remove_member(member_id(certificate("bank/members")))])
    assert "may have leaked" in ccf(f"{INIT} --directory new", Exit.USAGE).err
    assert not Path("new").exists()
    assert "may have leaked" in ccf(INIT).err
    ccf(f"{INIT}=bank/members/alice_cert.pem,bank/members/alice_enc_pubk.pem --directory new")


def test_dry_run_without_the_service_prints_a_stored_user_unless_it_was_removed(ccf):
    pem = ensure_signing_key(key_directory("bank"), "carol").public.read_text()
    out, err = ccf("user add bank carol --dry-run")
    assert json.dumps(pem) in out
    assert "cannot check" in err
    removals.record([remove_user(member_id(pem))])
    assert not ccf("user add bank carol --dry-run", Exit.NOT_FOUND).out

"""Member commands use the saved paths unless options or variables name other files."""

import json
from pathlib import Path

import pytest
import typer

from ccf_operator.cli.app import run
from ccf_operator.cli.arguments.key_files import config_directory, ensure_encryption_key, ensure_signing_key
from ccf_operator.cli.arguments.options import DecryptedShare, EncryptionKey, SigningOptions, on_service
from ccf_operator.cli.arguments.target import Target
from ccf_operator.cli.errors import Exit, Failure
from support.cli.kubectl_stub import stub

pytestmark = pytest.mark.component

ALICE = ["a_cert.pem", "a_privk.pem", "a_enc_privk.pem"]


@pytest.fixture(autouse=True)
def _saved(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("KUBECTL", stub(tmp_path).program)
    ensure_signing_key(tmp_path, "a")
    ensure_signing_key(tmp_path, "b")
    ensure_encryption_key(tmp_path, "a")
    assert ccf("keys save bank --cert a_cert.pem --key a_privk.pem --enc-key a_enc_privk.pem") == Exit.DONE
    capsys.readouterr()


def ccf(line):
    return run(line.split())


def received(line):
    """Return the names of the files that a member command receives."""
    app, files = typer.Typer(), []

    @app.command()
    @on_service
    async def command(_: Target, signing: SigningOptions, enc_key: EncryptionKey = None, share: DecryptedShare = None):
        files.extend([signing.cert, signing.key, enc_key])

    app(line.split(), standalone_mode=False)
    return [file.name for file in files if file]


def test_paths_apply_to_one_context_namespace_and_name():
    assert received("bank") == received("bank --context test -n ccf") == ALICE
    for other in ("shop", "bank -n other", "bank --context other -n ccf", "bank --url https://127.0.0.1:1"):
        with pytest.raises(Failure, match="Missing option '--cert'"):
            received(other)


def test_options_and_variables_win_and_members_are_not_mixed(monkeypatch):
    assert received("bank --cert a_cert.pem") == ALICE
    assert received("bank --share file") == ALICE[:2]
    assert received("bank --enc-key other") == [*ALICE[:2], "other"]
    assert ccf("ack bank --key b_privk.pem") == Exit.USAGE
    monkeypatch.setenv("CCF_MEMBER_CERT", "b_cert.pem")
    assert received("bank --key b_privk.pem") == ["b_cert.pem", "b_privk.pem"]
    with pytest.raises(Failure, match="Missing option '--key'"):
        received("bank")


def test_saving_another_member_replaces_its_keys_and_keeps_the_user(capsys, tmp_path):
    ccf("keys save bank --user-cert a_cert.pem --user-key a_privk.pem")
    ccf("keys save bank --cert b_cert.pem")
    capsys.readouterr()
    ccf("keys show bank -o json")
    assert json.loads(capsys.readouterr().out) == {
        "member": {"cert": f"{tmp_path}/b_cert.pem", "key": None, "encKey": None},
        "user": {"cert": f"{tmp_path}/a_cert.pem", "key": f"{tmp_path}/a_privk.pem"},
    }


def test_invalid_files_change_nothing():
    for options in ("--key a_privk.pem", "--enc-key b_privk.pem", "--key -", "--user absent", "--user-key b_privk.pem"):
        assert ccf(f"keys save bank --cert b_cert.pem {options}") in (Exit.USAGE, Exit.NOT_FOUND)
    assert ccf("keys save bank") == Exit.USAGE
    assert received("bank") == ALICE


def test_every_kind_of_member_command_needs_the_options_again_after_forget():
    commands = ("submit-share bank", "share bank --out a", "prepare submit-share bank --out a")
    assert {ccf(one) for one in commands} == {Exit.NOT_FOUND}  # They get as far as loading the network.
    assert ccf("keys forget bank") == Exit.DONE
    assert {ccf(one) for one in commands} == {Exit.USAGE}
    assert all(Path(name).exists() for name in ALICE)


@pytest.mark.parametrize("content", ["{", '{"version": 2}'])
def test_unreadable_file_is_kept_and_does_not_block_explicit_options(content):
    [file] = (config_directory() / "networks").iterdir()
    file.write_text(content)
    assert ccf("keys save bank --cert b_cert.pem") == ccf("ack bank") == Exit.USAGE
    assert file.read_text() == content
    assert received("bank --cert a --key b --enc-key c") == ["a", "b", "c"]


def test_path_that_is_not_utf8_is_saved_and_shown(capsys):
    file = Path("b_cert.pem").rename("caf\udce9.pem")
    assert ccf(f"keys save bank --cert {file} --key b_privk.pem") == Exit.DONE
    assert received("bank") == [file.name, "b_privk.pem"]
    capsys.readouterr()
    ccf("keys show bank -o json")
    assert file.samefile(json.loads(capsys.readouterr().out)["member"]["cert"])

"""`init` and `user add` must not silently choose a certificate that belongs to someone else."""

import json
from pathlib import Path

import pytest

from ccf_operator.cli.app import run
from ccf_operator.cli.errors import Exit
from support.cli.kubectl_stub import stub
from support.consortium.members import generate_member

INIT = ["init", "bank", "--image", "registry.example/app:1"]


@pytest.fixture(autouse=True)
def _empty_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("KUBECTL", stub(tmp_path).program)


@pytest.mark.parametrize("name", ["alice", "operator"])
def test_user_does_not_get_the_key_of_a_member_with_the_same_name(name, capsys):
    """The manual says to delete a user's files to replace the key, which would delete the member's signing key."""
    assert run([*INIT, "--member", "alice", "--operator-member"]) == Exit.DONE
    capsys.readouterr()

    run(["user", "add", "bank", name, "--dry-run", "-o", "json"])

    assert json.dumps(Path(f"bank/members/{name}_cert.pem").read_text()) not in capsys.readouterr().out


def test_init_refuses_a_file_that_starts_with_another_certificate():
    """`member add` and `spec.members` already refuse this file."""
    alice, other = generate_member("alice"), generate_member("other")
    Path("cert.pem").write_text(other.certificate_pem + alice.certificate_pem)
    Path("enc.pem").write_text(alice.encryption_public_key_pem)
    assert run(["member", "add", "bank", "cert.pem", "--dry-run"]) == Exit.USAGE

    assert run([*INIT, "--member", "alice=cert.pem,enc.pem"]) == Exit.USAGE


def test_production_does_not_silently_get_the_keys_of_staging(capsys):
    assert run([*INIT, "--operator-member", "-n", "staging", "--directory", "staging"]) == Exit.DONE
    capsys.readouterr()

    run([*INIT, "--operator-member", "-n", "prod", "--directory", "prod"])

    certificates = [file.read_text() for file in Path().glob("*/members/operator_cert.pem")]
    assert len(set(certificates)) == len(certificates) or "reus" in "".join(capsys.readouterr()).lower()


@pytest.mark.parametrize("command", ["add bank dave --user-cert", "remove bank"])
def test_error_about_a_users_chain_names_no_member(command, capsys):
    Path("cert.pem").write_text(generate_member("other").certificate_pem + generate_member("dave").certificate_pem)
    assert run(f"user {command} cert.pem --dry-run".split()) == Exit.USAGE
    errors = capsys.readouterr().err
    assert "not a chain" in errors
    assert "member" not in errors


@pytest.mark.parametrize(
    ("name", "is_file"),
    [
        ("dave_cert.pem", True),
        ("DAVE.CRT", True),
        ("keys/dave", True),
        ("pem", True),
        ("dave", False),
        ("j.key", False),
    ],
)
def test_certificate_file_is_not_taken_as_the_name_of_a_new_user(name, is_file, capsys):
    Path("pem").write_text(generate_member("dave").certificate_pem)
    Path("dave").write_text("Notes about Dave")
    assert run(["user", "add", "bank", name, "--dry-run"]) == (Exit.USAGE if is_file else Exit.NOT_FOUND)
    assert (f"--user-cert {name}" in capsys.readouterr().err) == is_file

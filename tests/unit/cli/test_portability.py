"""Tests what the plugin does differently on Windows, on macOS and without the JavaScript engine, by imitating them."""

import io
import json
import os
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from ccf_operator.ccf.governance.messages import YES
from ccf_operator.cli.app import run
from ccf_operator.cli.arguments.key_files import ensure_signing_key, key_directory, signing_key_paths
from ccf_operator.cli.display.formatting import Format
from ccf_operator.cli.display.output import write
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.governance.confirmation import confirm
from ccf_operator.cli.governance.proposal_file import checked_actions, read_ballot
from ccf_operator.cli.preflight.findings import Result
from ccf_operator.cli.preflight.members import judge_votes
from ccf_operator.constitution import engine
from ccf_operator.constitution.opening import Consortium
from ccf_operator.model.command_lines import shell_words
from support.consortium.voting_rules import MAJORITY

INIT = ["init", "bank", "--image", "registry.example/app:1", "--member", "alice"]
WITHOUT_MODULES = """
import importlib, pkgutil, sys
sys.modules.update(dict.fromkeys(["fcntl", "grp", "pwd", "resource", "termios", "quickjs"]))
from ccf_operator import cli
for module in pkgutil.walk_packages(cli.__path__, "ccf_operator.cli."):
    if not module.name.endswith("__main__"):
        importlib.import_module(module.name)
cli.main()
"""


@pytest.fixture(autouse=True)
def _directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("KUBECTL", "false")
    Path("rules.js").write_text(MAJORITY + "export function apply(proposal, id) {}")


@pytest.fixture
def no_engine(monkeypatch):
    monkeypatch.setattr(engine, "IS_INSTALLED", False)
    monkeypatch.delattr(engine, "quickjs")


@pytest.mark.component
def test_all_commands_load_and_init_works_without_unix_modules_or_the_engine():
    command = [sys.executable, "-c", WITHOUT_MODULES, *INIT, "--constitution", "rules.js"]
    variables = os.environ | {"PYTHONPATH": os.pathsep.join(sys.path)}
    done = subprocess.run(command, env=variables, capture_output=True, text=True)
    assert done.returncode == Exit.DONE, done.stderr
    assert "skipped the checks of the constitution" in done.stderr
    assert signing_key_paths(key_directory("bank"), "alice").private.exists()


def test_constitution_check_gives_no_verdict_without_the_engine(no_engine, capsys):
    assert run(["constitution", "check", "rules.js", "-o", "json"]) == Exit.NOT_FOUND
    printed = capsys.readouterr()
    assert printed.out == ""
    assert "skipped all checks" in printed.err


async def test_votes_check_is_skipped_without_the_engine(no_engine):
    finding = await judge_votes(None, MAJORITY, Consortium((), None))
    assert finding.result is Result.SKIPPED


def test_ballot_is_accepted_with_a_warning_without_the_engine(no_engine, capsys):
    Path("ballot.js").write_text(YES)
    assert read_ballot(Path("ballot.js")) == YES
    assert "ballot.js: skipped the check" in capsys.readouterr().err


def test_new_constitution_is_accepted_with_a_warning_without_the_engine(no_engine, capsys):
    actions = [{"name": "set_constitution", "args": {"constitution": MAJORITY}}]
    assert checked_actions(actions, "new.json") == actions
    assert "new.json: skipped the check" in capsys.readouterr().err


def test_init_can_be_repeated_after_git_converted_the_line_endings():
    assert run(INIT) == Exit.DONE
    manifest = Path("bank/network.yaml")
    manifest.write_text(manifest.read_text(), newline="\r\n")
    assert run(INIT) == Exit.DONE


def test_constitution_files_whose_names_differ_in_case_get_distinct_names():
    Path("Rules.js").write_text("// more rules")
    assert run([*INIT, "--constitution", "."]) == Exit.DONE
    assert sorted(os.listdir("bank/constitution")) == ["01-Rules.js", "02-rules.js"]


def test_name_does_not_select_another_key_on_a_disk_that_ignores_case(monkeypatch):
    ensure_signing_key(Path("keys"), "alice")
    monkeypatch.setattr(os.path, "lexists", lambda path: os.path.exists(str(path).lower()))
    with pytest.raises(Failure, match="only in case"):
        signing_key_paths(Path("keys"), "Alice")


@pytest.mark.parametrize(
    ("word", "quoted"),
    [
        ("bank", "bank"),
        (r"C:\Users\Pat O'Brien\key.pem", '"C:\\Users\\Pat O\'Brien\\key.pem"'),
        ("$(command)", "'$(command)'"),
        ('{"a": 1}', "'{\"a\": 1}'"),
        (r"\\server\keys", r"'\\server\keys'"),
        ("keys\\", "'keys\\'"),
    ],
)
def test_windows_commands_use_double_quotes_unless_a_shell_would_change_the_word(monkeypatch, word, quoted):
    monkeypatch.setattr(sys, "platform", "win32")
    assert shell_words(word) == quoted
    assert shlex.split(quoted) == [word]


def test_json_on_windows_is_the_same_in_any_code_page(monkeypatch, capsysbinary):
    monkeypatch.setattr(sys, "platform", "win32")
    write("Zoë", Format.JSON)
    assert json.loads(capsysbinary.readouterr().out.decode("cp437")) == "Zoë"


def test_prompt_that_reads_from_nul_on_windows_suggests_yes(monkeypatch):
    monkeypatch.setattr(sys, "platform", "win32")
    monkeypatch.setattr(sys, "stdin", io.StringIO())
    monkeypatch.setattr(sys.stdin, "isatty", lambda: True)
    with pytest.raises(Failure, match="not a terminal"):
        confirm("Sign?", "Nothing was signed.", skip_prompt=False)

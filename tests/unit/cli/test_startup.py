"""The plugin imports only what a command line needs."""

import subprocess
import sys

import pytest

from ccf_operator import __version__, cli
from ccf_operator.cli.app import GROUPS, run
from ccf_operator.cli.errors import Exit
from support.cli import documented

pytestmark = pytest.mark.component

SCRIPT = """
import sys
from ccf_operator.cli import main
try:
    main()
finally:
    print(*sys.modules, file=sys.stderr)
"""
SLOW = ("ccf_operator.cli.commands", "ccf_operator.api", "cryptography", "httpx", "pydantic", "rich", "yaml")


@pytest.mark.parametrize("flag", ["--help", "--version"])
def test_help_and_version_import_no_command(flag):
    done = subprocess.run([sys.executable, "-c", SCRIPT, flag], capture_output=True, text=True, check=True)
    imported = set(done.stderr.split())
    assert "ccf_operator.cli.app" in imported
    assert imported.intersection(SLOW) == set()


def test_the_list_of_commands_shows_their_own_summaries():
    own = {name: command.get_short_help_str(200) for name, command in documented.COMMANDS.commands.items()}
    listed = {name: command.summary for group in GROUPS.values() for name, command in group.items()}
    assert listed == own, "update GROUPS in cli/app.py"


def test_a_mistyped_command_gets_a_suggestion(capsys):
    assert run(["stauts"]) == Exit.USAGE
    assert "'status'" in capsys.readouterr().err


def test_version_flag_prints_the_plugin_version(capsys):
    assert run(["--version"]) == Exit.DONE
    assert capsys.readouterr().out == f"kubectl-ccf {__version__}\n"


def test_missing_libraries_are_named_with_the_install_command(monkeypatch, capsys, wording):
    monkeypatch.setitem(sys.modules, "typer", None)
    with pytest.raises(SystemExit) as end:
        cli.complete()
    assert end.value.code == 1
    assert capsys.readouterr().err == wording

"""Every command explains a file in place of a name, and handles arguments that are not UTF-8."""

import os
import subprocess
from pathlib import Path

import pytest

from ccf_operator.cli.app import run
from ccf_operator.cli.errors import Exit
from ccf_operator.model.command_lines import shell_words
from support.cli.kubectl_stub import stub

pytestmark = pytest.mark.component

LATIN_1 = "caf\udce9"


@pytest.fixture(autouse=True)
def _empty_cluster(tmp_path, monkeypatch):
    monkeypatch.setenv("KUBECTL", stub(tmp_path).program)
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize(
    ("line", "advice"),
    [
        ("call bank /app --user my.file", "--user-cert"),
        ("keys save bank --member ./my.file", "--cert"),
        ("init bank --image app:1 --member my.file", "NAME=CERT_FILE"),
        ("user add bank dave --dry-run --data my.file", "JSON text"),
        ("status my.file", "name of the CCFNetwork"),
        ("drill my.file", "use -f"),
    ],
)
def test_file_in_place_of_a_name_gets_advice(line, advice, capsys):
    code = run(line.split())
    assert "is a file" not in capsys.readouterr().err
    Path("my.file").touch()
    assert run(line.split()) == code
    assert advice in capsys.readouterr().err.partition("my.file is a file")[2]


@pytest.mark.parametrize(
    "line",
    ["status", "init bank --image app:1 --command", "recovery approve bank --reason", "drill bank --prefix"],
)
def test_text_that_is_not_utf8_is_refused(line, capsys):
    assert run([*line.split(), LATIN_1]) == Exit.USAGE
    assert "not valid UTF-8" in capsys.readouterr().err


def test_suggested_command_keeps_a_path_that_is_not_utf8():
    path = f"{LATIN_1}a/it's"
    printed = shell_words("printf", "%s", path).encode(errors="replace")
    assert subprocess.check_output(["bash", "-c", printed]) == os.fsencode(path)

"""Options for object storage are never silently ignored for a PVC or a VolumeSnapshot."""

from __future__ import annotations

import json
from types import SimpleNamespace

import pytest

from ccf_operator.cli.app import run
from ccf_operator.cli.errors import Exit


@pytest.fixture(params=["backup pvc", "backup volumesnapshot", "restore pvc", "restore volumesnapshot"])
def command(request, tmp_path, monkeypatch):
    async def load(_kubectl, _name):
        return SimpleNamespace(namespace="prod")

    monkeypatch.setattr("ccf_operator.cli.commands.backups.load", load)
    manifest = tmp_path / "bank.json"
    manifest.write_text(json.dumps({"kind": "CCFNetwork", "metadata": {}, "spec": {}}))
    verb, scheme = request.param.split()
    place = ["--to"] if verb == "backup" else ["-f", str(manifest), "--from"]
    return [verb, "bank", "--dry-run", *place, f"{scheme}://kept"]


def test_released_options_cause_a_warning_and_change_nothing(command, capsys) -> None:
    options = ["--endpoint", "--region", "--secret", "--service-account"]
    assert run(command) == Exit.DONE
    plain = capsys.readouterr()
    assert run([*command, *(f"{option}=x" for option in options)]) == Exit.DONE
    warned = capsys.readouterr()
    assert (warned.out, plain.err) == (plain.out, "")
    assert [option for option in options if option in warned.err] == options


def test_newer_options_are_refused(command, capsys) -> None:
    for option in ("--virtual-hosted", "--storage-account=x", "--proxy=http://proxy.example", "--proxy-secret=x"):
        assert run([*command, option]) == Exit.USAGE
        assert option.partition("=")[0] in capsys.readouterr().err

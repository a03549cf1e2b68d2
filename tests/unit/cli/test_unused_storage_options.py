"""Options for object storage are never silently ignored for a PVC or a VolumeSnapshot."""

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


def test_options_for_object_storage_are_refused(command, capsys) -> None:
    assert run(command) == Exit.DONE
    valued = ("endpoint", "region", "secret", "service-account", "storage-account", "proxy", "proxy-secret")
    for option in ("--virtual-hosted", *(f"--{name}=x" for name in valued)):
        assert run([*command, option]) == Exit.USAGE
        assert f"{option.partition('=')[0]} cannot be used with" in capsys.readouterr().err

"""The demo and the benchmarks use the network that `init --unattended` writes."""

from pathlib import Path

import yaml

from ccf_operator.cli.app import run
from ccf_operator.cli.errors import Exit
from e2e.harness.environment import existing_setting
from e2e.harness.kubectl import Kubectl
from e2e.harness.recommended_setup import recommended_network
from support.cli.kubectl_stub import stub


def test_network_differs_from_the_written_files_only_in_five_settings(tmp_path, tmp_path_factory, monkeypatch) -> None:
    program = stub(tmp_path_factory.mktemp("kubectl")).program
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "config"))
    monkeypatch.setenv("KUBECTL", program)
    monkeypatch.delenv("CCF_COMMAND", raising=False)
    network = recommended_network(existing_setting(Kubectl(program, None, "demo"), "app:1"), storage_class="disk")
    options = []
    for member in network.consortium.members:
        Path(f"{member.name}.pem").write_text(member.certificate_pem)
        Path(f"{member.name}_enc.pem").write_text(member.encryption_public_key_pem)
        options.append(f"--member={member.name}={member.name}.pem,{member.name}_enc.pem")
    assert run(["init", "bank", "--image=app:1", "--unattended", *options]) == Exit.DONE

    written = yaml.safe_load(Path("bank/network.yaml").read_text())
    written["spec"]["pods"]["hostSpread"] = "Preferred"
    written["spec"]["storage"]["storageClassName"] = "disk"
    del written["spec"]["pods"]["resources"]
    written["spec"] |= {"deletionProtection": False, "networkPolicy": {"allowUnenforced": True}}
    assert network.manifest() == written

    Path("bank/members/operator_cert.pem").write_text(
        network.consortium.operator.certificate_pem
    )  # `init` made its own.
    assert {one["metadata"]["name"]: one["data"] for one in network.consortium.config_maps("bank")} == {
        f"bank-{folder}": {file.name: file.read_text() for file in Path("bank", folder).iterdir()}
        for folder in ("members", "constitution")
    }

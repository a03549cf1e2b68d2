"""Runs the commands of docs/runbooks/find-out-what-was-lost.md on real ledgers. A script takes the place of kubectl."""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml

from ccf_operator.kube.ownership import made_for, network_name
from ccf_operator.model import labels
from support.docs.pages import ROOT, Reading, commands
from support.docs.terminal import Terminal
from support.ledgers.volumes import fingerprints, put_ledger

PAGE = "runbooks/find-out-what-was-lost.md"

KUBECTL = r"""
kubectl() {
  case "$*" in
    "exec ledger-reader -- "*) shift 3; "${@/#\/volume/$VOLUME}" ;;
    "create -f -") cat > pod.yaml ;;
    "get deployments "*) echo registry.example/ccf-operator ;;
    "get ccf "*runAsUser*) echo 1000 ;;
    "get "* | "ccf "* | "wait "* | "delete pod "*) ;;
    *) return 1 ;;
  esac
}
"""


@pytest.fixture
def volume(tmp_path: Path) -> Path:
    return tmp_path / "volume"


@pytest.fixture
def terminal(tmp_path: Path, volume: Path) -> Iterator[Terminal]:
    path = f"{Path(sys.executable).parent}:/usr/bin:/bin"
    with Terminal(tmp_path, {"PATH": path, "PYTHONPATH": str(ROOT / "operator"), "VOLUME": str(volume)}) as opened:
        opened.run(KUBECTL)
        yield opened


@pytest.fixture
def pod(terminal: Terminal, tmp_path: Path) -> dict:
    terminal.follow(block for block in commands(PAGE) if block.section == "Mount the volume")
    return yaml.safe_load((tmp_path / "pod.yaml").read_text())


def test_the_steps_list_exactly_the_entries_after_the_kept_txid_and_change_nothing(
    terminal: Terminal, volume: Path
) -> None:
    put_ledger(volume, 0, "lagging/n0")
    put_ledger(volume, 1, "damaged/intact")  # A node of another service has reused the volume.
    before = fingerprints(volume)
    page = Reading("runbooks/find-out-what-was-lost.md", __file__)

    terminal.follow(page.section("Find the last TxID that was kept"))
    terminal.follow(page.section("Mount the volume"))
    generations = terminal.follow(page.section("Find the generation"))
    entries = terminal.follow(page.section("Read the transactions"))
    terminal.follow(page.section("Check"))
    page.finish()

    assert re.search(r"^gen-0 +3952aa23 +0 +yes +2\.128 +2\.147$", generations, re.MULTILINE)
    assert re.search(r"^gen-1 +(?!3952aa23)\w{8} ", generations, re.MULTILINE)
    assert re.findall(r"txid (\S+)", entries) == [f"2.{seqno}" for seqno in range(77, 148)]
    assert 'table "public:ccf.gov.' in terminal.run("cat dropped.txt")
    assert fingerprints(volume) == before


def test_the_pod_meets_the_restricted_pod_security_standard(pod: dict) -> None:
    spec = pod["spec"]
    [container], [volume] = spec["containers"], spec["volumes"]
    assert spec["securityContext"] == {
        "runAsNonRoot": True,
        "runAsUser": 1000,
        "runAsGroup": 1000,
        "seccompProfile": {"type": "RuntimeDefault"},
    }
    assert container["securityContext"] == {
        "allowPrivilegeEscalation": False,
        "readOnlyRootFilesystem": True,
        "capabilities": {"drop": ["ALL"]},
    }
    assert volume.keys() == {"name", "persistentVolumeClaim"}
    assert [field for field in spec if field.startswith("host")] == []


def test_the_pod_cannot_write_to_the_volume(pod: dict) -> None:
    [container], [volume] = pod["spec"]["containers"], pod["spec"]["volumes"]
    assert volume["persistentVolumeClaim"] == {"claimName": "bank-ledger-0f1e2-0", "readOnly": True}
    assert container["volumeMounts"] == [{"name": volume["name"], "mountPath": "/volume", "readOnly": True}]
    assert "fsGroup" not in pod["spec"]["securityContext"]


def test_the_pod_belongs_to_no_network_and_prefers_the_node_that_uses_the_volume(pod: dict) -> None:
    assert "labels" not in pod["metadata"]
    assert (network_name(pod), made_for(pod)) == (None, None)
    [preferred] = pod["spec"]["affinity"]["podAffinity"]["preferredDuringSchedulingIgnoredDuringExecution"]
    assert preferred["podAffinityTerm"]["labelSelector"] == {"matchLabels": {labels.VOLUME: "bank-ledger-0f1e2-0"}}

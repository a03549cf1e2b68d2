"""A partition leaves two branches of the ledger, and then all nodes fail. Faulty sidecars change nothing."""

import time
from collections.abc import Callable

import httpx
import pytest

from e2e.harness.branches import kill_with_two_branches
from e2e.harness.connectivity import Direct
from e2e.harness.network import Network
from e2e.harness.tx_ids import tx_id
from e2e.harness.waiting import eventually

NewNetwork = Callable[..., Network]


@pytest.mark.quick
@pytest.mark.ccf_release
def test_ledger_with_the_higher_view_wins_over_a_longer_ledger(
    network: NewNetwork, measured: Callable[[str, object], None]
) -> None:
    bank = network(spec={"recovery": {"mode": "Manual"}})
    _add_faulty_sidecars_and_an_interface(bank)
    bank.open_with_writer()
    bank.kubectl.delete("secret", ["keys"])
    branches = kill_with_two_branches(bank)
    candidates = {volume: tx_id(it["txID"]) for volume, it in bank.choose_after_all_results().items()}
    chosen = bank.wait_for_winner()
    winner = tx_id(chosen["winner"]["txID"])
    assert chosen["winner"]["volume"] != branches.isolated
    assert winner >= tx_id(branches.committed[-1].tx_id)
    assert candidates[branches.isolated][0] < winner[0]
    assert candidates[branches.isolated][1] > winner[1], "the isolated primary's ledger is meant to be the longer one"
    bank.accept_recovery()
    bank.wait_for_recovered()
    bank.check_nothing_is_missing()
    _check_additions(bank)

    node, began = bank.serving()[-1], time.monotonic()
    bank.kubectl.delete("pod", [node], "--wait=false")
    ended = eventually("the termination is proven", lambda: bank.record(node).get("ended"), within=60)
    assert ended["evidence"] == "ContainerTerminated"
    measured("proof of termination with a sidecar that ignores SIGTERM", f"{time.monotonic() - began:.1f} s")


def _add_faulty_sidecars_and_an_interface(bank: Network) -> None:
    if not isinstance(bank.setting.connectivity, Direct):
        pytest.skip("This scenario needs partitions, and direct connections to pods that are Pending.")
    bank.kubectl.run("create", "secret", "generic", "keys", "--from-literal=token=example")
    shell = {"image": bank.setting.image, "command": ["/bin/sh", "-c"]}
    mount = {"name": "keys", "mountPath": "/keys"}
    token = {"name": "TOKEN", "valueFrom": {"secretKeyRef": {"name": "keys", "key": "token"}}}
    sidecars = [
        shell | {"name": "stubborn", "args": ["trap '' TERM; sleep 86400"], "volumeMounts": [mount]},
        shell | {"name": "crashing", "args": ["exit 3"]},
        shell | {"name": "with-secret", "args": ["sleep 86400"], "env": [token]},
        {"name": "without-image", "image": "missing:1", "imagePullPolicy": "Never"},
    ]
    debug = {"name": "debug", "port": 9000, "endorsement": {"authority": "Node"}, "acceptedEndpoints": ["/node/.*"]}
    bank.spec |= {
        "pods": {"sidecars": sidecars, "volumes": [{"name": "keys", "secret": {"secretName": "keys"}}]},
        "extraInterfaces": [debug],
        "nodeData": {"site": "north"},
    }


def _check_additions(bank: Network) -> None:
    causes = ("SidecarExited", "ErrImageNeverPull", 'secret "keys" not found')
    bank.wait_for("each cause is reported", lambda s: all(one in str(s.get("obstacles")) for one in causes), within=30)

    def endpoints() -> int:
        slices = bank.kubectl.list("endpointslices", f"kubernetes.io/service-name={bank.name}")
        with_port = (one for one in slices if any(port["port"] == 9000 for port in one["ports"] or ()))
        return sum(endpoint["conditions"]["ready"] for one in with_port for endpoint in one["endpoints"] or ())

    eventually("the Service leads to each node's extra interface", lambda: endpoints() == 3, within=30)
    node = bank.serving()[0]
    with (
        bank.setting.connectivity.to(bank.kubectl, node, 9000) as address,
        httpx.Client(base_url=f"https://{address}", verify=False, trust_env=False) as debug,
    ):
        data = debug.get("/node/network/nodes/self").json()["node_data"]
        assert (data["site"], data["name"]) == ("north", node)
        assert (debug.post("/node/join").status_code, debug.get("/app/commit").status_code) == (503, 503)

    bank.kill(node)

    def has_stopped() -> bool:
        status = bank.kubectl.get("pod", node)["status"]
        return status["phase"] == "Failed" and not any("running" in it["state"] for it in status["containerStatuses"])

    eventually("the sidecars stop after CCF, and the pod stays", has_stopped, within=60)

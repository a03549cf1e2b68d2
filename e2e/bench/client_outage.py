"""`python -m e2e.bench.client_outage [--runs 3]`: measure the outage that a client sees after a majority crashes.

The network and its member agents have default waits. The client is a pod that mounts the service certificate, so the
time includes the kubelet's delay in updating it. It needs the local test cluster.
"""

from __future__ import annotations

import argparse
import sys
import time
from collections.abc import Iterator
from datetime import datetime
from pathlib import Path

sys.path.append(str(Path(__file__).parents[2] / "tests"))

from ccf_operator.model import names
from e2e.bench.filled_network import new_network, report
from e2e.harness.environment import Environment
from e2e.harness.network import Network
from e2e.harness.running_agents import running_agents
from e2e.harness.waiting import eventually

_CLIENT = """
import json, ssl, sys, time, urllib.request
while True:
    try:
        context = ssl.create_default_context(cafile="/identity/bundle.pem")
        service = json.load(urllib.request.urlopen(sys.argv[1], context=context, timeout=2))
        print(time.time(), service["service_status"], service["recovery_count"], flush=True)
    except OSError as error:
        print(time.time(), error, flush=True)
    time.sleep(1)
"""


def measure(environment: Environment, runs: int) -> Iterator[str]:
    """Yield a line for each recovery."""
    for _ in range(runs):
        with new_network(environment) as network:
            network.open().write()
            _start_client(network)
            _first_response(network, recoveries=0)
            with running_agents(network, oldServiceDownFor="2m"):
                majority = [network.primary(), network.backups()[0]]
                crashed = time.time()
                network.kill(*majority)
                served = _first_response(network, recoveries=1)
            opened = datetime.fromisoformat(network.status()["service"]["openedAt"]).timestamp()
        yield f"seconds after the crash: service open {opened - crashed:.0f}, client served {served - crashed:.0f}"


def _start_client(network: Network) -> None:
    host = f"{names.client_service(network.name)}.{network.kubectl.namespace}.svc"
    stage = network.kubectl.get("pod", network.primary())["spec"]["initContainers"][0]
    container = {
        "name": "client",
        "image": stage["image"],  # The operator's image has Python.
        "command": ["python3", "-c", _CLIENT, f"https://{host}:{names.CLIENT_PORT}/node/network"],
        "volumeMounts": [{"name": "identity", "mountPath": "/identity"}],
    }
    volume = {"name": "identity", "configMap": {"name": names.identity_config_map(network.name)}}
    spec = {"containers": [container], "volumes": [volume], "terminationGracePeriodSeconds": 1}
    network.kubectl.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "client"}, "spec": spec})


def _first_response(network: Network, recoveries: int) -> float:
    """Return when the client first verified a response of the open service with this number of recoveries."""

    def served_at() -> float:
        lines = network.kubectl.run("logs", "client").splitlines()
        served = [line for line in lines if line.endswith(f" Open {recoveries}")]
        assert served, lines[-1:]
        return float(served[0].split()[0])

    return eventually("the client is served", served_at, within=400, every=3)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--runs", type=int, choices=range(1, 10), default=3, help="recoveries")
    given = parser.parse_args()
    sys.exit(report(lambda environment: measure(environment, given.runs)))

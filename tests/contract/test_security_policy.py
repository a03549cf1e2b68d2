"""Evaluates the pods of a confidential network with hcsshim, which enforces the security policy in Azure's VMs.

The rules, the output of `kubectl ccf policy template` and the pods are real. Microsoft's policy generator and the
requests of the container runtime are models: see `virtual_nodes.py`. Nothing here runs on confidential hardware.
"""

import io
import json
import signal
import sys
from contextlib import redirect_stdout
from dataclasses import dataclass, replace

import pytest
import yaml

from ccf_operator import __version__
from ccf_operator.api.node_status import Backfill, Command
from ccf_operator.cli.app import run
from ccf_operator.cli.errors import Exit
from ccf_operator.domain.observation import PolicyInputs
from ccf_operator.inputs.security_policy import host_data_of
from ccf_operator.model import names
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.node_spec import Platform
from ccf_operator.render.pod import pod
from contract.virtual_nodes import execute, generate, lifetime, send_signal
from support.programs.go_programs import build_program, evaluate
from support.specs.additions import ADDITIONS, AGENT, PODS
from support.specs.orders import INPUTS, PLATFORM, confidential, order_of, spec

PLAIN = {"image": f"registry.example/app@sha256:{'a' * 64}", "ccfVersion": "7.0.34"}
COMMAND = ["/app/bank", "--data", "$(DATA)/$(UNSET)/$$(DATA)"]
SETTINGS = {
    "defaults": PLAIN,
    "additions": PLAIN | ADDITIONS,
    "ccf-6": PLAIN | {"ccfVersion": "6.0.28", "logLevel": "Fail"},
    "customized": PLAIN
    | {
        "command": COMMAND,
        "env": [{"name": "ROOT", "value": "/app"}, {"name": "DATA", "value": "$(ROOT)/data"}],
        "logLevel": "Debug",
        "ignoreFirstSigterm": True,
        "pods": {"runAsUser": 2000},
    },
}
NODES = {
    "start": (Command.START, {"generation": 0}),
    "join": (Command.JOIN, {"name": "bank-0a1b2-17", "volume": "bank-ledger-0a1b2-9", "generation": 12}),
    "join-without-port": (Command.JOIN, {"join_port": None}),
    "backfill": (Command.JOIN, {"backfill": Backfill(), "join_port": names.JOIN_PORT + 1}),
    "recover": (Command.RECOVER, {"name": "bank-0a1b2-230", "volume": "restored", "generation": 31}),
}


@dataclass(frozen=True)
class Network:
    """The settings of a network, and the policy that was generated for them."""

    settings: dict
    policy: str

    def pod(self, node="join", *, settings=None, **changes):
        command, record = NODES[node]
        order = order_of(command, confidential=confidential(), **self.settings | (settings or {}))
        with_policy = replace(
            order,
            spec=spec(confidential=confidential(self.policy), **self.settings | (settings or {})),
            inputs=replace(INPUTS, policy=PolicyInputs({host_data_of(self.policy): self.policy})),
            record=order.record.model_copy(update=record),
        )
        return pod(replace(with_policy, **changes))

    def decide(self, requests):
        """Return hcsshim's decision on each request to a new VM."""
        return evaluate(build_program("hcsshim", tags="rego"), {"policy": self.policy, "requests": requests})

    def errors(self, requests):
        """Return the reasons for the first denial, or None if hcsshim allows all requests."""
        return next((one["errors"] for one in self.decide(requests) if not one["allowed"]), None)


@pytest.fixture(scope="module")
def networks(tmp_path_factory):
    found, file = {}, tmp_path_factory.mktemp("policy") / "bank.json"
    for name, settings in SETTINGS.items():
        wanted = spec(confidential=confidential(None), **settings)
        raw = wanted.model_dump(mode="json", by_alias=True, exclude_unset=True)
        file.write_text(json.dumps({"kind": "CCFNetwork", "metadata": {"name": "bank"}, "spec": raw}))
        with redirect_stdout(io.StringIO()) as output:
            assert run(["policy", "template", "-f", str(file)]) == Exit.DONE
        found[name] = Network(settings, generate(yaml.safe_load(output.getvalue())))
    return found


@pytest.fixture
def network(networks):
    return networks["customized"]


@pytest.mark.parametrize("node", NODES)
@pytest.mark.parametrize("name", SETTINGS)
def test_one_policy_allows_every_node_to_start_and_stop(networks, name, node):
    requests = lifetime(networks[name].pod(node))
    hook = ["exec"] if name == "customized" else []
    containers = 2 if name == "additions" else 1
    assert [one["kind"] for one in requests] == ["create", *hook, "signal", "signal"] * containers
    assert networks[name].errors(requests) is None


@pytest.mark.parametrize("node", ["start", "join", "recover"])
def test_policy_allows_nodes_after_an_operator_upgrade(network, node, monkeypatch):
    """Changes to the rendering code are covered by the golden file of unit/cli/test_policy_template.py."""
    for name, module in list(sys.modules.items()):
        if name.startswith("ccf_operator") and vars(module).get("__version__") == __version__:
            monkeypatch.setattr(module, "__version__", "99.0.0")
    upgraded = network.pod(node, platform=Platform(stage_image="registry.example/operator:99"))
    assert network.errors(lifetime(upgraded)) is None


def test_policy_allows_a_restored_network_with_another_name(network):
    other = NetworkRef("rehearsal", "staging", "ffffffff-0000-0000-0000-000000000000")
    assert network.errors(lifetime(network.pod("recover", network=other))) is None


def test_ccf_keeps_its_variables_and_gets_no_capabilities(network):
    create = lifetime(network.pod())[0]
    [decision] = network.decide([create])
    assert "DATA=/app/data" in decision["env"]
    assert sorted(decision["env"]) == sorted(create["process"]["env"])
    assert decision["capabilities"] is not None
    assert not any(decision["capabilities"].values())


def test_variable_that_is_not_in_the_policy_is_removed(network):
    added = [*network.settings["env"], {"name": "LD_PRELOAD", "value": "/config/library.so"}]
    create = lifetime(network.pod(settings={"env": added}))[0]
    [decision] = network.decide([create])
    assert {*create["process"]["env"]} - {*decision["env"]} == {"LD_PRELOAD=/config/library.so"}


@pytest.mark.parametrize(
    ("settings", "error"),
    [
        pytest.param({"image": f"registry.example/app@sha256:{'b' * 64}"}, "deviceHash not found", id="image"),
        pytest.param({"command": ["/bin/sh", *COMMAND[1:]]}, "invalid command", id="command"),
        pytest.param({"command": [*COMMAND, "--x"]}, "invalid command", id="added-argument"),
        pytest.param({"logLevel": "Trace"}, "invalid command", id="changed-argument"),
        pytest.param({"pods": {"runAsUser": 2001}}, "invalid user", id="user"),
    ],
)
def test_policy_denies_a_changed_spec(network, settings, error):
    assert error in network.errors(lifetime(network.pod(settings=settings)))


@pytest.mark.parametrize("field", ["initContainers", "containers"])
@pytest.mark.parametrize(
    ("changes", "error"),
    [
        pytest.param({"image": PLATFORM.stage_image}, "deviceHash not found", id="operator-image"),
        pytest.param({"command": ["/bin/sh"]}, "invalid command", id="ccf-image"),
    ],
)
def test_policy_denies_an_added_container(network, field, changes, error):
    changed = network.pod()
    added = changed["spec"]["containers"][0] | {"name": "added"} | changes
    changed["spec"].setdefault(field, []).append(added)
    assert error in network.errors(lifetime(changed))


def test_policy_keeps_variables_from_secrets_and_denies_a_changed_sidecar(networks):
    network = networks["additions"]
    ccf, agent = network.decide([one for one in lifetime(network.pod()) if one["kind"] == "create"])
    assert "TOKEN=resolved" in {*ccf["env"]} & {*agent["env"]}
    changed = network.pod(settings={"pods": PODS | {"sidecars": [AGENT | {"args": ["--debug"]}]}})
    assert "invalid command" in network.errors(lifetime(changed))


def test_policy_denies_an_added_mount(network):
    changed = network.pod()
    changed["spec"]["containers"][0]["volumeMounts"].append({"name": "config", "mountPath": "/app"})
    assert "invalid mount list: /app" in network.errors(lifetime(changed))


@pytest.mark.parametrize("name", ["defaults", "customized"])
def test_policy_allows_no_exec_except_the_hook(networks, name):
    hook = lifetime(networks["customized"].pod())[1]
    create = lifetime(networks[name].pod())[0]
    requests = [
        execute(create, hook["process"]["args"]),
        execute(create, ["/bin/sh"]),
        execute(create, ["/bin/bash"]),
        execute(create, ["/bin/sh", "-c", "cat /proc/1/maps"]),
        execute(create, ["/bin/sh"], "execInVM"),
        send_signal(create, signal.SIGABRT),
    ]
    allowed = [one["allowed"] for one in networks[name].decide([create, *requests])]
    assert allowed == [True, name == "customized", False, False, False, False, False]

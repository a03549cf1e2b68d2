"""Runs the real agent with the arguments and the files of the pod that its chart renders."""

import re
import socket
import sys
from dataclasses import replace

import pytest
import yaml
from prometheus_client.parser import text_string_to_metric_families

from ccf_operator.agent.policy_draft import draft
from ccf_operator.agent.policy_file import parse_agent_policy
from e2e.harness.agents import Agent
from integration.agent_chart import ACT, AGENT_CHART, VIRTUAL, pod_template, render
from support.attestation.generated import NOW, evidence, pin_test_root
from support.attestation.generated_uvm import endorsement
from support.consortium.members import generate_member
from support.docs.pages import blocks

COMMANDS = {
    "member.signCommand": """sh -c 'openssl dgst -sha384 -sign "$SIGNING_KEY"'""",
    "member.decryptCommand": "false",
}


class PodAgent(Agent):
    """An agent whose pod's volumes are below `directory`, and which listens on a free loopback port."""

    def __init__(self, directory, member, objects):
        pod = pod_template(objects)["spec"]
        [self.container] = pod["containers"]
        super().__init__(directory, member, "", "", {}, command=[sys.executable, *self.container["command"][1:]])
        secret = {
            "cert.pem": member.certificate_pem,
            "key.pem": member.key_pem,
            "enc-key.pem": member.encryption_key_pem,
        }
        volumes = {volume["name"]: volume for volume in pod["volumes"]}
        for mount in self.container["volumeMounts"]:
            volume, target = volumes[mount["name"]], directory / mount["mountPath"].lstrip("/")
            target.mkdir(parents=True)
            target.chmod(0o2775)  # The effect of fsGroup.
            for name, text in objects["ConfigMap"]["data"].items() if "configMap" in volume else ():
                (target / name).write_text(text)
            for item in volume["secret"]["items"] if "secret" in volume else ():
                (target / item["path"]).write_text(secret[item["key"]])
                (target / item["path"]).chmod(volume["secret"]["defaultMode"])

    @property
    def arguments(self):
        listen = f"--listen=0.0.0.0:{self.container['ports'][0]['containerPort']}"
        assert listen in self.container["args"]
        local = ["--listen=127.0.0.1:0" if word == listen else word for word in self.container["args"]]
        return [re.sub(r"^(--[\w-]+)=/", rf"\1={self.directory}/", word).replace("$$", "$") for word in local]


@pytest.fixture
def unreachable_service():
    """Return the values for a service at a port that refuses connections."""
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        url = f"https://127.0.0.1:{reserved.getsockname()[1]}"
        yield {"url": url, "serviceCertificate": generate_member("service").certificate_pem}


@pytest.mark.parametrize(
    "values",
    [{}, ACT, ACT | {"member.hasShare": False}, ACT | COMMANDS],
    ids=["observe", "files", "no-share", "commands"],
)
def test_the_probes_pass_and_the_alerts_have_metrics_without_a_service(
    helm, unreachable_service, tmp_path, monkeypatch, values
):
    monkeypatch.setenv("SIGNING_KEY", str(tmp_path / "key.pem"))
    with PodAgent(tmp_path, generate_member("alice"), render(helm, unreachable_service | values)) as agent:
        agent.wait_for("the first poll", lambda status: status["ready"])
        for probe in ("startupProbe", "livenessProbe", "readinessProbe"):
            assert agent.get(agent.container[probe]["httpGet"]["path"]).status_code == 200
        # Without a service, an Observe agent has verified nothing. An agent with keys never serves a certificate.
        assert agent.get("/service_cert.pem").status_code == (404 if values else 503)
        families = text_string_to_metric_families(agent.get("/metrics").text)
        exported = {sample.name: sample.labels for family in families for sample in family.samples}

    exported["up"] = {}  # Prometheus adds this metric and the label `job`.
    for rule in yaml.safe_load((AGENT_CHART / "alerts.yaml").read_text())["groups"][0]["rules"]:
        [metric] = set(re.findall(r"(\w+)\{", rule["expr"]))
        assert set(re.findall(r"\$labels\.(\w+)", rule["annotations"]["summary"])) <= {"job", *exported[metric]}


def rendered_policy(helm, values):
    return parse_agent_policy(render(helm, values)["ConfigMap"]["data"]["policy.yaml"].encode(), "policy.yaml")


def test_chart_defaults_match_the_agent_defaults(helm):
    minimal = yaml.safe_dump({"mode": "Observe", "attestation": VIRTUAL})
    assert rendered_policy(helm, {}) == parse_agent_policy(minimal.encode(), "minimal")


def test_the_documented_values_reach_the_agent_unchanged(helm):
    first, hsm = (yaml.safe_load(one.text) for one in blocks("operate/run-a-member-agent.md") if one.language == "yaml")
    policy = first["policy"] | {"mode": "Act", "acceptMinorityThreshold": True, "oldServiceDownFor": "0s"}
    policy["attestation"]["minimumTcb"]["Turin"] = {"fmc": 1, "bootLoader": 0, "tee": 0, "snp": 4, "microcode": 255}
    policy |= {"siteUrls": ["https://west.example:8080"], "acceptLoss": {"maxTransactions": 20_000_000}}
    values = first | hsm | {"policy": policy, "policy.attestation": policy["attestation"]}
    assert rendered_policy(helm, values) == parse_agent_policy(yaml.safe_dump(policy).encode(), "documented")


def test_a_drafted_policy_reaches_the_agent_unchanged(helm, monkeypatch):
    pin_test_root(monkeypatch)
    node = "ab" * 32
    text = draft({node: replace(evidence(node), uvm_endorsement=endorsement())}, node, NOW)
    policy = yaml.safe_load(text)
    values = {"policy": policy, "policy.attestation": policy["attestation"]}
    assert rendered_policy(helm, values) == parse_agent_policy(text.encode(), "draft")

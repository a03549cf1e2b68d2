"""Runs the commands of docs/operate/gitops.md."""

import json

from ccf_operator.kube.gateway import Gateway
from hack.argocd_health import RULES
from integration.control_plane import ControlPlane
from integration.manifests import minimal
from support.docs.pages import Reading
from support.docs.terminal import Terminal
from support.domain.health_cases import CASES, object_of


async def test_documented_commands_configure_argo_cd_and_wait_for_the_network(
    control_plane: ControlPlane, gateway: Gateway, namespace: str, terminal: Terminal
) -> None:
    page = Reading("operate/gitops.md", __file__)

    terminal.run(
        "kubectl create namespace argocd; kubectl -n argocd create configmap argocd-cm --from-literal=url=kept"
    )
    terminal.follow(page.section("Configure Argo CD"))
    data = json.loads(terminal.run("kubectl -n argocd get configmap argocd-cm -o json"))["data"]
    rules = {f"resource.customizations.health.ccf.dev_{one.name}": one / "health.lua" for one in RULES.iterdir()}
    assert data == {"url": "kept"} | {key: rule.read_text() for key, rule in rules.items()}, "run: make docs"

    terminal.run(f"echo '{json.dumps(minimal())}' | kubectl apply -f -")
    created = await gateway.get_network(namespace, "bank")
    assert created is not None
    status = object_of(next(case for case in CASES if case.name == "running"))["status"]
    status["observedGeneration"] = created["metadata"]["generation"]
    await gateway.replace_status(namespace, "bank", created["metadata"]["resourceVersion"], status)
    terminal.follow(page.section("Wait in scripts"))
    page.finish()

"""The chart in a namespace that assigns user IDs and denies traffic by default."""

import json
from typing import Any

import yaml

from ccf_operator.model import labels, names
from ccf_operator.model.names import NetworkRef
from integration.conftest import CHART, Helm
from integration.control_plane import ControlPlane
from support.network_policies import Pod, default_deny, is_allowed

API_SERVER, COLLECTOR = Pod("", {}, "192.0.2.1"), Pod("monitoring", {})


def _render(helm: Helm, namespace: str, **values: Any) -> dict[str, Any]:
    options = [word for name, value in values.items() for word in ("--set-json", f"{name}={json.dumps(value)}")]
    text = helm("template", "ops", str(CHART), "--namespace", namespace, "--set", "crd.install=false", *options)
    return {one["kind"]: one for one in yaml.safe_load_all(text) if one}


def _node(namespace: str) -> Pod:
    return Pod(namespace, labels.network_labels(NetworkRef("bank", namespace, "uid")))


def test_the_platform_can_assign_the_user_of_the_operator_and_the_hook(helm: Helm) -> None:
    fixed, assigned = _render(helm, "ops"), _render(helm, "ops", userAssignment="Platform")
    for kind in ("Deployment", "Job"):
        before, after = (one[kind]["spec"]["template"]["spec"]["securityContext"] for one in (fixed, assigned))
        assert before == {**after, "runAsUser": 65532, "runAsGroup": 65532}
        assert after.keys() == {"runAsNonRoot", "seccompProfile"}
    assert "NetworkPolicy" not in fixed


def test_the_operator_and_the_hook_work_under_default_deny(
    helm: Helm, control_plane: ControlPlane, namespace: str
) -> None:
    own = {"enabled": True, "extraEgress": [{"ports": [{"port": 4318}]}]}
    rendered = _render(helm, namespace, networkPolicies={"operator": own}, watchNamespaces=["money"])
    done = control_plane.kubectl("create", "--dry-run=server", "-f", "-", stdin=json.dumps(rendered["NetworkPolicy"]))
    assert done.returncode == 0, done.stderr
    policies = [default_deny(namespace), rendered["NetworkPolicy"]]
    operator, hook = (
        Pod(namespace, rendered[kind]["spec"]["template"]["metadata"]["labels"]) for kind in ("Deployment", "Job")
    )

    assert all(is_allowed(policies, pod, API_SERVER, port) for pod in (operator, hook) for port in (443, 6443))
    # If this policy closed the join port, the operator's probe would pass whatever the network's policies allow.
    for port in (names.OPERATOR_PORT, names.STAGE_PORT, names.JOIN_PORT):
        assert is_allowed(policies, operator, _node("money"), port)
        assert not is_allowed(policies, operator, _node("elsewhere"), port)
    assert is_allowed(policies, operator, COLLECTOR, 4318)
    assert is_allowed(policies, COLLECTOR, operator, 8080)
    assert not is_allowed(policies, Pod(namespace, {"app": "shop"}), API_SERVER, 443)

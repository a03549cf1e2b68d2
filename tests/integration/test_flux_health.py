"""Evaluates the Flux health expressions with the API server's CEL interpreter, as the validation rules of a CRD."""

import json
import re

import yaml

from integration.conftest import REPOSITORY
from integration.control_plane import ControlPlane
from support.domain.health_cases import CASES, object_of

RESULTS = {"inProgress": "InProgress", "failed": "Failed", "current": "Current"}
"""Flux reports the result of the first expression that is true, and otherwise InProgress."""


def fields(**properties):
    return {"type": "object", "properties": properties, "x-kubernetes-preserve-unknown-fields": True}


def test_flux_expressions_agree_with_argo_cd_in_every_phase(control_plane: ControlPlane) -> None:
    """The API server validates the defaults of a CRD, so one dry run names each expression that is true."""
    [check] = yaml.safe_load((REPOSITORY / "examples/flux/health-checks.yaml").read_text())["spec"]["healthCheckExprs"]
    text = {"type": "string", "maxLength": 64}
    conditions = {"type": "array", "maxItems": 32, "items": fields(type=text, status=text)}
    schema = fields(metadata=fields(deletionTimestamp=text), status=fields(phase=text, conditions=conditions))
    rules = {key: re.sub(r"\b(status|metadata)\.", r"self.\1.", check[key]) for key in RESULTS}
    # Flux evaluates no expression until the operator has seen the latest generation.
    cases = [one for one in CASES if one.name not in ("unseen", "changed and not seen yet")]
    samples = {
        f"case{number}": {
            **schema,
            "default": object_of(case),
            "x-kubernetes-validations": [
                {"rule": f"!({rules[key]})", "message": f"<{case.name}: {key}>"} for key in rules
            ],
        }
        for number, case in enumerate(cases)
    }
    crd = {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": "samples.example.com"},
        "spec": {
            "group": "example.com",
            "scope": "Namespaced",
            "names": {"kind": "Sample", "plural": "samples"},
            "versions": [
                {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": fields(**samples)}}
            ],
        },
    }
    errors = control_plane.kubectl("create", "--dry-run=server", "-f", "-", stdin=json.dumps(crd)).stderr
    assert "evaluating rule" not in errors
    for case in cases:
        found = next((result for key, result in RESULTS.items() if f"<{case.name}: {key}>" in errors), "InProgress")
        assert found == {"Healthy": "Current", "Degraded": "Failed"}.get(case.argocd, "InProgress"), (case.name, errors)

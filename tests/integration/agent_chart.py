"""Renders the member agent's chart."""

import json

import yaml

from integration.conftest import REPOSITORY

AGENT_CHART = REPOSITORY / "charts/ccf-member-agent"
VIRTUAL = {"hostData": ["1" * 64], "acceptVirtual": True}
REQUIRED = {
    "url": "https://127.0.0.1:8080",
    "serviceCertificate": "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n",
    "policy.attestation": VIRTUAL,
}
ACT = {"policy.mode": "Act", "member.existingSecret": "alice"}


def options(values):
    """Return Helm's options for the required values and `values`. Each key is a path with dots."""
    return [f"--set-json={path}={json.dumps(value)}" for path, value in (REQUIRED | values).items()]


def render(helm, values, release="bank", namespace="members"):
    """Return the objects by kind."""
    text = helm("template", release, str(AGENT_CHART), f"--namespace={namespace}", *options(values))
    objects = [one for one in yaml.safe_load_all(text) if one]
    by_kind = {one["kind"]: one for one in objects}
    assert len(by_kind) == len(objects)
    return by_kind


def pod_template(objects):
    return objects["StatefulSet"]["spec"]["template"]

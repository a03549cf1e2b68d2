"""Builds an overlay of the directory from `init` with the real Kustomize."""

from __future__ import annotations

import json

import pytest
import yaml

from ccf_operator.cli.app import run


@pytest.mark.quick
def test_references_follow_a_name_prefix_and_hash_suffixes(control_plane, tmp_path):
    assert run(["init", "bank", "--image=app", "--operator-member", f"--directory={tmp_path / 'bank'}"]) == 0
    spec = {"network": "bank", "destination": {"s3": {"credentialsSecretRef": {"name": "bank-operator"}}}}
    schedule = {"apiVersion": "ccf.dev/v1alpha1", "kind": "CCFBackupSchedule", "metadata": {"name": "a"}, "spec": spec}
    (tmp_path / "schedule.yaml").write_text(json.dumps(schedule))
    overlay = {
        "resources": ["bank", "schedule.yaml"],
        "namespace": "prod",
        "namePrefix": "prod-",
        "secretGenerator": [{"name": "bank-operator", "literals": ["a=b"]}],
    }
    (tmp_path / "kustomization.yaml").write_text(json.dumps(overlay))

    built = {one["kind"]: one for one in yaml.safe_load_all(control_plane.kubectl("kustomize", str(tmp_path)).stdout)}

    network, secret = built["CCFNetwork"]["spec"], built["Secret"]["metadata"]["name"]
    assert secret.startswith("prod-bank-operator-")
    assert network["governance"]["operatorMember"]["secretRef"]["name"] == secret
    assert network["constitution"]["configMapRef"]["name"] == "prod-bank-constitution"
    assert {one["certificate"]["configMapKeyRef"]["name"] for one in network["members"]} == {"prod-bank-members"}
    destination = {"s3": {"credentialsSecretRef": {"name": secret}}}
    assert built["CCFBackupSchedule"]["spec"] == {"network": "prod-bank", "destination": destination}

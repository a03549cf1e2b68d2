"""Builds an overlay of the directory from `init` with the real Kustomize."""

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
    assert built["Role"]["rules"][0]["resourceNames"] == [secret]
    assert built["RoleBinding"]["roleRef"]["name"] == built["Role"]["metadata"]["name"]
    operator = {"kind": "ServiceAccount", "namespace": "ccf-operator", "name": "ccf-operator"}
    assert built["RoleBinding"]["subjects"] == [operator]


@pytest.mark.parametrize(("name", "other"), [("no", "2024"), ("y", "no"), ("null", "1e3"), ("on", "y")])
def test_names_that_look_like_another_type_stay_strings(control_plane, tmp_path, name, other):
    options = [f"--member={other}", f"--image={other}", f"--storage-class={other}", f"--image-pull-secret={other}"]
    options += ["--operator-member", f"--operator-service-account={other}/{other}", f"--directory={tmp_path / 'a'}"]
    assert run(["init", name, "-n", other, *options]) == 0
    control_plane.kubectl("create", "namespace", other).check_returncode()

    done = control_plane.kubectl("apply", "-k", str(tmp_path / "a"), "--dry-run=server", "-ojson")

    assert done.returncode == 0, done.stderr
    built = {one["kind"]: one for one in json.loads(done.stdout)["items"]}
    assert {one["metadata"]["namespace"] for one in built.values()} == {other}
    assert built["CCFNetwork"]["metadata"]["name"] == name
    assert built["RoleBinding"]["subjects"] == [{"kind": "ServiceAccount", "namespace": other, "name": other}]

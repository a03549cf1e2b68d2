"""Builds examples/flux and examples/argocd as their READMEs describe. `make e2e-gitops` runs the real tools on them."""

import json
import os
import re
import subprocess
import sys
from pathlib import Path

import yaml

from support.docs.pages import ROOT


def test_flux_example_builds_and_the_api_server_accepts_its_network(control_plane, helm, tmp_path):
    fleet = create_repository(control_plane, "flux", tmp_path)
    root = build(control_plane, fleet)
    [release] = build(control_plane, fleet / root["Kustomization", "ccf-operator"]["spec"]["path"]).values()
    (values := tmp_path / "values.json").write_text(json.dumps(release["spec"]["values"]))
    helm("template", str(fleet / release["spec"]["chart"]["spec"]["chart"]), f"--values={values}")

    assert root["Kustomization", "bank"]["spec"]["healthCheckExprs"]
    check_network(control_plane, fleet / root["Kustomization", "bank"]["spec"]["path"])


def test_argocd_example_builds_and_the_api_server_accepts_its_network(control_plane, helm, tmp_path):
    fleet = create_repository(control_plane, "argocd", tmp_path)
    root = build(control_plane, fleet)
    chart = root["Application", "ccf-operator"]["spec"]["source"]
    [values] = chart["helm"]["valueFiles"]  # An absolute path starts at the root of the repository.
    helm("template", str(fleet / chart["path"]), f"--values={fleet}{values}")

    check_network(control_plane, fleet / root["Application", "bank"]["spec"]["source"]["path"])


def create_repository(control_plane, example, parent):
    fleet, readme = parent / "fleet", ROOT / "examples" / example / "README.md"
    first_step = re.findall(r"```sh\n(.*?)```", readme.read_text(), re.DOTALL)[0]
    path = os.pathsep.join([str(Path(sys.executable).parent), str(control_plane.binaries), os.environ["PATH"]])
    variables = {"PATH": path, "KUBECONFIG": str(control_plane.kubeconfig), "FLEET": str(fleet), "CCF_IMAGE": "app:1"}
    subprocess.run(["sh", "-ec", first_step], cwd=ROOT, env=os.environ | variables, check=True)
    assert not [file for file in fleet.rglob("*.pem") if "PRIVATE KEY" in file.read_text()]
    return fleet


def build(control_plane, directory):
    built = control_plane.kubectl("kustomize", str(directory))
    assert built.returncode == 0, built.stderr
    return {(one["kind"], one["metadata"]["name"]): one for one in yaml.safe_load_all(built.stdout)}


def check_network(control_plane, directory):
    bank = build(control_plane, directory)
    network, schedule = bank["CCFNetwork", "bank"]["spec"], bank["CCFBackupSchedule", "bank-nightly"]["spec"]
    annotations = bank["ConfigMap", "bank-constitution"]["metadata"]["annotations"]
    assert annotations["kustomize.toolkit.fluxcd.io/substitute"] == "disabled"
    assert network["deletionProtection"]
    assert network["restore"]["source"] == schedule["destination"]
    for one in bank.values():
        one["metadata"].pop("namespace", None)  # A dry run does not create the Namespace.
    created = control_plane.kubectl("create", "--dry-run=server", "-f", "-", stdin=yaml.safe_dump_all(bank.values()))
    assert created.returncode == 0, created.stderr

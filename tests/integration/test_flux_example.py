"""Builds examples/flux as its README describes. `make e2e-gitops` runs it under the real controllers."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
from pathlib import Path

import yaml

from integration.gitops_replay import run_helm
from pages import ROOT


def test_example_builds_and_the_api_server_accepts_its_network(control_plane, tmp_path):
    fleet = tmp_path / "fleet"
    first_step = re.findall(r"```sh\n(.*?)```", (ROOT / "examples/flux/README.md").read_text(), re.DOTALL)[0]
    path = os.pathsep.join([str(Path(sys.executable).parent), str(control_plane.binaries), os.environ["PATH"]])
    variables = {"PATH": path, "KUBECONFIG": str(control_plane.kubeconfig), "FLEET": str(fleet), "CCF_IMAGE": "app:1"}
    subprocess.run(["sh", "-ec", first_step], cwd=ROOT, env=os.environ | variables, check=True)

    def build(directory):
        built = control_plane.kubectl("kustomize", str(fleet / directory))
        assert built.returncode == 0, built.stderr
        return {(one["kind"], one["metadata"]["name"]): one for one in yaml.safe_load_all(built.stdout)}

    root = build(".")
    [release] = build(root["Kustomization", "ccf-operator"]["spec"]["path"]).values()
    (values := tmp_path / "values.json").write_text(json.dumps(release["spec"]["values"]))
    rendered = run_helm(control_plane, "template", fleet / release["spec"]["chart"]["spec"]["chart"], "-f", values)
    assert rendered.returncode == 0, rendered.stderr

    assert root["Kustomization", "bank"]["spec"]["healthCheckExprs"]
    bank = build(root["Kustomization", "bank"]["spec"]["path"])
    network, schedule = bank["CCFNetwork", "bank"]["spec"], bank["CCFBackupSchedule", "bank-nightly"]["spec"]
    assert network["deletionProtection"]
    assert network["restore"]["source"] == schedule["destination"]
    for one in bank.values():
        one["metadata"].pop("namespace", None)  # A dry run does not create the Namespace.
    created = control_plane.kubectl("create", "--dry-run=server", "-f", "-", stdin=yaml.safe_dump_all(bank.values()))
    assert created.returncode == 0, created.stderr

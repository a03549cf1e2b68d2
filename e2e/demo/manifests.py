"""These functions render the project's charts, and create objects with the label that marks them as the demo's."""

import json
import shutil
import subprocess
from collections.abc import Mapping, Sequence
from itertools import groupby
from pathlib import Path
from typing import Any

import yaml

from e2e.harness.environment import NotReady
from e2e.harness.kubectl import Kubectl, Object

LABEL, OWNER = "ccf.dev/created-by", "demo"


def find_helm() -> str:
    """Return the path of helm. Raises NotReady."""
    helm = shutil.which("helm")
    if helm is None:
        raise NotReady("helm is not on the PATH. Install it, because the demo uses it to render the charts.")
    return helm


def render(helm: str, kubectl: Kubectl, chart: Path, release: str, values: Mapping[str, Any]) -> list[Object]:
    """Render a chart locally for kubectl's namespace. A Helm release would add a second record of what the demo owns.

    Raises NotReady.
    """
    command = [helm, "template", release, str(chart), f"--namespace={kubectl.namespace}", "--no-hooks", "--values=-"]
    if kubectl.context:
        command.append(f"--kube-context={kubectl.context}")
    done = subprocess.run(
        command, input=json.dumps(values), capture_output=True, text=True, env=kubectl.environment(), check=False
    )
    if done.returncode != 0:
        raise NotReady(f"Helm could not render the chart {chart.name}: {done.stderr.strip()}")
    return [one for one in yaml.safe_load_all(done.stdout) if one]


def image_values(image: str) -> dict[str, str]:
    """Return the `image` values of either chart for a reference that has a tag or a digest."""
    repository, _, digest = image.partition("@")
    if digest:
        return {"repository": repository, "digest": digest}
    repository, _, tag = image.rpartition(":")
    return {"repository": repository, "tag": tag}


def create(kubectl: Kubectl, objects: Sequence[Object]) -> None:
    """Label and create the objects in order. Raises KubectlFailed, also if an object exists."""
    for namespace, group in groupby(objects, lambda one: one["metadata"].get("namespace", kubectl.namespace)):
        items = [_labeled(one) for one in group]
        manifest = json.dumps({"apiVersion": "v1", "kind": "List", "items": items})
        kubectl.within(namespace).run("create", "--filename=-", stdin=manifest)


def variables(deployment: Object) -> dict[str, str]:
    """Return the environment variables of a Deployment's containers."""
    containers = deployment["spec"]["template"]["spec"]["containers"]
    return {one["name"]: one.get("value", "") for container in containers for one in container.get("env", [])}


def _labeled(one: Object) -> Object:
    return {**one, "metadata": {**one["metadata"], "labels": {**one["metadata"].get("labels", {}), LABEL: OWNER}}}

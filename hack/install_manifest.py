"""Build `install.yaml`, which installs the operator without Helm.

`make release` must work without Helm, so the chart's rendered objects are committed in hack/install/operator.yaml. An
integration test fails if that file differs from the chart. To regenerate it, run: make install-manifest
"""

import re
import subprocess
import sys
from itertools import filterfalse
from pathlib import Path

import yaml

ROOT = Path(__file__).resolve().parents[1]
RENDERED = ROOT / "hack/install/operator.yaml"
NAMESPACE = "ccf-operator"
REPOSITORY = "registry.example/ccf-operator"
_PLACEHOLDER = f"{REPOSITORY}:VERSION"
_OMITTED_LABELS = ("helm.sh/chart", "app.kubernetes.io/managed-by", "app.kubernetes.io/version")
"""Helm does not manage these objects, and a new version must not outdate the committed file."""
_IMAGE = re.compile(r"[a-z0-9][\w.:/-]*(:\w[\w.-]*|@sha256:[0-9a-f]{64})", re.ASCII)
_HEADER = """\
# This file installs the CCF operator in the namespace ccf-operator, with the default values of its Helm chart:
#   kubectl apply --server-side -f install.yaml
# To protect networks from deletion and install the patch guard, also apply deletion-protection.yaml.
# To use another image, replace both occurrences in the Deployment: `image` and CCF_OPERATOR_IMAGE.
# WARNING: `kubectl delete -f install.yaml` deletes the CRDs, and therefore every CCFNetwork.
"""


def build(image: str) -> str:
    """Return the namespace, the CRDs, the RBAC objects and the Deployment. Raises ValueError if `image` is invalid."""
    if not _IMAGE.fullmatch(image):
        raise ValueError(f"{image!r} is not an image reference with a tag or a digest.")
    namespace = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": NAMESPACE}}
    crds = [yaml.load(file.read_text(), yaml.CSafeLoader) for file in sorted((ROOT / "crds").glob("*.yaml"))]
    operator = list(filterfalse(_is_policy, yaml.safe_load_all(RENDERED.read_text().replace(_PLACEHOLDER, image))))
    # The patch guard is in a separate, optional file, so this operator must not rely on it.
    [deployment] = (one for one in operator if one["kind"] == "Deployment")
    [container] = deployment["spec"]["template"]["spec"]["containers"]
    container["env"] = [one for one in container["env"] if one["name"] != "CCF_OPERATOR_PATCH_GUARD"]
    return _HEADER + yaml.safe_dump_all([namespace, *crds, *operator], sort_keys=False, explicit_start=True)


def deletion_policies() -> str:
    """Return the admission policies. They have their own file, because Kubernetes 1.29 would reject them."""
    policies = filter(_is_policy, yaml.safe_load_all(RENDERED.read_text()))
    return yaml.safe_dump_all(policies, sort_keys=False, explicit_start=True)


def _is_policy(manifest: dict[str, str]) -> bool:
    return manifest["kind"].startswith("ValidatingAdmissionPolicy")


def render(helm: Path) -> str:
    """Return the content of hack/install/operator.yaml: the chart's default objects, without CRDs and hooks."""
    command = [str(helm), "template", "ccf-operator", str(ROOT / "charts/ccf-operator"), f"--namespace={NAMESPACE}"]
    command += ["--no-hooks", f"--set=crd.install=false,image.repository={REPOSITORY},image.tag=VERSION"]
    output = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout
    objects = [one for one in yaml.safe_load_all(output) if one]
    for one in objects:
        one["metadata"].get("annotations", {}).pop("helm.sh/resource-policy", None)
        for labelled in (one, one.get("spec", {}).get("template", one)):
            for label in _OMITTED_LABELS:
                labelled["metadata"]["labels"].pop(label, None)
    header = "# Generated from the chart by `make install-manifest`. Do not edit.\n"
    return header + yaml.safe_dump_all(objects, sort_keys=False, explicit_start=True)


if __name__ == "__main__":
    RENDERED.write_text(render(Path(sys.argv[1])))

"""Prepares the cluster, the images and the operator for end-to-end runs.

The defaults are the local test cluster and the simulator's image for `CCF_VERSION`. `CLUSTER=existing` selects the
current kubeconfig, and `CCF_IMAGE` (with `CCF_COMMAND`) selects real CCF. On an existing cluster, `OPERATOR_IMAGE`
names the operator's image, and `CLUSTER_DOMAIN` replaces the DNS suffix `cluster.local`.
"""

import json
import os
import shlex
import shutil
import subprocess
from collections.abc import Callable
from dataclasses import dataclass, replace
from pathlib import Path

import yaml

from e2e.harness.connectivity import Direct, Forwarded
from e2e.harness.faults import CLUSTER, ExistingCluster, LocalCluster
from e2e.harness.kubectl import Kubectl, KubectlFailed
from e2e.harness.network import Setting
from e2e.harness.operator import Operator
from simulator.versions import DEFAULT

ROOT = Path(__file__).parents[2]
CHART = ROOT / "charts" / "ccf-operator"
OPERATOR_NAMESPACE = "ccf-operator"
RELEASE = "ccf-operator"
OPERATOR_IMAGE = "ccf-operator:e2e"
SIMULATOR_IMAGE = "ccf-simulator:e2e"

Say = Callable[[str], None]


class NotReady(Exception):
    """The environment cannot be prepared. The message explains what to do."""


@dataclass(frozen=True)
class Environment:
    """A cluster with the operator on it."""

    setting: Setting
    helm: str
    operator_image: str
    chart: Path = CHART

    def uninstall(self) -> subprocess.CompletedProcess[str]:
        """Run `helm uninstall` for the operator without checking the exit code."""
        self.setting.faults.require_alone("an uninstalled chart")
        command = [self.helm, "uninstall", RELEASE, "--namespace", OPERATOR_NAMESPACE, "--timeout", "60s"]
        environment = self.setting.kubectl.environment()
        return subprocess.run(command, capture_output=True, text=True, env=environment, check=False)

    def set_chart_value(self, name: str, value: object) -> None:
        """Upgrade the operator's release with one additional value. `install` reverts it."""
        self.setting.faults.require_alone("another revision of the chart")
        command = [self.helm, "upgrade", RELEASE, str(self.chart), "--namespace", OPERATOR_NAMESPACE, "--reuse-values"]
        environment = self.setting.kubectl.environment()
        command += ["--force-conflicts", "--set-json", f"{name}={json.dumps(value)}", "--wait", "--timeout", "180s"]
        done = subprocess.run(command, capture_output=True, text=True, env=environment)
        assert done.returncode == 0, done.stderr

    def grant_secret(self, namespace: str, secret: str) -> None:
        """Apply the chart's RBAC objects for one `operatorMembers` entry, without changing the shared release."""
        value = f"operatorMembers={json.dumps([{'namespace': namespace, 'secret': secret}])}"
        command = [self.helm, "template", RELEASE, str(self.chart), "--namespace", OPERATOR_NAMESPACE]
        rights = _output([*command, "--set-json", value, "--show-only", "templates/operator-members.yaml"])
        self.setting.kubectl.within(namespace).run("apply", "--filename", "-", stdin=rights)

    def install_own_operator(self, namespace: str) -> None:
        """Start or upgrade an operator that watches only this namespace, and is deleted with it.

        Stop the shared operator first. Its CRDs stay as they are.
        """
        kubectl = self.setting.kubectl.within(namespace)
        repository, _, tag = self.operator_image.rpartition(":")
        values = f"image.repository={repository},image.tag={tag},crd.install=false,watchNamespaces={{{namespace}}}"
        command = [self.helm, "template", RELEASE, str(self.chart), "--namespace", namespace, "--no-hooks"]
        command += ["--set", values]
        objects = [one for one in yaml.safe_load_all(_output(command)) if one]
        uid = kubectl.get("namespace", namespace)["metadata"]["uid"]
        owner = {"apiVersion": "v1", "kind": "Namespace", "name": namespace, "uid": uid}
        for one in objects:  # The shared operator finalizes the networks afterwards, so no RoleBinding needs to stay.
            one["metadata"] |= {"ownerReferences": [owner], "finalizers": []}
        kubectl.apply(*objects)

    def in_namespace(self, namespace: str) -> Setting:
        """The setting for a network in this namespace."""
        return replace(self.setting, kubectl=self.setting.kubectl.within(namespace))

    @property
    def operator(self) -> Operator:
        """Controls the operator's Deployment."""
        return Operator(self.setting.kubectl.within(OPERATOR_NAMESPACE), self.setting.faults)


def prepare(say: Say, *, enforces_policies: bool = False) -> Environment:
    """Start the cluster, build and load the images, and install the operator's chart. Completed steps are skipped.

    `enforces_policies` applies only to the local test cluster. Raises NotReady with instructions.
    """
    existing = os.environ.get("CLUSTER") or "own"
    if existing not in ("own", "existing"):
        raise NotReady(f"CLUSTER={existing}: set CLUSTER=existing, or unset it")
    environment = _existing() if existing == "existing" else _own(say, enforces_policies=enforces_policies)
    say("Installing the operator from its chart.")
    install(environment)
    if existing == "existing":
        say("Pulling the CCF image on every Kubernetes node.")
        _pull_everywhere(environment.setting)
    return environment


def _own(say: Say, *, enforces_policies: bool) -> Environment:
    say("Starting the local test cluster. The first run builds Kubernetes, which takes up to twenty minutes.")
    _call([str(CLUSTER), "up"], "The local test cluster did not start.")
    _call([str(CLUSTER), "policies", "enforce" if enforces_policies else "ignore"], "kube-router did not start.")
    binaries = Path(_output([str(CLUSTER), "binaries"]))
    kubectl = Kubectl(str(binaries / "kubectl"), _output([str(CLUSTER), "kubeconfig"]), "default")
    say("Building and loading the images.")
    operator = _image(OPERATOR_IMAGE, ROOT / "Dockerfile")
    simulator = os.environ.get("CCF_IMAGE") or simulator_image(os.environ.get("CCF_VERSION"))
    setting = Setting(kubectl, Direct(), LocalCluster(), simulator, _command(), enforces_policies=enforces_policies)
    return Environment(setting, str(binaries / "helm"), operator)


def _existing() -> Environment:
    kubectl, helm = shutil.which("kubectl"), shutil.which("helm")
    if kubectl is None or helm is None:
        raise NotReady("CLUSTER=existing needs kubectl and helm on the PATH")
    image, operator = os.environ.get("CCF_IMAGE"), os.environ.get("OPERATOR_IMAGE")
    if not image or not operator:
        raise NotReady(
            "CLUSTER=existing needs CCF_IMAGE (a CCF application, or the simulator's image) and OPERATOR_IMAGE, both "
            "where the cluster's machines can pull them"
        )
    if ":" not in operator.rpartition("/")[2]:
        raise NotReady(f"OPERATOR_IMAGE={operator} has neither tag nor digest")
    return Environment(existing_setting(Kubectl(kubectl, None, "default"), image), helm, operator)


def existing_setting(kubectl: Kubectl, image: str) -> Setting:
    """Return the setting for a cluster that can be reached only through its API server."""
    domain = os.environ.get("CLUSTER_DOMAIN", "cluster.local")
    return Setting(kubectl, Forwarded(), ExistingCluster(), image, _command(), domain)


def _pull_everywhere(setting: Setting) -> None:
    """Pull the CCF image on every Kubernetes node. A pull can take longer than a scenario waits for a pod."""
    kubectl, name = setting.kubectl.within(OPERATOR_NAMESPACE), "e2e-ccf-image"
    labels = {"app": name}
    sleep = {"name": "sleep", "image": setting.image, "command": ["/bin/sh", "-c", "exec sleep 86400"]}
    pod = {"metadata": {"labels": labels}, "spec": {"containers": [sleep], "terminationGracePeriodSeconds": 0}}
    spec = {"selector": {"matchLabels": labels}, "template": pod}
    kubectl.apply({"apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": {"name": name}, "spec": spec})
    try:
        kubectl.run("rollout", "status", f"daemonset/{name}", timeout=900)
    except (KubectlFailed, subprocess.TimeoutExpired) as problem:
        raise NotReady(f"the machines could not all start a container from {setting.image}: {problem}") from problem
    finally:
        kubectl.delete("daemonset", [name], "--wait=false")


def _command() -> tuple[str, ...]:
    return tuple(shlex.split(os.environ.get("CCF_COMMAND", "")))


def simulator_image(version: str | None = None) -> str:
    """Build and load the simulator's image for a CCF version, such as 7.0.34, and return its full name.

    Without a version, the Dockerfile's default applies.
    """
    dockerfile = ROOT / "tests" / "simulator" / "Dockerfile"
    if not version:
        return _image(SIMULATOR_IMAGE, dockerfile)
    return _image(f"{SIMULATOR_IMAGE.partition(':')[0]}:{version}", dockerfile, f"CCF_VERSION={version}")


def selected_ccf_version() -> str:
    """Return the CCF version of the scenarios' image. Operators up to 0.10.0 need it in `spec.ccfVersion`."""
    return os.environ.get("CCF_VERSION") or str(DEFAULT)


def install_checkout(environment: Environment, checkout: Path, tag: str = "earlier") -> None:
    """Build the operator of another checkout, and install it with that checkout's chart. `install` reverts it."""
    install(build_checkout(environment, checkout, tag))


def build_checkout(environment: Environment, checkout: Path, tag: str = "earlier") -> Environment:
    """Build and load the operator of another checkout. Return an environment with its image and its chart."""
    image = _image(f"ccf-operator:{tag}", checkout / "Dockerfile", context=checkout)
    return replace(environment, operator_image=image, chart=checkout / CHART.relative_to(ROOT))


def _image(name: str, dockerfile: Path, *arguments: str, context: Path = ROOT) -> str:
    given = [word for argument in arguments for word in ("--build-arg", argument)]
    _output([str(CLUSTER), "image", "build", name, str(context), "--file", str(dockerfile), *given])
    return _output([str(CLUSTER), "image", "load", name]).splitlines()[-1]


def install(environment: Environment) -> None:
    """Install or upgrade the operator from the chart. Raises NotReady."""
    environment.setting.faults.require_alone("another revision of the chart")
    repository, _, tag = environment.operator_image.rpartition(":")
    command = [
        environment.helm,
        "upgrade",
        "--install",
        RELEASE,
        str(environment.chart),
        "--namespace",
        OPERATOR_NAMESPACE,
        "--create-namespace",
        "--set",
        f"image.repository={repository}",
        "--set",
        f"image.tag={tag}",
        "--set-string",
        f"podAnnotations.image-content={_image_content(environment.operator_image)}",
        "--set",
        f"clusterDomain={environment.setting.cluster_domain}",
        "--wait",
        "--timeout",
        "180s",
    ]
    is_current_and_local = environment.chart == CHART and os.environ.get("CLUSTER") != "existing"
    if is_current_and_local and "ValidatingAdmissionPolicy" in environment.setting.kubectl.run("api-resources"):
        # An upgrade adds no policy by default, and an earlier run may have left the release of an earlier chart.
        command += ["--set", "deletionProtection.policies=Always"]
    done = subprocess.run(
        command, capture_output=True, text=True, env=environment.setting.kubectl.environment(), check=False
    )
    if done.returncode != 0:
        hint, helm = "", environment.helm if os.environ.get("CLUSTER") == "existing" else f"{CLUSTER} helm"
        if "another operation" in done.stderr:
            hint = f". Wait for it. If it was killed, run: {helm} rollback {RELEASE} --namespace {OPERATOR_NAMESPACE}"
        elif "no deployed releases" in done.stderr:
            hint = (
                f". An uninstall was refused. Roll back to the last revision that this command lists: {helm} history "
                f"{RELEASE} --namespace {OPERATOR_NAMESPACE}"
            )
        raise NotReady(f"Helm could not install the chart: {done.stderr.strip()}{hint}")


def _image_content(image: str) -> str:
    """Return an identifier of the image's content, so that a rebuilt image with the same tag is rolled out."""
    if os.environ.get("CLUSTER") == "existing":
        return image
    archive = _output([str(CLUSTER), "image", "build", OPERATOR_IMAGE, str(ROOT), "--file", str(ROOT / "Dockerfile")])
    return Path(archive.splitlines()[-1]).stem


def _call(command: list[str], problem: str) -> None:
    if subprocess.run(command, check=False).returncode != 0:
        raise NotReady(f"{problem} See the output above.")


def _output(command: list[str]) -> str:
    done = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False)
    if done.returncode != 0:
        raise NotReady(f"This command failed, and its output is above: {' '.join(command)}")
    return done.stdout.strip()

"""Runs Argo CD's application controller and repo server, with Redis, for the journey."""

import json
import os
import secrets
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from e2e.cluster.daemons import GO_GC_SETTINGS
from e2e.gitops import programs
from e2e.gitops.processes import serving
from e2e.gitops.repository import MANIFEST
from e2e.gitops.tool import App, Report, Tool
from e2e.harness.kubectl import Kubectl, Object
from e2e.harness.waiting import eventually

NAMESPACE = "argocd"
REDIS_PORT, REPO_SERVER_PORT, REPO_SERVER_METRICS_PORT, CONTROLLER_METRICS_PORT = range(19450, 19454)
REFRESH = "argocd.argoproj.io/refresh"
SYNC_OPTIONS = "argocd.argoproj.io/sync-options"
EXPECTED_KINDS = {
    App.OPERATOR: {"CustomResourceDefinition", "Deployment", "ValidatingAdmissionPolicy"},
    App.NETWORK: {"CCFNetwork", "CCFBackupSchedule"},
}
DEFAULT_PROJECT = {
    "apiVersion": "argoproj.io/v1alpha1",
    "kind": "AppProject",
    "metadata": {"name": "default"},
    "spec": {
        "sourceRepos": ["*"],
        "destinations": [{"server": "*", "namespace": "*"}],
        "clusterResourceWhitelist": [{"group": "*", "kind": "*"}],
    },
}


class ArgoCD(Tool):
    """Each app is an Application with the app's name."""

    example = "argocd"

    @contextmanager
    def running(self) -> Iterator[None]:
        built = programs.argocd()
        crds = [f"--filename={file}" for file in built.crds]
        with ExitStack() as stack:
            self.kubectl.run("create", "namespace", NAMESPACE)
            stack.callback(self.kubectl.delete, "namespace", [NAMESPACE])
            self.kubectl.run("apply", "--server-side", *crds)
            stack.callback(self.kubectl.run, "delete", *crds)
            self.kubectl.run("wait", "--for=condition=Established", *crds)
            self._system.run("apply", "--kustomize", str(programs.argocd_manifests() / "base/config"))
            # Argo CD's API server, which does not run here, would create the key and the project.
            self._patch("secret/argocd-secret", {"stringData": {"server.secretkey": secrets.token_hex()}})
            self._system.apply(DEFAULT_PROJECT)
            self._start(stack, built.directory)
            yield

    def bootstrap(self) -> None:
        rules = self.repository.path / "bootstrap/argocd-cm.yaml"
        self._system.run("patch", "configmap/argocd-cm", "--type=merge", f"--patch-file={rules}")
        self._system.run("apply", "--kustomize", str(self.repository.path))

    def refresh(self, app: App) -> None:
        self._compare(app, "normal")

    def report(self, app: App) -> Report:
        application = self._system.get("application", app)
        status = application["status"]
        sync, health = status["sync"], status["health"]["status"]
        messages = [f"{sync['status']}, {health}", *(one["message"] for one in status.get("conditions", []))]
        for one in status.get("resources", []):
            if one.get("status") == "OutOfSync":
                messages.append(f"{one['kind']}/{one['name']} is OutOfSync")
        # The status keeps the last operation. A refusal of an earlier commit must not count for this one.
        operation = status.get("operationState", {})
        if operation.get("syncResult", {}).get("revision") == sync["revision"]:
            messages.append(operation["message"])
        synced = sync["status"] == "Synced" and "operation" not in application
        return Report(sync["revision"], synced, health == "Healthy", "; ".join(messages))

    def drift(self, app: App) -> list[str]:
        last_sync = self._system.get("application", app)["status"]["operationState"]["startedAt"]
        self._compare(app, "hard")  # Renders the manifests again, and ignores cached differences.
        status = self._system.get("application", app)["status"]
        compared = [one for one in status["resources"] if not one.get("hook")]
        assert EXPECTED_KINDS[app] <= {one["kind"] for one in compared}
        # An Application is also Healthy if Argo CD has no rule for a kind.
        assert all("health" in one for one in compared if one.get("group") == "ccf.dev")
        differences = [f"{one['kind']}/{one['name']}" for one in compared if one["status"] != "Synced"]
        if status["operationState"]["startedAt"] != last_sync:
            differences.append(f"self-heal has started: {status['operationState']['operation']}")
        return differences + [one["message"] for one in status.get("conditions", [])]

    @contextmanager
    def suspended(self) -> Iterator[None]:
        # Git does not set this field, so the parent Application does not undo the change.
        self._patch(f"application/{App.NETWORK}", {"spec": {"syncPolicy": {"automated": {"enabled": False}}}})
        yield
        self._patch(f"application/{App.NETWORK}", {"spec": {"syncPolicy": {"automated": {"enabled": None}}}})

    def set_chart_values(self, values: Object) -> None:
        with self.repository.editing("operator/values.yaml") as current:
            current |= values

    @contextmanager
    def forcing(self) -> Iterator[None]:
        with self.repository.editing(MANIFEST) as network:
            network["metadata"].setdefault("annotations", {})[SYNC_OPTIONS] = "Force=true"
        yield
        with self.repository.editing(MANIFEST) as network:
            del network["metadata"]["annotations"][SYNC_OPTIONS]

    @property
    def _system(self) -> Kubectl:
        return self.kubectl.within(NAMESPACE)

    def _start(self, stack: ExitStack, binaries: Path) -> None:
        assert self.kubectl.kubeconfig
        variables = {
            "PATH": f"{binaries}{os.pathsep}{os.environ['PATH']}",
            "KUBECONFIG": self.kubectl.kubeconfig,
            "ARGOCD_FAKE_IN_CLUSTER": "true",  # The destination kubernetes.default.svc then uses KUBECONFIG.
            "ARGOCD_GPG_ENABLED": "false",
            "ARGOCD_ASK_PASS_SOCK": str(self.directory / "askpass"),
            "ARGOCD_PLUGINSOCKFILEPATH": str(self.directory / "plugins"),
            **GO_GC_SETTINGS,
        }

        def start(name: str, port: int, *flags: str) -> None:
            command = [str(binaries / "argocd"), f"--redis=127.0.0.1:{REDIS_PORT}", *flags]
            selected = {**variables, "ARGOCD_BINARY_NAME": name}
            stack.enter_context(serving(command, port=port, log=self.directory / f"{name}.log", variables=selected))

        redis = ["redis-server", "--bind", "127.0.0.1", "--port", str(REDIS_PORT), "--save", ""]
        stack.enter_context(serving(redis, port=REDIS_PORT, log=self.directory / "redis.log"))
        start(
            "argocd-repo-server",
            REPO_SERVER_PORT,
            "--address=127.0.0.1",
            f"--port={REPO_SERVER_PORT}",
            "--metrics-address=127.0.0.1",
            f"--metrics-port={REPO_SERVER_METRICS_PORT}",
        )
        start(
            "argocd-application-controller",
            CONTROLLER_METRICS_PORT,
            f"--namespace={NAMESPACE}",
            f"--repo-server=127.0.0.1:{REPO_SERVER_PORT}",
            f"--metrics-port={CONTROLLER_METRICS_PORT}",  # No flag limits this port to loopback.
            "--persist-resource-health",
        )

    def _compare(self, app: App, refresh_type: str) -> None:
        self._patch(f"application/{app}", {"metadata": {"annotations": {REFRESH: refresh_type}}})
        eventually(
            f"Argo CD compares {app} with Git",
            lambda: REFRESH not in self._system.get("application", app)["metadata"]["annotations"],
            within=120,
        )

    def _patch(self, name: str, patch: Object) -> None:
        self._system.run("patch", name, "--type=merge", "--patch-file=/dev/stdin", stdin=json.dumps(patch))

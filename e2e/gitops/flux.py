"""Runs Flux's source, kustomize and helm controllers for the journey."""

import json
import secrets
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

from e2e.cluster.daemons import GO_GC_SETTINGS
from e2e.gitops import programs
from e2e.gitops.processes import serving
from e2e.gitops.tool import App, Report, Tool
from e2e.harness.kubectl import Kubectl, Object
from e2e.harness.waiting import eventually

NAMESPACE = "flux-system"
HEALTH_PORTS = {"source-controller": 19441, "kustomize-controller": 19442, "helm-controller": 19443}
STORAGE_ADDRESS = "127.0.0.1:19440"
REQUESTED_AT = "reconcile.fluxcd.io/requestedAt"


class Flux(Tool):
    """Each app is a Kustomization with the app's name. The operator also has a HelmRelease."""

    example = "flux"

    @contextmanager
    def running(self) -> Iterator[None]:
        built = programs.flux()
        crds = [f"--filename={file}" for file in built.crds]
        assert self.kubectl.kubeconfig
        variables = {"KUBECONFIG": self.kubectl.kubeconfig, "RUNTIME_NAMESPACE": NAMESPACE, **GO_GC_SETTINGS}
        with ExitStack() as stack:
            self.kubectl.run("apply", "--server-side", *crds)
            stack.callback(self._uninstall, crds)
            self.kubectl.run("create", "namespace", NAMESPACE)
            self.kubectl.run("wait", "--for=condition=Established", *crds)
            for name, port in HEALTH_PORTS.items():
                flags = [f"--health-addr=127.0.0.1:{port}", "--metrics-addr=0", "--requeue-dependency=1s"]
                if name == "source-controller":
                    (storage := self.directory / "artifacts").mkdir()
                    flags += [f"--storage-addr={STORAGE_ADDRESS}", f"--storage-adv-addr={STORAGE_ADDRESS}"]
                    flags += [f"--storage-path={storage}"]
                log = self.directory / f"{name}.log"
                stack.enter_context(serving([built.directory / name, *flags], port=port, log=log, variables=variables))
            yield

    def bootstrap(self) -> None:
        self._system.run("apply", "--kustomize", str(self.repository.path))

    def refresh(self, app: App) -> None:
        if self._fetched() == self.repository.head():
            self._request("kustomization", app)
        else:  # A new revision starts every reconcile.
            self._request("gitrepositories", "fleet")
            eventually("Flux fetches the commit", lambda: self._fetched() == self.repository.head(), within=60)

    def report(self, app: App) -> Report:
        kustomization = self._system.get("kustomization", app)
        revision = kustomization["status"]["lastAttemptedRevision"].rpartition(":")[2]
        ready, healthy = _condition(kustomization, "Ready"), _is_ready(kustomization)
        if app is App.OPERATOR:
            release = self._system.get("helmrelease", app)
            healthy &= _is_ready(release)
            if release["spec"]["chart"]["spec"].get("reconcileStrategy") == "Revision":
                healthy &= revision[:12] in release["status"]["history"][0]["chartVersion"]
            return Report(revision, healthy, healthy, _condition(release, "Ready")["message"])
        # Flux has no condition for "synced". It checks health only after it has applied and pruned everything.
        progress = _condition(kustomization, "Reconciling").get("message", "")
        synced = healthy or progress.startswith("Running health checks")
        return Report(revision, synced, healthy, f"{ready['reason']}: {ready['message']}")

    def drift(self, app: App) -> list[str]:
        if app is App.OPERATOR:
            self._reconcile("helmrelease", app)
            assert _condition(self._system.get("helmrelease", app), "Drifted")["status"] == "False"
            events = self._system.list("events")  # The condition does not show drift that Flux has corrected.
            return [event["message"] for event in events if event["reason"] == "DriftDetected"]
        with (self.directory / "kustomize-controller.log").open() as log:
            log.read()
            self._reconcile("kustomization", app)
            entries = [json.loads(line) for line in log if "server-side apply" in line]
        results = [result for entry in entries if entry["name"] == app for result in entry["output"].items()]
        assert "CCFNetwork/bank/bank" in dict(results)
        return [f"{name} {action}" for name, action in results if action != "unchanged"]

    @contextmanager
    def suspended(self) -> Iterator[None]:
        self._patch(f"kustomization/{App.NETWORK}", {"spec": {"suspend": True}})
        yield
        self._patch(f"kustomization/{App.NETWORK}", {"spec": {"suspend": None}})

    def set_chart_values(self, values: Object) -> None:
        with self.repository.editing("operator/release.yaml") as release:
            release["spec"]["values"] |= values

    @contextmanager
    def forcing(self) -> Iterator[None]:
        with self.repository.editing("cluster/bank.yaml") as kustomization:
            kustomization["spec"]["force"] = True
        yield
        with self.repository.editing("cluster/bank.yaml") as kustomization:
            del kustomization["spec"]["force"]

    @contextmanager
    def rendering_every_commit(self) -> Iterator[None]:
        with self.repository.editing("operator/release.yaml") as release:
            release["spec"]["chart"]["spec"]["reconcileStrategy"] = "Revision"
        yield
        with self.repository.editing("operator/release.yaml") as release:
            del release["spec"]["chart"]["spec"]["reconcileStrategy"]

    @property
    def _system(self) -> Kubectl:
        return self.kubectl.within(NAMESPACE)

    def _fetched(self) -> str:
        return str(self._system.get("gitrepositories", "fleet")["status"]["artifact"]["revision"]).rpartition(":")[2]

    def _request(self, kind: str, name: str) -> None:
        self._patch(f"{kind}/{name}", {"metadata": {"annotations": {REQUESTED_AT: secrets.token_hex(8)}}})

    def _reconcile(self, kind: str, name: str) -> None:
        self._request(kind, name)
        eventually(f"Flux reconciles {kind} {name}", lambda: _is_ready(self._system.get(kind, name)), within=120)

    def _patch(self, name: str, patch: Object) -> None:
        # Flux would undo the changes of kubectl's own field manager.
        self._system.run("patch", name, "--field-manager=flux", "--type=merge", "--patch", json.dumps(patch))

    def _uninstall(self, crds: list[str]) -> None:
        kinds = "gitrepositories,helmcharts,helmreleases,kustomizations"
        for name in self._system.run("get", kinds, "--output=name").split():
            self._patch(name, {"metadata": {"finalizers": None}})
        self.kubectl.run("delete", *crds)
        self.kubectl.delete("namespace", [NAMESPACE])


def _condition(found: Object, kind: str) -> Object:
    return next((one for one in found["status"]["conditions"] if one["type"] == kind), {})


def _is_ready(found: Object) -> bool:
    """Return whether an object is Ready after its last change and its last requested reconcile."""
    metadata, status = found["metadata"], found["status"]
    return (
        _condition(found, "Ready").get("status") == "True"
        and status["observedGeneration"] == metadata["generation"]
        and status.get("lastHandledReconcileAt") == metadata.get("annotations", {}).get(REQUESTED_AT)
    )

"""Reads Kubernetes objects over one persistent connection.

Scenarios poll several times a second. A kubectl process for each read would cost more than the system under test.
"""

import atexit
import subprocess
import tempfile
from collections.abc import Mapping
from functools import cache
from pathlib import Path
from typing import Any

import httpx

from ccf_operator.cli.cluster.kubectl_preferences import environment_without_preferences

CORE, APPS, CCF = "api/v1", "apis/apps/v1", "apis/ccf.dev/v1alpha1"
API_PREFIXES = {
    "applications": "apis/argoproj.io/v1alpha1",
    "ccfarchives": CCF,
    "ccfbackups": CCF,
    "ccfbackupschedules": CCF,
    "ccfnetworks": CCF,
    "ccfrecoverydecisions": CCF,
    "configmaps": CORE,
    "deployments": APPS,
    "endpointslices": "apis/discovery.k8s.io/v1",
    "events": CORE,
    "gitrepositories": "apis/source.toolkit.fluxcd.io/v1",
    "helmreleases": "apis/helm.toolkit.fluxcd.io/v2",
    "kustomizations": "apis/kustomize.toolkit.fluxcd.io/v1",
    "leases": "apis/coordination.k8s.io/v1",
    "namespaces": CORE,
    "networkpolicies": "apis/networking.k8s.io/v1",
    "nodes": CORE,
    "persistentvolumeclaims": CORE,
    "persistentvolumes": CORE,
    "poddisruptionbudgets": "apis/policy/v1",
    "pods": CORE,
    "services": CORE,
    "volumeattachments": "apis/storage.k8s.io/v1",
    "volumesnapshots": "apis/snapshot.storage.k8s.io/v1",
}
CLUSTER_SCOPED = {"namespaces", "nodes", "persistentvolumes", "volumeattachments"}
SHORT = {"pvc": "persistentvolumeclaims", "pv": "persistentvolumes"}


def path(kind: str, namespace: str, name: str = "") -> str:
    """Return the API path of a collection or an object. `kind` is spelled as for kubectl: `pod` or `pods`."""
    plural = SHORT.get(kind, kind if kind in API_PREFIXES else f"{kind}s")
    within = "" if plural in CLUSTER_SCOPED else f"/namespaces/{namespace}"
    return f"/{API_PREFIXES[plural]}{within}/{plural}" + (f"/{name}" if name else "")


@cache
def connection(program: str, kubeconfig: str | None, flags: tuple[str, ...] = ()) -> httpx.Client:
    """Return an API client that uses the kubeconfig's credentials and lasts until this process exits."""
    directory = tempfile.TemporaryDirectory(prefix="e2e-kubectl-")
    socket = Path(directory.name, "proxy")
    command = [program, *([f"--kubeconfig={kubeconfig}"] if kubeconfig else []), *flags]
    command += ["proxy", f"--unix-socket={socket}"]
    # The shell stops the proxy when its standard input closes, which happens even if this process is killed. The shell
    # must survive Ctrl-C to do that, because a background command ignores that signal.
    supervised = ["sh", "-c", 'trap "" INT QUIT; "$@" & read -r _; kill $!', "sh", *command]
    environment = environment_without_preferences(program)
    proxy = subprocess.Popen(supervised, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=environment)

    def stop() -> None:
        proxy.communicate()
        directory.cleanup()

    atexit.register(stop)
    assert proxy.stdout is not None
    proxy.stdout.readline()  # The proxy prints a line when it is listening.
    return httpx.Client(transport=httpx.HTTPTransport(uds=str(socket)), base_url="http://localhost", timeout=60)


def read(
    program: str, kubeconfig: str | None, where: str, query: Mapping[str, str], flags: tuple[str, ...] = ()
) -> dict[str, Any] | None:
    """Return the API server's response, or None for a 404. Raises httpx.HTTPError."""
    answer = connection(program, kubeconfig, flags).get(where, params=query)
    if answer.status_code == httpx.codes.NOT_FOUND:
        return None
    answer.raise_for_status()
    found: dict[str, Any] = answer.json()
    return found

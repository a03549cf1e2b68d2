"""The demo selects one kubeconfig context, and requires approval before it sends any request to that cluster."""

import json
import shlex
import shutil
import sys
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from e2e.demo.screen import Screen
from e2e.harness.environment import NotReady
from e2e.harness.kubectl import Kubectl, KubectlFailed


class NotConfirmed(Exception):
    """The user did not approve the use of the cluster."""


@dataclass(frozen=True)
class Target:
    """A cluster that the demo did not create. Every call of `kubectl` names the context."""

    kubectl: Kubectl
    context: str
    server: str
    is_minikube: bool = False


def select_target(variables: Mapping[str, str], namespace: str) -> Target:
    """Return the context that KUBE_CONTEXT names, or else the current one. This reads only the kubeconfig.

    Raises NotReady if kubectl or the context is missing.
    """
    program = shutil.which("kubectl")
    if program is None:
        raise NotReady("kubectl is not on the PATH. Install it to run the demo on an existing cluster.")
    unpinned = Kubectl(program, None, namespace, variables.get("KUBE_CONTEXT") or None)
    try:
        config = json.loads(unpinned.run("config", "view", "--minify", "--output=json"))
    except KubectlFailed as problem:
        raise NotReady(
            "The kubeconfig has no usable context. Create a cluster, for example with kind or minikube, or set "
            f"KUBE_CONTEXT to the name of a context. kubectl reported: {problem}"
        ) from problem
    context, cluster = config["contexts"][0]["name"], config["clusters"][0]["cluster"]
    providers = {one["extension"].get("provider") for one in cluster.get("extensions") or []}
    is_minikube = context == "minikube" or "minikube.sigs.k8s.io" in providers
    return Target(Kubectl(program, None, namespace, context), context, cluster["server"], is_minikube)


def confirm(target: Target, changes: Sequence[str], variables: Mapping[str, str], screen: Screen) -> None:
    """Show the cluster and the planned changes. Raises NotConfirmed unless the user approves them.

    CONFIRM_CONTEXT must be the context's name, so that an approval in a script never applies to another context.
    """
    screen.text("The demo did not create this cluster:")
    screen.command(f"Context: {target.context}")
    screen.command(f"Server:  {target.server}")
    screen.text("If you continue, the demo does the following:")
    for change in changes:
        screen.item(change)
    if confirmed := variables.get("CONFIRM_CONTEXT"):
        if confirmed != target.context:
            raise NotConfirmed(
                f"CONFIRM_CONTEXT is {confirmed}, but the selected context is {target.context}. Nothing was changed. "
                "To select another context, set KUBE_CONTEXT."
            )
        screen.text("CONFIRM_CONTEXT approves these changes.")
        return
    if sys.stdin is None or not sys.stdin.isatty():
        raise NotConfirmed(
            "The demo cannot prompt you, because its input is not a terminal. Nothing was changed. To approve the "
            f"changes, add this to the make command: CONFIRM_CONTEXT={shlex.quote(target.context)}"
        )
    screen.text('Type "yes" to continue:')
    if sys.stdin.readline().strip().lower() != "yes":
        raise NotConfirmed("You did not approve the changes. Nothing was changed.")

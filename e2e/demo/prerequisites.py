"""Selects the demo's cluster, and checks this computer for it.

`make demo` runs this module before it installs any Python package, so it imports only the standard library.
"""

import os
import shutil
import sys
from collections.abc import Mapping

from e2e.cluster import prerequisites
from e2e.cluster.say import ClusterError


def requests_existing_cluster(variables: Mapping[str, str]) -> bool:
    """Return whether the variables select a kubeconfig context. Raises ClusterError if they are invalid."""
    chosen = variables.get("CLUSTER")
    names_context = bool(variables.get("KUBE_CONTEXT") or variables.get("CONFIRM_CONTEXT"))
    if not chosen:
        return names_context
    if chosen not in ("own", "existing"):
        raise ClusterError(f"CLUSTER={chosen} is not valid. Use CLUSTER=existing or CLUSTER=own.")
    if chosen == "own" and names_context:
        raise ClusterError("You cannot combine CLUSTER=own with KUBE_CONTEXT or CONFIRM_CONTEXT.")
    return chosen == "existing"


def reason_for_existing_cluster(variables: Mapping[str, str]) -> str | None:
    """Return why the demo uses the kubeconfig, or None if it uses the local test cluster. Raises ClusterError."""
    if requests_existing_cluster(variables):
        return "The demo uses your kubeconfig, as you requested."
    if variables.get("CLUSTER") == "own":
        return None
    problem = prerequisites.system() or prerequisites.root() or _missing_go()
    if problem is None:
        return None
    return f"The demo uses your kubeconfig, because it cannot start a cluster. {problem}"


def _missing_go() -> str | None:
    """An unusable Go is an error instead, because a user with root and Go expects a local cluster."""
    return None if shutil.which("go") else prerequisites.go_unless_built()


def check(variables: Mapping[str, str]) -> None:
    """Raise ClusterError if the demo cannot run on the selected cluster. This sends no request to it."""
    reason = reason_for_existing_cluster(variables)
    if reason is None:
        prerequisites.ensure()
        return
    if missing := [program for program in ("kubectl", "helm") if shutil.which(program) is None]:
        raise ClusterError(f"{reason}\nTo use your kubeconfig, install these programs first: {', '.join(missing)}")


if __name__ == "__main__":
    try:
        check(os.environ)
    except ClusterError as error:
        sys.exit(str(error))

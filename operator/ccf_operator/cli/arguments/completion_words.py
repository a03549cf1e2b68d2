"""Looks up names in the cluster for shell completion. If the lookup fails or is slow, it offers no names."""

from __future__ import annotations

import os
import subprocess

import typer

from ccf_operator.cli.cluster.kubectl import Kubectl
from ccf_operator.cli.cluster.kubectl_preferences import environment_without_preferences
from ccf_operator.cli.errors import Failure
from ccf_operator.model import labels

LOOKUP_TIMEOUT = 5.0
"""A lookup is abandoned after this many seconds, because the user is waiting at the prompt."""


def networks(ctx: typer.Context, incomplete: str) -> list[str]:
    """Return the names of the networks in the selected namespace."""
    return _names(ctx, incomplete, "get", f"{labels.PLURAL}.{labels.GROUP}")


def nodes(ctx: typer.Context, incomplete: str) -> list[str]:
    """Return the names of the selected network's pods."""
    return _network_object_names(ctx, incomplete, "pods")


def volumes(ctx: typer.Context, incomplete: str) -> list[str]:
    """Return the names of the selected network's PVCs."""
    return _network_object_names(ctx, incomplete, "persistentvolumeclaims")


def namespaces(ctx: typer.Context, incomplete: str) -> list[str]:
    """Return the names of the namespaces."""
    return _names(ctx, incomplete, "get", "namespaces")


def contexts(ctx: typer.Context, incomplete: str) -> list[str]:
    """Return the names of the contexts in the kubeconfig."""
    return _names(ctx, incomplete, "config", "get-contexts")


def _network_object_names(ctx: typer.Context, incomplete: str, kind: str) -> list[str]:
    network = ctx.params.get("name") or next(iter(ctx.args), None)  # unparsed if an option has no value yet
    return _names(ctx, incomplete, "get", kind, "--selector", f"{labels.NETWORK}={network}") if network else []


def _names(ctx: typer.Context, incomplete: str, *command: str) -> list[str]:
    if ctx.params.get("url"):
        return []
    where = Kubectl(ctx.params.get("kubeconfig"), ctx.params.get("context"), ctx.params.get("namespace"))
    program = os.environ.get("KUBECTL", "kubectl")
    try:
        output = subprocess.run(
            [program, *where.flags, *command, "--output", "name"],
            capture_output=True,
            encoding="utf-8",
            errors="replace",
            timeout=LOOKUP_TIMEOUT,
            env=environment_without_preferences(program),
            check=False,
        ).stdout
    except Failure, OSError, subprocess.TimeoutExpired:
        return []
    names = [line.rpartition("/")[2] for line in output.split()]
    return [name for name in names if name.startswith(incomplete)]

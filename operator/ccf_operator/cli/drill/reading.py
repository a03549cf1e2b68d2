"""Finds the network that the command line of a drill names, in the cluster or in a manifest."""

from __future__ import annotations

import json
from pathlib import Path

from ccf_operator.cli.arguments.manifest_file import read_objects
from ccf_operator.cli.arguments.user_files import name_of
from ccf_operator.cli.cluster.kubectl import Kubectl, Object
from ccf_operator.cli.cluster.network import load
from ccf_operator.cli.drill.inventory import new_name
from ccf_operator.cli.drill.original import Original, read_original
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.preflight.manifest import parse_manifest
from ccf_operator.cli.preflight.reads import current_namespace
from ccf_operator.model import labels


async def find_original(kubectl: Kubectl, name: str | None, file: Path | None) -> Original:
    """Return the network with its related objects. Raises Failure or KubectlFailed."""
    if file is None:
        found = await load(kubectl, name or "")
        return await read_original(kubectl, {"metadata": found.metadata, "spec": found.spec}, ())
    objects, namespace = read_objects(file), await current_namespace(kubectl)
    manifest = parse_manifest(objects, name_of(file), namespace, enforced=kubectl.namespace is not None)
    networks = [raw for raw in manifest.networks if name in (None, raw["metadata"]["name"])]
    if len(networks) != 1:
        why = f"{name_of(file)} contains {len(networks)} CCFNetworks{f' named {name!r}' if name else ''}."
        raise Failure(Exit.USAGE, why, "Name one network of the manifest.")
    kubectl = kubectl.within(namespace := networks[0]["metadata"]["namespace"])
    kinds = (labels.SCHEDULE_KIND, labels.ARCHIVE_KIND)
    planned = [await _validated(kubectl, raw) for kind in kinds for raw in manifest.of_kind(kind, namespace).values()]
    return await read_original(kubectl, await _validated(kubectl, networks[0]), planned)


async def _validated(kubectl: Kubectl, raw: Object) -> Object:
    """Return an object with the API server's defaults. The dry run uses another name, in case the object exists."""
    renamed = json.dumps(raw | {"metadata": {"name": new_name()}})
    found: Object = json.loads(await kubectl.run("create", "--dry-run=server", "-f", "-", "-o", "json", stdin=renamed))
    found["metadata"]["name"] = raw["metadata"]["name"]
    return found

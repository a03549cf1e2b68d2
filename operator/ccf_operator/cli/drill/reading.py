"""Finds the network that the command line of a drill names, in the cluster or in a manifest."""

from __future__ import annotations

import json
from pathlib import Path

from ccf_operator.cli.arguments.manifest_file import manifest_name, read_manifests
from ccf_operator.cli.cluster.kubectl import Kubectl, Object
from ccf_operator.cli.cluster.network import Network, load
from ccf_operator.cli.display.terminal import warn
from ccf_operator.cli.drill.inventory import new_name
from ccf_operator.cli.drill.original import Original, read_original
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.preflight.findings import Result
from ccf_operator.cli.preflight.manifest import Manifest, parse_manifest
from ccf_operator.cli.preflight.reads import Cluster, current_namespace
from ccf_operator.cli.preflight.references import check_references
from ccf_operator.model import labels

_TESTED = (labels.SCHEDULE_KIND, labels.ARCHIVE_KIND)


async def find_original(kubectl: Kubectl, name: str | None, files: list[Path] | None) -> Original:
    """Return the network with its related objects. Raises Failure or KubectlFailed."""
    if not files:
        found = await _load_named(kubectl, name or "")
        return await read_original(kubectl, {"metadata": found.metadata, "spec": found.spec}, ())
    objects, namespace = read_manifests(files), await current_namespace(kubectl)
    manifest = parse_manifest(objects, manifest_name(files), namespace, enforced=kubectl.namespace is not None)
    networks = [raw for raw in manifest.networks if name in (None, raw["metadata"]["name"])]
    if len(networks) != 1:
        why = f"{manifest_name(files)} contains {len(networks)} CCFNetworks{f' named {name!r}' if name else ''}."
        raise Failure(Exit.USAGE, why, "Name one network of the manifest.")
    kubectl = kubectl.within(namespace := networks[0]["metadata"]["namespace"])
    planned = [await _validated(kubectl, raw) for kind in _TESTED for raw in manifest.of_kind(kind, namespace).values()]
    await _report_untested(Cluster(kubectl), manifest, networks[0])
    return await read_original(kubectl, await _validated(kubectl, networks[0]), planned)


async def _load_named(kubectl: Kubectl, name: str) -> Network:
    try:
        return await load(kubectl, name)
    except Failure as failure:
        if failure.code is Exit.NOT_FOUND:
            failure.fix = f"If the network is gone, give its manifest with --filename. {failure.fix}"
        raise


async def _report_untested(cluster: Cluster, manifest: Manifest, network: Object) -> None:
    """Warn about the operator's objects that the drill omits. Raises Failure if one names a missing network."""
    name = network["metadata"]["name"]
    for raw in manifest.objects:
        kind = raw["kind"]
        is_ours = kind in _TESTED or str(raw.get("apiVersion")).startswith(f"{labels.GROUP}/")
        if not is_ours or kind == labels.KIND or _is_tested(raw, network):
            continue
        async for finding in check_references(cluster, manifest, raw):
            if finding.result is Result.FAILURE:
                raise Failure(Exit.CHECK_FAILED, finding.message, finding.fix or "")
        warn(f"The drill ignores {kind} {raw['metadata']['name']}, which is not a schedule or an archive of {name}.")


def _is_tested(raw: Object, network: Object) -> bool:
    if raw["kind"] not in _TESTED or raw["metadata"]["namespace"] != network["metadata"]["namespace"]:
        return False
    return bool(raw["spec"]["network"] == network["metadata"]["name"])


async def _validated(kubectl: Kubectl, raw: Object) -> Object:
    """Return an object with the API server's defaults. The dry run uses another name, in case the object exists."""
    renamed = json.dumps(raw | {"metadata": {"name": new_name()}})
    found: Object = json.loads(await kubectl.run("create", "--dry-run=server", "-f", "-", "-o", "json", stdin=renamed))
    found["metadata"]["name"] = raw["metadata"]["name"]
    return found

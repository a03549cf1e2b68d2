"""Copies an open network. A copy has its own objects, but its pods have the addresses of the original's nodes.

The operator treats each copy as a normal network with its own connections. Opening a real one takes ten times as long.
"""

import json

from ccf_operator.controller.network_object import network_ref, status_of
from ccf_operator.domain.recovery.tokens import recovery_token
from ccf_operator.kube.api_requests import resource_path
from ccf_operator.kube.applied import with_digest
from ccf_operator.model import labels, names
from ccf_operator.render.disruption_budgets import trusted_budget
from ccf_operator.render.service_identity import identity_config_map
from ccf_operator.render.services import governance_service, primary_service, services
from integration.world.api import Api, Raw

_KEPT = ("name", "labels", "annotations", "ownerReferences", "finalizers")
_PATHS = {
    labels.KIND: f"/apis/{labels.API_VERSION}/namespaces/{{}}/{labels.PLURAL}",
    "PersistentVolumeClaim": "/api/v1/namespaces/{}/persistentvolumeclaims",
    "PersistentVolume": "/api/v1/persistentvolumes",
    "ConfigMap": "/api/v1/namespaces/{}/configmaps",
    "Pod": "/api/v1/namespaces/{}/pods",
}


async def read_network(api: Api, namespace: str, name: str) -> list[Raw]:
    """Return the CCFNetwork and the objects of its nodes. Each object follows those whose UIDs it refers to."""

    async def read(kind: str, named: str) -> Raw:
        return await api.get(f"{_PATHS[kind].format(namespace)}/{named}")

    found = [await read(labels.KIND, name)]
    for node in found[0]["status"]["nodes"]:
        claim = await read("PersistentVolumeClaim", node["volume"])
        found += [claim, await read("PersistentVolume", claim["spec"]["volumeName"])]
        found += [await read(kind, node["name"]) for kind in ("ConfigMap", "Pod")]
    return found


async def copy_network(api: Api, original: list[Raw], namespace: str, name: str) -> Raw:
    """Create the objects from `read_network` under another name, and return the new CCFNetwork.

    Use a namespace that has no kubelet, and call this while no operator is running.
    """
    old = original[0]["metadata"]
    volumes = [one["metadata"]["name"] for one in original if one["kind"] == "PersistentVolume"]
    renamed = {f'"{volume}"': f'"{name}-{number}"' for number, volume in enumerate(volumes)}
    renamed |= {f'"namespace": "{old["namespace"]}"': f'"namespace": "{namespace}"', old["name"]: name}

    def rename(raw: Raw) -> Raw:
        text = json.dumps(raw)
        for before, after in renamed.items():
            text = text.replace(before, after)
        return dict(json.loads(text))

    statuses = {}
    for one in original:
        path, metadata = _PATHS[one["kind"]].format(namespace), one["metadata"]
        wanted = {**one, "metadata": {key: metadata[key] for key in _KEPT if key in metadata}}
        status = wanted.pop("status", None)
        made = (await api.ask("POST", path, rename(wanted)))["metadata"]
        renamed[metadata["uid"]] = made["uid"]
        if one["kind"] == labels.KIND:
            if token := (status or {}).get("recoveryToken"):
                next_attempt, key = one["status"]["counters"]["nextAttempt"], one["status"]["service"]["publicKey"]
                renamed[token] = recovery_token(made["uid"], next_attempt, key)
            for number in range(len(volumes)):
                for name_of in (names.node_name, names.volume_name):
                    renamed[name_of(name, old["uid"], number)] = name_of(name, made["uid"], number)
        if status is not None:
            statuses[f"{path}/{made['name']}/status"] = status
    written = [await api.patch(path, {"status": rename(status)}) for path, status in statuses.items()]
    return written[0]


async def apply_owned_objects(api: Api, network: Raw, min_available: int) -> None:
    """Apply a copy's Services, PodDisruptionBudget and client ConfigMap, as the current operator would."""
    owner = network_ref(network)
    identity = identity_config_map(owner, status_of(network).service)
    all_services = (*services(owner), governance_service(owner), primary_service(owner))
    for manifest in (*all_services, trusted_budget(owner, min_available), identity):
        await api.ask(
            "PATCH",
            resource_path(manifest["kind"], owner.namespace, manifest["metadata"]["name"]),
            with_digest(manifest),
            query={"fieldManager": labels.FIELD_MANAGER},
            content_type="application/apply-patch+yaml",
        )

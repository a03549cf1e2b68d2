"""The gateway is the operator's interface to the Kubernetes API.

Every read is fresh: it sets no resourceVersion, so the API server performs a quorum read. Every call has a timeout, and
every write identifies its object by UID or resourceVersion. Objects are plain JSON, because the generated models need
tens of megabytes and do not cover the operator's own kinds.

Conflicts are retried with the client library's `on_error`, which uses the same delays as client-go.
"""

import asyncio
import uuid
from collections.abc import Awaitable, Callable, Iterable, Mapping
from datetime import UTC, datetime
from typing import Any, Literal, Self

from kubernetes.aio.utils import DEFAULT_RETRY, on_error

from ccf_operator.domain.pending_events import LONGEST_MESSAGE
from ccf_operator.kube.api_requests import ApiRequests, Outcome, Raw, is_out_of_date, resource_path
from ccf_operator.kube.applied import is_as_applied, with_digest
from ccf_operator.kube.connection import connect
from ccf_operator.kube.errors import (
    AlreadyExists,
    Forbidden,
    KubeError,
    NameTaken,
    NotFound,
    NotServed,
    SpecMismatch,
)
from ccf_operator.kube.ip_families import with_possible_families
from ccf_operator.kube.micro_time import micro_time
from ccf_operator.kube.ownership import (
    controller_of,
    has_different_digest,
    may_be_taken_over,
    owner_uid,
    references_for,
)
from ccf_operator.model import labels
from ccf_operator.model.digests import digest
from ccf_operator.model.names import NetworkRef
from ccf_operator.model.text import printable_lines

Confirm = Callable[[], Awaitable[None]]
"""Called immediately before a write or send. It raises an exception, such as Conflict, if the action is outdated."""

_LOG_START_BYTES = 64 << 10
_LOG_END_BYTES = 4 << 20
_LINE_BYTES = 400

_METADATA_ONLY = "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1"
_LIST_OF_METADATA = "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1"


class Gateway(ApiRequests):
    """Thin, typed methods for the Kubernetes API. They raise only `KubeError` (see `kube.errors`)."""

    @classmethod
    async def connect(cls, kubeconfig: str | None = None, **options: Any) -> Self:
        """Return a gateway with a new connection. See `kube.connection.connect` for how credentials are chosen.

        `options` are the keyword arguments of the constructor.
        """
        return cls(await connect(kubeconfig), **options)

    async def close(self) -> None:
        """Close the connections."""
        await self._client.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    # Discovery of the operator's CRDs

    async def served_resources(self) -> frozenset[str]:
        """Return the served resources of the operator's API version, such as `ccfnetworks` and `ccfnetworks/status`."""
        try:
            answer = await self._request("GET", f"/apis/{labels.API_VERSION}")
        except NotFound, NotServed:
            return frozenset()
        return frozenset(str(one.get("name")) for one in answer.get("resources") or [])

    async def served_schemas(self) -> dict[str, Raw]:
        """Return the OpenAPI v3 schemas of the operator's served kinds, by kind."""
        answer = await self._request("GET", f"/openapi/v3/apis/{labels.API_VERSION}")
        schemas: dict[str, Raw] = (answer.get("components") or {}).get("schemas") or {}
        group, _, version = labels.API_VERSION.partition("/")
        return {
            str(kind["kind"]): schema
            for schema in schemas.values()
            for kind in schema.get("x-kubernetes-group-version-kind") or []
            if (kind.get("group"), kind.get("version")) == (group, version)
        }

    # CCFNetworks

    async def get_network(self, namespace: str, name: str) -> Raw | None:
        """Return the CCFNetwork, or None if it does not exist."""
        return await self.find(labels.KIND, namespace, name)

    async def list_networks(self, namespace: str | None = None) -> list[Raw]:
        """Return the CCFNetworks in one namespace, or in all namespaces."""
        return await self.list_all(labels.KIND, namespace)

    async def replace_status(
        self, namespace: str, name: str, resource_version: str, status: Mapping[str, Any], uid: str | None = None
    ) -> Raw:
        """Replace the status if the object is still at `resource_version`, and return the stored object.

        Raises Conflict if another client wrote first, and NotFound if the object no longer exists.
        """
        metadata = {"name": name, "namespace": namespace, "resourceVersion": resource_version}
        if uid is not None:
            metadata["uid"] = uid
        body = {"apiVersion": labels.API_VERSION, "kind": labels.KIND, "metadata": metadata, "status": dict(status)}
        path = resource_path(labels.KIND, namespace, name, "status")
        return await self._request("PUT", path, body=body, query={"fieldManager": labels.FIELD_MANAGER})

    async def add_network_finalizer(self, namespace: str, name: str, uid: str) -> Outcome:
        """Add the operator's finalizer to a CCFNetwork. A terminating object is not changed, and the result is DONE."""
        return await self._add_finalizer(labels.KIND, namespace, name, uid, labels.NETWORK_FINALIZER)

    async def try_annotate_network(self, namespace: str, name: str, annotation: str) -> None:
        """Add an annotation to a CCFNetwork in a dry run. Raises KubeError if the API server would refuse it."""
        await self._try_patch(labels.KIND, namespace, name, {"metadata": {"annotations": {annotation: ""}}})

    async def _add_finalizer(self, kind: str, namespace: str, name: str, uid: str, finalizer: str) -> Outcome:
        async def add() -> Outcome:
            existing = await self.find(kind, namespace, name)
            if existing is None:
                return Outcome.GONE
            metadata = existing["metadata"]
            if metadata["uid"] != uid:
                return Outcome.REPLACED
            finalizers = list(metadata.get("finalizers") or [])
            if finalizer in finalizers or metadata.get("deletionTimestamp"):
                return Outcome.DONE
            patch = {
                "metadata": {
                    "uid": uid,
                    "resourceVersion": metadata["resourceVersion"],
                    "finalizers": [*finalizers, finalizer],
                }
            }
            await self._merge_patch(kind, namespace, name, patch)
            return Outcome.DONE

        return await on_error(DEFAULT_RETRY, is_out_of_date, add)

    async def remove_network_finalizer(self, namespace: str, name: str, uid: str) -> Outcome:
        """Remove the operator's finalizer from a CCFNetwork. This is the last step of its deletion."""
        return await self._remove_finalizer(labels.KIND, namespace, name, uid, labels.NETWORK_FINALIZER)

    # Recovery decisions, Events, backups and schedules

    async def list_decisions(self, namespace: str, network: str) -> list[Raw]:
        """Return the CCFRecoveryDecisions for a network, or an empty list if their CRD is not installed."""
        try:
            listed = await self.list_all(labels.DECISION_KIND, namespace)
        except NotFound, NotServed:
            return []
        return [raw for raw in listed if (raw.get("spec") or {}).get("network") == network]

    async def list_archives(self, namespace: str, network: str) -> list[Raw]:
        """Return the CCFArchives that name a network."""
        return [raw for raw in await self.list_all(labels.ARCHIVE_KIND, namespace) if raw["spec"]["network"] == network]

    async def list_events(self, namespace: str, network: str) -> list[Raw]:
        """Return the Events that have a network's label. The operator's own Events do not have it."""
        return await self.list_all("Event", namespace, labels.to_selector({labels.NETWORK: network}))

    async def list_events_about(self, namespace: str, uid: str) -> list[Raw]:
        """Return the Events from any reporter about the object with this UID."""
        return await self.list_all("Event", namespace, fields=f"regarding.uid={uid}")

    async def answer_decision(self, namespace: str, name: str, uid: str, status: Mapping[str, Any]) -> Outcome:
        """Write the status of the CCFRecoveryDecision with this UID."""
        patch: list[Raw] = [
            # Use a JSON patch. A merge patch of the subresource ignores metadata, so it would not check the UID.
            {"op": "test", "path": "/metadata/uid", "value": uid},
            {"op": "add", "path": "/status", "value": dict(status)},
        ]
        patching = self._json_patch(labels.DECISION_KIND, namespace, name, patch, "status")
        return await self._outcome(labels.DECISION_KIND, namespace, name, uid, patching)

    async def annotate_backup(self, namespace: str, name: str, uid: str, changes: Mapping[str, str]) -> Raw:
        """Annotate the CCFBackup with this UID, and return it. Raises KubeError if it was deleted or replaced."""
        patch = {"metadata": {"uid": uid, "annotations": dict(changes)}}
        return await self._merge_patch(labels.BACKUP_KIND, namespace, name, patch)

    async def write_status(self, kind: str, read: Raw, status: Mapping[str, Any]) -> Raw:
        """Write an object's status, and return the stored object. Raises Conflict if `read` is outdated."""
        metadata = read["metadata"]
        patch: list[Raw] = [
            # The API server treats the resourceVersion of the patched object as a precondition.
            {"op": "replace", "path": "/metadata/resourceVersion", "value": metadata["resourceVersion"]},
            {"op": "add", "path": "/status", "value": dict(status)},
        ]
        return await self._json_patch(kind, metadata["namespace"], metadata["name"], patch, "status")

    # Fresh reads

    async def list_pods(self, namespace: str, network: str) -> list[Raw]:
        """Return all pods that have the network's labels, regardless of their owner."""
        return await self.list_all("Pod", namespace, labels.selector_of(network))

    async def list_limit_ranges(self, namespace: str) -> list[Raw]:
        """Return the LimitRanges of a namespace."""
        return await self.list_all("LimitRange", namespace, "")

    async def list_backup_pods(self, namespace: str, backup_uid: str) -> list[Raw]:
        """Return the pods that create or verify the CCFBackup with this UID."""
        selector = {labels.MANAGED_BY: labels.FIELD_MANAGER, labels.BACKUP_UID: backup_uid}
        return await self.list_all("Pod", namespace, labels.to_selector(selector))

    async def list_claims(self, namespace: str, network: str) -> list[Raw]:
        """Return all PVCs that have the network's label, including those of an earlier network with the same name.

        A PVC does not need the managed-by label to be listed. If the operator overlooked an existing ledger, it would
        start a new service instead of recovering that ledger.
        """
        selector = labels.to_selector({labels.NETWORK: network})
        return await self.list_all("PersistentVolumeClaim", namespace, selector)

    async def list_services(self, namespace: str, network: str) -> list[Raw]:
        """Return the Services that have the network's labels."""
        return await self.list_all("Service", namespace, labels.selector_of(network))

    async def list_config_maps(self, namespace: str, network: str) -> list[Raw]:
        """Return the metadata, without the data, of all ConfigMaps that have the network's labels."""
        return await self.list_all("ConfigMap", namespace, labels.selector_of(network), accept=_LIST_OF_METADATA)

    async def get_pod(self, namespace: str, name: str) -> Raw | None:
        """Return the pod, or None if it does not exist."""
        return await self.find("Pod", namespace, name)

    async def read_log(
        self, namespace: str, pod: str, container: str, last_lines: int | None = None, last_seconds: int | None = None
    ) -> str:
        """Return the start of a container's log, or its last lines. Raises Forbidden without permission to read it."""
        query = {"container": container, "limitBytes": str(_LOG_START_BYTES)}
        if last_lines is not None:
            query |= {"tailLines": str(last_lines), "limitBytes": str(max(_LOG_END_BYTES, last_lines * _LINE_BYTES))}
        if last_seconds is not None:
            query["sinceSeconds"] = str(last_seconds)
        _, content = await self._fetch(
            "GET",
            resource_path("Pod", namespace, pod, "log"),
            query=query,
            headers={"Accept": "application/json, */*", "Content-Type": "application/json"},
        )
        return content.decode(errors="replace")

    async def get_claim(self, namespace: str, name: str) -> Raw | None:
        """Return the PVC, or None if it does not exist."""
        return await self.find("PersistentVolumeClaim", namespace, name)

    async def get_volume_snapshot(self, namespace: str, name: str) -> Raw | None:
        """Return the VolumeSnapshot, or None if it does not exist or its CRD is not installed."""
        try:
            return await self.find(labels.VOLUME_SNAPSHOT_KIND, namespace, name)
        except NotServed:
            return None

    async def get_config_map(self, namespace: str, name: str) -> Raw | None:
        """Return the ConfigMap, or None if it does not exist."""
        return await self.find("ConfigMap", namespace, name)

    async def version_of_config_map(self, namespace: str, name: str) -> str | None:
        """Return `uid/resourceVersion` of a ConfigMap without reading its data, or None if it does not exist."""
        try:
            found = await self._request("GET", resource_path("ConfigMap", namespace, name), accept=_METADATA_ONLY)
        except NotFound:
            return None
        return f"{found['metadata']['uid']}/{found['metadata']['resourceVersion']}"

    async def get_secret(self, namespace: str, name: str) -> Raw | None:
        """Return the Secret, or None if it does not exist. Raises Forbidden unless RBAC allows this Secret."""
        return await self.find("Secret", namespace, name)

    async def may_read_secret(self, namespace: str, name: str | None) -> bool:
        """Return whether the operator is known to have permission to get a Secret, or all Secrets if `name` is None."""
        request = {"verb": "get", "resource": "secrets", "namespace": namespace, "name": name or ""}
        path = resource_path("SelfSubjectAccessReview", None)
        try:
            review = await self._request("POST", path, body={"spec": {"resourceAttributes": request}})
        except Forbidden:  # Kubernetes allows this request by default. A cluster that does not must still get pods.
            return False
        return bool(review["status"]["allowed"])

    async def get_pv(self, name: str) -> Raw | None:
        """Return the PersistentVolume, or None if it does not exist. Raises Forbidden without permission to read it."""
        return await self.find("PersistentVolume", None, name)

    async def may_list(self, kind: str, namespace: str | None = None) -> bool:
        """Return whether the operator has permission to list a kind in a namespace, or in the whole cluster.

        The result is also True if the request fails for another reason. The later list request reports that error.
        """
        try:
            await self._request("GET", resource_path(kind, namespace), query={"limit": "1"}, accept=_LIST_OF_METADATA)
        except Forbidden:
            return False
        except KubeError:
            pass
        return True

    async def is_namespace_terminating(self, namespace: str) -> bool:
        """Return whether a namespace is terminating or deleted. Raises Forbidden without permission to read it."""
        found = await self.find("Namespace", None, namespace)
        return found is None or found["metadata"].get("deletionTimestamp") is not None

    async def get_machines(self, names: Iterable[str]) -> dict[str, Raw]:
        """Return the Kubernetes nodes with these names. Nodes that do not exist are omitted.

        Raises Forbidden if the operator does not have permission to read them.
        """
        wanted = sorted(set(names))
        found = await asyncio.gather(*(self.find("Node", None, name) for name in wanted))
        return {name: machine for name, machine in zip(wanted, found, strict=True) if machine is not None}

    async def get_role_binding(self, namespace: str, name: str) -> Raw | None:
        """Return the RoleBinding, or None if it does not exist.

        Raises Forbidden for any RoleBinding except the one that grants the operator its permissions.
        """
        return await self.find("RoleBinding", namespace, name)

    async def list_role_bindings(self, name: str) -> list[Raw]:
        """Return the RoleBindings with this name in all namespaces. Raises Forbidden as `get_role_binding` does."""
        return await self.list_all("RoleBinding", None, fields=f"metadata.name={name}")

    async def list_managed_pods(self, namespace: str) -> list[Raw]:
        """Return all pods that the operator created in a namespace, for any network."""
        return await self.list_all("Pod", namespace, labels.to_selector({labels.MANAGED_BY: labels.FIELD_MANAGER}))

    async def get_lease(self, namespace: str, name: str) -> Raw | None:
        """Return the Lease, or None if it does not exist. Raises Forbidden for any Lease except the operator's own."""
        return await self.find("Lease", namespace, name)

    # Writes

    async def replace_lease(self, lease: Raw) -> Raw:
        """Replace a Lease. Raises Conflict if it has changed since it was read."""
        metadata = lease["metadata"]
        path = resource_path("Lease", metadata["namespace"], metadata["name"])
        return await self._request("PUT", path, body=lease, query={"fieldManager": labels.FIELD_MANAGER})

    async def create(self, manifest: Mapping[str, Any]) -> Literal["created", "exists"]:
        """Create an object unless one with its name exists. An existing object is never changed.

        Raises NameTaken if the existing object has a different owner than the manifest's controller or, for a manifest
        without a controller, a different `ccf.dev/network-uid` label. Raises SpecMismatch if the owner matches but the
        spec digest or the configuration digest differs.
        """
        kind, namespace, name = manifest["kind"], manifest["metadata"]["namespace"], manifest["metadata"]["name"]

        async def make() -> Literal["created", "exists"]:
            try:
                await self._request(
                    "POST",
                    resource_path(kind, namespace),
                    body=dict(manifest),
                    query={"fieldManager": labels.FIELD_MANAGER},
                )
            except NotServed as error:
                api_version = manifest["apiVersion"]
                why = f"The cluster does not serve {kind}. Install the CRDs for {api_version} and their controller."
                raise NotServed(why, status=error.status) from error
            except AlreadyExists:
                existing = await self.find(kind, namespace, name)
                if existing is None:
                    raise
                if not _same_owner(manifest, existing):
                    raise NameTaken(kind, name) from None
                if has_different_digest(existing, manifest):
                    raise SpecMismatch(
                        f"{kind} {name} already exists with a different spec or configuration."
                    ) from None
                return "exists"
            return "created"

        return await on_error(DEFAULT_RETRY, lambda error: isinstance(error, AlreadyExists), make)

    async def create_in_dry_run(self, manifest: Mapping[str, Any]) -> Raw:
        """Return an object as admission would change it, without creating it. Raises KubeError."""
        path = resource_path(manifest["kind"], manifest["metadata"]["namespace"])
        return await self._request("POST", path, body=dict(manifest), query={"dryRun": "All"})

    async def apply(
        self,
        manifest: Mapping[str, Any],
        owner: NetworkRef,
        confirm: Confirm | None = None,
        known_uids: frozenset[str] = frozenset(),
        instead_of: Callable[[Raw | None], None] = lambda _existing: None,
    ) -> Raw:
        """Apply a manifest server-side as `ccf-operator`, overriding other field managers. Return the stored object.

        An object that already matches is not written. Two callbacks can prevent the write by raising an exception:
        `instead_of` receives the existing object or None, and `confirm` checks that the manifest is still wanted. The
        write requires the resourceVersion that was read before `confirm` ran, so a delayed writer cannot undo a newer
        write.

        An object without a current controller is adopted if it was created for one of `known_uids`, the UIDs of this
        network and its predecessors. Raises NameTaken if the object belongs to another owner, and Conflict if it has
        changed since it was read.
        """
        kind, namespace, name = manifest["kind"], manifest["metadata"]["namespace"], manifest["metadata"]["name"]
        existing = await self.find(kind, namespace, name)
        owned = existing is None or _controller_uid(existing) == owner.uid
        if existing is not None and not owned and not may_be_taken_over(existing, owner, known_uids):
            raise NameTaken(kind, name)
        instead_of(existing)
        body = with_digest(with_possible_families(manifest, existing))
        if existing is not None and is_as_applied(existing, body):
            return existing
        if confirm is not None:
            await confirm()
        if existing is not None and not owned:
            existing = await self._set_controller(existing, kind, owner)
        if existing is not None:
            body["metadata"] = {**body["metadata"], "resourceVersion": existing["metadata"]["resourceVersion"]}
        return await self._request(
            "PATCH",
            resource_path(kind, namespace, name),
            body=body,
            query={"fieldManager": labels.FIELD_MANAGER, "force": "true"},
            content_type="application/apply-patch+yaml",
        )

    async def take_over(self, kind: str, name: str, uid: str, owner: NetworkRef, known_uids: frozenset[str]) -> Outcome:
        """Make the network the controller of the object with this UID, if the object was created for that network.

        Raises NameTaken if it belongs to another owner, and Conflict if it has changed since it was read.
        """
        existing = await self.find(kind, owner.namespace, name)
        if existing is None:
            return Outcome.GONE
        if existing["metadata"]["uid"] != uid:
            return Outcome.REPLACED
        if _controller_uid(existing) != owner.uid:
            if not may_be_taken_over(existing, owner, known_uids):
                raise NameTaken(kind, name)
            await self._set_controller(existing, kind, owner)
        return Outcome.DONE

    async def _set_controller(self, existing: Raw, kind: str, owner: NetworkRef) -> Raw:
        metadata = existing["metadata"]
        patch = {
            "metadata": {
                "uid": metadata["uid"],
                "resourceVersion": metadata["resourceVersion"],
                "ownerReferences": references_for(existing, owner),
            }
        }
        return await self._merge_patch(kind, owner.namespace, metadata["name"], patch)

    async def delete_pod(self, namespace: str, name: str, uid: str, grace_seconds: int | None = None) -> Outcome:
        """Delete the pod with this UID. If `grace_seconds` is None, the pod's own grace period applies.

        With zero, the object disappears immediately unless it has a finalizer, even if its containers still run. A
        missing pod therefore does not prove that its process has exited.
        """
        return await self.delete("Pod", namespace, name, uid, grace_seconds)

    async def add_pod_finalizer(self, namespace: str, name: str, uid: str) -> Outcome:
        """Add the operator's finalizer to the pod with this UID. A terminating pod is skipped with the result DONE."""
        return await self._add_finalizer("Pod", namespace, name, uid, labels.POD_FINALIZER)

    async def remove_pod_finalizer(self, namespace: str, name: str, uid: str) -> Outcome:
        """Remove the operator's finalizer from the pod with this UID, and keep the others."""
        return await self._remove_finalizer("Pod", namespace, name, uid, labels.POD_FINALIZER)

    async def remove_scheduling_gate(self, namespace: str, name: str, uid: str) -> Outcome:
        """Remove the operator's scheduling gate from the pod with this UID, and keep the others."""
        found = await self.get_pod(namespace, name)
        patch = {"spec": {"schedulingGates": _other_gates(found or {})}}
        return await self._patch_by_uid("Pod", namespace, name, uid, patch)

    async def confirm_original_pod(self, namespace: str, name: str) -> Outcome:
        """Annotate a helper pod that was just created with its UID, and remove its gate in the same write."""
        if (found := await self.get_pod(namespace, name)) is None:
            return Outcome.GONE
        uid = found["metadata"]["uid"]
        patch = {
            "metadata": {"annotations": {labels.ORIGINAL_UID: uid}},
            "spec": {"schedulingGates": _other_gates(found)},
        }
        return await self._patch_by_uid("Pod", namespace, name, uid, patch)

    async def remove_rights_finalizer(self, namespace: str, name: str, uid: str) -> Outcome:
        """Remove the operator's finalizer from the RoleBinding with this UID."""
        return await self._remove_finalizer("RoleBinding", namespace, name, uid, labels.RIGHTS_FINALIZER)

    async def patch_pod(
        self,
        namespace: str,
        name: str,
        uid: str,
        new_labels: Mapping[str, str | None],
        annotations: Mapping[str, str | None] | None = None,
        confirm: Confirm | None = None,
    ) -> Outcome:
        """Set labels and annotations on the pod with this UID. A value of None removes the key.

        `confirm` can prevent the write by raising an exception. As in `apply`, the write then requires the
        resourceVersion that was read before `confirm` ran, and raises Conflict if the pod has changed.
        """
        metadata: Raw = {"labels": dict(new_labels)}
        if annotations:
            metadata["annotations"] = dict(annotations)
        if confirm is not None:
            if (existing := await self.get_pod(namespace, name)) is None:
                return Outcome.GONE
            await confirm()
            metadata["resourceVersion"] = existing["metadata"]["resourceVersion"]
        return await self._patch_by_uid("Pod", namespace, name, uid, {"metadata": metadata})

    async def expire_pod(self, namespace: str, name: str, uid: str) -> Outcome:
        """Give the pod with this UID a deadline that has passed, so that the kubelet stops its containers."""
        patch = {"spec": {"activeDeadlineSeconds": 1}}
        return await self._patch_by_uid("Pod", namespace, name, uid, patch)

    async def annotate_claim(
        self, namespace: str, name: str, uid: str, version: str | None, changes: Mapping[str, str | None]
    ) -> Outcome:
        """Set annotations on the PVC with this UID. A value of None removes the annotation.

        Raises Conflict if `version` is given and the PVC is no longer at that resourceVersion.
        """
        metadata: Raw = {"annotations": dict(changes)}
        if version is not None:
            metadata["resourceVersion"] = version
        return await self._patch_by_uid("PersistentVolumeClaim", namespace, name, uid, {"metadata": metadata})

    async def mark_claim(self, namespace: str, name: str, uid: str, metadata: Mapping[str, Any]) -> Outcome:
        """Set labels and annotations of the PersistentVolumeClaim with this UID."""
        return await self._patch_by_uid("PersistentVolumeClaim", namespace, name, uid, {"metadata": metadata})

    async def expand_claim(self, namespace: str, name: str, uid: str, size: str) -> Outcome:
        """Set the storage request of the PVC with this UID to `size`, a Kubernetes quantity.

        Raises Forbidden if its StorageClass does not allow expansion, and Invalid if the request cannot be lowered.
        """
        patch = {"spec": {"resources": {"requests": {"storage": size}}}}
        return await self._patch_by_uid("PersistentVolumeClaim", namespace, name, uid, patch)

    async def expand_claim_in_dry_run(self, namespace: str, name: str, size: str) -> None:
        """Raise the KubeError with which the API server would refuse this size for a PVC. This changes nothing."""
        patch = {"spec": {"resources": {"requests": {"storage": size}}}}
        await self._try_patch("PersistentVolumeClaim", namespace, name, patch)

    async def publish_event(
        self,
        about: Mapping[str, Any],
        *,
        reason: str,
        note: str,
        warning: bool = False,
        action: str = "Reconcile",
        key: str | None = None,
        at: datetime | None = None,
    ) -> Literal["created", "exists"]:
        """Publish an `events.k8s.io/v1` Event about one of the operator's custom resources.

        With a `key`, each combination of object, reason, note and key is published only once while the API server
        retains the Event. `at` is the time of the Event, and defaults to now. The note is truncated to fit the API's
        limit of 1 KiB.
        """
        metadata = about["metadata"]
        suffix = digest([metadata["uid"], reason, note, key if key is not None else uuid.uuid4().hex])
        body = {
            "apiVersion": "events.k8s.io/v1",
            "kind": "Event",
            "metadata": {"name": f"{metadata['name']}.{suffix}", "namespace": metadata["namespace"]},
            "eventTime": micro_time(at or datetime.now(UTC)),
            "reportingController": "ccf.dev/ccf-operator",
            "reportingInstance": self._identity[:128],
            "action": action,
            "reason": reason[:128],
            "note": printable_lines(note, LONGEST_MESSAGE),
            "type": "Warning" if warning else "Normal",
            "regarding": {
                "apiVersion": labels.API_VERSION,
                "kind": about.get("kind") or labels.KIND,
                "name": metadata["name"],
                "namespace": metadata["namespace"],
                "uid": metadata["uid"],
            },
        }
        try:
            await self._request("POST", resource_path("Event", metadata["namespace"]), body=body)
        except AlreadyExists:
            return "exists"
        return "created"


def _controller_uid(raw: Mapping[str, Any]) -> str | None:
    controller = controller_of(raw)
    return str(controller["uid"]) if controller is not None else None


def _other_gates(pod: Raw) -> list[Raw]:
    """Return the scheduling gates that other software has added to a pod."""
    gates = pod.get("spec", {}).get("schedulingGates") or ()
    return [gate for gate in gates if gate["name"] != labels.SCHEDULING_GATE]


def _same_owner(manifest: Mapping[str, Any], existing: Mapping[str, Any]) -> bool:
    owner = _controller_uid(manifest)
    if owner is not None:
        return owner_uid(existing) == owner
    wanted = (manifest["metadata"].get("labels") or {}).get(labels.NETWORK_UID)
    return wanted is None or (existing["metadata"].get("labels") or {}).get(labels.NETWORK_UID) == wanted


__all__ = ["Gateway", "KubeError", "Outcome", "Raw"]

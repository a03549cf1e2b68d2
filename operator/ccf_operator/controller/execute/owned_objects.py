"""Creates, applies and removes the Kubernetes objects of one network.

It never changes an object that belongs to another owner. It remembers what it applied, to avoid repeated requests.
"""

import contextlib
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from ccf_operator.api.service_status import ServiceStatus
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.controller.watches.watch_gaps import WatchGaps
from ccf_operator.domain.cluster.owner_references import known_network_uids
from ccf_operator.domain.observation import Observation
from ccf_operator.domain.obstacles.services import why_unusable
from ccf_operator.kube.applied import is_as_applied, with_digest
from ccf_operator.kube.errors import KubeError, NameTaken
from ccf_operator.kube.gateway import Confirm, Gateway, Raw
from ccf_operator.kube.ip_families import with_possible_families
from ccf_operator.kube.ownership import may_be_taken_over, owner_uid
from ccf_operator.kube.parsing.objects import service_view
from ccf_operator.kube.watch_cache import CachedReads
from ccf_operator.model import labels
from ccf_operator.model.digests import digest
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.disruption_budgets import recovery_budget, trusted_budget
from ccf_operator.render.object_metadata import with_object_metadata
from ccf_operator.render.service_identity import identity_config_map
from ccf_operator.render.services import services

REAPPLY_SECONDS = 3600.0
"""Seconds after which an unchanged object is applied again, even if no watch has reported a change."""


@dataclass(frozen=True)
class _Applied:
    """A record of the last time that an object was applied or removed.

    `at` is the monotonic time, and `found` is a digest of the stored object. After a removal, `manifest` is empty and
    `found` is None.
    """

    at: float
    manifest: Mapping[str, Any]
    found: str | None

    def is_current(self, manifest: Mapping[str, Any], gaps: WatchGaps) -> bool:
        """Return whether this manifest was applied recently and no watch has missed events since.

        If so, the manifest does not need to be applied again.
        """
        recent = time.monotonic() - self.at < REAPPLY_SECONDS
        return recent and self.manifest == manifest and not gaps.since(self.at)


@dataclass
class OwnedObjects:
    """Writes objects. It remembers what it applied, and which required names belong to other owners."""

    gateway: Gateway
    gaps: WatchGaps = field(default_factory=WatchGaps)
    _applied: dict[tuple[str, str], _Applied] = field(default_factory=dict)
    _watched_during_write: dict[tuple[str, str], list[Raw | None]] = field(default_factory=dict)
    """The versions that the watch delivered for each object while it was being written. None means deleted."""
    _taken: dict[tuple[str, str], Mapping[str, Any]] = field(default_factory=dict)
    _spec: CCFNetworkSpec | None = None

    def use_spec(self, spec: CCFNetworkSpec) -> None:
        """Add this spec's `objectMetadata` to every manifest that is created, applied or compared from now on."""
        self._spec = spec

    @property
    def taken(self) -> frozenset[tuple[str, str]]:
        """The kind and name of each required object whose name belongs to another owner."""
        return frozenset(self._taken)

    def has_drifted(self, raw: Raw, *, deleted: bool) -> bool:
        """Return whether a watched object differs from what was applied. If so, it will be applied again.

        The result is also True while the object is being applied, because the response to that request may be older
        than the watch event.
        """
        key = (str(raw["kind"]), str(raw["metadata"]["name"]))
        if key in self._watched_during_write:
            self._watched_during_write[key].append(None if deleted else raw)
            return True
        known = self._applied.get(key)
        if known is None:
            return False
        found = None if deleted else _content_digest(raw, known.manifest or raw)
        if found == known.found:
            return False
        del self._applied[key]
        return True

    async def is_cached_as_applied(self, manifest: Mapping[str, Any], cached: CachedReads) -> bool:
        """Return whether the watch cache shows the object as already applied, and record it as applied if so.

        Raises KubeError.
        """
        manifest = with_object_metadata(manifest, self._spec)
        key = (str(manifest["kind"]), str(manifest["metadata"]["name"]))
        found = await cached.shown(key[0], manifest["metadata"]["namespace"], key[1])
        if found is None or not is_as_applied(found, with_digest(with_possible_families(manifest, found))):
            return False
        self._applied[key] = _Applied(time.monotonic(), manifest, _content_digest(found, manifest))
        return True

    async def is_cached_as_removed(self, manifest: Mapping[str, Any], cached: CachedReads) -> bool:
        """Return whether the watch cache lacks the object, and record it as removed if so. Raises KubeError."""
        key = (str(manifest["kind"]), str(manifest["metadata"]["name"]))
        if await cached.shown(key[0], manifest["metadata"]["namespace"], key[1]) is not None:
            return False
        self._applied[key] = _Applied(time.monotonic(), {}, None)
        return True

    async def find_all_taken(self, observation: Observation, status: NetworkStatus) -> None:
        """Record which names of the network's Services, PodDisruptionBudgets and identity ConfigMap have another owner.

        The executor calls this after the first name conflict, so that the status can report all conflicts together.
        """
        network = NetworkRef(observation.name, observation.namespace, observation.uid)
        known_uids = known_network_uids(observation, status)
        for manifest in (*services(network), trusted_budget(network, 0), recovery_budget(network), _identity(network)):
            kind, name = str(manifest["kind"]), str(manifest["metadata"]["name"])
            with contextlib.suppress(KubeError):
                found = await self.gateway.find(kind, network.namespace, name)
                if found is None or may_be_taken_over(found, network, known_uids):
                    continue
                if _belongs_to_another(manifest, found):
                    self._taken[kind, name] = manifest

    async def names_taken(self) -> tuple[str, ...]:
        """Return the required names, as `Kind name`, that still belong to another owner. Raises KubeError."""
        for key, manifest in list(self._taken.items()):
            metadata = manifest["metadata"]
            found = await self.gateway.find(manifest["kind"], metadata["namespace"], metadata["name"])
            if found is None or not _belongs_to_another(manifest, found):
                del self._taken[key]
        return tuple(f"{kind} {name}" for kind, name in sorted(self._taken))

    async def create(self, manifest: Mapping[str, Any]) -> str:
        """Create an object. Return a word for the log, or an empty string if it existed. Raises KubeError."""
        try:
            outcome = await self.gateway.create(with_object_metadata(manifest, self._spec))
        except NameTaken as error:
            self._taken[error.kind, error.name] = manifest
            raise
        except KubeError as error:
            error.about = _kind_and_name(manifest)
            raise
        return "created" if outcome == "created" else ""

    async def create_all(self, *manifests: Mapping[str, Any]) -> str:
        """Create the objects in order. Return a word for the log, which is empty if all existed. Raises KubeError."""
        outcomes = [await self.create(manifest) for manifest in manifests]
        return next((outcome for outcome in outcomes if outcome), "")

    async def apply_all(
        self, manifests: Sequence[Mapping[str, Any]], network: NetworkRef, known_uids: frozenset[str]
    ) -> str:
        """Apply every manifest, even if some fail. Then raise the first error, if there was one."""
        outcomes: list[str] = []
        failed: list[KubeError] = []
        for manifest in manifests:
            try:
                outcomes.append(await self.apply(manifest, network, known_uids))
            except KubeError as error:
                failed.append(error)
        if failed:
            raise failed[0]
        return next((outcome for outcome in outcomes if outcome), "")

    async def apply(
        self,
        manifest: Mapping[str, Any],
        network: NetworkRef,
        known_uids: frozenset[str],
        confirm: Confirm | None = None,
        instead_of: Callable[[Raw | None], None] = lambda _existing: None,
        *,
        required: bool = True,
    ) -> str:
        """Create or update an object. Return a word for the log, or an empty string if the manifest is unchanged.

        `confirm` and `instead_of` can prevent the write by raising an exception. `instead_of` receives the existing
        object. A name conflict counts toward `names_taken` only if the object is `required`. Raises KubeError.
        """
        manifest = with_object_metadata(manifest, self._spec)
        key = (str(manifest["kind"]), str(manifest["metadata"]["name"]))
        known = self._applied.get(key)
        if known is not None and known.is_current(manifest, self.gaps):
            return ""
        began = time.monotonic()
        self._applied.pop(key, None)
        shown = self._watched_during_write[key] = []
        try:
            found = await self.gateway.apply(manifest, network, confirm, known_uids, instead_of)
        except KubeError as error:
            if required and isinstance(error, NameTaken):
                self._taken[error.kind, error.name] = manifest
            error.about = _kind_and_name(manifest)
            raise
        finally:
            del self._watched_during_write[key]
        content = _content_digest(found, manifest)
        if not shown or (shown[-1] is not None and _content_digest(shown[-1], manifest) == content):
            self._applied[key] = _Applied(began, manifest, content)
        return "" if known is not None and known.manifest == manifest else "applied"

    async def remove(
        self,
        manifest: Mapping[str, Any],
        network: NetworkRef,
        known_uids: frozenset[str],
        confirm: Confirm | None = None,
    ) -> str:
        """Delete the object that `manifest` names, if it belongs to this network.

        Return a word for the log, or an empty string if nothing was deleted. The absence is remembered for up to
        `REAPPLY_SECONDS`, so repeated calls send no requests. `confirm` can prevent the deletion by raising an
        exception.
        """
        key, metadata = (str(manifest["kind"]), str(manifest["metadata"]["name"])), manifest["metadata"]
        known = self._applied.get(key)
        if known is not None and known.is_current({}, self.gaps):
            return ""
        began = time.monotonic()
        self._applied.pop(key, None)
        shown = self._watched_during_write[key] = []
        outcome = ""
        try:
            found = await self.gateway.find(key[0], metadata["namespace"], key[1])
            if found and (owner_uid(found) == network.uid or may_be_taken_over(found, network, known_uids)):
                if confirm is not None:
                    await confirm()
                await self.gateway.delete(key[0], metadata["namespace"], key[1], found["metadata"]["uid"])
                outcome = "removed"
        finally:
            del self._watched_during_write[key]
        if not shown or shown[-1] is None:
            self._applied[key] = _Applied(began, {}, None)
        return outcome


def _content_digest(raw: Raw, manifest: Mapping[str, Any]) -> str:
    """Return a digest of an object's content, without labels and annotations that the manifest does not set."""
    metadata, wanted = raw["metadata"], manifest["metadata"]
    ours = [
        {key: (metadata.get(part) or {}).get(key) for key in wanted.get(part) or {}}
        for part in ("labels", "annotations")
    ]
    # A Service that becomes unusable must wake an idle network.
    problem = why_unusable(service_view(raw)) if manifest["kind"] == "Service" else None
    return digest([ours, metadata.get("ownerReferences"), raw.get("spec"), raw.get("data"), problem])


def _kind_and_name(manifest: Mapping[str, Any]) -> str:
    return f"{manifest['kind']} {manifest['metadata']['name']}"


def _identity(network: NetworkRef) -> dict[str, Any]:
    """Return a placeholder manifest that has the name of the identity ConfigMap."""
    return identity_config_map(network, ServiceStatus(certificate="-"))


def _belongs_to_another(manifest: Mapping[str, Any], found: Raw) -> bool:
    [owner] = manifest["metadata"].get("ownerReferences") or [None]
    if owner is not None:
        return bool(owner_uid(found) != owner["uid"])
    key = labels.NETWORK_UID
    return bool((found["metadata"].get("labels") or {}).get(key) != manifest["metadata"]["labels"].get(key))

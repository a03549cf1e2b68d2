"""The Kubernetes objects of one network: created, applied and removed, and never those of somebody else."""

from __future__ import annotations

import contextlib
import time
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

from ccf_operator.api.service_status import ServiceStatus
from ccf_operator.api.status import NetworkStatus
from ccf_operator.controller.watches.watch_gaps import WatchGaps
from ccf_operator.domain.cluster.owner_references import known_network_uids
from ccf_operator.domain.observation import Observation
from ccf_operator.kube.applied import is_as_applied, with_digest
from ccf_operator.kube.errors import KubeError, NameTaken
from ccf_operator.kube.gateway import Confirm, Gateway, Raw
from ccf_operator.kube.ownership import may_be_taken_over, owner_uid
from ccf_operator.kube.watch_cache import CachedReads
from ccf_operator.model import labels
from ccf_operator.model.digests import digest
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.disruption_budgets import recovery_budget, trusted_budget
from ccf_operator.render.service_identity import identity_config_map
from ccf_operator.render.services import services

APPLY_AGAIN_SECONDS = 3600.0
"""After how long an object that was applied is applied again, unchanged, though no watch has shown another change."""


@dataclass(frozen=True)
class _Applied:
    """What was applied, when, and a digest of the object that came of it; neither of one that was removed."""

    at: float
    manifest: Mapping[str, Any]
    found: str | None

    def holds(self, manifest: Mapping[str, Any], gaps: WatchGaps) -> bool:
        """Whether this manifest need not be applied again."""
        recent = time.monotonic() - self.at < APPLY_AGAIN_SECONDS
        return recent and self.manifest == manifest and not gaps.since(self.at)


@dataclass
class OwnedObjects:
    """Writes objects, and remembers what was applied, and which names belong to others."""

    gateway: Gateway
    gaps: WatchGaps = field(default_factory=WatchGaps)
    _applied: dict[tuple[str, str], _Applied] = field(default_factory=dict)
    _shown_meanwhile: dict[tuple[str, str], list[Raw | None]] = field(default_factory=dict)
    """Of objects that are being applied or removed: as the watch has shown them since; None: deleted."""
    _taken: dict[tuple[str, str], Mapping[str, Any]] = field(default_factory=dict)

    @property
    def taken(self) -> frozenset[tuple[str, str]]:
        """Kind and name of what was to be made and belongs to somebody else."""
        return frozenset(self._taken)

    def has_drifted(self, raw: Raw, *, deleted: bool) -> bool:
        """Whether an object that a watch has shown is not as it was left here; then it will be applied again.

        True of one that is being applied just now, too: the answer may be older than what the watch shows.
        """
        key = (str(raw["kind"]), str(raw["metadata"]["name"]))
        if key in self._shown_meanwhile:
            self._shown_meanwhile[key].append(None if deleted else raw)
            return True
        known = self._applied.get(key)
        if known is None:
            return False
        found = None if deleted else _content(raw, known.manifest or raw)
        if found == known.found:
            return False
        del self._applied[key]
        return True

    async def is_shown_applied(self, manifest: Mapping[str, Any], cached: CachedReads) -> bool:
        """Whether the watch has shown an object as applying would leave it; then it counts as applied.

        Raises KubeError.
        """
        key = (str(manifest["kind"]), str(manifest["metadata"]["name"]))
        found = await cached.shown(key[0], manifest["metadata"]["namespace"], key[1])
        if found is None or not is_as_applied(found, with_digest(manifest)):
            return False
        self._applied[key] = _Applied(time.monotonic(), manifest, _content(found, manifest))
        return True

    async def is_shown_removed(self, manifest: Mapping[str, Any], cached: CachedReads) -> bool:
        """Whether the watch shows no such object; then it counts as removed. Raises KubeError."""
        key = (str(manifest["kind"]), str(manifest["metadata"]["name"]))
        if await cached.shown(key[0], manifest["metadata"]["namespace"], key[1]) is not None:
            return False
        self._applied[key] = _Applied(time.monotonic(), {}, None)
        return True

    async def find_all_taken(self, observation: Observation, status: NetworkStatus) -> None:
        """Where one name is taken see to the others that will be needed, too: people want to be told once."""
        network = NetworkRef(observation.name, observation.namespace, observation.uid)
        known_lives = known_network_uids(observation, status)
        for manifest in (*services(network), trusted_budget(network, 0), recovery_budget(network), _identity(network)):
            kind, name = str(manifest["kind"]), str(manifest["metadata"]["name"])
            with contextlib.suppress(KubeError):
                found = await self.gateway.find(manifest["apiVersion"], kind, network.namespace, name)
                if found is None or may_be_taken_over(found, network, known_lives):
                    continue
                if _belongs_to_another(manifest, found):
                    self._taken[kind, name] = manifest

    async def names_taken(self) -> tuple[str, ...]:
        """Objects, as `Kind name`, that still bear a name we need and still belong to someone else.

        Raises KubeError.
        """
        for key, manifest in list(self._taken.items()):
            metadata = manifest["metadata"]
            found = await self.gateway.find(
                manifest["apiVersion"], manifest["kind"], metadata["namespace"], metadata["name"]
            )
            if found is None or not _belongs_to_another(manifest, found):
                del self._taken[key]
        return tuple(f"{kind} {name}" for kind, name in sorted(self._taken))

    async def create(self, manifest: Mapping[str, Any]) -> str:
        """What was done, in a word for the log; empty where the object was there. Raises KubeError."""
        try:
            outcome = await self.gateway.create(manifest)
        except NameTaken as error:
            self._taken[error.kind, error.name] = manifest
            raise
        except KubeError as error:
            error.about = _title(manifest)
            raise
        return "created" if outcome == "created" else ""

    async def create_all(self, *manifests: Mapping[str, Any]) -> str:
        """Create each in turn, and say what was done first; empty where all were there. Raises KubeError."""
        outcomes = [await self.create(manifest) for manifest in manifests]
        return next((outcome for outcome in outcomes if outcome), "")

    async def apply_all(
        self, manifests: tuple[Mapping[str, Any], ...], network: NetworkRef, known_lives: frozenset[str]
    ) -> str:
        """Apply each, whatever becomes of the others. Raises what the first that failed did."""
        outcomes: list[str] = []
        failed: list[KubeError] = []
        for manifest in manifests:
            try:
                outcomes.append(await self.apply(manifest, network, known_lives))
            except KubeError as error:
                failed.append(error)
        if failed:
            raise failed[0]
        return next((outcome for outcome in outcomes if outcome), "")

    async def apply(
        self,
        manifest: Mapping[str, Any],
        network: NetworkRef,
        known_lives: frozenset[str],
        confirm: Confirm | None = None,
        instead_of: Callable[[Raw | None], None] = lambda _existing: None,
    ) -> str:
        """Create an object, or make it what it should be; what was done, in a word for the log.

        `confirm` and `instead_of`, which gets what is there, raise what speaks against it. Raises KubeError.
        """
        key = (str(manifest["kind"]), str(manifest["metadata"]["name"]))
        known = self._applied.get(key)
        if known is not None and known.holds(manifest, self.gaps):
            return ""
        began = time.monotonic()
        self._applied.pop(key, None)
        shown = self._shown_meanwhile[key] = []
        try:
            found = await self.gateway.apply(manifest, network, confirm, known_lives, instead_of)
        except NameTaken as error:
            self._taken[error.kind, error.name] = manifest
            raise
        except KubeError as error:
            error.about = _title(manifest)
            raise
        finally:
            del self._shown_meanwhile[key]
        content = _content(found, manifest)
        if not shown or (shown[-1] is not None and _content(shown[-1], manifest) == content):
            self._applied[key] = _Applied(began, manifest, content)
        return "" if known is not None and known.manifest == manifest else "applied"

    async def remove(
        self,
        manifest: Mapping[str, Any],
        network: NetworkRef,
        known_lives: frozenset[str],
        delete: Callable[[str, str, str], Awaitable[object]],
        confirm: Confirm | None = None,
    ) -> str:
        """Delete an object that was once applied. That it is not there is believed for as long as an apply is."""
        key, metadata = (str(manifest["kind"]), str(manifest["metadata"]["name"])), manifest["metadata"]
        known = self._applied.get(key)
        if known is not None and known.holds({}, self.gaps):
            return ""
        began = time.monotonic()
        self._applied.pop(key, None)
        shown = self._shown_meanwhile[key] = []
        outcome = ""
        try:
            found = await self.gateway.find(manifest["apiVersion"], key[0], metadata["namespace"], key[1])
            if found and (owner_uid(found) == network.uid or may_be_taken_over(found, network, known_lives)):
                if confirm is not None:
                    await confirm()
                await delete(metadata["namespace"], metadata["name"], found["metadata"]["uid"])
                outcome = "removed"
        finally:
            del self._shown_meanwhile[key]
        if not shown or shown[-1] is None:
            self._applied[key] = _Applied(began, {}, None)
        return outcome


def _content(raw: Raw, manifest: Mapping[str, Any]) -> str:
    """A digest of what an object says that was made from the manifest, without what others may add to it."""
    metadata, wanted = raw["metadata"], manifest["metadata"]
    ours = [
        {key: (metadata.get(part) or {}).get(key) for key in wanted.get(part) or {}}
        for part in ("labels", "annotations")
    ]
    return digest([ours, metadata.get("ownerReferences"), raw.get("spec"), raw.get("data")])


def _title(manifest: Mapping[str, Any]) -> str:
    return f"{manifest['kind']} {manifest['metadata']['name']}"


def _identity(network: NetworkRef) -> dict[str, Any]:
    """The name of the identity ConfigMap, before there is anything to put into it."""
    return identity_config_map(network, ServiceStatus(certificate="-"))


def _belongs_to_another(manifest: Mapping[str, Any], found: Raw) -> bool:
    [owner] = manifest["metadata"].get("ownerReferences") or [None]
    if owner is not None:
        return bool(owner_uid(found) != owner["uid"])
    key = labels.NETWORK_UID
    return bool((found["metadata"].get("labels") or {}).get(key) != manifest["metadata"]["labels"].get(key))

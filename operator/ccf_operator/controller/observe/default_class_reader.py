"""Finds out in the background which StorageClass a Pending PVC would get if it were created again."""

import time
from collections.abc import Awaitable, Callable, Mapping
from typing import Any

from ccf_operator.controller.observe.background_reader import BackgroundReader, Reading
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.observation import Observation
from ccf_operator.domain.volumes.default_class import claims_awaiting_default_class
from ccf_operator.kube.errors import KubeError
from ccf_operator.model import labels
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.claim import claim

INTERVAL = 30.0
"""Seconds for which a PVC must be Pending before the first dry run, and between two dry runs."""

DryRun = Callable[[Mapping[str, Any]], Awaitable[dict[str, Any]]]
"""Returns an object as the API server would create it. Raises KubeError."""


class DefaultClassReader:
    """Reads the default class for one network. Each PVC has its own result, which is never older than that PVC."""

    def __init__(
        self, dry_run: DryRun, notify: Callable[[], None] = lambda: None, clock: Callable[[], float] = time.monotonic
    ) -> None:
        self._dry_run = dry_run
        self._manifests: dict[str, dict[str, Any]] = {}
        self._reader = BackgroundReader(self._read, notify, clock, first_delay=INTERVAL)

    def latest(self, observation: Observation) -> Mapping[str, str]:
        """Return the last known class by the UID of each awaited PVC, and start the dry runs that are due."""
        network = NetworkRef(observation.name, observation.namespace, observation.uid)
        self._manifests = {}
        for pending in claims_awaiting_default_class(ReadOnlyContext(observation, observation.status)):
            manifest = claim(observation.spec, network, pending.name, pending.annotations.get(labels.CREATED_FOR, ""))
            manifest["metadata"]["name"] += "-dry-run"  # Even a dry run fails if the name exists.
            self._manifests[pending.uid] = manifest
        return self._reader.latest(self._manifests)

    async def _read(self, uid: str, reading: Reading[str]) -> bool:
        reading.repeat_after(INTERVAL)
        try:
            admitted = await self._dry_run(self._manifests[uid])
        except KubeError:
            return False  # The class is unknown, so the PVC stays in use.
        previous, reading.value = reading.value, admitted["spec"].get("storageClassName") or None
        return reading.value != previous

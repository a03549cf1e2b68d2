"""Finds out in the background whether Kubernetes would expand the full volumes that hold a recovery up.

The operator may not read StorageClasses, so it requests a larger size in a dry run.
"""

import time
from collections.abc import Awaitable, Callable

from ccf_operator.api.obstacle_status import ObstacleReason
from ccf_operator.controller.observe.background_reader import BackgroundReader, Reading
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.observation import ClaimView, Observation
from ccf_operator.domain.obstacles.full_volumes import full_claims_of_candidates
from ccf_operator.kube.errors import KubeError
from ccf_operator.kube.refusal_reasons import reason_of
from ccf_operator.model.quantities import to_bytes

INTERVAL = 15.0
"""Seconds between two dry runs. An administrator can allow expansion at any time."""

GROWTH = 1 << 20
"""The bytes that a dry run adds. A larger request could exceed a LimitRange, whose refusal would hide the answer."""

DryRun = Callable[[str, str, str], Awaitable[None]]
"""Requests a size for a PVC without changing it, given the namespace, the name and the size. Raises KubeError."""


class FixedSizeReader:
    """Reads which PVCs of one network cannot expand."""

    def __init__(
        self, dry_run: DryRun, notify: Callable[[], None] = lambda: None, clock: Callable[[], float] = time.monotonic
    ) -> None:
        self._dry_run = dry_run
        self._namespace = ""
        self._claims: dict[str, ClaimView] = {}
        self._reader = BackgroundReader(self._read, notify, clock)

    def latest(self, observation: Observation) -> frozenset[str]:
        """Return the UIDs of the PVCs that are known not to expand, and start the dry runs that are due."""
        claims = full_claims_of_candidates(ReadOnlyContext(observation, observation.status))
        self._namespace, self._claims = observation.namespace, {claim.uid: claim for claim in claims}
        return frozenset(uid for uid, is_fixed in self._reader.latest(self._claims).items() if is_fixed)

    async def _read(self, uid: str, reading: Reading[bool]) -> bool:
        reading.repeat_after(INTERVAL)
        claim, was_fixed = self._claims[uid], bool(reading.value)
        larger = max(to_bytes(size) or 0 for size in (claim.requested, claim.capacity)) + GROWTH
        try:
            await self._dry_run(self._namespace, claim.name, str(larger))
            reading.value = False
        except KubeError as error:
            reading.value = reason_of(error) is ObstacleReason.EXPANSION_NOT_ALLOWED
        return reading.value != was_fixed

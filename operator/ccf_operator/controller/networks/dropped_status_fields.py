"""Detects whether the API server drops fields from a network's status.

With an outdated CRD, the API server omits unknown fields from every read. The next write of the object, even of a
label, makes that loss permanent. The operator must not decide based on such a status, because it would treat lost
fields as if they had never been set.
"""

import json
import time
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from typing import Any

from ccf_operator.api.served_fields import differing_paths

Status = dict[str, Any]

INTENTIONAL_AFTER = 5.0
"""Seconds after which missing status fields count as an intentional edit, if no problem with the CRD is known. The
delay is needed because the API server enforces a changed CRD shortly before it publishes the new schema."""
_MAX_LISTED_FIELDS = 5
"""How many missing fields a message lists."""


class StatusNotPersisted(Exception):
    """The API server did not store a status as it was written, or the status has lost fields since the last read."""

    def __init__(self, paths: Iterable[str]) -> None:
        named = sorted(paths)
        more = f" and {len(named) - _MAX_LISTED_FIELDS} more" if len(named) > _MAX_LISTED_FIELDS else ""
        super().__init__(
            f"The API server dropped or changed these status fields: {', '.join(named[:_MAX_LISTED_FIELDS])}{more}. "
            "The operator does not manage this network until the status is stored correctly. "
            "Check that the installed CRDs match the operator's version."
        )


@dataclass
class StatusPersistence:
    """Remembers the last intact status of one network, in memory only.

    It keeps the API server's JSON, because the parsed models cannot distinguish an empty field from a missing one.
    """

    clock: Callable[[], float] = time.monotonic
    _known: tuple[str, str] | None = None
    """The resourceVersion and content of the last intact status.

    The content is kept as JSON text, which needs far less memory than parsed objects.
    """
    _lost: Status | None = field(default=None)
    _incomplete_since: float | None = None

    def read(self, version: str, status: Status) -> None:
        """Check a status that was read at this resourceVersion. Raises StatusNotPersisted if it may lack fields."""
        if self._known is not None:
            known = json.loads(self._known[1])
            if known != status and (
                self._known[0] == version or (lacks_only(status, known) and not self._is_loss_intentional())
            ):
                self._lost = known
                raise StatusNotPersisted(differing_paths(known, status, ".status"))
        self._known, self._incomplete_since = (version, json.dumps(status)), None

    def written(self, version: str, wrote: Status, kept: Status) -> None:
        """Compare the written status with the one that was stored. Raises StatusNotPersisted if they differ."""
        if kept != wrote:
            self._lost = wrote
            raise StatusNotPersisted(differing_paths(wrote, kept, ".status"))
        self._known, self._lost, self._incomplete_since = (version, json.dumps(wrote)), None, None

    def withheld(self) -> None:
        """Mark the last intact status for `to_restore`.

        Call this while an outdated CRD blocks reconciles, because the API server may drop fields during that time.
        """
        if self._lost is None and self._known is not None:
            self._lost = json.loads(self._known[1])

    def to_restore(self, found: Status) -> Status | None:
        """Return the last intact status if `found` is that status with fields missing, so that it can be written back.

        Return None if no fields were lost, or if another writer has changed the status since.
        """
        if self._lost is not None and (found == self._lost or not lacks_only(found, self._lost)):
            self._lost = None
        return self._lost

    def _is_loss_intentional(self) -> bool:
        if self._incomplete_since is None:
            self._incomplete_since = self.clock()
        return self.clock() - self._incomplete_since >= INTENTIONAL_AFTER


def lacks_only(partial: Any, complete: Any) -> bool:
    """Return whether the first JSON value equals the second, except for missing object fields."""
    if isinstance(partial, dict) and isinstance(complete, dict):
        return all(name in complete and lacks_only(value, complete[name]) for name, value in partial.items())
    if isinstance(partial, list) and isinstance(complete, list):
        return len(partial) == len(complete) and all(map(lacks_only, partial, complete, strict=True))
    return bool(partial == complete)

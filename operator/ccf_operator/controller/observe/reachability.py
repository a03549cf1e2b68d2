"""Tracks whether the operator can reach any CCF node.

All observers share this state. One network alone cannot distinguish failed nodes from an isolated operator.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, timedelta

from ccf_operator.domain.nodes.operator_isolation import is_isolated
from ccf_operator.domain.observation import OperatorView
from ccf_operator.runtime import logs

REMEMBERED = timedelta(seconds=60)
"""How long a network's counts are kept after its last reconcile."""

_log = logs.get(__name__)


@dataclass(frozen=True)
class _Count:
    pods: int
    reached: int
    at: datetime


def _now() -> datetime:
    return datetime.now(UTC)


@dataclass
class Reachability:
    """Counts ready pods and responding pods across all networks. `operator` identifies the operator's own pod."""

    operator: OperatorView = field(default_factory=OperatorView)
    clock: Callable[[], datetime] = _now
    _counts: dict[str, _Count] = field(default_factory=dict)
    _idle: set[str] = field(default_factory=set)
    _unreached_since: datetime | None = None
    _logged: bool = False

    def update(self, network: str, *, pods: int, reached: int) -> OperatorView:
        """Record how many ready pods a reconcile polled, and how many pods responded, whether ready or not.

        `network` is the UID of the CCFNetwork. Return the totals for all networks.
        """
        now = self.clock()
        self._counts[network] = _Count(pods, reached, now)
        self._counts = {
            uid: count for uid, count in self._counts.items() if uid in self._idle or abs(now - count.at) <= REMEMBERED
        }
        asked = sum(count.pods for count in self._counts.values())
        if not asked or any(count.reached for count in self._counts.values()):
            self._unreached_since = None
        else:
            self._unreached_since = min(self._unreached_since or now, now)
        view = replace(
            self.operator,
            pods=asked,
            networks=sum(count.pods > 0 for count in self._counts.values()),
            unreached_since=self._unreached_since,
        )
        self._log_change(view, now)
        return view

    @contextmanager
    def while_idle(self, network: str) -> Iterator[None]:
        """Keep an idle network's counts from expiring within this context.

        No reconcile updates the counts of an idle network. They remain valid, because the network stops being idle as
        soon as one of its nodes does not answer.
        """
        self._idle.add(network)
        try:
            yield
        finally:
            self._idle.discard(network)
            if network in self._counts:
                self._counts[network] = replace(self._counts[network], at=self.clock())

    def _log_change(self, view: OperatorView, now: datetime) -> None:
        isolated = is_isolated(view, now)
        if isolated and not self._logged:
            _log.warning("cannot reach any CCF node", pods=view.pods, networks=view.networks, machine=view.machine)
        elif self._logged and not isolated:
            _log.info("CCF nodes are reachable again")
        self._logged = isolated

from datetime import datetime, timedelta

from ccf_operator.controller.observe.reachability import REMEMBERED, Reachability
from ccf_operator.domain.observation import OperatorView
from support.domain.given import at


class Clock:
    """A clock that the test sets."""

    def __init__(self) -> None:
        self.now = at(0)

    def __call__(self) -> datetime:
        return self.now


def reachability_and_clock() -> tuple[Reachability, Clock]:
    clock = Clock()
    return Reachability(OperatorView(pod="op-1", machine="m9"), clock), clock


def test_pods_are_counted_across_all_networks() -> None:
    reachability, _ = reachability_and_clock()
    reachability.update("one", pods=3, reached=0)
    result = reachability.update("two", pods=3, reached=1)
    assert (result.pods, result.networks, result.unreached_since) == (6, 2, None)
    assert (result.pod, result.machine) == ("op-1", "m9")


def test_unreached_since_is_set_only_while_no_pod_of_any_network_is_reached() -> None:
    reachability, clock = reachability_and_clock()
    assert reachability.update("one", pods=3, reached=3).unreached_since is None
    clock.now = at(5)
    assert reachability.update("two", pods=3, reached=0).unreached_since is None, "the other is"
    clock.now = at(10)
    assert reachability.update("one", pods=3, reached=0).unreached_since == at(10)
    clock.now = at(15)
    assert reachability.update("two", pods=3, reached=0).unreached_since == at(10)
    assert reachability.update("one", pods=3, reached=1).unreached_since is None


def test_network_without_recent_updates_is_not_counted() -> None:
    reachability, clock = reachability_and_clock()
    reachability.update("gone", pods=3, reached=3)
    clock.now = at(0) + REMEMBERED + timedelta(seconds=1)
    result = reachability.update("one", pods=2, reached=0)
    assert (result.pods, result.networks, result.unreached_since) == (2, 1, clock.now)


def test_networks_without_pods_do_not_count() -> None:
    reachability, _ = reachability_and_clock()
    result = reachability.update("one", pods=0, reached=0)
    assert (result.pods, result.networks, result.unreached_since) == (0, 0, None)


def test_idle_network_is_counted_and_expires_only_after_it_stops_being_idle() -> None:
    reachability, clock = reachability_and_clock()
    reachability.update("steady", pods=3, reached=3)
    with reachability.while_idle("steady"):
        clock.now += 5 * REMEMBERED
        assert reachability.update("one", pods=2, reached=0).unreached_since is None, "the operator is not cut off"
    clock.now += timedelta(seconds=1)
    assert reachability.update("one", pods=2, reached=0).networks == 2
    clock.now += REMEMBERED
    assert reachability.update("one", pods=2, reached=0).networks == 1

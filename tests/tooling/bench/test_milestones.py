from typing import Any

from e2e.bench.milestones import Milestone, PodRoles, address, all_gone, pod_milestones
from e2e.bench.recorder import WatchEvent

RUNS: dict[str, Any] = {"running": {"startedAt": "2026-01-01T00:00:00Z"}}
ENDED: dict[str, Any] = {"terminated": {"exitCode": 137}}
ROLES = PodRoles(killed=frozenset({"a", "b"}), old=frozenset({"a", "b", "c"}), winner="c2")


def pod(
    at: float, name: str, state: dict[str, Any] | None = None, *, role: str = "node", gone: bool = False
) -> WatchEvent:
    statuses = [{"name": "ccf", "state": state}] if state is not None else []
    return WatchEvent(
        at,
        "pods",
        gone,
        {
            "metadata": {"name": name, "labels": {"ccf.dev/role": role}},
            "status": {"podIP": f"10.0.0.{len(name)}", "containerStatuses": statuses},
        },
    )


def candidate(at: float, name: str, state: dict[str, Any] | None = None, *, gone: bool = False) -> WatchEvent:
    return pod(at, name, state, role="candidate", gone=gone)


def test_loss_is_proven_when_the_last_killed_pod_terminates() -> None:
    events = [pod(1, "a", RUNS), pod(2, "a", ENDED), pod(3, "c", ENDED)]
    assert Milestone.PROOF not in pod_milestones(events, ROLES)
    assert pod_milestones([*events, pod(4, "b", ENDED)], ROLES)[Milestone.PROOF] == 4


def test_volumes_are_fenced_when_all_old_pods_have_terminated_or_disappeared() -> None:
    events = [pod(1, "a", ENDED), pod(2, "b", ENDED), pod(3, "b", gone=True), pod(5, "c", RUNS, gone=True)]
    assert pod_milestones(events, ROLES)[Milestone.FENCED] == 5


def test_candidate_milestones_use_the_first_event_of_each_pod() -> None:
    events = [candidate(1, "a2"), candidate(2, "b2"), candidate(3, "a2", RUNS), candidate(4, "c2"), pod(9, "j")]
    found = pod_milestones(events, ROLES)
    assert (found[Milestone.FIRST_CANDIDATE], found[Milestone.CANDIDATES]) == (1, 4)


def test_losers_are_gone_when_all_candidates_except_the_winner_have_terminated() -> None:
    events = [candidate(1, name, RUNS) for name in ("a2", "b2", "c2")]
    assert Milestone.LOSERS_GONE not in pod_milestones([*events, candidate(2, "a2", ENDED)], ROLES)
    ended = [candidate(2, "a2", ENDED), candidate(3, "b2", gone=True)]
    assert pod_milestones([*events, *ended], ROLES)[Milestone.LOSERS_GONE] == 3


def test_relabelled_winner_still_counts_as_a_candidate() -> None:
    events = [candidate(1, "c2"), candidate(2, "a2"), pod(3, "c2", role="winner"), candidate(4, "a2", ENDED)]
    found = pod_milestones(events, ROLES)
    assert (found[Milestone.CANDIDATES], found[Milestone.LOSERS_GONE]) == (2, 4)


def test_terminated_pod_counts_as_gone_only_after_its_deletion() -> None:
    assert all_gone([pod(1, "a", ENDED)], ["a"]) is None
    assert all_gone([pod(1, "a", ENDED), pod(2, "a", gone=True)], ["a"]) is True


def test_a_pod_has_an_address_while_its_process_runs() -> None:
    assert address([pod(1, "a", {"waiting": {}})], "a") is None
    assert address([pod(1, "a", RUNS), pod(2, "bb", ENDED)], "a") == "10.0.0.1"

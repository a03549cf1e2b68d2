"""Random histories of a network. The invariants always hold, and a recoverable network recovers.

CCF_HISTORIES sets the number of histories of each kind. They are the same in each run unless CCF_SOAK is set, as in
`make soak`.
"""

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from ccf_operator.api.spec import SnapshotBefore
from ccf_operator.api.status import Phase
from ccf_operator.domain.effects import CompareLedger
from histories.search import SEARCH
from histories.service.events import (
    EVENT_HANDLERS,
    HARMLESS,
    IN_USE_DELETIONS,
    LOSSY,
    STATUS_EDITS,
    STATUS_FAULTS,
    WITHOUT_DECISIONS,
    Event,
    apply_events,
    event_sequence,
    events,
)
from histories.service.platform_events import PLATFORM
from model.checks.invariants import has_node_or_ledger
from model.history import History
from model.steps.scenarios import assert_healthy_without_loss, opened

pytestmark = pytest.mark.filterwarnings("error::RuntimeWarning")

_LAST_PVC_GOES = ("delete claim", ("reject", 0, 2), "torn pass", "take finalizer", "pass")
"""The PVC of a one-node network disappears with its pod. The PersistentVolume is retained."""


@SEARCH
@example(sequence=event_sequence("torn pass", "write", "pass", "freeze", *["pass"] * 4, ("reject", 0, 6)), nodes=1)
@example(sequence=event_sequence(*["pass"] * 8, ("fill", 0, 1), "pass", "pass", "torn pass"), nodes=3)
@given(sequence=events(*HARMLESS), nodes=st.sampled_from([1, 2, 3, 3, 3, 4]))
def test_network_recovers_from_harmless_faults_without_data_loss(sequence: list[Event], nodes: int) -> None:
    history = opened(nodes)
    history.ccf.always_reports_state = nodes % 2 == 0  # Some histories run on a release before 7.0.11.
    _check_that_it_recovers(history, sequence)


@pytest.mark.parametrize("said", range(4), ids=["tainted", "deleted", "tainted, pods linger", "deleted, pods linger"])
@pytest.mark.parametrize("back", range(3), ids=["still given up", "taken back", "with its kubelet"])
def test_network_recovers_when_a_candidate_declared_lost_returns_while_awaiting_members(said: int, back: int) -> None:
    history = opened(2)
    apply_events(history, event_sequence("pass", "pass", "kill", "nodes", "pass", "pass", "pass"))
    apply_events(history, event_sequence(("believed gone", 1, said), ("pass", 1, 0)))
    assert history.status.phase is Phase.AWAITING_MEMBERS
    _check_that_it_recovers(history, event_sequence(("came back", 0, back), ("pass", 1, 0), ("pass", 1, 0)))


@SEARCH
@example(
    sequence=event_sequence(
        ("believed gone", 7, 2),
        *["pass"] * 20,
        ("power", 1, 0),
        ("refuse", 1, 1),
        *("crashing image", "pass", "power"),
        ("time", 0, 2),
    ),
    driver_works=False,
)
@given(sequence=events(*HARMLESS), driver_works=st.booleans())
def test_network_recovers_with_volume_snapshots_enabled(sequence: list[Event], driver_works: bool) -> None:
    history = opened(3)
    history.snapshots_become_ready, history.ccf.always_reports_state = driver_works, True
    policy = "Required" if driver_works else "BestEffort"
    before = SnapshotBefore.model_validate({"policy": policy, "deadline": "10s"})
    recovery = history.spec.recovery.model_copy(update={"snapshot_before": before})
    history.spec = history.spec.model_copy(update={"recovery": recovery})
    _check_that_it_recovers(history, sequence)


@SEARCH
@given(sequence=events(*HARMLESS), refused=st.booleans())
def test_network_recovers_whether_comparers_run_or_are_refused(sequence: list[Event], refused: bool) -> None:
    history = opened(3)
    history.cluster.has_long_ledgers, history.refused = True, frozenset({CompareLedger} if refused else ())
    _check_that_it_recovers(history, sequence)


def _check_that_it_recovers(history: History, sequence: list[Event]) -> None:
    apply_events(history, sequence)
    history.run_to_completion()
    if history.needs_approval():
        history.run_to_completion(decides=True)
    assert_healthy_without_loss(history)


@SEARCH
@example(sequence=event_sequence("stuck", ("nodes", 0, 2), "reject", "pass", "pass"), nodes=1)
@example(
    sequence=event_sequence(
        "pass", "power", ("edited status", 0, 2), "lose claim", ("reject", 0, 2), ("delete object", 0, 1)
    ),
    nodes=1,
)
@example(
    sequence=event_sequence(
        "pass", "power", ("edited status", 0, 2), "delete claim", "reject", "delete object", "take finalizer"
    ),
    nodes=1,
)
@example(sequence=event_sequence("stuck", ("nodes", 0, 2), "pass", ("reject", 1, 0), "torn pass"), nodes=1)
@given(sequence=events(*WITHOUT_DECISIONS), nodes=st.sampled_from([1, 3, 3]))
def test_network_recovers_or_blocks_with_a_next_step_when_data_may_be_lost(sequence: list[Event], nodes: int) -> None:
    history = opened(nodes)
    apply_events(history, sequence)
    history.run_to_completion()
    waits = history.status.phase is Phase.BLOCKED or _lost_termination_proof(history, sequence)
    if waits:
        powered_off = any(event.kind in ("power", "torn pass", "believed gone", "reject", *LOSSY) for event in sequence)
        assert powered_off, (history.status.reason, history.status.message)
        assert history.status.next_step
    else:
        assert history.is_healthy(), (history.status.phase, history.status.reason, history.status.message)
        history.check_nothing_is_lost()
    history.check_is_settled()


@SEARCH
@example(
    sequence=event_sequence(
        "delete", "pass", "torn pass", "freeze", "freeze", ("edited status", 0, 4), ("lose claim", 1, 0)
    ),
    nodes=3,
)
@example(
    sequence=event_sequence(*["pass"] * 4, "torn pass", "delete claim", *["pass"] * 5, ("old status", 14, 0)),
    nodes=1,
)
@example(sequence=event_sequence("pass", "kill", ("old status", 1, 0), "lose claim"), nodes=1)
@example(
    sequence=event_sequence(
        "edited status",
        ("passes", 0, 5),
        ("old status", 1, 5),
        ("power cut", 0, 7),
        *("kill", "delete", "conflicts"),
        ("reject", 0, 4),
        "take finalizer",
    ),
    nodes=3,
)
@example(sequence=event_sequence(*["pass"] * 6, ("edited status", 0, 2), *_LAST_PVC_GOES), nodes=1)
@example(sequence=event_sequence(*["pass"] * 6, ("old status", 1, 0), *_LAST_PVC_GOES), nodes=1)
@example(sequence=event_sequence(*["pass"] * 6, ("edited status", 0, 2), "delete claim"), nodes=1)
@example(
    sequence=event_sequence(*["pass"] * 6, ("old status", 1, 0), ("edited status", 0, 1), *_LAST_PVC_GOES), nodes=1
)
@example(
    sequence=event_sequence(
        *[("reject", 20, 3), ("passes", 19, 5), ("relabel", 28, 2), ("lie", 9, 4), ("take finalizer", 12, 2)],
        *[("relabel", 24, 4), ("decide late", 3, 5), ("replace", 28, 2), ("drain", 30, 6), ("start", 16, 0)],
        *[("pause", 15, 0), ("late vote", 29, 4), ("delete claim", 18, 4), ("trust", 1, 5), ("shares", 12, 6)],
        *[("lag", 16, 2), ("relabel", 29, 3), ("replace", 31, 3), ("replace", 19, 5), ("abort", 2, 1)],
        *[("power", 1, 5), ("image", 0, 7), ("lag", 0, 3), ("edited status", 2, 2), ("pause", 24, 7)],
        *[("accept", 12, 3), ("late answers", 5, 6), ("cut", 13, 0), ("pause", 17, 1), ("freeze", 23, 2)],
    ),
    nodes=1,
)
@given(sequence=events(*EVENT_HANDLERS), nodes=st.sampled_from([1, 3, 3]))
def test_administrator_decisions_lose_only_the_reported_data(sequence: list[Event], nodes: int) -> None:
    history = opened(nodes)
    service = history.status.service.public_key
    apply_events(history, sequence)
    history.run_to_completion(decides=True)
    nothing_is_left = not history.cluster.claims and bool(history.status.next_step)
    if any(
        event.kind in ("lose claim", *IN_USE_DELETIONS) for event in sequence
    ):  # The advice to start again is correct only if no ledger remains.
        nothing_is_left |= not has_node_or_ledger(history, str(service))
    if history.status.reason not in ("NothingRecovered", "StartFailed", "LostBeforeOpen") and not nothing_is_left:
        assert history.is_healthy(), (history.status.phase, history.status.reason, history.status.message)
        history.check_nothing_is_lost()
    history.check_is_settled()


@SEARCH
@given(sequence=events(*STATUS_EDITS, *PLATFORM, "pass", "passes", "write", "kill", "accept", "shares", "time"))
def test_old_or_edited_status_ends_without_data_loss_or_with_a_next_step(sequence: list[Event]) -> None:
    history = opened(3)
    apply_events(history, sequence)
    history.run_to_completion(decides=True)
    if history.status.phase is Phase.RUNNING:
        history.check_nothing_is_lost()
    else:
        assert history.status.next_step, (history.status.phase, history.status.reason, history.status.message)


@pytest.mark.parametrize("unseen", [1, 2])
def test_status_advises_deleting_a_joiner_without_a_target_when_other_nodes_may_have_run_unseen(unseen: int) -> None:
    history = opened(1)
    rejected = [("reject", 1, 0)] * unseen
    apply_events(history, event_sequence(*["stuck"] * unseen, ("nodes", 0, 1 + unseen), "pass", *rejected, "torn pass"))
    history.settle()
    history.pass_time(130)
    history.settle()
    assert history.status.required_action is not None
    assert history.status.required_action.command.endswith(f" delete pod bank-0f1e2-{1 + unseen}")
    history.run_to_completion(decides=True)
    assert_healthy_without_loss(history)


HOLDING = tuple(kind for kind in PLATFORM if kind != "take finalizer")
"""The platform events that leave the operator a reconcile in which to keep a pod that protects a PVC."""


@SEARCH
@given(
    sequence=events(
        *IN_USE_DELETIONS, *HOLDING, "pass", "passes", "write", "kill", "accept", "shares", "time", "decide"
    )
)
def test_deleting_pvcs_in_use_destroys_no_ledger(sequence: list[Event]) -> None:
    history = opened(3)
    apply_events(history, sequence)
    history.run_to_completion(decides=True)
    assert history.cluster.destroyed == []
    if history.status.phase is Phase.RUNNING:
        history.check_nothing_is_lost()
    else:
        assert history.status.next_step, (history.status.phase, history.status.reason, history.status.message)


@pytest.mark.parametrize(
    ("nodes", "sequence"),
    [
        (
            1,
            [
                ("torn pass", 0, 0),
                ("torn pass", 0, 0),
                ("edited status", 0, 2),
                ("edited status", 0, 3),
                ("passes", 0, 5),
            ],
        ),
        (1, [("believed gone", 17, 0), ("edited status", 0, 3), ("edited status", 0, 2), ("pass", 0, 0)]),
        (3, [("believed gone", 1, 0), ("edited status", 0, 4), ("pass", 0, 0)]),
        (1, [("torn pass", 0, 0), ("pass", 0, 0), ("pass", 0, 0), ("edited status", 0, 4)]),
        (1, [("torn pass", 0, 0), ("edited status", 0, 7)]),
        (1, [("delete", 0, 0), ("pass", 0, 0), ("lose claim", 0, 0), ("old status", 4, 0), ("edited status", 0, 0)]),
        (
            3,
            [
                ("delete", 0, 0),
                ("pass", 0, 0),
                ("pass", 0, 0),
                ("old status", 4, 0),
                ("torn pass", 0, 3),
                ("delete", 0, 0),
                ("passes", 0, 1),
                ("edited status", 0, 4),
            ],
        ),
        (3, [("stuck", 0, 4), ("kill", 0, 0), ("kill", 0, 0), ("passes", 0, 1), ("old status", 0, 0)]),
        (
            1,
            [
                ("kill", 0, 0),
                ("passes", 0, 7),
                ("kill", 0, 0),
                ("torn pass", 0, 0),
                ("pass", 0, 0),
                ("old status", 0, 0),
            ],
        ),
        (
            1,
            [
                ("nodes", 13, 6),
                ("stuck", 14, 1),
                ("pass", 10, 3),
                ("nodes", 20, 0),
                ("passes", 11, 2),
                ("torn pass", 0, 2),
            ],
        ),
        (
            1,
            [
                *[("pass", 0, 0)] * 5,
                ("delete claim", 0, 0),
                ("pass", 0, 0),
                ("pass", 0, 0),
                ("torn pass", 0, 0),
                ("pass", 0, 0),
                ("pass", 0, 0),
                ("old status", 3, 0),
            ],
        ),
        (3, [("reject", 0, 0), *[("image", 0, 0)] * 9, ("passes", 0, 2), ("reject", 14, 3)]),
        (3, [*[("pass", 0, 0)] * 9, ("believed gone", 3, 0), ("reject", 0, 6), ("pass", 1, 0)]),
        (3, [*[("pass", 0, 0)] * 8, ("believed gone", 3, 2), ("reject", 0, 6), ("drain", 0, 0), ("pass", 1, 0)]),
        (
            3,
            [
                ("power cut", 5, 1),
                ("delete", 27, 2),
                ("torn pass", 24, 0),
                ("pass", 10, 5),
                ("rot", 30, 4),
                ("stuck", 22, 4),
                ("passes", 21, 2),
            ],
        ),
        (3, [*[("pass", 0, 0)] * 10, ("edited status", 0, 4), ("reject", 0, 0)]),
        (3, [("edited status", 0, 4), ("reject", 0, 0), ("relabel", 0, 0)]),
        (1, [*[("pass", 0, 0)] * 10, ("torn pass", 0, 0), ("old part", 18, 2)]),
        (3, [*[("pass", 0, 0)] * 9, ("kill", 0, 0), ("edited status", 0, 4), ("reject", 0, 6)]),
        (
            3,
            [
                *[("pass", 0, 0)] * 7,
                ("torn pass", 0, 0),
                ("kill", 0, 0),
                ("believed gone", 4, 2),
                ("reject", 0, 2),
                ("pass", 1, 0),
            ],
        ),
        (3, [("drain", 0, 0), ("passes", 0, 6), ("lose status", 0, 0), ("nodes", 0, 0)]),
        (
            3,
            [
                ("reject", 1, 0),
                ("pass", 0, 0),
                ("kill", 0, 0),
                *[("pass", 0, 0)] * 3,
                ("cordon", 0, 5),
                ("pass", 0, 0),
                ("delete claim", 0, 0),
                ("accept", 0, 0),
                ("shares", 0, 0),
                ("kill", 0, 0),
            ],
        ),
        (
            3,
            [
                ("kill", 28, 0),
                ("drain", 0, 0),
                ("passes", 0, 4),
                ("lose claim", 0, 0),
                ("cordon", 0, 4),
                ("pass", 0, 0),
                ("pass", 0, 0),
                ("old status", 0, 0),
            ],
        ),
    ],
    ids=[
        "an attempt of no service",
        "a pod of no record on a machine said to be gone",
        "a node of no record on such a machine",
        "an attempt without its nodes",
        "no configuration",
        "a volume without a first node",
        "too few members",
        "a pod whose end nobody reports",
        "a winner whose end was not seen",
        "nodes to be ended that may have run unseen",
        "a claim made anew for a volume of which an old status knows nothing",
        "an evicted joiner whose end nobody reports",
        "a start by a person beside a pod that is deleted and does not go",
        "a member that was told to stop, and whose end nobody reports",
        "joiners of a winner that may have run unseen",
        "a node of no record that its kubelet has rejected, and that runs",
        "such a node without its labels",
        "a node that ends while its id is on no record",
        "a node of no record whose end its kubelet never reports",
        "an attempt whose loss is in doubt before its volumes are fenced",
        "fewer nodes are wanted, and one that has ended is of no record",
        "a service that was opened unseen, on a volume that cannot be read",
        "a loser whose pod is gone, and of which no machine is known",
    ],
)
def test_regression_history_ends_healthy_or_with_a_next_step(nodes: int, sequence: list[tuple[str, int, int]]) -> None:
    history = opened(nodes)
    apply_events(history, [Event(*it) for it in sequence])
    history.run_to_completion(decides=True)
    if history.cluster.claims:
        assert history.is_healthy(), (history.status.phase, history.status.reason, history.status.message)
        history.check_nothing_is_lost()
    assert history.is_healthy() or history.status.next_step
    history.check_is_settled()


@SEARCH
@example(
    sequence=event_sequence(
        *["reject"] * 2, ("reject", 0, 3), *["reject"] * 5, "conflicts", "pass", "pass", ("reject", 0, 7)
    ),
    nodes=3,
)
@example(
    sequence=event_sequence(
        *["reject"] * 4,
        "delete object",
        ("cordon", 0, 1),
        "conflicts",
        "pass",
        "delete object",
        ("refuse all", 0, 1),
        "pass",
        ("time", 0, 3),
    ),
    nodes=1,
)
@example(sequence=event_sequence("crashing image", "pass"), nodes=1)
@example(sequence=event_sequence(("image", 1, 1), "pass", "reject", "reject"), nodes=1)
@given(
    sequence=events(*PLATFORM, "pass", "passes", "write", "kill", "accept", "shares", "time", "trust", "cut", "late"),
    nodes=st.sampled_from([1, 3, 3]),
)
def test_network_recovers_from_platform_faults_without_data_loss(sequence: list[Event], nodes: int) -> None:
    history = opened(nodes)
    apply_events(history, sequence)
    history.run_to_completion()
    if history.needs_approval():
        history.run_to_completion(decides=True)
    assert_healthy_without_loss(history)


def _lost_termination_proof(history: History, sequence: list[Event]) -> bool:
    """Return whether proof of termination was lost with the status, so that the recovery needs a manual start."""
    return history.status.reason == "QuorumSuspected" and any(event.kind in STATUS_FAULTS for event in sequence)

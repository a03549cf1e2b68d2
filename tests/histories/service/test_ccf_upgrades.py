"""From CCF 7.0.25, nodes ignore the snapshots of CCF 6. An upgrade passes through 7.0.24, and a recovery need not."""

from unittest.mock import patch

import pytest
from hypothesis import given
from hypothesis import strategies as st

from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.spec import AccessMode, RecoveryMode
from histories.search import SEARCH
from histories.service.events import Event, apply_events, events
from histories.service.load_events import LOAD
from histories.service.replacements import serves_for
from model import upgrade_history
from model.kubernetes_model import Violation
from model.releases import BRIDGE, NEWEST, RELEASES, SIX
from model.steps.scenarios import assert_healthy_without_loss, assert_writes_commit, kill, names
from model.upgrade_history import UpgradeHistory, has_json_receipt, running


def upgrade(history: UpgradeHistory, image: str) -> None:
    """Roll out an image, and check that a client's write commits before each reconcile."""
    history.correct_image(image)
    for _ in range(80):
        assert_writes_commit(history)
        history.reconcile()
        history.pass_time(20)
        if history.versions() == {RELEASES[image]} and history.is_healthy():
            return
    raise AssertionError(history.status.message)


def receipts_at_startup(history: UpgradeHistory) -> set[str | None]:
    """Return the formats of the receipts in the snapshots that the running nodes started from."""

    def receipt(node) -> str | None:
        if not node.startup_seqno:
            return None
        return "JSON" if has_json_receipt(node.log, node.startup_seqno) else "COSE"

    return {receipt(pod.process) for pod in history.processes()}


def assert_recovers_with(history: UpgradeHistory, image: str, *, decides: bool = False) -> None:
    history.run_to_completion(decides=decides)
    assert_healthy_without_loss(history)
    assert (history.versions(), history.status.service.recovery_count) == ({RELEASES[image]}, 1)


@pytest.mark.parametrize("has_future_proposals", [False, True])
def test_network_upgrades_in_two_steps_and_then_recovers_from_a_majority_crash(has_future_proposals):
    history = running(SIX)
    apply_events(history, [Event("future proposals", 0, 7)] * has_future_proposals)
    upgrade(history, BRIDGE)
    assert receipts_at_startup(history) <= {"JSON", "COSE"}
    upgrade(history, NEWEST)
    assert receipts_at_startup(history) == {"COSE"}
    assert history.status.recoveries == 0
    kill(history, *names(history)[:2])
    assert_recovers_with(history, NEWEST)
    assert receipts_at_startup(history) == {"COSE"}


def test_direct_upgrade_is_refused_and_the_advised_image_works():
    history = running(SIX)
    before = set(history.ccf.processes)
    history.correct_image(NEWEST)
    serves_for(history, minutes=5)
    assert set(history.ccf.processes) == before
    assert history.requires_action(ActionKind.FIX_INPUTS)
    assert f"CCF {RELEASES[BRIDGE]}" in history.status.next_step
    upgrade(history, BRIDGE)


def test_ledger_of_ccf_6_is_recovered_by_the_newest_release():
    """A recovery prefers the previous image, so that one can no longer be pulled."""
    history = running(SIX)
    history.cluster.spoiled[SIX] = "gone"
    kill(history, *names(history)[:2])
    history.correct_image(NEWEST)
    assert_recovers_with(history, NEWEST)
    assert receipts_at_startup(history) == {None}


def waiting_without_scrubs() -> UpgradeHistory:
    """Return a network of CCF 6 whose rollout waits for a snapshot that the operator cannot find."""
    history = UpgradeHistory(SIX, storage={"accessMode": AccessMode.READ_WRITE_ONCE_POD})
    history.settle()
    history.open()
    history.settle()
    history.correct_image(BRIDGE)
    serves_for(history, minutes=1)
    return history


def test_status_warns_that_a_recovery_alone_keeps_the_previous_image():
    history = waiting_without_scrubs()
    assert "A recovery alone would keep the previous image" in history.status.next_step
    history.start_recovery()
    history.settle()
    assert history.status.attempt.winner is not None
    assert {record.image for record in history.status.live_nodes()} == {SIX}


def test_network_without_scrubs_upgrades_if_the_image_is_set_after_its_nodes_have_stopped():
    """These are the steps of "Upgrade without snapshots" in upgrade-ccf.md."""
    history = waiting_without_scrubs()
    history.correct_image(SIX)
    recovery = history.spec.recovery.model_copy(update={"mode": RecoveryMode.DISABLED})
    history.spec = history.spec.model_copy(update={"recovery": recovery})
    history.settle()
    for name in names(history):
        history.delete_by_hand(name)
    history.settle()
    assert history.status.quorum.verdict is Verdict.LOST
    history.correct_image(NEWEST)
    history.settle()
    history.start_recovery()
    assert_recovers_with(history, NEWEST)


def test_restored_volumes_of_ccf_6_are_recovered_by_the_newest_release():
    """No status records which versions wrote the ledger, as after the restore of a backup."""
    history = running(SIX)
    history.delete_and_apply()
    history.cluster.identity = None
    history.correct_image(NEWEST)
    assert_recovers_with(history, NEWEST, decides=True)
    assert receipts_at_startup(history) == {None}


def test_joiner_that_is_given_a_snapshot_of_ccf_6_ignores_it_and_is_refused():
    """This checks the model. The operator neither waits for a new snapshot nor withholds the old one."""
    history = running(SIX)
    with patch.object(history.ccf, "create_snapshot"):
        upgrade(history, BRIDGE)
        assert receipts_at_startup(history) == {"JSON"}
        with (
            patch("ccf_operator.ccf.versions.upgrades.needs_cose_snapshots", return_value=False),
            patch.object(upgrade_history, "needs_cose_snapshots", return_value=False),
            pytest.raises(Violation, match="StartupSeqnoIsOld"),
        ):
            upgrade(history, NEWEST)


_FAULTS = ("pass", "passes", "write", "kill", "delete", "freeze", "slow", "time", "accept", "shares", *LOAD)


@SEARCH
@given(
    stages=st.lists(
        st.tuples(st.sampled_from([BRIDGE, BRIDGE, NEWEST]), events(*_FAULTS, least=4, most=20), st.booleans()),
        min_size=1,
        max_size=3,
    )
)
def test_network_reaches_the_newest_release_despite_faults_and_hasty_steps(stages):
    history = running(SIX)
    for image, sequence, creates_snapshot in stages:
        history.correct_image(max(image, history.spec.image))
        apply_events(history, sequence)
        if creates_snapshot:
            history.create_snapshot()
    for _ in range(3):
        history.run_to_completion(rounds=12)
        if history.is_healthy() and history.versions() == {RELEASES[NEWEST]}:
            break
        is_bridge_advised = f"CCF {RELEASES[BRIDGE]}" in history.status.next_step
        history.correct_image(BRIDGE if is_bridge_advised else NEWEST)
    assert_healthy_without_loss(history)
    assert history.versions() == {RELEASES[NEWEST]}

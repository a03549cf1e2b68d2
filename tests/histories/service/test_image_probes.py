"""Networks whose spec does not set the CCF version of the image."""

from itertools import count

from ccf_operator.api.reasons import Reason
from ccf_operator.api.status import CCFStatus, Phase
from model.history import History
from model.kubernetes_model import IMAGES
from model.steps.scenarios import (
    assert_healthy_without_loss,
    heal_and_assert_healthy,
    kill,
    opened,
    reconcile_until,
)


def open_and_check(history: History) -> None:
    """Open the network. Check that its nodes use the image's CCF version and that no probe pod remains."""
    history.settle()
    history.open()
    history.run_to_completion()
    assert_healthy_without_loss(history)
    assert {record.image_version for record in history.status.nodes} == {"7.0.34"}
    assert history.status.ccf == CCFStatus(version="7.0.34")
    assert [(one.image, one.version) for one in history.status.images] == [("ccf:7", "7.0.34")]


def test_image_is_probed_once_before_the_first_node() -> None:
    history = History(ccfVersion=None)
    history.reconcile()
    assert (history.status.reason, history.status.nodes) == (Reason.PROBING_IMAGE, [])
    open_and_check(history)
    assert history.cluster.probes.made == 1


def test_image_pull_failure_is_reported_until_the_image_is_corrected() -> None:
    history = History(ccfVersion=None, image="mistyped")
    history.settle()
    assert (history.status.phase, history.status.reason) == (Phase.CREATING, Reason.PROBING_IMAGE)
    assert "mistyped" in history.status.next_step
    history.pass_time(700)
    history.reconcile()
    assert (history.status.phase, history.status.reason) == (Phase.BLOCKED, Reason.IMAGE_REFUSED)
    assert history.status.nodes == []
    history.correct_image()
    open_and_check(history)


def test_deleted_probe_pod_is_recreated() -> None:
    history = History(ccfVersion=None)
    for _ in range(3):
        history.reconcile()
        history.cluster.probes.pods.clear()
    open_and_check(history)


def test_network_is_created_after_an_operator_crash_at_any_effect() -> None:
    for number in count():
        history = History(ccfVersion=None)
        history.crashes_after, history.delays_pending_effects = number, number % 2 == 1
        open_and_check(history)
        if history.crashes_after is not None:
            break
    assert number > 10, "so many effects have an end of the operator after them"


def test_network_from_an_operator_without_image_probes_recovers_without_a_probe() -> None:
    history = opened()
    history.spec = history.spec.model_copy(update={"ccf_version": None})
    for record in history.status.nodes:
        record.image_version = None
    kill(history)
    heal_and_assert_healthy(history)
    assert history.status.recoveries == 1
    assert history.cluster.probes.made == 0


def test_recovery_probes_a_new_image_before_using_it_when_the_previous_image_is_gone() -> None:
    history = opened()
    history.cluster.spoiled[IMAGES[0]] = "gone"
    history.cluster.probes.answers[IMAGES[1]] = "CCF host: ccf-7.0.35"
    history.spec = history.spec.model_copy(update={"ccf_version": None, "image": "ccf:next"})
    kill(history)
    reconcile_until(history, lambda: history.status.fallback is not None and not history.status.fallback.is_used, 600)
    assert all(record.image == IMAGES[0] for record in history.status.nodes)
    assert "ccf:next" in history.status.message
    history.correct_image(IMAGES[1])
    heal_and_assert_healthy(history)
    assert {record.image for record in history.status.nodes} == {IMAGES[1]}

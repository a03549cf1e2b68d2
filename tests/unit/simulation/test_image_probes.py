"""Networks whose spec does not say which version of CCF the image holds."""

from __future__ import annotations

from itertools import count

from ccf_operator.api.reasons import Reason
from ccf_operator.api.status import CCFStatus, Phase
from unit.simulation.history import History
from unit.simulation.kubernetes_model import IMAGES
from unit.simulation.scenarios import check_whole, ends_whole, kill, opened, reconcile_until


def open_and_check(history: History) -> None:
    """The network opens, its nodes are made for the version in the image, and nothing is left of the question."""
    history.settle()
    history.open()
    history.see_to_the_end()
    check_whole(history)
    assert {record.image_version for record in history.status.nodes} == {"7.0.0-dev5"}
    assert history.status.ccf == CCFStatus(version="7.0.0-dev5")
    assert [(one.image, one.version) for one in history.status.images] == [("ccf:7", "7.0.0-dev5")]


def test_an_image_is_asked_once_before_the_first_node() -> None:
    history = History(ccfVersion=None)
    history.reconcile()
    assert (history.status.reason, history.status.nodes) == (Reason.PROBING_IMAGE, [])
    open_and_check(history)
    assert history.cluster.probes.made == 1


def test_an_image_that_cannot_be_pulled_is_named_until_it_is_corrected() -> None:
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


def test_a_probe_that_somebody_deletes_is_made_again() -> None:
    history = History(ccfVersion=None)
    for _ in range(3):
        history.reconcile()
        history.cluster.probes.pods.clear()
    open_and_check(history)


def test_the_operator_dies_after_each_effect_of_a_creation() -> None:
    for number in count():
        history = History(ccfVersion=None)
        history.dies_after, history.leaves_late = number, number % 2 == 1
        open_and_check(history)
        if history.dies_after is not None:
            break
    assert number > 10, "so many effects have an end of the operator after them"


def test_a_network_of_an_operator_that_asked_no_image_recovers_without_a_question() -> None:
    history = opened()
    history.spec = history.spec.model_copy(update={"ccf_version": None})
    for record in history.status.nodes:
        record.image_version = None
    kill(history)
    ends_whole(history)
    assert history.status.recoveries == 1
    assert history.cluster.probes.made == 0


def test_a_recovery_with_an_image_that_nobody_has_run_asks_it_first_where_the_one_of_before_is_gone() -> None:
    history = opened()
    history.cluster.spoiled[IMAGES[0]] = "gone"
    history.cluster.probes.answers[IMAGES[1]] = "CCF host: ccf-7.0.1"
    history.spec = history.spec.model_copy(update={"ccf_version": None, "image": "ccf:next"})
    kill(history)
    reconcile_until(history, lambda: history.status.fallback is not None and not history.status.fallback.is_used, 600)
    assert all(record.image == IMAGES[0] for record in history.status.nodes)
    assert "ccf:next" in history.status.message
    history.correct_image(IMAGES[1])
    ends_whole(history)
    assert {record.image for record in history.status.nodes} == {IMAGES[1]}

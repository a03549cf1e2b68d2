"""Tests which pods get the label that the Service for members selects."""

from dataclasses import replace

import pytest

from ccf_operator.api.attempt_status import AttemptPhase
from ccf_operator.api.node_status import Backfill, StopReason
from ccf_operator.api.reasons import Reason
from ccf_operator.api.service_status import QuorumStatus, Verdict
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.domain.governance.endpoint import governance_label_changes, service_for_members
from ccf_operator.model import labels
from support.domain import given
from support.domain.given import NEW, OLD, START


def recovering(phase=AttemptPhase.AWAITING_MEMBERS, **fields):
    return given.attempt(phase=phase, winner=given.chosen_node("w"), **fields)


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({}, OLD),
        ({"service": given.service(opened_at=None)}, OLD),
        ({"service": given.service(opened_at=None), "opening_hold": Reason.CHECKING_NODES}, None),
        ({"quorum": QuorumStatus(verdict=Verdict.SUSPECTED)}, OLD),
        ({"quorum": QuorumStatus(verdict=Verdict.LOST)}, None),
        ({"attempt": given.attempt()}, None),
        ({"attempt": recovering(AttemptPhase.JOINING)}, None),
        ({"attempt": recovering(), "quorum": QuorumStatus(verdict=Verdict.LOST)}, NEW),
        ({"attempt": recovering(), "opening_hold": Reason.PLATFORM_MISMATCH}, None),
        ({"attempt": recovering(reason=Reason.LOSS_DOUBTED)}, None),
        ({"attempt": recovering(reason=Reason.TWO_SERVICES)}, None),
    ],
)
def test_members_are_routed_only_to_a_service_that_is_safe_to_govern(fields, expected) -> None:
    assert service_for_members(given.status(**fields)) == expected


def changes(labeled="", answers=None, deleting="", redirecting="", **fields):
    """Return the changes by pod, for the trusted nodes a, b and c, the pending node j and the foreign pod x."""
    nodes = [given.record(name, **{"joined_at": START, **fields.get(name, {})}) for name in "abcj"]
    pods = {
        name: given.pod(name, labels={labels.GOVERNANCE: "true"} if name in labeled else {}, deleting=name in deleting)
        for name in "abcjx"
    }
    for name in redirecting:
        pods[name] = replace(pods[name], labels={**pods[name].labels, labels.REDIRECTS: "true"})
    answers = {**given.quorum("a", "b", "c"), "j": given.pending("j")} if answers is None else answers
    status = given.status(*nodes, configuration=given.configuration("a", "b", "c"))
    return {one.pod: one.service for one in governance_label_changes(given.context(status, pods=pods, answers=answers))}


def test_only_trusted_nodes_that_have_caught_up_get_the_label() -> None:
    assert changes() == {"a": OLD, "b": OLD, "c": OLD}
    assert changes(c={"joined_at": None}) == {"a": OLD, "b": OLD}
    assert changes("abc") == {}


@pytest.mark.parametrize("other", "jx")
def test_a_pending_or_foreign_pod_loses_the_label_before_any_node_gets_it(other) -> None:
    assert changes(other) == {other: None}


def test_a_node_that_leaves_loses_the_label_without_delaying_the_others() -> None:
    expected = {"a": OLD, "b": OLD, "c": None}
    assert changes("c", c={"stop": StopReason.REPLACED}) == expected
    assert changes("c", c={"ended": given.terminated()}) == expected
    assert changes("c", deleting="c") == expected
    assert changes("c", given.quorum("a", "b", members="abc")) == expected


def test_labels_are_unchanged_while_node_responses_are_missing() -> None:
    assert changes("ab", {}) == {}
    awaited = {**given.quorum("a", "b", members="abc"), "c": NodeAnswers(awaited=True)}
    assert changes("abc", awaited) == changes("ab", awaited) == {}


def test_the_primary_is_selected_before_its_slower_answers_arrive() -> None:
    answers = given.quorum("a", "b", "c")
    assert "a" in changes("", {**answers, "a": replace(answers["a"], awaited=True, ready_app=None)})


def test_backups_that_redirect_are_selected_only_if_no_other_node_can_be() -> None:
    assert changes(redirecting="abc") == {"a": OLD}
    assert changes(redirecting="ab") == {"a": OLD, "c": OLD}
    assert changes(redirecting="abc", a={"backfill": Backfill.model_construct()}) == {"a": OLD}
    assert changes("b", redirecting="abc") == {"a": OLD, "b": None}
    assert changes("ac", {}, redirecting="ab") == {}
    assert changes(redirecting="abc", deleting="a") == {"b": OLD, "c": OLD}


def test_nodes_without_the_old_ledger_are_the_last_choice() -> None:
    partial = {"backfill": Backfill.model_construct()}
    assert changes(b=partial, c=partial) == {"a": OLD}
    assert changes(a=partial, b=partial, c=partial).keys() == {"a", "b", "c"}

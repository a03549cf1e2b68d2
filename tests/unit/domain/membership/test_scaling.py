from dataclasses import replace
from typing import Any

import pytest

from ccf_operator.api.node_status import Command, NodeRecord
from ccf_operator.api.service_status import HighWaterMark
from ccf_operator.ccf.node_responses import Ack, NodeAnswers
from ccf_operator.contract.stage_report import Outcome, Report, termination_message
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.effects import DeleteRetiredNode
from ccf_operator.domain.membership.reconfiguration import next_change
from ccf_operator.domain.membership.scaling import MembershipChanges, current_membership
from ccf_operator.domain.quorum.unheard_by_primary import UNHEARD_MS
from ccf_operator.domain.steps.scaling import ensure_nodes
from support.domain.given import (
    OLD,
    answers,
    at,
    config,
    configuration,
    context,
    ended_container,
    node_id,
    pending,
    pod,
    quorum,
    record,
    spec,
    status,
    terminated,
    view,
)

ABC = [record("a", command=Command.START), record("b"), record("c")]


def scale(
    of: list[NodeRecord], said: dict[str, NodeAnswers], *, nodes: int = 3, known: Any = None, **observed: Any
) -> tuple[Draft, MembershipChanges]:
    ctx = context(status(*of, configuration=known), answers=said, spec=spec(nodes=nodes), **observed)
    return ctx, ensure_nodes(ctx, view(ctx))


def planned(ctx: Draft) -> list[str]:
    return [r.name for r in ctx.status.nodes if r.name.startswith("bank-")]


def stops(ctx: Draft) -> dict[str, str]:
    return {r.name: r.stop for r in ctx.status.nodes if r.stop is not None}


def test_missing_nodes_are_planned_together() -> None:
    for nodes in (3, 9):
        mark = HighWaterMark(tx_id="2.20", service=OLD, seen_at=at(0))
        alone = status(record("a", command=Command.START, ccf_version="ccf-7.0.34"), high_water_mark=mark)
        ctx = context(alone, answers=quorum("a"), spec=spec(nodes=nodes))
        ensure_nodes(ctx, view(ctx))
        assert len(planned(ctx)) == nodes - 1


def test_without_a_primary_nothing_is_planned() -> None:
    ctx, asked = scale(ABC[:1], {"a": answers("a", configs=[config("a")])})
    assert not planned(ctx)
    assert asked == MembershipChanges()


def test_existing_joiners_count_toward_the_desired_size() -> None:
    ctx, _ = scale([ABC[0], record("j", join_target="a")], {**quorum("a"), "j": pending("j")})
    assert len(planned(ctx)) == 1


def test_members_are_asked_to_trust_a_replacement_and_remove_the_terminated_node() -> None:
    dead = [ABC[0], record("b", joined_at=at(0)), record("c", ended=terminated())]
    ctx, _ = scale(dead, quorum("a", "b", members="abc"), known=configuration("a", "b", "c"))
    assert len(planned(ctx)) == 1
    rows = {"a": "Trusted", "b": "Trusted", "c": "Trusted", "j": "Pending"}
    responses = quorum("a", "b", members="abc", rows=rows)
    responses["j"] = pending("j")
    ctx, asked = scale([*dead, record("j", join_target="a")], responses, known=configuration("a", "b", "c"))
    assert not planned(ctx)
    assert [r.name for r in asked.trust] == ["j"]
    assert asked.remove == (node_id("c"),)
    assert "c" not in stops(ctx), "its end is the members' to deal with"


@pytest.mark.parametrize(
    ("trusted", "tx_count", "from_snapshot", "silent", "expected"),
    [
        pytest.param("abc", 10, "", "", "d", id="both would copy a long ledger"),
        pytest.param("abc", 10_000, "", "", "d", id="or one of unknown size"),
        pytest.param("abc", 10, "e", "", "de", id="one starts from a snapshot"),
        pytest.param("abc", 10, "", "d", "e", id="the first is silent"),
        pytest.param("abcd", 10, "", "", "", id="the first is trusted, and has not caught up"),
        pytest.param("abcd", 10, "d", "", "e", id="from a snapshot"),
        pytest.param("abcd", 10, "", "d", "e", id="it has fallen silent"),
    ],
)
def test_members_are_asked_to_trust_one_joiner_at_a_time_if_the_ledger_is_long(
    trusted: str, tx_count: int, from_snapshot: str, silent: str, expected: str
) -> None:
    rows = {name: "Trusted" if name in trusted else "Pending" for name in "abcde"}
    responses = quorum("a", "b", "c", members=trusted, rows=rows) | {it: pending(it) for it in "de" if it not in silent}
    staged = ended_container(0, message=termination_message(Report(Outcome.STAGED, 0, snapshot=15)))
    ctx = context(
        status(*(record(it, joined_at=at(0)) for it in "abc"), *(record(it, join_target="a") for it in "de")),
        answers=responses,
        pods={it: pod(it, stage=staged) if it in from_snapshot else pod(it) for it in "abcde"},
        spec=spec(nodes=5, snapshots={"txCount": tx_count}),
    )
    asked, now = ensure_nodes(ctx, view(ctx)), current_membership(ctx, view(ctx))
    assert "".join(it.name for it in asked.trust) == expected
    assert now is not None
    alive = [node_id(it.name) for it in asked.waiting if it.name not in silent]
    assert next_change(now, alive, (), 5).trust == tuple(map(node_id, expected)), "the operator's member does the same"


@pytest.mark.parametrize(("heard_before_ms", "expected"), [(UNHEARD_MS - 1, []), (UNHEARD_MS, ["e"])])
def test_trusted_joiner_without_recent_acknowledgements_does_not_delay_other_joiners(
    heard_before_ms: int, expected: list[str]
) -> None:
    rows = {name: "Pending" if name == "e" else "Trusted" for name in "abcde"}
    responses = quorum("a", "b", "c", members="abcd", rows=rows) | {it: pending(it) for it in "de"}
    consensus = responses["a"].consensus
    assert consensus is not None
    acks = {**consensus.acks, node_id("d"): Ack(0, heard_before_ms)}
    responses["a"] = replace(responses["a"], consensus=replace(consensus, acks=acks))
    ctx = context(
        status(*(record(it, joined_at=at(0)) for it in "abc"), *(record(it, join_target="a") for it in "de")),
        answers=responses,
        spec=spec(nodes=5, snapshots={"txCount": 10}),
    )
    assert [it.name for it in ensure_nodes(ctx, view(ctx)).trust] == expected


def test_scale_down_removes_the_newest_node_first_and_never_the_primary() -> None:
    of = [ABC[0], record("b"), record("c", planned_at=ABC[0].planned_at.replace(year=2027))]
    ctx, asked = scale(of, quorum("a", "b", "c"), nodes=2)
    assert asked.remove == (node_id("c"),)
    assert not stops(ctx)
    _, asked = scale(of, quorum("c", "a", "b"), nodes=1)
    assert node_id("c") not in asked.remove
    assert len(asked.remove) == 2


def test_scale_down_removes_an_unresponsive_node_first() -> None:
    # It may have failed unnoticed. Removing another node would then lose the quorum.
    _, asked = scale(ABC, quorum("a", "c", members="abc"), nodes=2)
    assert asked.remove == (node_id("b"),)


def test_joiners_that_are_not_needed_any_more_are_stopped() -> None:
    ctx, _ = scale([*ABC, record("j", join_target="a")], quorum("a", "b", "c"))
    assert stops(ctx) == {"j": "NotNeeded"}


def test_joiner_trusted_before_its_id_is_known_is_not_surplus() -> None:
    of = [*ABC[:2], record("c", node_id=None, join_target="a")]
    ctx, _ = scale(of, quorum("a", "b", members="abc"))
    assert not stops(ctx)
    assert not planned(ctx)
    of = [*of, record("j", join_target="a")]
    ctx, _ = scale(of, quorum("a", "b", members="abc"))
    assert stops(ctx) == {"j": "NotNeeded"}, "whoever is trusted as c, three there are without it"


def test_removable_node_is_stopped_and_its_row_is_deleted_after_it_terminates() -> None:
    responses = quorum("a", "b", members="ab", removable=["c"])
    ctx, _ = scale(ABC, responses, nodes=2)
    assert stops(ctx) == {"c": "Retired"}
    assert not [e for e in ctx.effects if isinstance(e, DeleteRetiredNode)]
    ctx, _ = scale([*ABC[:2], record("c", stop="Retired", ended=terminated())], responses, nodes=2)
    assert [e for e in ctx.effects if isinstance(e, DeleteRetiredNode)] == [DeleteRetiredNode("a", node_id("c"))]


def test_row_of_a_removable_node_without_a_record_is_deleted() -> None:
    ctx, _ = scale(ABC[:2], quorum("a", "b", removable=["x"]), nodes=2)
    assert [e for e in ctx.effects if isinstance(e, DeleteRetiredNode)] == [DeleteRetiredNode("a", node_id("x"))]


def test_retired_node_keeps_running_until_ccf_lists_it_as_removable() -> None:
    # CCF facts §7.2: until then, it counts toward the old configuration's quorum. It is not a surplus joiner.
    joined = record("c", joined_at=ABC[0].planned_at, join_target="a")
    ctx, _ = scale([*ABC[:2], joined], quorum("a", "b", members="ab"), nodes=2)
    assert not stops(ctx)
    rows = {"a": "Trusted", "b": "Trusted", "c": "Retired"}
    ctx, _ = scale([*ABC[:2], record("c", join_target="a")], quorum("a", "b", members="ab", rows=rows), nodes=2)
    assert not stops(ctx)
    ctx, _ = scale([*ABC[:2], joined], quorum("a", "b", members="ab"), nodes=3)
    assert planned(ctx), "nor does it stand for the one that is to replace it"


def test_rolled_back_joiner_is_stopped_and_replaced_after_a_delay() -> None:
    of = [*ABC[:2], record("j", join_target="a", rolled_back_since=at(0))]
    ctx, _ = scale(of, quorum("a", "b"), after=20)
    assert not stops(ctx)
    assert not planned(ctx)
    ctx, _ = scale(of, quorum("a", "b"), after=40)
    assert stops(ctx) == {"j": "RolledBack"}
    assert not planned(ctx), "not at once: something may be wrong that the next would run into, too"
    ctx.status.nodes[2].ended = terminated()
    again, _ = scale(ctx.status.nodes, quorum("a", "b"), after=60)
    assert len(planned(again)) == 1


def test_terminated_node_outside_the_configuration_is_marked_as_gone() -> None:
    ctx, _ = scale([*ABC[:2], record("c", ended=terminated(), joined_at=terminated().at)], quorum("a", "b"), nodes=2)
    assert stops(ctx) == {"c": "Gone"}


def test_failed_joiner_is_not_replaced_immediately() -> None:
    ctx, _ = scale([ABC[0], record("j", join_target="a", ended=terminated())], quorum("a"), nodes=2)
    assert stops(ctx) == {"j": "NotJoined"}
    assert not planned(ctx)
    again, _ = scale([ABC[0]], quorum("a"), nodes=2)
    assert planned(again)


@pytest.mark.parametrize(("row", "expected"), [({"j": "Pending"}, ["j"]), ({}, [])], ids=["there", "expired"])
def test_members_are_not_asked_to_trust_a_joiner_whose_row_has_expired(
    row: dict[str, str], expected: list[str]
) -> None:
    """From 7.0.16, CCF removes the row of a joiner that has sent no join request for an hour (CCF #8173)."""
    responses = {**quorum("a", rows={"a": "Trusted", **row}), "j": pending("j")}
    _, asked = scale([ABC[0], record("j", join_target="a")], responses, nodes=2)
    assert [r.name for r in asked.trust] == expected

from dataclasses import replace
from typing import Any

from ccf_operator.api.node_status import Command
from ccf_operator.api.service_status import HighWaterMark, ServiceStatus
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.domain.quorum.service import (
    possibly_trusted,
    updated_configuration,
    updated_high_water_mark,
    updated_service,
)
from ccf_operator.domain.volumes.lineage import updated_volumes
from support.domain.given import (
    NEW,
    OLD,
    answers,
    at,
    config,
    configuration,
    context,
    node_id,
    pending,
    pod,
    quorum,
    record,
    service,
    status,
    terminated,
    view,
    volume,
)

ABC = (record("a", command=Command.START), record("b"), record("c"))


def test_the_primary_is_the_one_a_majority_agrees_on() -> None:
    assert view(context(status(*ABC), answers=quorum("b", "a", members="abc"))).primary == "b"
    assert view(context(status(*ABC), answers=quorum("b", members="abc"))).primary is None


def test_a_primary_needs_a_majority_of_every_active_configuration() -> None:
    growing = (config("a", "b"), config("a", "b", "c", "d", seqno=20))
    responses = {name: answers(name, configs=growing, primary="a") for name in "ab"}
    assert view(context(status(*ABC), answers=responses)).primary is None
    responses["c"] = answers("c", configs=growing, primary="a")
    assert view(context(status(*ABC), answers=responses)).primary == "a"


def test_answers_from_another_service_are_ignored() -> None:
    responses = quorum("a", "b", "c", key=NEW)
    assert not view(context(status(*ABC), answers=responses)).answers


def test_answers_from_a_terminated_node_are_ignored() -> None:
    gone = record("a", ended=terminated())
    assert view(context(status(gone, *ABC[1:]), answers=quorum("a", "b", "c"))).primary is None


def test_service_view_is_cached_until_the_live_nodes_change() -> None:
    ctx = context(status(*ABC), answers=quorum("a", "b", "c"))
    assert view(ctx) is view(ctx)
    ctx.status.nodes[1].ended = terminated()
    assert view(ctx).answers.keys() == {"a", "c"}


def test_service_is_open_only_if_the_application_is_ready_on_a_quorum() -> None:
    responses = quorum("a", "b", "c")
    assert view(context(status(*ABC), answers=responses)).is_open()
    responses["b"], responses["c"] = replace(responses["b"], ready_app=False), replace(responses["c"], ready_app=False)
    assert not view(context(status(*ABC), answers=responses)).is_open()


def test_opening_is_not_recorded_while_the_application_is_not_ready() -> None:
    ctx = context(
        status(*ABC, service=service(opened_at=None)), answers=quorum("a", "b", "c", status="Open", ready_app=False)
    )
    assert updated_service(ctx, view(ctx)).opened_at is None


def test_opening_time_is_recorded_when_the_service_is_first_seen_open() -> None:
    ctx = context(status(*ABC, service=service(opened_at=None)), answers=quorum("a", "b", "c"), after=7)
    assert updated_service(ctx, view(ctx)).opened_at == at(7)


def test_the_committed_configuration_is_the_first_active_one() -> None:
    responses = quorum("a", "b", "c")
    moving = (config("a", "b", "c"), config("a", "b", "c", "d", seqno=20))
    responses = {name: answers(name, configs=moving, primary="a") for name in responses}
    ctx = context(status(*ABC), answers=responses)
    kept = updated_configuration(None, view(ctx), ctx.now)
    assert kept is not None
    assert kept.nodes == configuration("a", "b", "c").nodes
    assert kept.pending == [configuration("a", "b", "c", "d").nodes]


def test_pending_configurations_accumulate_while_there_is_no_primary() -> None:
    known = configuration("a", "b", "c", pending=["abcd"])
    responses = {
        "a": answers("a", configs=[config("a", "b", "c"), config("a", "e", seqno=30)]),
        "b": answers("b", configs=[config("a", "b", "c"), config("b", "f", seqno=30)]),
    }
    ctx = context(status(*ABC), answers=responses)
    kept = updated_configuration(known, view(ctx), ctx.now)
    assert kept is not None
    assert kept.nodes == known.nodes
    assert {frozenset(p) for p in kept.pending} == {frozenset(map(node_id, names)) for names in ("abcd", "ae", "bf")}, (
        "two nodes may have heard of different configurations at the same place"
    )


def test_older_configuration_from_a_lagging_primary_is_ignored() -> None:
    known = configuration("a", "b", "c", seqno=50)
    ctx = context(status(*ABC), answers=quorum("a", "b", "c"))
    assert updated_configuration(known, view(ctx), ctx.now) == known


def test_unchanged_configuration_keeps_its_timestamp() -> None:
    ctx = context(status(*ABC), answers=quorum("a", "b", "c"), after=60)
    assert updated_configuration(configuration("a", "b", "c"), view(ctx), ctx.now) == configuration("a", "b", "c")


def mark_after(known: HighWaterMark | None, *, after: float = 60, primary: bool = True, **fields: Any) -> str | None:
    responses = quorum("a", "b", "c", **fields) if primary else {"a": answers("a", configs=[config(*"abc")], **fields)}
    ctx = context(status(*ABC, high_water_mark=known), answers=responses, after=after)
    mark = updated_high_water_mark(ctx, view(ctx))
    return str(mark.tx_id) if mark is not None else None


def high_water_mark(tx_id: str, key: str = OLD) -> HighWaterMark:
    return HighWaterMark(tx_id=tx_id, service=key, seen_at=at(0))


def test_high_water_mark_compares_views_first_and_never_decreases() -> None:
    assert mark_after(None, commit="2.20") == "2.20"
    assert mark_after(high_water_mark("2.99"), commit="4.60") == "4.60"
    assert mark_after(high_water_mark("4.60"), commit="2.99") == "4.60"


def test_high_water_mark_is_reset_for_a_new_service() -> None:
    assert mark_after(high_water_mark("9.999", key=NEW), commit="2.20") == "2.20"


def test_high_water_mark_updates_are_rate_limited() -> None:
    assert mark_after(high_water_mark("2.20"), commit="2.21", after=1) == "2.20"
    assert mark_after(high_water_mark("2.20"), commit="2.21", after=6) == "2.21"


def test_high_water_mark_is_updated_immediately_without_a_primary() -> None:
    assert mark_after(high_water_mark("2.20"), commit="2.21", after=1, primary=False) == "2.21"


def test_previously_observed_commit_of_the_same_service_raises_the_high_water_mark() -> None:
    observed = high_water_mark("2.30")
    ctx = context(status(*ABC, high_water_mark=high_water_mark("2.20")), committed=observed, after=60)
    mark = updated_high_water_mark(ctx, view(ctx))
    assert mark is not None
    assert str(mark.tx_id) == "2.30"
    other = context(
        status(*ABC, high_water_mark=high_water_mark("2.20")), committed=high_water_mark("2.30", key=NEW), after=60
    )
    assert updated_high_water_mark(other, view(other)) == high_water_mark("2.20")


def test_no_high_water_mark_is_recorded_before_the_opening() -> None:
    ctx = context(status(*ABC, service=service(opened_at=None)), answers=quorum("a", "b", "c"))
    assert updated_high_water_mark(ctx, view(ctx)) is None


def lineage_after(
    joiner_fields: dict[str, object], lineage: list[int], service_of_volume: str | None = OLD
) -> list[int]:
    joiner = record("c", generation=3, **joiner_fields)
    ctx = context(status(*ABC[:2], joiner, configuration=configuration("a", "b", "c")))
    ctx.status.volumes = [volume("v-c", lineage, service=service_of_volume)]
    return updated_volumes(ctx.status)[0].lineage


def test_a_joiners_volume_holds_the_ledger_once_it_is_trusted() -> None:
    assert lineage_after({}, []) == [3]


def test_existing_lineage_is_kept_until_the_joiner_has_caught_up() -> None:
    assert lineage_after({}, [0]) == [0]
    assert lineage_after({"joined_at": at(5)}, [0]) == [3]


def test_lineage_of_an_earlier_service_is_replaced_once_the_joiner_is_trusted() -> None:
    assert lineage_after({}, [0], service_of_volume=NEW) == [3]


def test_joiner_in_a_pending_configuration_sets_the_lineage_of_its_volume() -> None:
    # It may have acknowledged commits under a configuration whose own commit was never observed.
    under_way = configuration("a", "b", pending=[("a", "b", "c")])
    ctx = context(status(*ABC[:2], record("c", generation=3), configuration=under_way))
    ctx.status.volumes = [volume("v-c", [])]
    assert updated_volumes(ctx.status)[0].lineage == [3]


def test_a_node_that_is_not_trusted_changes_no_lineage() -> None:
    stranger = record("d", generation=3)
    ctx = context(status(*ABC, stranger, configuration=configuration("a", "b", "c")))
    ctx.status.volumes = [volume("v-d", [0])]
    assert updated_volumes(ctx.status)[0].lineage == [0]


def test_no_lineage_is_recorded_before_the_opening() -> None:
    ctx = context(status(*ABC, configuration=configuration("a", "b", "c"), service=ServiceStatus(public_key=OLD)))
    ctx.status.volumes = [volume("v-a", [])]
    assert updated_volumes(ctx.status)[0].lineage == []


def possibly_trusted_joiners(said: dict[str, NodeAnswers], **fields: Any) -> frozenset[str]:
    """Return the joiners that may have been trusted since the configuration was a, b and c. Node a has terminated."""
    joiners = [
        record("d"),
        record("e", ended=terminated()),
        record("f", pod_uid=None, node_id=None),
        record("g", node_id=None),
        record("h", node_id=None),
    ]
    of = status(record("a", ended=terminated()), *ABC[1:], *joiners, configuration=configuration("a", "b", "c"))
    pods = {r.name: pod(r.name, machine=None if r.name == "h" else "m1") for r in of.nodes if r.ended is None}
    ctx = context(of, answers=said, pods=pods)
    return possibly_trusted(ctx, view(ctx), set(map(node_id, "abc")), joiners)


SURVIVORS = {name: answers(name, configs=[config("a", "b", "c")]) for name in "bc"}


def test_live_scheduled_joiners_count_as_possibly_trusted() -> None:
    # e has terminated, f has no pod yet, and h is not scheduled.
    assert possibly_trusted_joiners({}) == {node_id("d"), "g"}


def test_no_joiner_is_possibly_trusted_if_all_live_nodes_respond_and_none_lists_one() -> None:
    outside = {name: pending(name) for name in "dg"}
    assert possibly_trusted_joiners({**SURVIVORS, **outside}) == frozenset()
    assert possibly_trusted_joiners({"b": SURVIVORS["b"], **outside}), "c may know better"
    assert possibly_trusted_joiners({**SURVIVORS, "d": outside["d"]}), "g may be part of it"
    named = answers("c", configs=[config("a", "b", "c"), config("a", "b", "c", "d", seqno=30)])
    assert possibly_trusted_joiners({**SURVIVORS, **outside, "c": named})

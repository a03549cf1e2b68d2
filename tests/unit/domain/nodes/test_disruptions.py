from __future__ import annotations

from ccf_operator.domain.steps.node_records import update_state
from unit.domain.given import context, ended_container, pod, record, status

WHY = "PreemptionByScheduler"


def test_a_node_that_kubernetes_is_about_to_end_has_not_ended_and_people_read_why_it_will() -> None:
    ctx = context(status(record("a")), pods={"a": pod("a", disruption=WHY)})
    [node] = ctx.status.nodes
    update_state(ctx, node)
    assert node.ended is None
    assert WHY in (node.note or "")


def test_the_cause_of_its_end_is_told_and_kept() -> None:
    ctx = context(status(record("a")), pods={"a": pod("a", disruption=WHY, ccf=ended_container(0))})
    [node] = ctx.status.nodes
    update_state(ctx, node)
    [event] = ctx.status.pending_events
    assert WHY in event.message
    assert node.ended is not None
    assert (node.ended.disruption, node.note) == (WHY, None)

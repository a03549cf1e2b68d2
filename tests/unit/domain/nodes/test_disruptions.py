from ccf_operator.domain.steps.node_records import update_state
from support.domain.given import context, ended_container, pod, record, status

DISRUPTION_REASON = "PreemptionByScheduler"


def test_pending_disruption_is_noted_but_does_not_count_as_termination() -> None:
    ctx = context(status(record("a")), pods={"a": pod("a", disruption=DISRUPTION_REASON)})
    [node] = ctx.status.nodes
    update_state(ctx, node)
    assert node.ended is None
    assert DISRUPTION_REASON in (node.note or "")


def test_disruption_reason_is_recorded_and_reported_when_the_node_terminates() -> None:
    ctx = context(status(record("a")), pods={"a": pod("a", disruption=DISRUPTION_REASON, ccf=ended_container(0))})
    [node] = ctx.status.nodes
    update_state(ctx, node)
    [event] = ctx.status.pending_events
    assert DISRUPTION_REASON in event.message
    assert node.ended is not None
    assert (node.ended.disruption, node.note) == (DISRUPTION_REASON, None)

"""Tests events that the API server refuses."""

from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest

from ccf_operator.api.status import PendingEvent
from ccf_operator.controller.execute.executor import Executor
from ccf_operator.controller.observe.observer import Observer
from ccf_operator.controller.operator_member import OperatorMember
from ccf_operator.domain.pending_events import publication
from ccf_operator.kube.gateway import Gateway
from ccf_operator.render.node_spec import Platform
from integration.control_plane import ControlPlane
from integration.manifests import minimal
from integration.world.proxy import ApiProxy, Call, Refused, kubeconfig

NOW = datetime(2026, 1, 1, tzinfo=UTC)
EVENTS = [
    publication(PendingEvent(reason=reason, message="", at=NOW + timedelta(milliseconds=number)))
    for number, reason in enumerate(("QuorumLost", "RecoveryStarted", "WinnerChosen"))
]


@pytest.mark.parametrize(("status", "asked"), [(503, [1, 3]), (403, [3, 0])], ids=["for now", "for good"])
async def test_refused_events_are_retried_only_if_the_error_is_temporary(
    control_plane: ControlPlane,
    namespace: str,
    tmp_path: Path,
    create_network: Callable[..., dict[str, Any]],
    status: int,
    asked: list[int],
) -> None:
    network, refuses = create_network(minimal()), True

    async def refuse(call: Call) -> None:
        if refuses and call.path.endswith("/events"):
            raise Refused(status)

    proxy = ApiProxy(control_plane, refuse)
    config = kubeconfig(tmp_path / "kubeconfig", await proxy.start(), control_plane.token)
    async with await Gateway.connect(str(config)) as gateway:
        member = OperatorMember(gateway.get_secret)
        executor = Executor(gateway, Platform(stage_image="operator"), member)
        observed = await Observer(gateway, member=member).observe(network)
        counts = []
        for refuses in (True, False):
            before = len(proxy.calls)
            failures = await executor.execute(tuple(EVENTS), network, observed, observed.status)
            counts.append(len(proxy.calls) - before)
            assert bool(failures) is refuses
    await proxy.close()

    assert counts == asked
    assert executor.published == frozenset(EVENTS)

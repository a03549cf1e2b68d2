"""How many more Kubernetes nodes can be lost before a recovery requires approval."""

import pytest

from ccf_operator.api.node_status import Ended, NodeRecord, TerminationEvidence
from ccf_operator.domain.recovery.data_loss.assessment import tolerated_volume_losses
from support.domain.given import configuration, context, host_record, record, status, terminated


def tolerated(nodes: list[NodeRecord]) -> int | None:
    of = status(*nodes, configuration=configuration(*(node.name for node in nodes)))
    return tolerated_volume_losses(context(of))


@pytest.mark.parametrize(
    ("machines", "expected"), [("123", 1), ("122", 0), ("111", 0), ("12345", 2), ("12344", 1), ("12333", 0)]
)
def test_hosts_with_the_most_volumes_are_assumed_to_fail_first(machines: str, expected: int) -> None:
    assert (
        tolerated([record(name, machine=host_record(it)) for name, it in zip("abcde", machines, strict=False)])
        == expected
    )


@pytest.mark.parametrize(
    ("ended", "expected"),
    [
        (terminated(), 1),
        (terminated(kept=False), 0),
        (terminated(TerminationEvidence.OUT_OF_SERVICE, kept=False), 0),
        (terminated(TerminationEvidence.MACHINE_DELETED, kept=False), 0),
    ],
)
def test_volume_that_may_lack_recent_writes_does_not_count(ended: Ended, expected: int) -> None:
    nodes = [
        record("a", machine=host_record("1")),
        record("b", machine=host_record("2")),
        record("c", machine=host_record("3"), ended=ended),
    ]
    assert tolerated(nodes) == expected

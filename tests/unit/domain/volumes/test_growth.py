"""The operator estimates what nodes have written since a scrub, and scrubs before a volume can fill."""

from typing import Any

import pytest

from ccf_operator.api.node_status import AbsenceCause, Command, NodeAbsence
from ccf_operator.api.status import Phase
from ccf_operator.domain.effects import DeletePod, ScrubVolume
from ccf_operator.domain.nodes.new_records import new_node, new_volume
from ccf_operator.domain.volumes.growth import growth_of
from support.domain.given import START, configuration, context, record, spec, status, volume
from unit.domain.nodes.scrubbed_network import SCRUB, changes, check, context_with, network, scrubber

SIZES = {"snapshots": 2, "snapshot_bytes": 1000, "ledger_bytes": 0, "free_bytes": 15_000, "size_bytes": 20_000}
DEGRADED = {"phase": Phase.DEGRADED, "phase_since": START, "configuration": configuration("a", "lost")}
INCREMENTAL = [ScrubVolume("a", whole=False)]


def one_node(committed: int, limit: int | None, found: dict[str, Any] | None = SIZES, **node: Any):
    """Return a degraded network that creates a snapshot every 100 transactions, and was scrubbed at seqno 100."""
    nodes = [record("a", serving=True, joined_at=START, snapshot_limit=limit, **node)]
    measured = check(committed="2.100", **found) if found is not None else None
    return network(measured, None, committed=committed, nodes=nodes, **DEGRADED)


@pytest.mark.parametrize(
    ("version", "keep", "limit"), [("6.0.28", 3, None), ("7.0.0", 1, 3), ("7.0.34", 3, 3), ("7.0.34", 10, 10)]
)
def test_new_node_limits_its_snapshots_if_its_version_can(version: str, keep: int, limit: int | None) -> None:
    ctx = context(status(), spec=spec(snapshots={"keep": keep}, ccfVersion=version))
    assert new_node(ctx, new_volume(ctx), Command.START, ctx.node_spec).snapshot_limit == limit


@pytest.mark.parametrize(
    ("of", "expected"),
    [
        pytest.param(one_node(199, None), 0, id="none is due"),
        pytest.param(one_node(600, None), 5000, id="without a limit"),
        pytest.param(one_node(600, 3), 1000, id="up to the limit"),
        pytest.param(one_node(600, 3, generation=1), 3000, id="a new node replaces none"),
        pytest.param(one_node(150, None, snapshot_interval_ms=10_000), 6000, id="by time"),
        pytest.param(one_node(100, None, snapshot_interval_ms=10_000), 0, id="by time, but idle"),
        pytest.param(one_node(300, None, {**SIZES, "ledger_bytes": 100}), 2400, id="the state may have grown"),
    ],
)
def test_space_of_new_snapshots_is_estimated(of, expected: int) -> None:
    assert growth_of(context_with(of), of.nodes[0]).snapshots == expected


@pytest.mark.parametrize(
    ("of", "after", "is_due"),
    [
        pytest.param(one_node(400, None), 60, False, id="snapshots take little"),
        pytest.param(one_node(500, None), 60, True, id="snapshots take a quarter"),
        pytest.param(one_node(5000, 3), 660, False, id="the node deletes them"),
        pytest.param(one_node(200, 3, {**SIZES, "free_bytes": 4500}), 60, True, id="they may begin to fill it"),
        pytest.param(one_node(150, 3, {**SIZES, "ledger_bytes": 8000}), 660, True, id="the ledger takes a quarter"),
        pytest.param(one_node(500, None, {**SIZES, "problem": "did not start"}), 660, False, id="scrubs fail"),
        pytest.param(one_node(500, None, None), 60, True, id="unmeasured"),
        pytest.param(one_node(500, 3, None), 60, False, id="unmeasured and new, with a limit"),
        pytest.param(one_node(500, 3, None), 660, True, id="unmeasured for long"),
        pytest.param(
            one_node(500, None, absence=NodeAbsence(since=START, cause=next(iter(AbsenceCause)))), 660, False, id="down"
        ),
    ],
)
def test_degraded_network_is_scrubbed_only_for_disk_space(of, after: int, is_due: bool) -> None:
    assert changes(of, after=after) == (INCREMENTAL if is_due else [])


@pytest.mark.parametrize(("committed", "expected"), [(400, [DeletePod(SCRUB, f"uid-{SCRUB}")]), (500, [])])
def test_scrub_for_disk_space_continues_in_a_degraded_network(committed: int, expected) -> None:
    assert changes(one_node(committed, None), scrubber()) == expected


def test_first_scrub_of_a_reused_volume_prunes_the_snapshots_of_the_previous_nodes() -> None:
    of = network(committed=500, nodes=[record("a", serving=True, joined_at=START, generation=3, snapshot_limit=3)])
    earlier = check(generation=2, snapshots=3, generations_with_snapshots=[0], up_to="2.400")
    of.volumes = [volume("v-a", (3,), check=earlier)]
    [scrub] = changes(of, storage={"retention": "KeepLineages"})
    assert (scrub.whole, scrub.prune, scrub.remove, str(scrub.at_least)) == (True, (0, 2), (), "2.400")

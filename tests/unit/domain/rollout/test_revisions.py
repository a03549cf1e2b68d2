from typing import Any

import pytest

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.domain.rollout.progress import find_nodes_left, updated_rollout
from ccf_operator.domain.rollout.revisions import (
    ReplacementCause,
    inferred_revision,
    nodes_to_replace,
    replacement_cause,
)
from ccf_operator.domain.spec_digests import pod_spec_digest, revision_digest
from support.domain.given import at, claim, context, quorum, record, record_with_image, spec, status, view, volume


@pytest.mark.parametrize(
    ("node", "wanted", "cause"),
    [
        (record_with_image("a"), {}, None),
        (record_with_image("a"), {"image": "ccf:8"}, ReplacementCause.OLD_REVISION),
        (record_with_image("a"), {"command": ["/bin/app"]}, ReplacementCause.OLD_REVISION),
        (record_with_image("a"), {"logLevel": "Debug"}, ReplacementCause.OLD_REVISION),
        (record_with_image("a"), {"nodes": 5}, None),
        (record_with_image("a"), {"storage": {"size": "20Gi"}}, None),
        (record_with_image("a"), {"pods": {"runtimeClassName": "kata"}}, ReplacementCause.OLD_REVISION),
        (record_with_image("a"), {"pods": {"topologySpreadConstraints": [{"topologyKey": "rack"}]}}, None),
        (record_with_image("a", revision=None), {"logLevel": "Debug"}, None),
        (record_with_image("a", revision=None), {"image": "ccf:8"}, ReplacementCause.OLD_REVISION),
        (record("a"), {"image": "ccf:8"}, None),
        (record_with_image("a"), {"rollout": {"replace": ["a"]}}, ReplacementCause.REQUESTED),
        (record_with_image("a"), {"rollout": {"replace": ["b"]}}, None),
    ],
    ids=str,
)
def test_node_is_replaced_when_its_revision_changes_or_on_request(
    node: NodeRecord, wanted: dict[str, Any], cause: ReplacementCause | None
) -> None:
    ctx = context(status(node), spec=spec(**wanted))
    assert replacement_cause(ctx, view(ctx), node) is cause


def test_oldest_node_is_replaced_first_and_the_primary_last() -> None:
    of = [
        record_with_image("a"),
        record_with_image("b", planned_at=at(9)),
        record_with_image("c", planned_at=at(5)),
        record_with_image("n", "ccf:8"),
    ]
    ctx = context(status(*of), answers=quorum("a", "b", "c", "n"), spec=spec(image="ccf:8"))
    assert [one.name for one in nodes_to_replace(ctx, view(ctx))] == ["c", "b", "a"]


def test_missing_revision_is_inferred_from_a_matching_spec_digest() -> None:
    same = record_with_image("a", revision=None, spec_digest=pod_spec_digest(spec()))
    other = record_with_image("b", revision=None, spec_digest="of another")
    ctx = context(status(same, other))
    known = [inferred_revision(ctx, one) for one in ctx.status.live_nodes()]
    assert [it.digest if it is not None else None for it in known] == [revision_digest(spec()), None]


@pytest.mark.parametrize(
    ("made_for", "has", "wanted", "replaced"),
    [
        ("slow", "slow", "fast", True),
        pytest.param(None, "fast", "fast", False, id="the default is named"),
        pytest.param("slow", "slow", None, False, id="any will do"),
        pytest.param("fast", "slow", "fast", False, id="a webhook has changed it"),
    ],
)
def test_node_is_replaced_only_if_the_spec_requests_a_different_storage_class(
    made_for: str | None, has: str, wanted: str | None, replaced: bool
) -> None:
    node = record_with_image("a")
    known = status(node, volumes=[volume(node.volume, storage_class=made_for or "")])
    claims = {node.volume: claim(node.volume, storage_class=has)}
    ctx = context(known, claims=claims, spec=spec(storage={"storageClassName": wanted}))
    assert replacement_cause(ctx, view(ctx), node) is (ReplacementCause.STORAGE_CLASS if replaced else None)


def test_event_names_each_cause_once(wording):
    nodes = [record_with_image(name) for name in "abc"]
    wanted = spec(logLevel="Debug", rollout={"replace": ["b"]})
    ctx = context(status(*nodes), answers=quorum("a", "b", "c"), spec=wanted)
    _, events = updated_rollout(ctx, view(ctx), find_nodes_left(ctx, view(ctx)))
    assert [event.message for event in events] == wording

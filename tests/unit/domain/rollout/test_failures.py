from typing import Any

import pytest

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.status import JoinFailures, RefusedAttestation
from ccf_operator.domain.rollout.failures import awaits_permission, find_failure
from ccf_operator.domain.spec_digests import pod_spec_digest, revision_digest
from support.domain.given import at, context, record, spec, status, terminated

NEW = spec(image="ccf:8")


def failures(count: int, **fields: Any) -> JoinFailures:
    known = {"count": count, "last_at": at(0), "message": "x: it ended", "spec_digest": pod_spec_digest(NEW)}
    return JoinFailures(**{**known, **fields})


@pytest.mark.parametrize(
    ("known", "fails"),
    [
        (None, False),
        (failures(2), False),
        (failures(3), True),
        (failures(3, last_at=at(-1)), False),
        (failures(3, spec_digest="of another spec"), False),
        (failures(9, refused=RefusedAttestation.OTHER), False),
    ],
)
def test_new_nodes_that_cannot_join_stop_a_rollout(known: JoinFailures | None, fails: bool) -> None:
    ctx = context(status(join_failures=known), spec=NEW)
    assert (find_failure(ctx, at(0)) is not None) is fails


def test_members_must_allow_new_code() -> None:
    assert awaits_permission(failures(1, refused=RefusedAttestation.MEASUREMENT), NEW)
    assert not awaits_permission(failures(1, said="InvalidQuote"), NEW)


def crashed(code: int = 134, after: float = 9, **fields: Any) -> NodeRecord:
    ended = terminated(after=after).model_copy(update={"exit_code": code, "out_of_memory": fields.pop("oom", False)})
    known = {"revision": revision_digest(NEW), "joined_at": at(1), "ended": ended}
    return record("n", **{**known, **fields})


@pytest.mark.parametrize(
    ("node", "fails"),
    [
        (crashed(), True),
        (crashed(137), False),
        (crashed(137, oom=True), True),
        (crashed(joined_at=None), False),
        (crashed(after=3), False),
        (crashed(revision="of the nodes before"), False),
    ],
    ids=["crash", "killed", "memory", "never joined", "before it was resumed", "an old node"],
)
def test_a_new_node_that_crashes_stops_a_rollout(node: NodeRecord, fails: bool) -> None:
    assert (find_failure(context(status(node), spec=NEW), at(5)) is not None) is fails

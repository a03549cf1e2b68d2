"""The status explains why a node needs the whole of a long ledger."""

import json

import pytest

from ccf_operator.api.node_status import Command, Fallback, LedgerHistory
from ccf_operator.api.service_status import HighWaterMark
from ccf_operator.api.volume_status import LedgerCheck
from ccf_operator.domain.presentation.fallbacks import describe_fallbacks, fallback_of
from support.domain.given import (
    OLD,
    START,
    attempt,
    candidate,
    context,
    ended_container,
    pod,
    record,
    spec,
    stage_message,
    status,
    volume,
)

DAMAGED = LedgerCheck(at=START, generation=0, damage="A file has changed.")


def explain(*, least=10, snapshot=12, committed=20, storage=None, tried=None, joins_on=None, serving=False, helpers=()):
    """Return the fallback of a staged candidate, or of a joiner on the volume `joins_on`, and the sentences."""
    command = Command.JOIN if joins_on else Command.RECOVER
    history = LedgerHistory(least_snapshot=least)
    node = record("r-a", volume="v-a", command=command, history=history, serving=serving, joined_at=None)
    known = status(
        node,
        volumes=[joins_on or volume("v-a")],
        attempt=None if joins_on else attempt(candidate("a", **tried or {})),
        high_water_mark=HighWaterMark(tx_id=f"2.{committed}", service=OLD, seen_at=START),
    )
    report = json.dumps({**json.loads(stage_message(f"2.{committed}")), "snapshot": snapshot})
    pods = {"r-a": pod("r-a", stage=ended_container(0, message=report))} | {name: pod(name) for name in helpers}
    ctx = context(known, pods=pods, spec=spec(snapshots={"txCount": 10}, storage=storage or {}))
    node.fallback = fallback_of(ctx, node)
    return node.fallback, describe_fallbacks(known)


@pytest.mark.parametrize(
    ("situation", "expected"),
    [
        ({}, None),
        ({"snapshot": None, "committed": 9}, None),
        ({"snapshot": None, "serving": True}, None),
        ({"snapshot": None}, Fallback.NO_SNAPSHOT),
        ({"snapshot": None, "least": None}, Fallback.SCRUB_FAILED),
        ({"least": None, "tried": {"failed_snapshot": 12}}, Fallback.SNAPSHOT_FAILED),
        ({"least": None, "storage": {"accessMode": "ReadWriteOncePod"}}, Fallback.EXCLUSIVE_VOLUME),
        ({"tried": {"compares_first": True}}, Fallback.COMPARISON_FAILED),
        ({"helpers": ["r-a-compare"]}, Fallback.NOT_DEFERRED),
        ({"joins_on": volume("v-a")}, None),
        ({"joins_on": volume("v-a", ())}, Fallback.NEW_VOLUME),
        ({"joins_on": volume("v-a", check=DAMAGED)}, Fallback.LEDGER_DAMAGED),
    ],
)
def test_each_fallback_has_a_reason_and_a_sentence(situation, expected):
    fallback, sentences = explain(**situation)
    assert fallback is expected
    assert ["r-a" in sentence for sentence in sentences] == ([True] if expected else [])

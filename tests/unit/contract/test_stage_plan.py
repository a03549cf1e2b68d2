import json
from typing import Any

import pytest

from ccf_operator.contract.stage_plan import BadPlan, dump_plan, parse_plan
from support.ledgers.volumes import UID, plan_json


def test_plan_is_parsed_for_each_command() -> None:
    recover = parse_plan(json.dumps(plan_json(3, "Recover", [0, 2])))
    assert (recover.generation, recover.lineage, recover.recovers) == (3, (0, 2), True)
    assert (recover.network.uid, recover.volume, recover.node) == (UID, "bank-abcde-0", "bank-abcde-3")
    for command in ("Start", "Join"):
        assert not parse_plan(json.dumps(plan_json(0, command))).recovers


@pytest.mark.parametrize(
    "plan",
    [
        pytest.param(plan_json(0, "Start"), id="of the first operator"),
        pytest.param(
            plan_json(3, "Recover", [0, 2], doubtful=[1], plannedAt="2026-01-01T00:00:00+00:00"), id="possibly opened"
        ),
        pytest.param(
            plan_json(3, former=[{"node": "a", "nodeId": "ab", "address": "10.0.0.1", "port": 8443}], history={}),
            id="nodes that may write still",
        ),
        pytest.param(
            plan_json(
                2,
                "Join",
                history={
                    "leastSnapshot": 0,
                    "recentSnapshot": 7,
                    "required": True,
                    "lineage": [0, 1],
                    "service": "ab",
                    "until": "2.10",
                    "joins": "cd",
                    "token": "secret",
                },
            ),
            id="history",
        ),
    ],
)
def test_plan_round_trips(plan: dict[str, Any]) -> None:
    assert json.loads(dump_plan(parse_plan(json.dumps(plan)))) == plan


@pytest.mark.parametrize(
    ("change", "complaint"),
    [
        ({"version": 2}, "2"),
        ({"generation": -1}, "generation"),
        ({"generation": True}, "generation"),
        ({"generation": "1"}, "generation"),
        ({"command": "Restart"}, "Start.*Join.*Recover"),
        ({"command": None}, "command"),
        ({"lineage": []}, "lineage"),
        ({"lineage": [1]}, "1"),
        ({"lineage": [0, 0]}, "lineage"),
        ({"lineage": ["../../etc"]}, "lineage"),
        ({"lineage": None}, "lineage"),
        ({"command": "Join"}, "Join"),
        ({"network": None}, "network"),
        ({"network": {"name": "bank", "namespace": "default"}}, "uid"),
        ({"node": 7}, "node"),
        ({"volume": None}, "volume"),
    ],
)
def test_plan_with_an_invalid_field_is_rejected_with_the_cause(change: dict[str, Any], complaint: str, wording) -> None:
    with pytest.raises(BadPlan, match=complaint) as refused:
        parse_plan(json.dumps({**plan_json(1), **change}))
    assert str(refused.value) == wording


@pytest.mark.parametrize("text", ["", "{", "[]", "null", "7", "[" * 100_000])
def test_text_that_is_not_a_json_object_is_rejected(text: str) -> None:
    with pytest.raises(BadPlan):
        parse_plan(text)

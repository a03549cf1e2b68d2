"""The immutable ConfigMap that holds all the files of a node."""

import json
from dataclasses import replace

import pytest

from ccf_operator.api.node_status import Command
from ccf_operator.contract.stage_plan import parse_plan
from ccf_operator.render.node_objects import config_map
from support.specs.orders import CERTIFICATE, NETWORK, NODE, VOLUME, order_of


def test_config_map_is_immutable_and_owned_by_the_network() -> None:
    manifest = config_map(order_of(Command.START))

    assert manifest["immutable"] is True
    assert manifest["metadata"]["ownerReferences"][0]["uid"] == NETWORK.uid
    assert manifest["metadata"]["name"] == NODE


def test_constitution_file_cannot_overwrite_the_configuration() -> None:
    order = order_of(Command.START)
    hostile = type(order.inputs)(constitution=(("config.json", "evil"),), members=order.inputs.members)

    data = config_map(type(order)(**{**vars(order), "inputs": hostile}))["data"]

    assert "evil" not in data["config.json"]
    assert "evil" in data.values()


def test_stage_plan_has_the_lineage_generation_and_service_to_recover() -> None:
    plan = json.loads(config_map(order_of(Command.RECOVER))["data"]["stage.json"])

    assert plan["lineage"] == [0, 3]
    assert (plan["volume"], plan["generation"], plan["node"], plan["attempt"]) == (VOLUME, 5, NODE, 1)
    assert plan["configuration"] == ["n1", "n2", "n3"]
    assert plan["recoveryCount"] == 2
    assert plan["serviceCertificate"] == CERTIFICATE
    assert plan["network"]["uid"] == NETWORK.uid


def test_stage_plan_lists_the_operator_and_join_ports_of_former_nodes() -> None:
    gone = order_of(Command.JOIN).record.model_copy(update={"name": "a", "node_id": "ab", "pod_ip": "10.0.0.1"})
    older = gone.model_copy(update={"name": "b", "join_port": None})
    order = replace(order_of(Command.RECOVER), former=(gone, older))

    plan = parse_plan(config_map(order)["data"]["stage.json"])

    assert [(one.node, one.port) for one in plan.former] == [("a", 8443), ("a", 8444), ("b", 8443)]


@pytest.mark.parametrize("command", list(Command))
def test_rendered_stage_plan_parses(command: Command) -> None:
    plan = parse_plan(config_map(order_of(command))["data"]["stage.json"])

    assert plan.command is command
    assert plan.lineage == ((0, 3) if command is Command.RECOVER else ())


def test_stage_plan_has_a_ledger_size_only_if_the_node_record_has_one() -> None:
    """The files of a node that an earlier release planned must not change."""
    order = order_of(Command.JOIN)
    assert "leastLedgerBytes" not in config_map(order)["data"]["stage.json"]
    sized = replace(order, record=order.record.model_copy(update={"least_ledger_bytes": 0}))
    assert parse_plan(config_map(sized)["data"]["stage.json"]).least_ledger_bytes == 0


def test_only_the_first_node_holds_the_members_and_the_constitution() -> None:
    first, joiner = (set(config_map(order_of(c))["data"]) for c in (Command.START, Command.JOIN))

    assert {"member_0_cert.pem", "member_0_encryption_key.pem", "member_0_data.json", "constitution_1.js"} <= first
    assert joiner == {"config.json", "stage.json", "node_data.json", "service_cert.pem"}

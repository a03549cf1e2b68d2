"""The rendered CCF configuration matches the simulator's copy of CCF's schema, and has the intended values."""

import json
import re
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from ccf_operator.api.node_status import Command, LedgerHistory
from ccf_operator.ccf.versions.version import CCFVersion
from ccf_operator.contract import layout
from ccf_operator.render.ccf_config import config_json
from ccf_operator.render.node_objects import config_map
from ccf_operator.render.pod import ccf_container
from simulator import config as ccf
from support.specs.orders import NODE, order_of

HOST = f"{NODE}.bank-nodes.money.svc.cluster.example"


def rendered(command: Command, /, **changes: Any) -> dict[str, Any]:
    loaded: dict[str, Any] = json.loads(config_json(order_of(command, **changes)))
    return loaded


@pytest.mark.parametrize("command", list(Command))
def test_simulator_accepts_the_configuration(command: Command) -> None:
    parsed = ccf.parse(config_json(order_of(command)), Path("/"))

    assert parsed is not None
    assert rendered(command)["command"]["type"] == command.value


@pytest.mark.parametrize("command", list(Command))
def test_every_referenced_file_is_in_the_config_map(command: Command) -> None:
    text = config_json(order_of(command))
    data = config_map(order_of(command))["data"]

    named = {word for word in text.replace('"', " ").replace(",", " ").split() if word.startswith(layout.CONFIG + "/")}

    assert named
    assert {name.removeprefix(layout.CONFIG + "/") for name in named} <= set(data)


@pytest.mark.parametrize("command", list(Command))
def test_node_certificate_covers_all_published_addresses(command: Command) -> None:
    config = rendered(command)
    interfaces = config["network"]["rpc_interfaces"]

    published = {i["published_address"] for i in interfaces.values()}
    published.add(config["network"]["node_to_node_interface"]["published_address"])
    assert {address.rpartition(":")[0] for address in published} == {HOST}
    assert f"dNSName:{HOST}" in config["node_certificate"]["subject_alt_names"]


def test_clients_can_verify_the_name_of_the_service() -> None:
    assert "dNSName:bank.money.svc.cluster.example" in rendered(Command.JOIN)["node_certificate"]["subject_alt_names"]


@pytest.mark.parametrize("command", list(Command))
def test_operator_interface_is_node_endorsed_and_client_interface_is_service_endorsed(command: Command) -> None:
    interfaces = rendered(command)["network"]["rpc_interfaces"]

    assert interfaces["operator"]["endorsement"] == {"authority": "Node"}
    assert interfaces["client"]["endorsement"] == {"authority": "Service"}


@pytest.mark.parametrize("command", list(Command))
def test_only_the_join_interface_serves_snapshots(command: Command) -> None:
    interfaces = rendered(command)["network"]["rpc_interfaces"]

    assert interfaces["join"]["endorsement"] == {"authority": "Service"}
    offering = {name: one.get("enabled_operator_features") for name, one in interfaces.items()}
    assert offering == {"client": None, "operator": None, "join": ["SnapshotRead"]}


@pytest.mark.parametrize("closed", [{"/node/join", "/node/network/nodes/{node_id}"}, {"/node/network/nodes/{node_id}"}])
def test_client_interface_accepts_all_but_the_closed_endpoints(closed: set[str]) -> None:
    wanted = order_of(Command.JOIN)
    wanted.record.closed_endpoints = sorted(closed)
    interfaces = json.loads(config_json(wanted))["network"]["rpc_interfaces"]
    accepted = interfaces["client"]["accepted_endpoints"]
    declared = {
        "/node/join",
        "/node/network/nodes/{node_id}",
        "/node/network/nodes",
        "/node/network/nodes/self",
        "/gov/service/nodes/{nodeId}",
        "/app/node/join",
        "/entries/{txid}",
    }

    assert {path for path in declared if not any(re.fullmatch(one, path) for one in accepted)} == closed


@pytest.mark.parametrize("command", list(Command))
@pytest.mark.parametrize(("name", "closed"), [("operator", "/node/join"), ("join", "/node/network/nodes/{node_id}")])
def test_internal_interface_refuses_only_the_endpoint_of_the_other(command: Command, name: str, closed: str) -> None:
    accepted = rendered(command)["network"]["rpc_interfaces"][name]["accepted_endpoints"]
    declared = {"/node/join", "/node/network/nodes/{node_id}", "/node/network/nodes", "/node/snapshot/{snapshot_name}"}

    assert {path for path in declared if not any(re.fullmatch(one, path) for one in accepted)} == {closed}


@pytest.mark.parametrize(
    ("roles", "stated", "threshold"),
    [
        (["Participant"], None, 1),
        (["Participant"] * 2, None, 2),
        (["Participant"] * 3, None, 2),
        (["Participant"] * 4, None, 3),
        (["Participant"] * 3, 3, 3),
        (["Participant", "Owner", "Owner", "NonParticipant"], None, 1),
        (["Owner"] * 3, None, 1),
    ],
)
def test_recovery_threshold_defaults_to_a_majority_of_the_participants(
    roles: list[str], stated: int | None, threshold: int
) -> None:
    keys = {"certificate": {"value": "c"}, "encryptionPublicKey": {"value": "k"}}
    members = [{"name": f"m{number}", "recoveryRole": role, **keys} for number, role in enumerate(roles)]
    config = json.loads(config_json(order_of(Command.START, members=members, recoveryThreshold=stated)))

    assert config["command"]["start"]["service_configuration"]["recovery_threshold"] == threshold


@pytest.mark.parametrize(
    ("peer", "to_nodes", "to_operator"),
    [
        ("7.0.22", ["SnapshotRead", "LedgerChunkRead"], ["SnapshotCreate"]),
        ("6.0.26", ["SnapshotRead", "LedgerChunkRead"], None),
        ("6.0.17", ["SnapshotRead"], None),
    ],
)
def test_operator_features_are_enabled_only_if_all_peers_support_them(
    peer: str, to_nodes: list[str], to_operator: list[str] | None
) -> None:
    newest = replace(
        order_of(Command.JOIN),
        ccf_version=CCFVersion.parse("7.0.22"),
        peer_versions=frozenset({CCFVersion.parse(peer)}),
    )
    config = json.loads(config_json(newest))
    interfaces = config["network"]["rpc_interfaces"]

    assert {name: one.get("enabled_operator_features") for name, one in interfaces.items()} == {
        "client": None,
        "operator": to_operator,
        "join": to_nodes,
    }
    fetch = config["snapshots"]["backup_fetch"]
    assert (fetch["enabled"], fetch["target_rpc_interface"], fetch["max_size"]) == (True, "join", "10GB")


@pytest.mark.parametrize(
    ("version", "workers", "has_one_worker", "attempts"),
    [
        pytest.param("7.0.34", None, None, 60, id="two workers by default"),
        pytest.param("7.0.17", None, None, 60, id="first release with that default"),
        pytest.param("7.0.16", 1, None, 60, id="second worker from the spec"),
        pytest.param("7.0.16", None, None, None, id="one worker by default"),
        pytest.param("7.0.34", 0, None, None, id="one worker from the spec"),
        pytest.param("7.0.34", None, True, None, id="one worker because the node was alone"),
    ],
)
def test_backup_node_waits_for_a_large_snapshot_unless_that_blocks_its_only_worker(
    version: str, workers: int | None, has_one_worker: bool | None, attempts: int | None
) -> None:
    order = order_of(Command.JOIN, ccfVersion=version, workerThreads=workers)
    order.record.has_one_worker = has_one_worker

    assert json.loads(config_json(order))["snapshots"]["backup_fetch"].get("max_attempts") == attempts


def test_node_planned_by_an_earlier_release_has_no_join_interface() -> None:
    wanted = order_of(Command.JOIN)
    wanted.record.join_port = None
    interfaces = json.loads(config_json(wanted))["network"]["rpc_interfaces"]

    assert set(interfaces) == {"client", "operator"}
    assert "accepted_endpoints" not in interfaces["client"]
    assert interfaces["operator"]["enabled_operator_features"] == ["SnapshotRead"]
    assert "join" not in {port["name"] for port in ccf_container(wanted)["ports"]}


@pytest.mark.parametrize("command", list(Command))
def test_all_output_paths_are_in_the_current_generation(command: Command) -> None:
    config = rendered(command)

    written = [config["ledger"]["directory"], config["snapshots"]["directory"], *config["output_files"].values()]
    assert all(path.startswith(layout.CURRENT + "/") for path in written)


def test_only_a_candidate_reads_its_lineage_as_read_only_directories() -> None:
    assert rendered(Command.RECOVER)["ledger"]["read_only_directories"] == [
        "/ledger/volume/gen-0/ledger",
        "/ledger/volume/gen-3/ledger",
    ]
    assert rendered(Command.JOIN)["ledger"]["read_only_directories"] == []


@pytest.mark.parametrize("command", [Command.RECOVER, Command.JOIN])
def test_staged_history_is_the_only_read_only_directory(command: Command) -> None:
    wanted = order_of(command)
    record = wanted.record.model_copy(update={"history": LedgerHistory()})
    config = json.loads(config_json(replace(wanted, record=record)))
    assert config["ledger"]["read_only_directories"] == ["/ledger/volume/gen-5/history"]


def test_joiner_fetches_no_snapshot_and_retries_within_the_election_timeout() -> None:
    join = rendered(Command.JOIN, consensus={"electionTimeout": "1s"})["command"]["join"]

    assert join["fetch_recent_snapshot"] is False
    assert join["retry_timeout"] == "500ms"


def test_certificate_validity_follows_the_spec() -> None:
    lifetimes = {"certificates": {"nodeValidityDays": 30, "serviceValidityDays": 90}}

    for command, section in ((Command.START, "start"), (Command.RECOVER, "recover")):
        config = rendered(command, **lifetimes)
        assert config["node_certificate"]["initial_validity_days"] == 30
        assert config["command"][section]["initial_service_certificate_validity_days"] == 90


def test_members_and_constitution_are_in_the_order_given() -> None:
    start = rendered(Command.START)["command"]["start"]

    assert [path.rpartition("/")[2] for path in start["constitution_files"]] == [
        "constitution_0.js",
        "constitution_1.js",
    ]
    assert start["members"][0]["recovery_role"] == "Owner"
    assert set(start["members"][1]) == {"certificate_file"}


def test_quotes_in_a_value_cannot_inject_a_key() -> None:
    order = order_of(Command.JOIN)
    order.record.join_address = 'host:1", "follow_redirect": "x'

    assert json.loads(config_json(order))["command"]["join"]["target_rpc_address"] == 'host:1", "follow_redirect": "x'


def test_node_that_was_planned_with_open_snapshot_endpoints_keeps_its_configuration() -> None:
    planned = order_of(Command.JOIN, extraInterfaces=[{"name": "debug", "port": 9000}])
    planned = replace(planned, ccf_version=CCFVersion.parse("6.0.16"))
    planned.record.closed_endpoints = ["/node/join", "/node/network/nodes/{node_id}"]
    interfaces = json.loads(config_json(planned))["network"]["rpc_interfaces"]

    refusal = r"(?!(/node/join|/node/network/nodes/\{node_id\})$)"
    assert interfaces["client"]["accepted_endpoints"] == [f"{refusal}.*"]
    assert interfaces["debug"]["accepted_endpoints"] == [f"{refusal}(?:.*)"]


@pytest.mark.parametrize(("limit", "expected"), [(None, None), (4, {"max_snapshots": 4, "interval": "5000ms"})])
def test_node_deletes_old_snapshots_only_if_it_was_planned_with_a_limit(limit, expected) -> None:
    order = order_of(Command.JOIN, ccfVersion="7.0.34")
    order.record.snapshot_limit = limit
    assert json.loads(config_json(order)).get("files_cleanup") == expected

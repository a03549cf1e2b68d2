import json

import pytest

from ccf_operator.api.node_status import Backfill, Command, LedgerHistory, Machine, NodeRecord, StopReason
from ccf_operator.contract.stage_plan import FreshSnapshot, parse_plan
from ccf_operator.model import labels, names
from ccf_operator.render.helper_pods import backfill_pod, history_sender_pod
from ccf_operator.render.node_objects import config_map, node_objects
from ccf_operator.render.node_spec import order
from support.domain.given import terminated
from support.specs import orders


def record(name: str, **fields: object) -> NodeRecord:
    known = {
        "name": name,
        "volume": f"{name}-claim",
        "generation": 3,
        "command": Command.JOIN,
        "planned_at": orders.NOW,
    }
    return NodeRecord.model_validate({**known, **fields})


def test_sender_mounts_the_source_volume_read_only_and_is_not_a_node_pod() -> None:
    source = record("bank-0a1b2-1", machine=Machine(name="m7"))
    made = history_sender_pod(
        orders.spec(), orders.NETWORK, "operator:1", record("bank-0a1b2-4"), "to", "fd00::7", source
    )
    [container] = made["spec"]["containers"]
    assert all(mount["readOnly"] for mount in container["volumeMounts"])
    assert container["args"][-4:] == ["--generation", "3", "--to", "fd00::7"]
    assert made["spec"]["volumes"][0]["persistentVolumeClaim"] == {"claimName": source.volume, "readOnly": True}
    assert {"operator": "Exists", "effect": "NoSchedule"} in made["spec"]["tolerations"], "its machine may be cordoned"
    assert made["spec"]["volumes"][1]["configMap"]["name"] == "bank-0a1b2-4"
    assert made["metadata"]["name"] == "to-history"
    assert "m7" in json.dumps(made["spec"]["affinity"])
    assert labels.NODE not in made["metadata"]["labels"]
    assert "finalizers" not in made["metadata"]


def test_backfill_can_write_only_the_history_and_verified_directories() -> None:
    made = backfill_pod(orders.spec(), orders.NETWORK, "operator:1", record("j", machine=Machine(name="m7")), "j-fill")
    [container] = made["spec"]["containers"]
    assert [one.get("subPath") for one in container["volumeMounts"] if not one.get("readOnly")] == [
        "verified",
        "gen-3/history",
    ]
    assert made["spec"]["volumes"][1]["configMap"]["name"] == "j"
    assert made["metadata"]["labels"][labels.ROLE] in labels.READERS


def test_stage_plan_of_a_joiner_has_the_token_but_does_not_record_it() -> None:
    history = LedgerHistory(least_snapshot=50, required=True, lineage=[0, 2], service="k", until="2.9", joins="n")
    node = orders.status(Command.JOIN)
    node.nodes[0].history = history
    made = order(
        orders.PLATFORM, orders.NETWORK, orders.spec(), node, orders.INPUTS, orders.NODE, history_token="secret"
    )
    plan = parse_plan(config_map(made)["data"]["stage.json"])
    assert plan.history is not None
    said = (plan.history.least_snapshot, plan.history.required, plan.history.lineage, plan.history.service)
    assert said == (50, True, (0, 2), "k")
    assert (str(plan.history.until), plan.history.joins, plan.history.token) == ("2.9", "n", "secret")
    assert "secret" not in json.dumps(plan.recorded)


@pytest.mark.parametrize("command", [Command.JOIN, Command.RECOVER])
@pytest.mark.parametrize(("version", "cose_only"), [(None, False), ("7.0.24", False), ("7.0.25", True)])
def test_plan_excludes_snapshots_that_the_image_ignores(command: Command, version: str | None, cose_only: bool) -> None:
    node = orders.status(command)
    node.nodes[0].history, node.nodes[0].image_version = LedgerHistory(least_snapshot=50), version
    made = order(orders.PLATFORM, orders.NETWORK, orders.spec(), node, orders.INPUTS, orders.NODE)
    assert parse_plan(config_map(made)["data"]["stage.json"]).history.cose_only is cose_only


def test_a_candidate_needs_no_token() -> None:
    node = orders.status(Command.RECOVER)
    node.nodes[0].history = LedgerHistory(least_snapshot=50)
    made = order(
        orders.PLATFORM, orders.NETWORK, orders.spec(), node, orders.INPUTS, orders.NODE, history_token="secret"
    )
    assert "secret" not in json.dumps(config_map(made))


def test_backfilled_joiner_is_marked_and_keeps_retrying_the_identity_history_fetch() -> None:
    node = orders.status(Command.JOIN)
    node.nodes[0].history, node.nodes[0].backfill = LedgerHistory(backfill=True), Backfill()
    node.nodes[0].image_version = "7.0.22"
    files, pod = node_objects(order(orders.PLATFORM, orders.NETWORK, orders.spec(), node, orders.INPUTS, orders.NODE))
    assert json.loads(files["data"]["stage.json"])["history"] == {"backfill": True}
    assert json.loads(files["data"]["config.json"])["identity_history_fetch"]["max_attempts"] > 10 * 86400 * 365
    assert labels.BACKFILL in pod["metadata"]["labels"]


def test_joiner_gets_snapshot_sources_without_a_change_to_its_pod() -> None:
    node = orders.status(Command.JOIN)
    node.nodes[0].history, node.nodes[0].join_target = LedgerHistory(least_snapshot=50), "winner"
    alone = order(orders.PLATFORM, orders.NETWORK, orders.spec(), node, orders.INPUTS, orders.NODE)
    node.nodes += [
        record("loser", command=Command.RECOVER, pod_ip="10.0.0.1", join_port=8083, stop=StopReason.LOSER),
        record("earlier", pod_ip="fd00::2", joined_at=orders.NOW),
        record("winner", command=Command.RECOVER, pod_ip="10.0.0.3", join_port=8083),
        record("pending", pod_ip="10.0.0.4", join_port=8083),
        record("ended", command=Command.START, pod_ip="10.0.0.5", ended=terminated()),
        record("unplaced", command=Command.RECOVER),
    ]
    files, pod = node_objects(order(orders.PLATFORM, orders.NETWORK, orders.spec(), node, orders.INPUTS, orders.NODE))
    history = parse_plan(files["data"]["stage.json"]).history
    assert history is not None
    assert history.snapshot_sources == ("10.0.0.3:8083", "10.0.0.1:8083", f"[fd00::2]:{names.OPERATOR_PORT}")
    assert pod == node_objects(alone)[1]


def test_chunk_sources_are_nodes_that_serve_chunks_with_the_primary_last() -> None:
    node = orders.status(Command.JOIN)
    joiner = node.nodes[0]
    joiner.history, joiner.backfill, joiner.join_target = LedgerHistory(backfill=True), Backfill(), "n1"
    for number, version in enumerate(("7.0.22", "7.0.22", "6.0.28", "7.0.0-dev7")):
        known = {"pod_ip": f"10.0.0.{number}", "join_port": 8083, "joined_at": orders.NOW, "image_version": version}
        node.nodes.append(record(f"n{number}", **known))
    known["image_version"] = "7.0.22"
    node.nodes += [record("earlier", **{**known, "join_port": None}), record("lost", stop=StopReason.LOSER, **known)]
    files = config_map(order(orders.PLATFORM, orders.NETWORK, orders.spec(), node, orders.INPUTS, orders.NODE))
    history = parse_plan(files["data"]["stage.json"]).history
    assert history is not None
    assert history.chunk_sources == ("10.0.0.0:8083", "10.0.0.1:8083")
    assert history.snapshot_sources == (), "nobody has measured the ledger"


def test_joiner_is_told_where_to_get_its_fresh_snapshot_and_the_files_before_it() -> None:
    node = orders.status(Command.JOIN)
    node.nodes[0].history, node.nodes[0].join_target = LedgerHistory(fresh_snapshot=51), "n1"
    known = {"join_port": 8083, "joined_at": orders.NOW, "image_version": "7.0.34"}
    node.nodes += [record(f"n{number}", pod_ip=f"10.0.0.{number}", **known) for number in (0, 1)]
    files = config_map(order(orders.PLATFORM, orders.NETWORK, orders.spec(), node, orders.INPUTS, orders.NODE))
    history = parse_plan(files["data"]["stage.json"]).history
    assert history is not None
    assert history.fresh == FreshSnapshot(51, "10.0.0.1:8083")
    assert history.chunk_sources == ("10.0.0.0:8083", "10.0.0.1:8083")

"""Fixtures that run a whole drill against the cluster in `drill_cluster`."""

import json
from unittest.mock import AsyncMock

import pytest

from ccf_operator.cli.app import run
from ccf_operator.cli.drill.exercises import Exercises
from ccf_operator.cli.preflight.checklist import Checklist

TIME = "2026-01-02T00:00:00Z"
SPEC = {"nodes": 3, "image": "ccf:7", "storage": {"size": "500Gi"}}
MARK = {"txID": "2.90", "service": "a", "seenAt": TIME}
RUNNING = {"phase": "Running", "service": {"publicKey": "a"}, "highWaterMark": MARK}
RECOVERED = {"restoreDrill": {"result": "Recovered", "txID": "2.90", "serviceKey": "a", "firstServiceKey": "a"}}


def condition(kind, reason, status="True"):
    return {"conditions": [{"type": kind, "status": status, "reason": reason, "lastTransitionTime": TIME}]}


READY = condition("Ready", "Serving")


@pytest.fixture
def check_cluster(monkeypatch):
    check = AsyncMock(return_value="")
    for module in ("plan", "exercises"):
        monkeypatch.setattr(f"ccf_operator.cli.drill.{module}.check_cluster", check)
    return check


@pytest.fixture
def bank(cluster, check_cluster, monkeypatch, tmp_path):
    """The original. Dry runs pass, and the steps that need CCF do nothing."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("ccf_operator.cli.cluster.waiting.POLL_SECONDS", 0)
    monkeypatch.setattr("ccf_operator.cli.drill.exercises.LOOK_SECONDS", 0)
    monkeypatch.setattr("ccf_operator.cli.drill.run.collect_report", AsyncMock(return_value={}))
    monkeypatch.setattr(Checklist, "run", AsyncMock(return_value=[]))
    for step in ("_verify", "lose", "store"):
        monkeypatch.setattr(Exercises, step, AsyncMock(return_value=""))
    cluster.add("ccfnetwork", "bank", spec=SPEC, status=RUNNING)
    cluster.operator = lambda network: RECOVERED if "restoreDrill" in network["spec"] else READY
    return cluster.objects["ccfnetwork", "bank"]


@pytest.fixture
def drill(cluster, bank, capsys):
    """A function that runs a drill, asserts its exit code and its cleanup, and returns its result."""

    def run_drill(expected, *words):
        before = cluster.names("ccfnetwork")
        code = run(["drill", "bank", "--namespace=prod", "--yes", "--output=json", "--timeout=5", *words])
        printed = capsys.readouterr()
        assert code == expected, printed.err
        assert (cluster.names("ccfnetwork"), cluster.names("configmap")) == (before, set())
        return json.loads(printed.out)

    return run_drill


def failed(result):
    return [step["id"] for step in result["steps"] if step["result"] == "failure"]

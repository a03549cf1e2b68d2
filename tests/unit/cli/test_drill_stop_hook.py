"""Tests that a drill detects an image without the shell that `ignoreFirstSigterm` needs."""

from unittest.mock import AsyncMock

import pytest

from ccf_operator.api.node_status import Ended
from ccf_operator.cli.cluster.kubectl import Kubectl
from ccf_operator.cli.drill.exercises import Exercises
from ccf_operator.cli.drill.stop_hook import judge_stops
from ccf_operator.cli.errors import Exit, Failure
from unit.cli.drill_cluster import cluster as cluster
from unit.cli.drill_runs import READY, SPEC, TIME, failed
from unit.cli.drill_runs import bank as bank
from unit.cli.drill_runs import check_cluster as check_cluster
from unit.cli.drill_runs import drill as drill

LOSE = Exercises.lose
HOOKED = {"spec": {"containers": [{"name": "ccf", "lifecycle": {"preStop": {}}}]}}
PLAIN = {"spec": {"containers": [{"name": "ccf"}, {"name": "proxy", "lifecycle": {"preStop": {}}}]}}


def ending(code, reason):
    return {"evidence": "ContainerTerminated", "at": TIME, "exitCode": code, "reason": reason}


EXITED, KILLED = ending(0, "Completed"), ending(137, "Error")


@pytest.mark.parametrize(
    ("pod", "ended", "cause"),
    [
        pytest.param(None, EXITED, "did not find a pod", id="pod not read"),
        pytest.param(PLAIN, EXITED, "no effect on this version", id="no hook"),
        pytest.param(HOOKED, None, "did not see", id="termination not seen"),
        pytest.param(HOOKED, ending(None, None), "did not see", id="no exit code"),
        pytest.param(HOOKED, ending(137, "OOMKilled"), "did not see", id="out of memory"),
        pytest.param(HOOKED, ending(137, "ContainerStatusUnknown"), "did not see", id="container lost"),
    ],
)
def test_missing_evidence_is_neither_a_pass_nor_a_failure(pod, ended, cause):
    assert cause in judge_stops([pod], [ended and Ended.model_validate(ended)])


def test_one_normal_exit_proves_the_shell_although_another_node_was_killed():
    assert judge_stops([HOOKED] * 2, [Ended.model_validate(one) for one in (KILLED, EXITED)]) is None
    with pytest.raises(Failure):
        judge_stops([HOOKED] * 2, [Ended.model_validate(KILLED), None])


@pytest.fixture
def stop_with(cluster, bank, monkeypatch):
    """A function that sets how deleted nodes exit. The status reports that once, and then drops the node's record."""
    monkeypatch.setattr(Exercises, "lose", LOSE)
    monkeypatch.setattr(Exercises, "_in_session", AsyncMock())

    def record(name, **fields):
        cluster.add("pod", name, **HOOKED)
        return {"name": name, "volume": name, "generation": 1, "command": "Join", "plannedAt": TIME, **fields}

    def arrange(ended):
        cluster.operator = lambda _: READY | {"nodes": [record(name, serving=True) for name in "abc"]}
        statuses = []

        async def run(_kubectl, verb, kind, *words, stdin=None, on_warning=None):
            twins = [cluster.objects["ccfnetwork", name] for name in cluster.names("ccfnetwork") - {"bank"}]
            if (verb, kind) == ("delete", "pods") and twins and words[0] != "--selector":
                [twin], deleted = twins, words[:-1]
                replaced = [record(f"{one['name']}x", serving=True) for one in twin["status"]["nodes"]]
                statuses[:] = [{"nodes": [record(name, ended=ended) for name in deleted]}, READY | {"nodes": replaced}]
            elif verb == "get" and statuses and words[0] == twins[0]["metadata"]["name"]:
                twins[0]["status"] = statuses.pop(0)
            return await cluster.run(verb, kind, *words, stdin=stdin)

        monkeypatch.setattr(Kubectl, "run", run)

    return arrange


@pytest.mark.parametrize(
    ("setting", "ended", "failures", "untested"),
    [
        pytest.param(True, EXITED, [], 0, id="shell"),
        pytest.param(True, KILLED, ["replace"], 0, id="no shell"),
        pytest.param(True, None, [], 1, id="unknown"),
        pytest.param(False, KILLED, [], 0, id="no shell is needed"),
    ],
)
def test_drill_reports_how_the_first_deleted_node_exited(setting, ended, failures, untested, bank, stop_with, drill):
    bank["spec"] = SPEC | {"ignoreFirstSigterm": setting}
    stop_with(ended)
    result = drill(Exit.CHECK_FAILED if failures else Exit.DONE)
    assert failed(result) == failures
    assert all("/bin/sh" in step["fix"] for step in result["steps"] if step["id"] in failures)
    assert sum("shell" in line for line in result["untested"]) == untested

"""The network of `init --unattended` loses nodes while an admission webhook is silent or rewrites images."""

import time
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime
from typing import Any

import pytest

from ccf_operator.model import labels
from e2e.harness.client_events import is_settled
from e2e.harness.example_clients import Application, Connections, running_application
from e2e.harness.kubectl import Object
from e2e.harness.network import Network
from e2e.harness.policy_engine import policy_engine
from e2e.harness.recommended_setup import open_recommended
from e2e.harness.running_agents import documented_settings, running_agents
from e2e.harness.waiting import eventually

pytestmark = pytest.mark.ccf_release

TIMEOUT = 400
"""Seconds for one step. While the webhook is silent, each write of a pod takes ten seconds."""


@pytest.mark.extended(minutes=5)
@pytest.mark.parametrize("nodes", [3, 5])
def test_service_reopens_after_a_majority_crash_while_a_webhook_is_silent(setting, measured, nodes):
    bank = open_recommended(setting, nodes=nodes)
    obstacles: set[str] = set()

    def has_reopened(status: dict[str, Any]) -> bool:
        obstacles.update(obstacle["reason"] for obstacle in status.get("obstacles") or ())
        return _has_reopened(status)

    with _agents_and_client(bank) as application, policy_engine(bank.kubectl) as engine:
        majority = bank.majority()
        engine.fall_silent()
        crashed_at = datetime.now(UTC)
        bank.kill(*majority)

        bank.wait_for("the service opens", has_reopened, within=TIMEOUT)
        application.wait_for_commits(2, sent_after=time.time(), within=TIMEOUT)
        measured("open after", bank.open_after(crashed_at))
        measured("longest gap", f"{application.longest_gap(crashed_at.timestamp()):.1f} s")
        bank.wait_for("every node serves", lambda s: has_reopened(s) and _all_serve(bank, s), within=TIMEOUT)

    assert "SlowWrites" in obstacles
    assert bank.missing() == []


def test_survivors_keep_serving_when_a_backup_crashes_under_a_new_mirror_policy(setting):
    bank = open_recommended(setting)
    mirror = setting.faults.alias_image(setting.image)
    # The crash makes the operator remove this annotation from the survivors, and that update triggers the policy.
    eventually("the autoscaler may evict every node", lambda: all(map(_is_safe_to_evict, bank.pods())), within=60)
    crashed = bank.backups()[0]
    survivors = set(bank.trusted()) - {crashed}
    processes = _ccf_containers(bank, survivors)

    def is_replaced_or_lost(status: dict[str, Any]) -> bool:
        return bool(status.get("attempt")) or (crashed not in bank.serving() and _all_serve(bank, status))

    with bank.writer, policy_engine(bank.kubectl) as engine:
        engine.redirect(setting.image, mirror)
        bank.kill(crashed)

        status = bank.wait_for("the backup is replaced", is_replaced_or_lost, within=180)
        assert _killed_by_a_changed_image(bank) == set()
        assert (status.get("attempt"), status["recoveries"]) == (None, 0)
        assert _ccf_containers(bank, survivors) == processes
        assert survivors < bank.endpoints()
        assert survivors & engine.rewritten_in_updates, "no update of a survivor triggered the policy"
        bank.check_nothing_is_missing()


@pytest.mark.extended(minutes=7)
def test_service_reopens_when_a_silent_webhook_returns_and_rewrites_images_during_the_recovery(setting, measured):
    bank = open_recommended(setting)
    mirror = setting.faults.alias_image(setting.image)

    with _agents_and_client(bank) as application, policy_engine(bank.kubectl) as engine:
        majority = bank.majority()
        engine.fall_silent()
        engine.redirect(setting.image, mirror)
        crashed_at = datetime.now(UTC)
        bank.kill(*majority)

        # The members cannot reach these pods without a label, and from now on each update would change their image.
        pods = eventually("the winner and the joiners are scheduled", lambda: _recovering_pods(bank), within=TIMEOUT)
        engine.resume()
        assert {_ccf(pod["spec"]["containers"])["image"] for pod in pods} == {setting.image}
        assert not any(labels.GOVERNANCE in pod["metadata"]["labels"] for pod in pods)

        bank.wait_for("the service opens", _has_reopened, within=TIMEOUT)
        application.wait_for_commits(2, sent_after=time.time(), within=TIMEOUT)
        measured("open after", bank.open_after(crashed_at))
        measured("longest gap", f"{application.longest_gap(crashed_at.timestamp()):.1f} s")
        bank.wait_for("every node serves", lambda s: _has_reopened(s) and _all_serve(bank, s), within=TIMEOUT)
        application.wait_for_commits(2, sent_after=time.time())

    assert _killed_by_a_changed_image(bank) == set()
    assert bank.missing() == []


@contextmanager
def _agents_and_client(bank: Network) -> Iterator[Application]:
    """Run agents with the manual's policy, and a client of the client Service. `missing` then checks its entries."""
    bank.write()
    with running_agents(bank, **documented_settings(bank)), running_application(bank, Connections.NEW) as application:
        yield application
        bank.client.committed += application.committed()


def _has_reopened(status: dict[str, Any]) -> bool:
    return status["recoveries"] == 1 and not status.get("attempt")


def _all_serve(bank: Network, status: dict[str, Any]) -> bool:
    """Return whether no rollout is in progress, and the client Service has exactly the desired number of nodes."""
    if not is_settled(status):
        return False
    serving = set(bank.serving())
    return len(serving) == bank.nodes and bank.endpoints() == serving


def _recovering_pods(bank: Network) -> list[Object] | None:
    """Return the pods of the winner and its joiners, or None until all of them are scheduled."""
    status = bank.status()
    attempt = status.get("attempt") or {}
    if not attempt.get("winner"):
        return None
    joiners = {
        one["name"] for one in status["nodes"] if (one.get("attempt"), one["command"]) == (attempt["number"], "Join")
    }
    names = {attempt["winner"]["node"], *joiners}
    pods = [pod for pod in bank.pods() if pod["metadata"]["name"] in names and pod["spec"].get("nodeName")]
    return pods if len(pods) >= bank.nodes else None


def _is_safe_to_evict(pod: Object) -> bool:
    return pod["metadata"]["annotations"].get(labels.SAFE_TO_EVICT) == "true"


def _ccf_containers(bank: Network, nodes: set[str]) -> dict[str, tuple[str, Object]]:
    """Return the ID and the state of each node's CCF container. The state includes the start time."""
    statuses = {node: _ccf(bank.kubectl.get("pod", node)["status"]["containerStatuses"]) for node in nodes}
    return {node: (status["containerID"], status["state"]) for node, status in statuses.items()}


def _ccf(containers: list[Object]) -> Object:
    return next(container for container in containers if container["name"] == "ccf")


def _killed_by_a_changed_image(bank: Network) -> set[str]:
    """Return the pods in which the kubelet killed a container, because an update had changed its definition."""
    events = bank.kubectl.list("events")
    return {event["involvedObject"]["name"] for event in events if "definition changed" in event.get("message", "")}

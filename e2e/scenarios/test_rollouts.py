"""The nodes of a running network are replaced while a client writes."""

import time
from collections.abc import Callable
from contextlib import suppress
from typing import Any

import pytest

from ccf_operator.ccf.versions.capabilities import Capability, supports
from ccf_operator.ccf.versions.version import CCFVersion
from e2e.harness.kubectl import KubectlFailed
from e2e.harness.network import Network, command_with_prelude
from e2e.harness.operator_member import NewNetwork
from e2e.harness.operator_member import governed as governed
from support.required_actions import required

pytestmark = [pytest.mark.extended, pytest.mark.ccf_release]


def test_nodes_are_upgraded_under_load_without_a_manual_step(
    governed: NewNetwork, measured: Callable[[str, object], None]
) -> None:
    bank = governed()
    new = bank.setting.faults.alias_image(bank.setting.image)
    before = _change(bank, image=new, pods=_with_sidecar(bank, secret="tpyo"))
    _check_held(bank, before, secret="tpyo")
    _change(bank, image=new, pods=_with_sidecar(bank, secret="token"))
    _check_held(bank, before, secret="token")
    bank.kubectl.run("create", "secret", "generic", "token", "--from-literal=token=example")
    bank.wait_for(
        "the rollout continues", lambda status: not status.get("obstacles") and not required(status), within=120
    )
    began = time.monotonic()
    asked: list[str] = []

    def complete(status: dict[str, Any]) -> bool:
        asked.extend(filter(None, [required(status)]))
        return _is_complete(status)

    bank.wait_for("all nodes are replaced", complete, within=300)
    measured("rollout", f"{time.monotonic() - began:.0f} s")
    serving = [pod for pod in bank.pods() if pod["metadata"]["name"] in bank.serving()]
    assert {pod["spec"]["containers"][0]["image"] for pod in serving} == {new}
    assert asked == []
    _check_replaced(bank, before)
    measured("longest pause of commits", f"{bank.writer.longest_pause():.1f} s")


def test_recovery_during_a_stopped_rollout_omits_the_mistyped_sidecar(governed: NewNetwork) -> None:
    bank = governed()
    before = _change(bank, pods=_with_sidecar(bank, secret="tpyo"))
    _check_held(bank, before, secret="tpyo")
    bank.kill(*before)
    bank.let_members_recover()
    _check_held(bank, set(bank.trusted()), secret="tpyo")
    bank.check_nothing_is_missing()


def test_a_primary_hands_over_when_its_pod_is_deleted(network: NewNetwork) -> None:
    """The election timeout is longer than the scenario, so only a handover can produce a new primary.

    No client writes meanwhile. The successor would lose its election if it missed a signature (`test_raft.py`).
    """
    bank = network(spec={"ignoreFirstSigterm": True, "consensus": {"electionTimeout": "600s"}}).open()
    if not supports(CCFVersion.parse(bank.status()["service"]["versions"]["newest"]), Capability.HANDOVER_ON_STOP):
        pytest.skip("this version of CCF does not hand over")
    bank.write()
    bank.wait_for("all nodes have the same commit", lambda _: _is_idle(bank))
    old = bank.primary()
    bank.kubectl.delete("pod", [old], "--wait=false")
    bank.wait_for(
        "the node has exited, and another is primary", lambda _: bank.record(old).get("ended") and bank.primary() != old
    )
    assert bank.record(old)["ended"]["exitCode"] == 0
    bank.write()
    assert bank.missing() == []


def _is_idle(network: Network) -> bool:
    commits = {node.ask(lambda client: client.get("/node/commit"))["transaction_id"] for node in network.interfaces()}
    return len(commits) == 1


def test_nodes_that_crash_after_they_have_joined_are_rolled_back(governed: NewNetwork) -> None:
    bank = governed()
    good = bank.record(bank.primary())["revision"]
    fails = command_with_prelude(bank.setting, 'trap "exit 0" TERM; trap "exit 1" USR1; "$@" & wait $!; exit')
    image = bank.setting.faults.alias_image(bank.setting.image)
    before = _change(bank, image=image, command=fails, workerThreads=1)
    seen: list[dict[str, Any]] = []

    def two_are_replaced(status: dict[str, Any]) -> bool:
        seen.append(status)
        return len(set(bank.trusted()) - before) >= 2

    bank.wait_for("two nodes are replaced", two_are_replaced, within=200)
    with suppress(KubectlFailed):  # The container may exit before the command returns.
        bank.kubectl.run("exec", min(set(bank.trusted()) - before), "-c", "ccf", "--", "sh", "-c", "kill -USR1 1")

    def is_rolled_back(status: dict[str, Any]) -> bool:
        seen.append(status)
        serving = [(record["revision"], record["image"]) for record in status["nodes"] if record.get("serving")]
        return status["rollout"]["phase"] == "Stopped" and serving == [(good, bank.setting.image)] * 3

    assert bank.wait_for("all nodes run the previous revision", is_rolled_back, within=300)["recoveries"] == 0
    assert [status for status in seen if not _has_majority(status)] == []
    bank.check_nothing_is_missing()


def _change(bank: Network, **spec: Any) -> set[str]:
    """Apply the changes to the spec, and return the nodes that were serving before."""
    before = set(bank.serving())
    bank.kubectl.apply(bank.manifest(**spec))
    return before


def _with_sidecar(bank: Network, *, secret: str) -> dict[str, Any]:
    """Return `spec.pods` with a sidecar that needs this Secret."""
    token = {"name": "TOKEN", "valueFrom": {"secretKeyRef": {"name": secret, "key": "token"}}}
    sidecar = {
        "name": "exporter",
        "image": bank.setting.image,
        "command": ["/bin/sh", "-c", "sleep 86400"],
        "env": [token],
    }
    return {**bank.manifest()["spec"].get("pods", {}), "sidecars": [sidecar]}


def _check_held(bank: Network, before: set[str], *, secret: str) -> None:
    """Check that the missing Secret stops the rollout, and that the budget still counts all old nodes."""

    def is_held(status: dict[str, Any]) -> bool:
        return status["reason"] == "RolloutStopped" and f'secret "{secret}" not found' in status["rollout"]["message"]

    bank.wait_for("the missing Secret stops the rollout", is_held, within=180)
    assert set(bank.trusted()) == before
    budget = bank.kubectl.get("poddisruptionbudgets", f"{bank.name}-trusted")["status"]
    assert (budget["currentHealthy"], budget["desiredHealthy"]) == (3, 2)


def _is_complete(status: dict[str, Any]) -> bool:
    ready, wanted = status["readyNodes"].split("/")
    return bool((status.get("rollout") or {}).get("phase") == "Complete" and ready == wanted)


def _has_majority(status: dict[str, Any]) -> bool:
    """Return whether a majority of the committed configuration runs.

    This ignores `serving`, because an election or a late response clears that field.
    """
    running = {record.get("nodeId") for record in status["nodes"] if not record.get("ended")}
    configured = set(status["configuration"]["nodes"])
    return 2 * len(configured & running) > len(configured)


def _check_replaced(bank: Network, before: set[str]) -> None:
    assert not before & set(bank.serving())
    assert bank.status()["recoveries"] == 0
    bank.check_nothing_is_missing()

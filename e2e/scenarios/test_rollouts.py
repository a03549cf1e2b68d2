"""A running network is changed: its nodes are replaced, and clients go on."""

from __future__ import annotations

import itertools
import json
import shlex
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest

from ccf_operator.ccf.versions.capabilities import Capability, supports
from ccf_operator.ccf.versions.version import CCFVersion
from e2e.harness.cli_user import prepare_cli_user
from e2e.harness.kubectl import KubectlFailed
from e2e.harness.network import Network, bent
from e2e.harness.operator import Operator
from e2e.harness.operator_member import NewNetwork
from e2e.harness.operator_member import governed as governed
from required_actions import required

pytestmark = pytest.mark.extended


@pytest.mark.parametrize("nodes", [3, 5])
def test_nodes_are_upgraded_under_writes_and_nobody_touches_anything(
    governed: NewNetwork, nodes: int, measured: Callable[[str, object], None]
) -> None:
    bank = governed(nodes)
    new, began = bank.setting.faults.another_name(bank.setting.image), time.monotonic()
    before = _change(bank, image=new)
    asked: list[str] = []

    def complete(status: dict[str, Any]) -> bool:
        asked.extend(filter(None, [required(status)]))
        return _is_complete(status)

    bank.wait_for("all nodes are replaced", complete, within=100 * nodes)
    measured("rollout", f"{time.monotonic() - began:.0f} s")
    serving = [pod for pod in bank.pods() if pod["metadata"]["name"] in bank.serving()]
    assert {pod["spec"]["containers"][0]["image"] for pod in serving} == {new}
    assert asked == []
    _check_replaced(bank, before)
    measured("longest pause of commits", f"{bank.writer.longest_pause():.1f} s")


def test_members_replace_the_nodes_by_their_own_commands(network: NewNetwork, tmp_path: Path) -> None:
    bank = network(spec={"pods": {"hostSpread": "Preferred"}}).busy()
    at = prepare_cli_user(bank, tmp_path)
    before = _change(bank, command=bent(bank.setting, "true"))
    members = itertools.cycle(("alice", "bob"))

    def vote_if_asked(status: dict[str, Any]) -> bool:
        """As often as that is: a node that falls behind for a moment puts the step off, even between two votes."""
        if required(status) == "TrustOrRemoveNodes":
            at.member(next(members), "trust")
        return _is_complete(status)

    bank.wait_for("all nodes are replaced", vote_if_asked, within=400)
    _check_replaced(bank, before)


def test_members_are_told_the_host_data_that_they_must_allow(governed: NewNetwork) -> None:
    """There is one image: the members take back that they had allowed it."""
    bank = governed(1)
    policy = bank.interface().ask(lambda client: client.get("/gov/service/join-policy?api-version=2024-07-01"))
    [allowed] = policy["virtual"]["hostData"]
    bank.consortium.pass_actions(
        bank.interface(), [{"name": "remove_virtual_host_data", "args": {"host_data": allowed}}]
    )
    before = _change(bank, workerThreads=1)
    told = bank.wait_for("members are told it", lambda status: allowed in (required(status, "command") or ""))
    if supports(CCFVersion.parse(told["service"]["versions"]["newest"]), Capability.ATTESTATION_LOGGED):
        bank.wait_for("its log is read", lambda s: s["joinFailures"].get("attested") == {"hostData": allowed})
    _, proposal, *_ = shlex.split(told["requiredAction"]["command"])
    bank.consortium.pass_actions(bank.interface(), json.loads(proposal)["actions"])
    bank.wait_for("the node is replaced", _is_complete)
    _check_replaced(bank, before)


def test_a_primary_whose_pod_is_deleted_names_its_successor(network: NewNetwork) -> None:
    """Nobody would begin an election by itself while the scenario lasts."""
    bank = network(spec={"ignoreFirstSigterm": True, "consensus": {"electionTimeout": "600s"}}).busy()
    if not supports(CCFVersion.parse(bank.status()["service"]["versions"]["newest"]), Capability.HANDOVER_ON_STOP):
        pytest.skip("this version of CCF does not hand over")
    old = bank.primary()
    bank.kubectl.delete("pod", [old], "--wait=false")
    bank.wait_for("it has ended, and another leads", lambda _: bank.record(old).get("ended") and bank.primary() != old)
    assert bank.record(old)["ended"]["exitCode"] == 0
    bank.check_nothing_is_missing()


def test_nodes_that_crash_replace_none(governed: NewNetwork, tmp_path: Path) -> None:
    bank = governed()
    image = bank.setting.faults.another_name(bank.setting.image)
    before = _change(bank, image=image, command=bent(bank.setting, 'case "$*" in *--config*) exit 1;; esac'))
    trusted: set[frozenset[str]] = set()

    def has_stopped(status: dict[str, Any]) -> bool:
        trusted.add(frozenset(bank.trusted()))
        return bool(status["reason"] == "RolloutStopped")

    bank.wait_for("it stops by itself", has_stopped, within=300)
    assert trusted == {frozenset(before)}
    prepare_cli_user(bank, tmp_path).ccf("rollout", "abort", bank.name)
    bank.wait_for("all is as it was", lambda status: _is_complete(status) and status["reason"] == "Running")
    assert set(bank.serving()) == before
    bank.check_nothing_is_missing()


def test_nodes_that_crash_after_they_have_joined_are_rolled_back(governed: NewNetwork) -> None:
    bank = governed()
    good = bank.record(bank.primary())["revision"]
    fails = bent(bank.setting, 'trap "exit 0" TERM; trap "exit 1" USR1; "$@" & wait $!; exit')
    image = bank.setting.faults.another_name(bank.setting.image)
    before = _change(bank, image=image, command=fails, workerThreads=1)
    seen: list[dict[str, Any]] = []

    def two_are_replaced(status: dict[str, Any]) -> bool:
        seen.append(status)
        return len(set(bank.trusted()) - before) >= 2

    bank.wait_for("two nodes are replaced", two_are_replaced, within=200)
    with suppress(KubectlFailed):  # the container may end before the command has
        bank.kubectl.run("exec", min(set(bank.trusted()) - before), "-c", "ccf", "--", "sh", "-c", "kill -USR1 1")

    def is_rolled_back(status: dict[str, Any]) -> bool:
        seen.append(status)
        serving = [(record["revision"], record["image"]) for record in status["nodes"] if record.get("serving")]
        return status["rollout"]["phase"] == "Stopped" and serving == [(good, bank.setting.image)] * 3

    assert bank.wait_for("all nodes are as before", is_rolled_back, within=300)["recoveries"] == 0
    assert [status for status in seen if not _has_majority(status)] == []
    bank.check_nothing_is_missing()


@pytest.mark.alone
def test_a_network_moves_to_another_storage_class(governed: NewNetwork) -> None:
    bank = governed()
    old_claims, other = bank.volumes(), bank.setting.faults.small_volumes("32m")
    before = _change(bank, storage={"storageClassName": other})
    bank.wait_for("all nodes are replaced", _is_complete, within=300)
    claims = [bank.kubectl.get("pvc", bank.volume_of(node)) for node in bank.serving()]
    assert [claim["spec"]["storageClassName"] for claim in claims] == [other] * 3
    assert old_claims < bank.volumes()
    _check_replaced(bank, before)


def test_a_loss_of_quorum_in_the_middle_is_recovered_first(governed: NewNetwork) -> None:
    bank = governed()
    before = _change(bank, command=(command := bent(bank.setting, "true")))
    bank.wait_for("one node is replaced", lambda _: set(bank.trusted()) - before)
    # All but one, for which of them make a majority changes from second to second.
    bank.kubectl.delete("pod", sorted(pod["metadata"]["name"] for pod in bank.pods())[1:], "--wait=false")
    bank.let_members_act_until("the rollout is over", lambda s: s["recoveries"] == 1 and _is_complete(s), within=400)
    assert [bank.record(node)["entrypoint"] for node in bank.serving()] == [command] * 3
    bank.check_nothing_is_missing()


@pytest.mark.alone
def test_the_operator_killed_at_each_step_of_a_rollout(governed: NewNetwork, operator: Operator) -> None:
    bank = governed()
    before = _change(bank, command=bent(bank.setting, "true"))
    killed_at: set[tuple[str, int]] = set()

    def step(status: dict[str, Any]) -> tuple[str, int]:
        return status["rollout"]["phase"], status["rollout"]["done"]

    while not _is_complete(
        status := bank.wait_for("a new step", lambda s: _is_complete(s) or step(s) not in killed_at)
    ):
        operator.kill()
        killed_at.add(step(status))
    assert {done for _, done in killed_at} >= {0, 1, 2}
    assert {phase for phase, _ in killed_at} >= {"StartingNode", "ReplacingNode"}
    _check_replaced(bank, before)


def _change(bank: Network, **spec: Any) -> set[str]:
    """Apply another manifest; the nodes that served before."""
    before = set(bank.serving())
    bank.kubectl.apply(bank.manifest(**spec))
    return before


def _is_complete(status: dict[str, Any]) -> bool:
    ready, wanted = status["readyNodes"].split("/")
    return bool((status.get("rollout") or {}).get("phase") == "Complete" and ready == wanted)


def _has_majority(status: dict[str, Any]) -> bool:
    """Whether most nodes of the committed configuration run. Not `serving`, which an election or a late answer ends."""
    running = {record.get("nodeId") for record in status["nodes"] if not record.get("ended")}
    configured = set(status["configuration"]["nodes"])
    return 2 * len(configured & running) > len(configured)


def _check_replaced(bank: Network, before: set[str]) -> None:
    assert not before & set(bank.serving())
    assert bank.status()["recoveries"] == 0
    bank.check_nothing_is_missing()

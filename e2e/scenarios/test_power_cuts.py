"""Kubernetes nodes lose power while a client writes, and their volumes lose every write that was not synced."""

import os
import random
import subprocess
import time
from datetime import UTC, datetime

import pytest

from e2e.harness.network import command_with_prelude
from e2e.harness.running_agents import running_agents, wait_until_witnessed

pytestmark = pytest.mark.alone

SMALL_CHUNKS = {"ledger": {"chunkSize": "20KB"}}
"""With these, a cut also meets ledger files that were just created, closed or renamed."""
RECOVERY_STEPS = ("provenAt", "fencedAt", "recoveredAt", "chosenAt", "joinedAt", "acceptedAt")


def storage(setting, durability):
    return {"storage": {"storageClassName": setting.faults.ext4_volumes(), "durability": durability}}


def reboot(bank, *machines):
    """Cut the power of these Kubernetes nodes and restore it. Return the time at which it was restored."""
    bank.setting.faults.power_off(*machines)
    restored = datetime.now(UTC)
    bank.setting.faults.power_on(*machines)
    return restored


@pytest.mark.ccf_release
def test_default_network_reopens_unattended_after_two_hosts_and_then_all_hosts_reboot(network, setting, measured):
    """Like the README's manifest, the spec has no durability and no standing approval."""
    bank = network(spec={"storage": {"storageClassName": setting.faults.ext4_volumes()}} | SMALL_CHUNKS)
    bank.open_with_writer()
    assert "durability" not in bank.object()["spec"]["storage"]
    assert "standingApproval" not in bank.object()["spec"]["recovery"]
    primary = bank.primary()
    two = [bank.machine_of(name) for name in (primary, min(set(bank.trusted()) - {primary}))]
    with running_agents(bank) as agents:
        for recoveries, (hosts, machines) in enumerate([("two hosts", two), ("all hosts", ["all"])], start=1):
            bank.wait_for("the ledgers are durable", lambda _: bank.condition("Durable").get("status") == "True")
            bank.writer.wait_for_more()
            wait_until_witnessed(bank, agents)
            restored = reboot(bank, *machines)
            bank.wait_for_recovered(recoveries, within=180)
            measured(f"open after the power of {hosts} returned", bank.open_after(restored))
    assert [past.get("approval") for past in bank.status()["history"]] == [None, None]
    bank.check_nothing_is_missing()


@pytest.mark.extended
def test_power_cut_without_durability_loses_committed_entries_and_requires_approval(network, setting, measured):
    bank = network(spec=storage(setting, "None")).open_with_writer()
    for volume in bank.volumes():
        # Linux writes a file back 30 seconds after its first change. Doing it now keeps that away from the cut.
        subprocess.run(["sync", "--file-system", setting.faults.volume_path(bank.kubectl, volume)], check=True)
    bank.writer.wait_for_more(10)
    reboot(bank, "all")
    assert bank.wait_for_phase("Blocked")["reason"] == "ApprovalRequired"
    before = bank.committed()
    assert bank.run_approval_command()["possibleLoss"]
    recovered = bank.let_members_recover()["history"][0]["txID"]
    lost = bank.assert_only_approved_loss(before, recovered)
    assert lost
    measured("committed entries lost", f"{len(lost)} of {len(before)}")


@pytest.mark.extended
def test_candidates_that_lose_power_between_two_containers_are_replaced_before_their_deadline(network, setting):
    variable = {"name": "TOKEN", "valueFrom": {"secretKeyRef": {"name": "token", "key": "token"}}}
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "token"}, "stringData": {"token": "any"}}
    bank = network(spec=storage(setting, "Synchronous") | {"env": [variable]})
    bank.kubectl.apply(secret)
    bank.open().write()
    bank.kubectl.delete("secret", ["token"])  # Without it, the kubelet cannot create the container of CCF.
    bank.kill(*bank.trusted())
    bank.wait_for(
        "all candidates wait for that container",
        lambda status: [it.get("stage") for it in status.get("attempt", {}).get("candidates", ())] == ["Creating"] * 3,
    )
    setting.faults.power_off("all")
    bank.kubectl.apply(secret)
    setting.faults.power_on("all")
    bank.let_members_recover(within=240)
    assert bank.missing() == []


@pytest.mark.extended(minutes=5)
def test_ten_power_cuts_at_random_moments_lose_no_entry_of_a_synchronous_network(network, setting, measured):
    """CUT_SEED selects other moments and hosts.

    The members accept every recovered service without a check. Agents would hide a wrong choice of the operator, and
    they stop, by design, if a service fails after they have released their shares.
    """
    chance = random.Random(os.environ.get("CUT_SEED", "1"))
    spec = {"pods": {"hostSpread": "Preferred"}}
    bank = network(spec=spec | storage(setting, "Synchronous") | SMALL_CHUNKS).open_with_writer()
    machines = sorted(bank.kubectl.names("nodes"))
    steps = chance.sample(RECOVERY_STEPS, len(RECOVERY_STEPS))

    def cut(moment, within):
        at = time.monotonic() + chance.uniform(0, within)
        bank.let_members_act_until("the moment of the cut", lambda _: time.monotonic() >= at)
        chosen = chance.sample(machines, chance.choice((2, 3)))
        if sum(bank.machine_of(name) in chosen for name in bank.serving()) < 2:
            chosen = machines
        measured(f"cut {moment}", ", ".join(chosen))
        return reboot(bank, *chosen)

    for number, (rollout, further_cuts) in enumerate([(False, 2), (True, 1), (False, 2), (True, 1)]):
        if rollout:
            bank.kubectl.apply(bank.manifest(command=command_with_prelude(setting, f"true {number}")))
            bank.let_members_act_until("a new node is created", lambda _: len(bank.running_pod_uids()) > 3)
        last = cut("during a rollout", 6) if rollout else cut("while the service runs", 2)
        for step in (steps.pop() for _ in range(further_cuts)):
            _act_until_step(bank, step, last)
            last = cut(f"during a recovery, after {step}", 1)
        _act_until_serving(bank)
        assert bank.missing() == []
    bank.check_nothing_is_missing()


def _act_until_step(bank, step, cut):
    """Act as the members until a recovery has completed the step since the last cut, or has opened the service."""

    def has_reached(status):
        attempts = [status.get("attempt") or {}, *status.get("history", [])]
        times = [one.get("timeline", {}).get(name) for one in attempts for name in (step, "openAt")]
        return any(datetime.fromisoformat(at) > cut for at in times if at)

    bank.let_members_act_until(f"a recovery reaches {step}", has_reached, within=180)


def _act_until_serving(bank):
    """Act as the members until three nodes serve and commit. The status alone can be from before the cut."""
    before = len(bank.writer.committed)

    def serves(status):
        is_settled = (status.get("rollout") or {}).get("phase", "Complete") == "Complete"
        is_ready = (status["phase"], status["readyNodes"]) == ("Running", "3/3")
        return is_settled and is_ready and len(bank.running_pod_uids()) == 3 and len(bank.writer.committed) > before

    bank.let_members_act_until("the service runs on three nodes", serves, within=300)

"""Networks on slow disks, whose clients keep writing and whose ledgers have many entries after the last snapshot."""

import json
import os
import shutil
import time

import pytest

from ccf_operator.contract.layout import CCF, LEDGER
from e2e.bench.filled_network import parse_size
from e2e.bench.footprint import peak_memory_of_container
from e2e.bench.slow_disks import boot_with_limits, slow_disks, without_write_limit
from e2e.cluster import disk_limits
from e2e.harness import client_events
from e2e.harness.backup_volume import BACKUP_PVC
from e2e.harness.cli_user import prepare_cli_user
from e2e.harness.client import lengthen_ledger
from e2e.harness.faults import LocalCluster
from e2e.harness.recommended_setup import open_recommended
from e2e.harness.steady_load import steady_writes
from e2e.harness.waiting import eventually

pytestmark = [pytest.mark.alone, pytest.mark.extended(minutes=5)]

WRITES = 200
STATE = parse_size(os.environ.get("STATE", "2MB"))
VALUE = 200_000
MEMORY_AT_REST, MEMORY_PER_STATE = 1 << 30, 3
"""The rule of the sizing page."""


@pytest.fixture
def slow(setting):
    if not isinstance(setting.faults, LocalCluster) or not disk_limits.are_available():
        pytest.skip("only the local test cluster can limit the speed of disks")
    with slow_disks(setting.faults, WRITES):
        yield setting


def _write_quickly(bank, entries, size, **options):
    with without_write_limit(WRITES):
        lengthen_ledger(bank.interface(bank.primary()), entries, size, **options)
        bank.write()


def _cut_power(bank):
    bank.setting.faults.power_off("all")
    boot_with_limits(bank.setting.faults, WRITES)


def _joiner_with_copies(bank):
    """Return a joiner of the recovery that has several uncommitted files. Without copies, it would have one or two."""
    status = bank.status()
    attempt = (status.get("attempt") or {}).get("number")
    for node in status["nodes"]:
        if attempt and node.get("attempt") == attempt and node["command"] == "Join" and node.get("machine"):
            volume = bank.setting.faults.volume_path(bank.kubectl, node["volume"])
            if len(list(volume.glob(f"gen-{node['generation']}/{LEDGER}/ledger_*[0-9]"))) > 5:
                return node
    return None


def _recover_from_generation_of(bank, operator, joiner, recoveries):
    """Cut the power, and leave only what this joiner's generation holds."""
    faults = bank.setting.faults
    with operator.stopped():
        _cut_power(bank)
        for volume in bank.volumes() - {joiner["volume"]}:
            faults.wipe(bank.kubectl, volume)
        for generation in faults.volume_path(bank.kubectl, joiner["volume"]).glob("gen-*"):
            if generation.name != f"gen-{joiner['generation']}":
                shutil.rmtree(generation)
    bank.wait_for_phase("Blocked", within=300)
    bank.run_approval_command()
    assert bank.let_members_recover(recoveries, within=300)["history"][0]["winnerVolume"] == joiner["volume"]


def test_entries_that_a_joiner_copied_survive_power_cuts_during_and_after_its_join(slow, operator):
    bank = open_recommended(slow, changes={"ledger": {"chunkSize": "100KB"}})
    _write_quickly(bank, 3000, 500)
    bank.kill(*bank.majority())
    eventually("a joiner has its copies", lambda: _joiner_with_copies(bank), within=180, every=0.1)
    _cut_power(bank)
    eventually("the next attempt has begun", lambda: bank.status()["attempt"]["number"] > 1, within=180)
    joiner = eventually("a later joiner has its copies", lambda: _joiner_with_copies(bank), within=180, every=0.1)
    bank.let_members_recover(within=300)
    assert joiner["name"] in bank.serving()
    assert bank.missing() == []

    bank.write()
    last = bank.client.committed[-1]
    bank.client.wait_for_receipt(bank.interface(joiner["name"]), last.tx_id)
    _recover_from_generation_of(bank, operator, joiner, recoveries=2)

    assert bank.missing() == []
    bank.check_every_node_gives_receipts()


def test_network_with_a_large_state_survives_a_lost_host_a_rollout_a_backup_and_a_power_cut(slow, tmp_path, measured):
    """STATE=300MB selects the size of the state."""
    limit = {"resources": {"limits": {"memory": str(MEMORY_AT_REST + MEMORY_PER_STATE * STATE)}}}
    bank = open_recommended(slow, changes={"pods": {"hostSpread": "Preferred", **limit}})
    _write_quickly(bank, STATE // VALUE, VALUE, grows_state=True)
    bank.kubectl.apply(BACKUP_PVC)
    cli = prepare_cli_user(bank, tmp_path)
    without_power = set()

    def lose_host():
        lost = bank.backups()[0]
        host = bank.machine_of(lost)
        without_power.add(lost)
        slow.faults.power_off(host)
        slow.faults.put_out_of_service(bank.kubectl, host)
        client_events.wait_until_replaced(bank, {lost})
        boot_with_limits(slow.faults, WRITES, host)

    def back_up():
        assert json.loads(cli.ccf("backup", bank.name, "--to", "pvc://kept/bank", "-o", "json"))["verifiedAt"]

    def cut_power():
        without_power.update(bank.serving())
        _cut_power(bank)
        bank.let_members_recover(within=600)

    steps = {
        "a lost host": lose_host,
        "a rollout": lambda: client_events.roll_out(bank),
        "a backup": back_up,
        "a power cut": cut_power,
    }
    with bank.writer, steady_writes(bank, per_second=50, size=500):
        for name, step in steps.items():
            began = time.monotonic()
            step()
            peak = max(peak_memory_of_container(bank, node, CCF) for node in bank.serving())
            used = max(shutil.disk_usage(slow.faults.volume_path(bank.kubectl, it)).used for it in _volumes(bank))
            measured(name, f"{time.monotonic() - began:.0f} s, {peak >> 20} MiB of memory, {used >> 20} MiB on disk")
            assert bank.condition("VolumeFilling")["status"] != "True"
            assert _failed_nodes(bank) <= without_power, "a node failed, or ran out of memory"
            bank.writer.wait_for_more()
    assert _failed_nodes(bank), "the lost node must be among them"
    assert bank.status()["recoveries"] == 1
    assert bank.missing() == []


def _volumes(bank):
    return [bank.volume_of(node) for node in bank.serving()]


def _failed_nodes(bank):
    """Return the nodes that terminated although the operator had not stopped them."""
    warnings = (it["message"] for it in bank.events() if (it["reason"], it["type"]) == ("NodeEnded", "Warning"))
    return {message.split()[1] for message in warnings}

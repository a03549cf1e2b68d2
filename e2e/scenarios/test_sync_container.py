"""A failure of the sidecar container `sync` is reported, and does not stop CCF."""

import pytest

from e2e.harness.waiting import eventually

WHILE_SYNCING = "SingleNode"
"""The reason of a network with one node, unless its sync fails."""


@pytest.mark.extended
def test_hung_or_killed_sync_container_is_reported_and_ccf_keeps_committing(network):
    # With one node, every commit shows that this node's CCF process still works.
    bank = network(nodes=1, spec={"storage": {"durability": "Periodic"}}).open_with_writer()
    faults, before, [node] = bank.setting.faults, bank.running_pod_uids(), bank.serving()

    def is_reported(reason):
        return bank.condition("Durable")["reason"] == reason

    def kill_until_reported():
        """The kubelet restarts a container immediately after its first exit, so one kill can go unnoticed."""
        if is_reported("SyncFailing"):
            return True
        faults.kill_process(bank.kubectl, node, container="sync")
        return False

    eventually("the network syncs periodically", lambda: is_reported(WHILE_SYNCING), within=30)
    faults.freeze(bank.kubectl, node, container="sync")
    eventually("the hung container is reported", lambda: is_reported("SyncFailing"), within=90)
    assert node in bank.condition("Durable")["message"]
    bank.writer.wait_for_more()
    faults.thaw(bank.kubectl, node)
    eventually("the sync works again", lambda: is_reported(WHILE_SYNCING), within=30)

    eventually("the killed container is reported", kill_until_reported, within=60, every=1)
    bank.writer.wait_for_more()
    eventually("the restarted container syncs", lambda: is_reported(WHILE_SYNCING), within=90)
    assert bank.running_pod_uids() == before
    bank.check_nothing_is_missing()

"""The runbook's steps for a standby whose volumes have transactions that the bucket has lost."""

from ccf_operator.backup.archive.record_listing import record_path
from ccf_operator.model.labels import ARCHIVE_ANNOTATION
from model.bucket_model import Bucket, Connection
from model.steps.site_steps import adopt_as_another_network, assert_stays_down, change, commit, fence, run, sites


def test_recreated_network_recovers_the_volumes_of_its_standby_after_a_failover():
    east, west = sites()
    ledger = commit(east)
    run(west)
    fence(east)
    while (head := Connection(east.bucket).open_log().refresh_head()).seqno == len(ledger):
        del east.bucket.objects[record_path(head.number)]
    assert run(west, after=90).status.archive.token is None

    change(west, standby=False)
    assert_stays_down(adopt_as_another_network(west, "deletion"), "Superseded")
    west.fail_over("east")
    west.run_to_completion(rounds=8, decides=True)
    assert west.leader().log[: len(ledger)] == ledger
    assert Connection(east.bucket).open_log().refresh_head().service == west.status.service.public_key


def test_volumes_without_their_annotation_start_a_new_archive_if_the_bucket_is_lost():
    east, west = sites()
    ledger = commit(east)
    run(west)
    fence(east)
    east.bucket.objects.clear()
    assert "keep the PVCs" in run(west, after=90).status.next_step

    west.delete_and_apply()
    change(west, standby=False)
    west.change_destination(Bucket())
    for volume in west.cluster.claims.values():
        del volume.annotations[ARCHIVE_ANNOTATION]
    west.run_to_completion(rounds=8, decides=True)
    assert west.leader().log[: len(ledger)] == ledger
    assert west.status.history[0].approval is not None

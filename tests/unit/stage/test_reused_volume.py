"""A joiner starts on a volume that a retired node has left."""

import shutil

import pytest

from ccf_operator.ccf.ledger.survey import survey
from ccf_operator.contract.stage_report import Outcome
from ccf_operator.stage.scrub import ScrubOrder, scrub
from ccf_operator.stage.staging import stage
from support.ledgers.transfers import VolumeTransfer
from support.ledgers.volumes import plan, silent, with_snapshots


@pytest.mark.parametrize(("attempt", "outcome"), [(None, Outcome.WRITTEN), (1, Outcome.STAGED)])
def test_joiner_refuses_a_volume_with_a_writer_unless_a_losing_candidate_may_be_stopping(tmp_path, attempt, outcome):
    old = with_snapshots(tmp_path)

    def write_during_the_transfer(*_):
        with (old / "ledger" / "ledger_168").open("ab") as file:
            file.write(b"more")
        return False

    joiner = plan(1, "Join", attempt=attempt, history={"leastSnapshot": 1})
    assert stage(tmp_path, joiner, silent, receive=write_during_the_transfer).outcome is outcome


@pytest.mark.component
@pytest.mark.parametrize("is_scrubbed", [True, False])
def test_joiner_receives_only_new_files_and_skips_those_that_a_scrub_verified(tmp_path, is_scrubbed):
    service = survey([with_snapshots(tmp_path / "source") / "ledger"]).service_key
    spare = tmp_path / "spare"
    old = with_snapshots(spare)
    shutil.rmtree(old / "snapshots")
    (old / "ledger" / "ledger_116-167.committed").unlink()
    (old / "ledger" / "ledger_168").unlink()
    if is_scrubbed:
        scrub(spare, spare, ScrubOrder(0, keep_snapshots=3, whole=True), silent)
    transfer = VolumeTransfer(tmp_path / "source")
    joiner = plan(1, "Join", history={"leastSnapshot": 1, "lineage": [0], "service": service, "joins": service})
    read = []
    report = stage(spare, joiner, lambda _, **fields: read.append(fields.get("file")), receive=transfer)
    assert report.snapshot == 167
    assert transfer.asked.after == 115
    assert ("ledger_1-42.committed" in read) != is_scrubbed

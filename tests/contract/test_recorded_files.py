"""Our reader, `stage` and the simulator read the ledger and snapshots that each recorded release of CCF wrote.

The ledger has two services. `facts.json` names the snapshot of each, and what a real node recovered.
"""

import json
from functools import partial
from pathlib import Path

import pytest

from ccf_operator.ccf.ledger.snapshots import is_proven, is_signed_by_service, snapshot_file
from ccf_operator.ccf.ledger.survey import survey
from ccf_operator.contract.stage_report import Outcome
from ccf_operator.model.identity import key_fingerprint
from ccf_operator.model.txid import TxID, recovered_tx_id
from ccf_operator.stage.staging import stage
from contract.recordings import FILES, RELEASES
from contract.sandbox import Sandbox
from simulator import snapshots
from simulator.versions import Build
from support.ledgers.volumes import flip_bit, plan, plan_json, silent

pytestmark = pytest.mark.quick


class Recorded:
    def __init__(self, directory: Path) -> None:
        facts = json.loads((directory / "facts.json").read_text())
        self.build = Build.of(directory.parent.name)
        self.directory, self.ledger = directory, directory / "ledger"
        self.certificates = [one["certificate"] for one in facts["services"]]
        self.snapshots = [snapshot_file(directory / "snapshots" / one["snapshot"]) for one in facts["services"]]
        self.commit, self.recovered = TxID.parse(facts["commit"]), facts["recovered"]
        self.last_signed = recovered_tx_id(TxID.parse(self.recovered["current_service_create_txid"]))


@pytest.fixture(params=sorted(RELEASES.glob(f"*/{FILES}")), ids=lambda path: path.parent.name)
def recorded(request: pytest.FixtureRequest) -> Recorded:
    return Recorded(request.param)


@pytest.fixture
def volume(recorded: Recorded, tmp_path: Path) -> Path:
    generation = recorded.directory.copy(tmp_path / "gen-0")
    (generation / "facts.json").unlink()
    (generation / "manifest.json").write_text(json.dumps(plan_json(0, "Start")))
    return tmp_path


def stage_candidate(volume: Path):
    report = stage(volume, plan(1, history={"leastSnapshot": 0, "coseOnly": True}), silent)
    assert report.outcome is Outcome.STAGED, report.error
    return report


def test_survey_verifies_the_ledger_as_far_as_a_real_node_recovers_it(recorded: Recorded) -> None:
    found = survey([recorded.ledger])
    assert (found.sound, found.problems, found.last_signed) == (True, (), recorded.last_signed)
    assert found.service_key == key_fingerprint(recorded.certificates[-1])
    assert found.signed_seqno >= recorded.commit.seqno


def test_ledger_proves_each_snapshot_and_only_its_own_service_signed_it(recorded: Recorded) -> None:
    found = survey([recorded.ledger])
    assert [is_proven(one, found) for one in recorded.snapshots] == [True, True]
    signed = [[is_signed_by_service(one, service) for service in recorded.certificates] for one in recorded.snapshots]
    assert signed == [[True, False], [False, True]]


def test_stage_gives_a_candidate_the_snapshot_of_the_last_service(recorded: Recorded, volume: Path) -> None:
    report = stage_candidate(volume)
    assert (report.survey.sound, report.survey.last_signed) == (True, recorded.last_signed)
    assert report.snapshot == recorded.snapshots[-1].seqno


@pytest.mark.parametrize("offset", [100, -10], ids=["state", "receipt"])
def test_stage_uses_no_damaged_snapshot(recorded: Recorded, volume: Path, offset: int) -> None:
    flip_bit(volume / "gen-0/snapshots" / recorded.snapshots[-1].path.name, offset)
    assert stage_candidate(volume).snapshot is None


def test_stage_finds_a_flipped_bit_in_the_ledger(volume: Path) -> None:
    [first] = (volume / "gen-0/ledger").glob("ledger_1-*")
    flip_bit(first, 1000)
    assert not stage_candidate(volume).survey.sound


async def test_simulator_recovers_the_ledger_like_a_real_node(recorded: Recorded, sandbox: Sandbox) -> None:
    node = await sandbox.recover("r0", recorded.certificates[-1], ledger=recorded.ledger, build=recorded.build)
    await sandbox.serving(node)
    network = await node.get("/node/network")
    assert {key: network[key] for key in recorded.recovered} == recorded.recovered


def test_simulator_verifies_the_receipts_of_the_snapshots(recorded: Recorded) -> None:
    """It cannot start from them, because it has its own encoding of the state."""
    verify = partial(snapshots.verify, build=recorded.build)
    receipts = [verify(one.path.read_bytes(), one.path.name) for one in recorded.snapshots]
    signed = [[one.matches_service(service) for service in recorded.certificates] for one in receipts]
    assert signed == [[True, False], [False, True]]

"""`stage` judges the files that a killed candidate leaves (rule 21). The nodes are real if CCF_EXECUTABLE is set."""

import shutil

import pytest

from ccf_operator.ccf.governance.actions import trigger_ledger_chunk
from ccf_operator.contract.stage_report import Outcome
from ccf_operator.stage.generations import generation_numbers
from ccf_operator.stage.staging import stage
from contract.real_nodes import EXECUTABLE, RealSandbox
from contract.sandbox import Sandbox, until
from support.ledgers.volumes import plan, silent

pytestmark = pytest.mark.extended


@pytest.fixture
async def sandbox(tmp_path):
    made = (RealSandbox if EXECUTABLE else Sandbox)(tmp_path)
    yield made
    await made.close()


async def until_written(node, pattern, content):
    async def exists():
        return any(content in file.read_bytes() for file in node.ledger.glob(pattern))

    await until(exists)


def kill_and_keep(node, generation):
    node.node.kill()
    shutil.rmtree(generation / "ledger")
    shutil.copytree(node.ledger, generation / "ledger")


async def test_only_the_try_that_the_members_accepted_stays(sandbox, tmp_path):
    volume = tmp_path / "volume"
    volume.mkdir()
    old = await sandbox.start()
    await sandbox.activate(old)
    await sandbox.open(old)
    await sandbox.propose(old, trigger_ledger_chunk())
    await until_written(old, "*.committed", b'"Open"')
    await sandbox.activate(old)
    previous = await old.service_certificate()
    stage(volume, plan(0, "Start"), silent)
    kill_and_keep(old, volume / "gen-0")

    for number, is_accepted in ((1, False), (2, True)):
        assert stage(volume, plan(number), silent).outcome is Outcome.STAGED
        generation = volume / f"gen-{number}"
        node = await sandbox.recover(
            f"r{number}", previous, ledger=generation / "ledger", read_only=[volume / "gen-0/ledger"]
        )
        await sandbox.serving(node)
        await until_written(node, "*.recovery", b"Recovering")
        if is_accepted:
            await sandbox.open(node, previous=previous)
            await until_written(node, "*.recovery", b"WaitingForRecoveryShares")
        kill_and_keep(node, generation)

    for number in (3, 4, 5):
        assert stage(volume, plan(number), silent).outcome is Outcome.STAGED
    assert sorted(generation_numbers(volume)) == [0, 2, 4, 5]

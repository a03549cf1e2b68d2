"""A member corrects or rotates the certificate of its agent."""

from asyncio import to_thread
from dataclasses import replace

import pytest

from ccf_operator.agent.__main__ import execute
from ccf_operator.agent.state_directory import StateDirectory
from ccf_operator.ccf.governance import actions
from contract.agent_setup import agent_for, in_process, member, poll_until, recover_in_place, service_status
from contract.sandbox import Sandbox, until
from contract.services import open_service


@pytest.fixture
async def sandbox(tmp_path):
    made = Sandbox(tmp_path, members=[member(0)], threshold=1)
    yield made
    await made.close()


async def witness_as(sandbox, node, who):
    agent = await agent_for(sandbox, node, who, "bank")
    await poll_until(await in_process(agent), lambda status: status["verdict"] == "Witnessing")
    return StateDirectory(agent.state_dir)


async def test_certificate_can_be_corrected_during_a_recovery(sandbox):
    node = await open_service(sandbox, 1)
    await witness_as(sandbox, node, member(1))
    corrected = await agent_for(sandbox, node, member(0), "bank")
    recovered = await recover_in_place(sandbox, node)

    async def is_open():
        assert corrected.is_running, corrected.log()
        return await service_status(recovered) == "Open"

    with corrected:
        await until(is_open)


async def test_change_between_two_members_needs_confirmation_and_keeps_the_released_share(sandbox):
    node, old, new = await open_service(sandbox, 1), member(0), member(1)
    await sandbox.propose(node, actions.set_member(new.certificate_pem, new.encryption_public_key_pem))
    directory = await witness_as(sandbox, node, old)
    (rival := sandbox.root / "rival.pem").write_text(old.certificate_pem)
    assert execute(["reserve-share", f"--state-dir={directory.path}", "--force", str(rival)]) == 0
    before, rotated = directory.load_existing(), await agent_for(sandbox, node, new, "bank")
    await recover_in_place(sandbox, node)

    for wrong in ([], [f"--previous-member={new.member_id}"]):
        assert await to_thread(execute, [*rotated.arguments, *wrong]) == 2
    assert directory.load_existing() == before

    rotated.key_options.append(f"--previous-member={old.member_id}")
    with rotated:
        await to_thread(rotated.wait_for_refusal, "OneSuccessor")
    assert directory.load_existing() == replace(before, member=new.member_id)

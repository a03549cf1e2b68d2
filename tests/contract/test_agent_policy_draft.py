"""`draft-policy` reads a running service."""

from asyncio import to_thread

import pytest

from ccf_operator.agent.__main__ import execute
from contract.agent_setup import agent_for, in_process, member, poll_until, recover_in_place
from contract.sandbox import Sandbox
from contract.services import open_service


@pytest.fixture
async def sandbox(tmp_path):
    made = Sandbox(tmp_path, members=[member(0)], threshold=1)
    yield made
    await made.close()


async def test_draft_comes_only_from_the_open_service_and_accepts_its_recovery(sandbox, capsys):
    node = await open_service(sandbox, 1)
    agent = await agent_for(sandbox, node, member(0))

    async def draft(*options):
        capsys.readouterr()
        code = await to_thread(execute, ["draft-policy", f"--url={agent.url}", *options])
        return code, capsys.readouterr().out

    assert await draft(f"--service-cert={agent.directory / 'cert.pem'}") == (1, "")
    assert "Taken on trust: this key" in (await draft())[1]
    code, text = await draft(f"--service-cert={agent.directory / 'service_cert.pem'}")
    assert code == 0
    assert "Taken on trust: this key" not in text

    (agent.directory / "policy.json").write_text(text)
    loop = await in_process(agent)
    await poll_until(loop, lambda status: status["verdict"] == "Witnessing")
    await recover_in_place(sandbox, node)
    await poll_until(loop, lambda status: status["verdict"] == "WaitingForOldService")
    assert loop.report.mode == "Observe"
    assert await draft() == (1, "")

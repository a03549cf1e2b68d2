"""`user add` compares a user's data, which CCF wraps in an object before 7.0.13."""

import json

import pytest

from contract.governed_service import FILES
from contract.real_nodes import EXECUTABLE, RealSandbox
from contract.sandbox import Sandbox
from contract.url_members import Members, save
from simulator.versions import Build
from support.consortium.members import generate_member

ALICE = generate_member("alice")


@pytest.fixture(params=["real"] if EXECUTABLE else ["7.0.12", "7.0.13"])
async def members(request, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setenv("CCF_KNOWN_SERVICE", "service_cert.pem")
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "alice"))
    monkeypatch.setattr("contract.sandbox.CONSTITUTION", [str(file) for file in FILES])
    save("alice_cert.pem", ALICE.certificate_pem)
    save("alice_key.pem", ALICE.key_pem)
    if EXECUTABLE:
        sandbox = RealSandbox(tmp_path, members=[ALICE])
    else:
        sandbox = Sandbox(tmp_path, members=[ALICE], build=Build.of(request.param))
    try:
        node = await sandbox.start()
        await sandbox.activate(node)
        await sandbox.open(node)
        save("service_cert.pem", await node.service_certificate())
        members = Members(sandbox, capsys)
        members.use(node)
        yield members
    finally:
        await sandbox.close()


async def test_user_is_proposed_again_only_with_other_data(members):
    for data in ({"user_data": {"admin": True}}, {"admin": True}):
        add = f"user add carol --data '{json.dumps(data)}'"
        assert await members.sign("alice", add) == ["proposal", "ballot"]
        assert await members.sign("alice", add) == []

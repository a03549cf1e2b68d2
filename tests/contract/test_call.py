"""Users call the sample application with `kubectl ccf call`. With CCF_EXECUTABLE, the nodes are real."""

import asyncio
import json
import shlex
from contextlib import suppress
from pathlib import Path

import httpx
import pytest

from ccf_operator import constitution
from ccf_operator.cli.app import run
from ccf_operator.cli.arguments.key_files import ensure_signing_key, key_directory
from ccf_operator.cli.errors import Exit
from ccf_operator.cli.governance.identity import load_certificate
from ccf_operator.model.identity import key_fingerprint
from contract.real_nodes import EXECUTABLE, RealSandbox
from contract.sandbox import Sandbox, until
from support.cli.kubectl_stub import stub
from support.consortium.sample_app import install_journal

WRITE = """call bank /app/journal -d '{"key": "clé", "value": "hello"}' --wait"""
READ = "call bank /app/journal?key=clé"
ENTRY = {"key": "clé", "value": "hello"}


@pytest.fixture
async def sandbox(tmp_path, monkeypatch):
    files = sorted(Path(constitution.__file__).with_name("default").glob("*.js"))
    monkeypatch.setattr("contract.sandbox.CONSTITUTION", list(map(str, files)))
    monkeypatch.chdir(tmp_path)
    made = (RealSandbox if EXECUTABLE else Sandbox)(tmp_path, election_timeout=4)
    yield made
    await made.close()


@pytest.fixture
def ccf(capsys):
    async def command(line, expected=Exit.DONE):
        capsys.readouterr()
        code = await asyncio.to_thread(run, shlex.split(line))
        out, err = capsys.readouterr()
        assert code == expected, out + err
        return out

    return command


async def open_with_user(sandbox):
    node, user = await sandbox.start(), load_certificate(ensure_signing_key(key_directory("bank"), "carol").public)
    await sandbox.activate(node)
    await sandbox.propose(node, install_journal(authenticated=True), {"name": "set_user", "args": {"cert": user.pem}})
    await sandbox.open(node)
    return node, user.member_id


def at(node):
    return f"--url https://{node.node.address('primary')} --known-service n0/service_cert.pem"


async def publish(kubectl, node):
    """Show the node and its service in the cluster, as the operator does."""
    certificate = await node.service_certificate()
    status = {"service": {"certificate": certificate, "publicKey": key_fingerprint(certificate)}}
    kubectl.put("ccfnetworks", {"metadata": {"name": "bank", "namespace": "ccf", "uid": "1"}, "status": status})
    kubectl.put("pods", {"metadata": {"name": "n", "uid": "2"}, "status": {"phase": "Running", "podIP": node.host}})


async def test_application_accepts_only_current_users_and_valid_input(sandbox, ccf):
    node, user_id = await open_with_user(sandbox)
    carol = f"{at(node)} --user carol"

    async def refusal(options):
        [detail] = json.loads(await ccf(f"{READ} {options}", Exit.REFUSED))["error"]["details"]
        assert (detail["auth_policy"], detail["code"]) == ("user_cert", "InvalidAuthenticationInfo")
        return detail["message"]

    await ccf(f"{WRITE} {carol}")
    assert json.loads(await ccf(f"{READ} {carol} --wait")) == ENTRY
    if EXECUTABLE:
        committed = (await node.get("/node/commit"))["transaction_id"]
        assert "signature" in json.loads(
            await ccf(f"call bank /node/receipt?transaction_id={committed} {carol} --wait")
        )
    for body in ("{", "null", '{"key": "a", "value": 1}', '{"key": "a&b", "value": ""}'):
        assert "InvalidInput" in await ccf(f"call bank /app/journal -d '{body}' {carol}", Exit.REFUSED)
    assert "InvalidInput" in await ccf(f"call bank /app/journal {carol}", Exit.REFUSED)
    assert await refusal(at(node)) == "No caller user certificate"
    ensure_signing_key(key_directory("bank"), "dave")
    assert await refusal(f"{at(node)} --user dave") == "Could not find matching user certificate"
    await sandbox.propose(node, {"name": "remove_user", "args": {"user_id": user_id}})
    assert await refusal(carol) == "Could not find matching user certificate"


@pytest.mark.parametrize("redirects", [False, True])
async def test_write_to_a_backup_reaches_the_primary(sandbox, ccf, monkeypatch, redirects):
    primary, _ = await open_with_user(sandbox)
    configuration = sandbox.configuration

    def with_redirections(*arguments, **more):
        made = configuration(*arguments, **more)
        made["network"]["rpc_interfaces"]["primary"]["redirections"] = {"to_primary": {"kind": "NodeByRole"}}
        return made

    if redirects:
        monkeypatch.setattr(sandbox, "configuration", with_redirections)
    backup = await sandbox.join("n1", primary)
    await sandbox.trust(primary, backup)

    async def passes_writes_on():
        with suppress(httpx.TransportError):
            anonymous = await backup.ask("/app/journal", interface="primary", method="POST")
            return anonymous.status_code == (307 if redirects else 401)
        return False

    await until(passes_writes_on)
    await ccf(f"{WRITE} {at(backup)} --user carol")
    assert json.loads(await ccf(f"{READ} {at(primary)} --user carol")) == ENTRY


async def test_saved_user_reads_through_the_cluster_right_after_a_recovery(sandbox, ccf, monkeypatch):
    kubectl = stub(sandbox.root)
    monkeypatch.setenv("KUBECTL", kubectl.program)
    monkeypatch.setattr("ccf_operator.cli.cluster.node_queries.OPERATOR_PORT", 8082)  # the sandbox's port
    lost, _ = await open_with_user(sandbox)
    await publish(kubectl, lost)
    await ccf("keys save bank --user carol")
    await ccf(WRITE)
    await ccf(f"{READ} --anonymous", Exit.REFUSED)
    previous = await lost.service_certificate()
    await sandbox.propose(lost, {"name": "trigger_ledger_chunk", "args": {}})
    lost.node.kill()

    node = await sandbox.recover("r0", previous, ledger=lost.ledger)
    await sandbox.serving(node)
    await publish(kubectl, node)
    await ccf(f"{READ} --timeout 1", Exit.NOT_NOW)
    await sandbox.open(node, previous=previous)
    await sandbox.submit_shares(node)
    assert json.loads(await ccf(READ)) == ENTRY
    await ccf(f"{READ} {at(node)} --user carol", Exit.UNSAFE)

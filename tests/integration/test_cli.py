"""Tests the tasks of members and administrators on a running network, with only `kubectl` and `kubectl ccf`."""

import asyncio
import io
import json
import shutil
import sys
import threading
from collections.abc import AsyncIterator
from contextlib import redirect_stderr, redirect_stdout
from dataclasses import dataclass, field
from datetime import UTC, date, datetime
from pathlib import Path
from typing import Any, TextIO

import pytest
import pytest_asyncio
import yaml
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import load_pem_private_key

from ccf_operator.ccf.node_client import ask
from ccf_operator.cli.app import run
from ccf_operator.cli.arguments.key_files import config_directory
from ccf_operator.cli.arguments.target import Target
from ccf_operator.cli.cluster.kubectl import Kubectl
from ccf_operator.cli.errors import Exit
from ccf_operator.cli.sessions.record_files import record_file
from ccf_operator.member import agent_state
from ccf_operator.member.findings import CheckName
from ccf_operator.member.records import Identity, Witnessed
from ccf_operator.model.identity import key_fingerprint
from integration.control_plane import ControlPlane
from integration.orphaned_volumes import adoptable_volumes, collect_garbage, create_again
from integration.world.network_watch import NetworkWatch
from integration.world.world import World, running_world
from support.consortium.members import GeneratedMember, generate_member
from support.required_actions import node_ids_to_remove, nodes_to_trust

NAMES = ("alice", "bob", "carol")


@dataclass
class CommandResult:
    """The exit code and output of a command."""

    code: int
    out: str
    err: str


@dataclass
class Workstation:
    """Runs the plugin for up to three members."""

    world: World
    control_plane: ControlPlane
    directory: Path
    people: list[GeneratedMember]
    """The network's members, in order."""
    given: dict[str, GeneratedMember]
    _captures: list[_ThreadCapture] = field(default_factory=list)
    """Keeps replaced streams alive, because the operator's thread may be inside a `print` that holds no reference."""

    def file(self, name: str) -> str:
        return str(self.directory / name)

    async def ccf(self, *words: str) -> CommandResult:
        """Run `kubectl ccf` in a thread of this process."""
        where = ("--kubeconfig", str(self.control_plane.kubeconfig), "--namespace", self.world.namespace)
        with redirect_stdout(_ThreadCapture(sys.stdout)) as out, redirect_stderr(_ThreadCapture(sys.stderr)) as err:
            self._captures += [out, err]
            return await asyncio.to_thread(_run, [*words, *where], out, err)

    async def succeed(self, *words: str) -> str:
        """Run `kubectl ccf`, assert that it succeeds, and return its output."""
        result = await self.ccf(*words)
        assert result.code == 0, f"{words}: {result.out}\n{result.err}"
        return result.out

    def keys(self, name: str) -> tuple[str, ...]:
        return ("--cert", self.file(f"{name}_cert.pem"), "--key", self.file(f"{name}_privk.pem"))

    async def as_member(self, name: str, command: str, *words: str) -> str:
        return await self.succeed(command, "bank", *words, *self.keys(name), "--yes")

    async def signed(self, name: str, command: str) -> list[dict[str, Any]]:
        """Run a member's command and return the messages that it signed."""
        return json.loads(await self.as_member(name, command, "-o", "json"))["signed"]

    async def prepare(self, name: str, kind: str, *words: str) -> str:
        """Run `prepare`, and return its JSON output."""
        for stale in self.directory.glob(f"{name}-{kind}*"):
            stale.unlink()
        cert, file = self.file(f"{name}_cert.pem"), self.file(f"{name}-{kind}")
        return await self.succeed("prepare", kind, "bank", *words, "--cert", cert, "--out", file, "-o", "json")

    def sign(self, name: str, step: dict[str, str]) -> tuple[str, ...]:
        """Sign a prepared message, and return the command that sends it."""
        key = load_pem_private_key(self.given[name].key_pem.encode(), None)
        assert isinstance(key, ec.EllipticCurvePrivateKey)
        signature = self.directory / f"{name}.sig"
        signature.write_bytes(key.sign((self.directory / step["toBeSigned"]).read_bytes(), ec.ECDSA(hashes.SHA384())))
        return ("finish", "bank", step["file"], "--signature", str(signature), "-o", "json")

    async def sign_externally(self, name: str, kind: str, *words: str) -> str:
        """Prepare, sign and finish until no more signatures are needed. No command receives the signing key."""
        result = await self.prepare(name, kind, *words)
        step = json.loads(result)
        while "toBeSigned" in step:
            finished = await self.succeed(*self.sign(name, step))
            result, step = result + finished, json.loads(finished).get("next", {})
        return result

    async def open(self) -> None:
        """Have a majority of the members accept the service that the operator offers."""
        for one in self.people[: len(self.people) // 2 + 1]:
            await self.as_member(one.name, "open")

    async def start(self, *names: str, nodes: int = 3, threshold: int = 1, **spec: Any) -> None:
        """Create a network with these members, and wait for AwaitingOpen."""
        self.people += [self.given[name] for name in names]
        for one in self.people:
            (self.directory / f"{one.name}_cert.pem").write_text(one.certificate_pem)
            (self.directory / f"{one.name}_privk.pem").write_text(one.key_pem)
            (self.directory / f"{one.name}_enc_privk.pem").write_text(one.encryption_key_pem or "")
        await self.world.operator()
        await self.world.create(nodes, recoveryThreshold=threshold, **spec)
        await self.world.watch.until("members are asked to open", lambda s: s.status.get("phase") == "AwaitingOpen")

    async def started_and_open(self, *names: str, nodes: int = 3, **spec: Any) -> None:
        """Create a network with these members, and open it."""
        await self.start(*names, nodes=nodes, **spec)
        for name in names:
            await self.as_member(name, "ack")
        await self.open()
        await self.world.running(nodes)


class _ThreadCapture(io.TextIOBase):
    """A standard stream that captures one thread's output separately from that of other threads."""

    def __init__(self, everybody: TextIO) -> None:
        self.everybody = everybody
        self.kept: dict[int, io.StringIO] = {}

    def write(self, text: str) -> int:
        return self.kept.get(threading.get_ident(), self.everybody).write(text)

    def flush(self) -> None:
        self.everybody.flush()


def _run(words: list[str], out: _ThreadCapture, err: _ThreadCapture) -> CommandResult:
    me = threading.get_ident()
    out.kept[me], err.kept[me] = io.StringIO(), io.StringIO()
    code = run(words)
    return CommandResult(code, out.kept.pop(me).getvalue(), err.kept.pop(me).getvalue())


@pytest.fixture(scope="session")
def given() -> dict[str, GeneratedMember]:
    """The members by name. Their keys are generated only once."""
    return {name: generate_member(name) for name in NAMES}


@pytest_asyncio.fixture
async def at(
    control_plane: ControlPlane,
    operator_kubeconfig: Path,
    namespace: str,
    tmp_path: Path,
    given: dict[str, GeneratedMember],
    monkeypatch: pytest.MonkeyPatch,
) -> AsyncIterator[Workstation]:
    """The members' workstation, before any network exists."""
    monkeypatch.setenv("KUBECONFIG", str(operator_kubeconfig))
    monkeypatch.setenv("KUBECTL", str(control_plane.binaries / "kubectl"))
    keys = tmp_path / "keys"
    keys.mkdir()
    people: list[GeneratedMember] = []
    async with running_world(control_plane, namespace, tmp_path, people) as world:
        yield Workstation(world, control_plane, keys, people, given)


@pytest.mark.extended
async def test_a_virtual_service_opens_only_if_the_policy_accepts_virtual(at: Workstation) -> None:
    await at.start("alice", nodes=1)
    await at.as_member("alice", "ack")
    shown = await at.ccf("attestation", "bank", "-o", "json")
    [node] = json.loads(shown.out)["nodes"]
    outcomes = {one["name"]: one["outcome"] for one in node["checks"]}
    assert shown.code == Exit.UNSAFE
    assert outcomes == {"Platform": "Failed", "KeyBinding": "Passed", "HostData": "NotChecked"}

    policy = at.directory / "policy.yaml"
    policy.write_text(f"acceptVirtual: true\nhostData: [{'0' * 64}]")
    refused = await at.ccf("open", "bank", *at.keys("alice"), "--yes", "--policy", str(policy))
    assert (refused.code, await proposals(at)) == (Exit.UNSAFE, [])
    policy.write_text(f"acceptVirtual: true\nhostData: [{node['checks'][-1]['detail'].split()[-1]}]")
    await at.as_member("alice", "open", "--policy", str(policy))
    await at.world.running(1)


@pytest.mark.quick
async def test_members_open_a_new_network_and_reopen_it_after_a_quorum_loss(at: Workstation) -> None:
    await at.start(*NAMES, threshold=2)
    assert "kubectl ccf open bank" in await at.succeed("status", "bank")
    early = await at.ccf("open", "bank", *at.keys("alice"), "--yes")
    assert (early.code, "kubectl ccf ack bank" in early.err) == (Exit.NOT_NOW, True)
    await at.as_member("alice", "ack")
    await at.sign_externally("bob", "ack")
    listed = await at.ccf("members", "bank", "-o", "json")
    people = json.loads(listed.out)
    assert [one["status"] for one in people] == ["Active", "Active", "Accepted"]
    assert {one["recoveryThreshold"] for one in people} == {2}
    assert all(date.fromisoformat(one["since"]) <= datetime.now(UTC).date() for one in people)
    assert [name for name in NAMES if name in listed.err] == ["alice", "bob"], "neither of them may be absent"
    await at.as_member("carol", "ack")
    assert (await at.ccf("members", "bank", "-o", "json")).err == "", "the warning is gone"
    already = json.loads(await at.as_member("carol", "ack", "-o", "json"))
    assert (already["signed"], bool(already["message"])) == ([], True)

    asked = await at.ccf("open", "bank", *at.keys("alice"))
    assert asked.code == Exit.DECLINED, "nobody was asked"
    assert await proposals(at) == []
    done = json.loads(await at.as_member("alice", "open", "-o", "json"))
    assert [one["type"] for one in done["signed"]] == ["proposal", "ballot"]
    [proposal] = await proposals(at)
    assert proposal["proposalId"] == done["signed"][0]["answer"]["proposalId"]
    assert (len(proposal["voted"]), len(proposal["missing"])) == (1, 2)
    [told] = await at.world.watch.until(
        "the operator has seen the vote",
        lambda s: [one for one in governance_of(s).get("proposals", ()) if one["ballots"]],
    )
    assert (told["id"], told["state"], told["proposer"]) == (proposal["proposalId"], "Open", "alice")
    assert (told["ballots"], told["missing"]) == (["alice"], ["bob", "carol"])
    assert f"kubectl ccf vote bank {proposal['proposalId'][:8]} yes" in at.world.watch.status["nextStep"]
    shown = await at.succeed("status", "bank")
    assert all(text in shown for text in (proposal["proposalId"][:8], *NAMES))
    governance = json.loads(await at.succeed("status", "bank", "-o", "json"))["governance"]
    assert (governance["recoveryThreshold"], governance["openProposals"]) == (2, [proposal])
    assert await at.signed("alice", "open") == []
    await at.sign_externally("bob", "open")
    await at.world.running()
    assert await at.signed("carol", "open") == []
    known = at.directory / "service_cert.pem"
    known.write_text(at.world.certificate())

    at.world.kubelet.kill(*at.world.majority())
    await at.world.until_awaiting_members()
    early = await at.ccf(
        "submit-share", "bank", *at.keys("alice"), "--enc-key", at.file("alice_enc_privk.pem"), "--yes"
    )
    assert (early.code, "kubectl ccf open bank" in early.err) == (Exit.NOT_NOW, True)
    recovered = at.world.watch.attempt["winner"]["txID"]
    other_branch = f"1.{recovered.partition('.')[2]}"  # sorts before the recovered TxID
    unsafe = await at.ccf("open", "bank", *at.keys("alice"), "--known-txid", other_branch, "--yes")
    assert (unsafe.code, await proposals(at)) == (Exit.UNSAFE, [])
    another = await at.ccf("open", "bank", "--known-service", at.file("bob_cert.pem"), *at.keys("alice"), "--yes")
    assert another.code == Exit.UNSAFE, another.err
    shown = await at.as_member("alice", "open", "--known-service", str(known), "--known-txid", recovered)
    assert at.world.watch.attempt["winner"]["txID"] in shown
    assert [name for name in CheckName if name not in shown] == []
    await at.sign_externally("carol", "open", "--known-service", str(known))
    await at.as_member("carol", "submit-share", "--enc-key", at.file("carol_enc_privk.pem"))
    await at.world.watch.until(
        "the operator has been told of the share", lambda s: "at" in governance_of(s).get("shares", {})
    )
    shares = governance_of(at.world.watch)["shares"]
    assert (shares["submitted"], shares["threshold"], shares["reportedBy"]) == (1, 2, ["carol"])
    assert json.loads(await at.succeed("status", "bank", "-o", "json"))["status"]["governance"]["shares"] == shares
    await at.sign_externally(
        "alice", "submit-share", "--enc-key", at.file("alice_enc_privk.pem"), "--known-txid", recovered
    )
    await at.world.running()
    assert "governance" not in at.world.watch.status, "nothing is awaited of members any more"
    document = json.loads(await at.succeed("status", "bank", "-o", "json"))
    assert document["status"]["history"][0]["result"] == "Succeeded"
    assert len(document["nodes"]) == 3
    assert all(one["serviceStatus"] == "Open" for one in document["nodes"].values())


@pytest.mark.extended
async def test_reopen_checks_the_record_and_then_records_the_recovered_service(at: Workstation) -> None:
    await at.started_and_open("alice", nodes=1)
    [record] = config_directory().glob("services/*")
    before = record.read_text()
    await at.succeed("recovery", "start", "bank", "--yes")
    shown = await at.as_member("alice", "reopen", "--enc-key", at.file("alice_enc_privk.pem"))
    assert (shown.count("Safety checks"), shown.count("  ! ")) == (1, 2), shown
    await at.world.running(1)
    assert at.world.watch.status["service"]["publicKey"] in record.read_text()

    record.write_text(before)  # This is the record of a member who missed the recovery.
    assert "has a new key" in await at.as_member("alice", "open")
    assert "  ! " not in await at.as_member("alice", "open")

    wrong = await at.ccf("keys", "check", "bank", *at.keys("alice"), "--known-service", at.file("alice_cert.pem"))
    assert (wrong.code, "--node" in wrong.err) == (Exit.UNSAFE, False)


@pytest.mark.extended
async def test_create_replaces_the_record_of_an_earlier_network(at: Workstation) -> None:
    pem = at.given["bob"].certificate_pem
    earlier = agent_state.State(Witnessed(Identity(pem, key_fingerprint(pem))))
    record = await record_file(Target(Kubectl(str(at.control_plane.kubeconfig), None, at.world.namespace), "bank"))
    record.parent.mkdir(parents=True)
    record.write_text(json.dumps(agent_state.to_file(agent_state.Stored(earlier, member=None))))
    await at.world.operator()
    options = ("--dev", "--no-operator-member", "--nodes=1", "--image=app:1")
    await at.succeed("init", "bank", *options, "--context=other", "--directory", at.file("other"))

    created = await at.succeed("create", "bank", *options, "--timeout=90", "--directory", at.file("bank"))

    assert "keys/bank/member-" in created
    assert at.world.watch.status["service"]["publicKey"] in record.read_text()
    assert "  ! " not in await at.succeed("open", "bank", "--yes")


@pytest.mark.extended
async def test_members_create_list_vote_on_and_withdraw_proposals(at: Workstation) -> None:
    await at.started_and_open(*NAMES, nodes=1)
    before = at.world.certificate()
    file = at.directory / "proposal.json"
    file.write_text(json.dumps({"actions": [{"name": "set_recovery_threshold", "args": {"recovery_threshold": 3}}]}))
    await at.as_member("alice", "propose", str(file))
    [proposal] = await proposals(at)
    assert proposal["actions"] == json.loads(file.read_text())["actions"]
    identity = proposal["proposalId"]
    refused = await at.ccf("withdraw", "bank", identity[:8], *at.keys("bob"), "--yes")
    assert refused.code == Exit.REFUSED
    await at.as_member("bob", "vote", identity[:8], "no")
    [proposal] = await proposals(at)
    assert set(proposal["voted"]) == {at.given[name].member_id for name in ("alice", "bob")}
    assert identity in await at.succeed("proposals", "bank")
    await at.as_member("alice", "withdraw", identity[:8])
    assert await proposals(at) == []
    await at.as_member("carol", "renew", "--days", "30")
    assert '"proposalState": "Accepted"' in await at.sign_externally("alice", "renew", "--days", "30")
    await at.world.watch.until(
        "the service has another certificate", lambda s: s.status["service"]["certificate"] != before
    )
    known = at.directory / "service_cert.pem"
    known.write_text(before)
    assert "Active" in await at.succeed("members", "bank", "--known-service", str(known))
    missing = await at.ccf("vote", "bank", "ffffffff", "yes", *at.keys("bob"), "--yes")
    assert missing.code == Exit.NOT_FOUND


@pytest.mark.extended
async def test_possible_data_loss_is_explained_approved_and_recorded_in_the_history(at: Workstation) -> None:
    await at.started_and_open("alice")
    not_now = await at.ccf("recovery", "approve", "bank", "--yes")
    assert not_now.code == Exit.NOT_NOW
    assert json.loads(await at.succeed("recovery", "plan", "bank", "-o", "json"))["possibleLoss"] == []

    gone = [one["name"] for one in at.world.watch.nodes(serving=True)][:2]
    for pod in gone:
        shutil.rmtree(at.world.kubelet.runs[pod].volume / "gen-0" / "ledger")
    at.world.kubelet.kill(*gone)
    await at.world.watch.until("approval is asked for", lambda s: s.attempt.get("phase") == "AwaitingApproval")

    plan = json.loads(await at.succeed("recovery", "plan", "bank", "-o", "json"))
    assert plan["possibleLoss"]
    assert any("recovery approve bank" in choice["command"] for choice in plan["choices"])
    early = await at.ccf("open", "bank", *at.keys("alice"), "--yes")
    assert early.code == Exit.NOT_NOW
    printed = yaml.safe_load(await at.succeed("recovery", "approve", "bank", "--reason", "a test", "--dry-run"))
    assert printed["spec"] == {
        "network": "bank",
        "token": at.world.watch.attempt["token"],
        "action": "Approve",
        "reason": "a test",
    }
    assert at.world.watch.attempt.get("approval") is None
    decided = json.loads(await at.succeed("recovery", "approve", "bank", "--reason", "a test", "--yes", "-o", "json"))
    assert decided["state"] == "Applied"
    await at.world.until_awaiting_members()
    again = await at.ccf("recovery", "exclude", "bank", at.world.watch.attempt["winner"]["volume"], "--yes")
    assert again.code == Exit.REFUSED
    await at.open()
    await at.as_member("alice", "submit-share", "--enc-key", at.file("alice_enc_privk.pem"))
    await at.world.running()
    told = await at.succeed("recovery", "history", "bank", "1")
    assert "a test" in told
    [past] = json.loads(await at.succeed("recovery", "history", "bank", "1", "-o", "json"))
    assert past["approval"]["possibleLoss"]


async def test_member_commands_refuse_a_manually_created_fork(at: Workstation) -> None:
    await at.started_and_open("alice")
    at.world.kubelet.kill(*at.world.majority())
    await at.world.until_awaiting_members()
    await offer_a_fork(at.world)

    result = await at.ccf("open", "bank", "--node", "bank-fork", *at.keys("alice"), "--yes")
    assert result.code == Exit.UNSAFE, result.out + result.err
    status = json.loads(await at.succeed("status", "bank", "-o", "json"))
    assert status["foreignPods"] == ["bank-fork"]
    fork_key = status["nodes"]["bank-fork"]["serviceKey"]
    assert "bank-fork" in result.err
    assert fork_key[:8] in result.err
    for command in (("members",), ("proposals",), ("ack", *at.keys("alice"), "--yes")):
        unmasked = await at.ccf(command[0], "bank", "--node", "bank-fork", *command[1:])
        assert unmasked.code == Exit.UNSAFE, f"{command}: {unmasked.out}{unmasked.err}"
    share = (
        "submit-share",
        "bank",
        "--node",
        "bank-fork",
        *at.keys("alice"),
        "--enc-key",
        at.file("alice_enc_privk.pem"),
    )
    assert (await at.ccf(*share, "--yes")).code == Exit.UNSAFE
    shown = await at.as_member("alice", "open")
    assert "bank-fork" in shown
    assert fork_key[:8] in shown


async def test_members_replace_a_dead_node_with_one_command_each(at: Workstation) -> None:
    await at.started_and_open("alice", "bob")
    assert await at.signed("alice", "trust") == []
    victim = at.world.watch.nodes(serving=True)[0]["name"]
    at.world.kubelet.kill(victim)
    [newcomer] = await at.world.watch.until("a new node waits to be trusted", lambda s: nodes_to_trust(s.status))
    assert "kubectl ccf trust bank" in await at.succeed("status", "bank")
    result = await at.as_member("alice", "trust")
    assert victim in result
    assert newcomer["name"] in result
    await at.sign_externally("bob", "trust")
    await at.world.running()
    assert victim not in [one["name"] for one in at.world.watch.nodes(serving=True)]


class _Keyboard(io.StringIO):
    """Standard input that confirms a prompt when the test allows it."""

    def __init__(self) -> None:
        super().__init__("y\n")
        self.asked, self.decided = threading.Event(), threading.Event()

    def isatty(self) -> bool:
        self.asked.set()
        return self.decided.wait(timeout=120)


@pytest.mark.extended
async def test_pending_vote_to_trust_a_joiner_is_refused_after_its_primary_dies(
    at: Workstation, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Two of four nodes would be left. One ballot waits at the prompt, one for its signature."""
    watch, keyboard = at.world.watch, _Keyboard()
    await at.started_and_open("alice", "bob")
    await at.world.api.patch(at.world.path, {"spec": {"nodes": 4}})
    [newcomer] = await watch.until("a new node waits", lambda s: nodes_to_trust(s.status))
    target = newcomer["joinTarget"]
    survivor = next(one["name"] for one in watch.nodes(serving=True) if one["name"] != target)
    await at.as_member("alice", "trust")
    finish = at.sign("bob", json.loads(await at.prepare("bob", "trust")))
    monkeypatch.setattr(sys, "stdin", keyboard)
    prompted = asyncio.create_task(at.ccf("trust", "bank", *at.keys("bob"), "--node", survivor))
    assert await asyncio.to_thread(keyboard.asked.wait, 60)
    at.world.kubelet.kill(target)
    await watch.until("another node leads", lambda s: node_ids_to_remove(s.status))
    keyboard.decided.set()
    for refused in (await prompted, await at.ccf(*finish)):
        assert refused.code == Exit.UNSAFE, refused.err


async def offer_a_fork(world: World) -> None:
    """Create a fork as an administrator could: run a copy of the winner's pod on a copy of a dead node's ledger."""
    winner = world.watch.attempt["winner"]
    core = f"/api/v1/namespaces/{world.namespace}"
    pod = await world.api.ask("GET", f"{core}/pods/{winner['node']}")
    settings = await world.api.ask("GET", f"{core}/configmaps/{winner['node']}")
    claim = await world.api.ask("GET", f"{core}/persistentvolumeclaims/{winner['volume']}")

    def forged(raw: Any) -> Any:
        text = json.dumps(raw).replace(winner["node"], "bank-fork").replace(winner["volume"], "fork-ledger")
        made = json.loads(text)
        metadata = made["metadata"]
        made["metadata"] = {"name": metadata["name"], "labels": metadata.get("labels") or {}}
        made.pop("status", None)
        made["spec" if "spec" in made else "data"].pop("nodeName", None)
        return made

    shutil.copytree(world.kubelet.volume(winner["volume"]) / "gen-0", world.kubelet.volume("fork-ledger") / "gen-0")
    fork = forged(claim)
    fork["metadata"]["labels"] = {}
    fork["spec"].pop("volumeName", None)
    await world.api.ask("POST", f"{core}/persistentvolumeclaims", fork)
    await world.api.ask("POST", f"{core}/configmaps", forged(settings))
    await world.api.ask("POST", f"{core}/pods", forged(pod))
    runs = world.kubelet.runs
    async with asyncio.timeout(30):
        while "bank-fork" not in runs or not await is_recovering(runs["bank-fork"].address):  # noqa: ASYNC110 - a node starts
            await asyncio.sleep(0.1)


async def is_recovering(host: str) -> bool:
    answers = await ask(host, 8443, expected_node_id=None)
    return answers.network is not None and answers.network.service_status == "Recovering"


def governance_of(watch: NetworkWatch) -> dict[str, Any]:
    """Return `status.governance`, or an empty dict."""
    return watch.status.get("governance") or {}


async def proposals(at: Workstation) -> list[dict[str, Any]]:
    found: list[dict[str, Any]] = json.loads(await at.succeed("proposals", "bank", "-o", "json"))
    return found


@pytest.mark.extended
async def test_volumes_with_a_cose_only_ledger_are_adopted_and_opened(at: Workstation) -> None:
    world = at.world
    await at.started_and_open("alice", nodes=1, image="registry.example/ccf-simulator:7.0.34_CoseOnly", ccfVersion=None)
    await world.delete()
    await world.watch.until("the end of the network and its pods", lambda s: s.gone and not s.pods)
    await collect_garbage(world)
    await create_again(world)
    await world.watch.until("it can be decided", adoptable_volumes)

    await at.succeed("recovery", "adopt", "bank", "--yes", "--reason", "they are ours")
    await world.until_awaiting_members()
    await at.open()
    await at.as_member("alice", "submit-share", "--enc-key", at.file("alice_enc_privk.pem"))
    await world.running(1)
    assert world.watch.status["service"]["recoveryCount"] == 1

"""Member agents that know only the governance Service's address open a recovered service, or refuse it."""

import json
import subprocess

import pytest

from ccf_operator.cli.errors import Exit
from ccf_operator.model.identity import key_fingerprint
from e2e.harness.agent_crashes import STEPS, Crashes
from e2e.harness.agents import Agent, kill_all, virtual_policy
from e2e.harness.consortium import CLIENT_PORT, retry
from e2e.harness.environment import ROOT
from e2e.harness.governance_address import GovernanceAddress, record_endpoints
from e2e.harness.tx_ids import tx_id
from e2e.harness.waiting import eventually


@pytest.fixture
def start_agents(tmp_path):
    """Start an agent for each of the given members of an open network, and kill them after the scenario."""
    started = []

    def start(bank, members):
        url, policy = GovernanceAddress.of(bank).url, policy_for(bank)
        started.extend(Agent(tmp_path / one.name, one, url, certificate_of(bank), policy).start() for one in members)
        wait_for_witnesses(bank, started)
        return started

    yield start
    kill_all(started)
    for agent in started:
        print(agent.member.name, agent.log())


@pytest.mark.ccf_release
def test_agents_recover_a_network_without_a_manual_step(network, start_agents, tmp_path):
    bank = network().open_with_writer()
    address = GovernanceAddress.of(bank)
    alice, bob, carol = agents = start_agents(bank, bank.consortium.members)
    services, losers, winners = [service_of(bank)], set(), set()

    def recover(running, meanwhile=lambda: None):
        bank.kill(*bank.trusted()[:2])

        def has_reopened(status):
            meanwhile()
            attempt = status.get("attempt") or {}
            if winner := attempt.get("winner"):
                winners.add(winner["node"])
                losers.update({one["node"] for one in attempt["candidates"] if one.get("node")} - {winner["node"]})
            return status.get("recoveries") == len(services)

        bank.wait_for("the agents open the recovered service", has_reopened, within=180)
        bank.wait_for_recovered(len(services))
        eventually("the new identity is published", lambda: service_of(bank) not in services, within=30)
        services.append(service_of(bank))

        def have_followed():
            meanwhile()
            return all(agent.status()["witnessed"]["service"] == services[-1] for agent in running)

        eventually("the agents follow the recovered service", have_followed, within=60)
        wait_for_witnesses(bank, running)

    with record_endpoints(bank) as endpoints:
        carol.kill()
        recover([alice, bob])
        assert ["recovery_share" in signed_for(agent, services[-1]) for agent in agents] == [True, True, False]
        wait_for_witnesses(bank, [carol.start()])

        kill_all(agents)  # they restart during the outage, with only what they stored
        crashes = Crashes(agents)
        recover(agents, crashes.supervise)
        assert crashes.steps() == STEPS

    bank.check_nothing_is_missing()
    assert [past["result"] for past in bank.status()["history"]] == ["Succeeded"] * 2
    assert (len(winners), bool(losers)) == (2, True)
    assert (winners - endpoints, losers & endpoints) == (set(), set())
    for agent in agents:
        decisions = agent.audit("Decision")
        assert {one["evidence"]["service"]["key"] for one in decisions if "service" in one["evidence"]} == {*services}
        assert [one for one in decisions if one["verdict"] == "Refused"] == []
        assert agent.metrics()["needs_member"] == 0

    assert address.verifies_as(address.name, certificate_of(bank))
    assert not address.verifies_as(f"other-{address.name}", certificate_of(bank))
    done = address.plugin(tmp_path, "cert", "--output", "json")
    assert done.returncode == Exit.DONE, done.stderr
    assert json.loads(done.stdout)["key"] == services[-1]


@pytest.mark.extended
def test_agents_refuse_an_approved_loss_and_follow_after_trust(network, start_agents, tmp_path):
    bank = network(spec={"recovery": {"mode": "Manual"}}).open_with_writer()
    address = GovernanceAddress.of(bank)
    alice, bob, _ = agents = start_agents(bank, bank.consortium.members)
    old = service_of(bank)
    lagging = next(name for name in bank.trusted() if name != bank.primary())
    volume = bank.volume_of(lagging)
    bank.kill(lagging)
    bank.wait_for("the node's exit is noticed", lambda status: status["reason"] == "NodesEnded")
    wait_for_witnesses(bank, agents)
    bank.kill(*bank.trusted())
    token = bank.wait_for_phase("Blocked")["attempt"]["token"]
    assert bank.decide("Pin", token, volume)["status"]["state"] == "Applied"
    bank.wait_for_phase("Blocked")
    before = bank.committed()
    bank.run_approval_command()
    certificate = bank.wait_for_phase("AwaitingMembers")["attempt"]["winner"]["serviceCertificate"]

    def check_refusal(status):
        for agent in agents:

            def refusal(agent=agent):
                entry = agent.audit("Decision")[-1]
                return entry if entry["evidence"].get("service", {}).get("status") == status else None

            entry = eventually(f"the agent sees the status {status}", refusal, within=60)
            assert (entry["verdict"], entry["failedChecks"]) == ("Refused", ["NoRollback"])
            assert agent.wait_for_refusal("NoRollback")["witnessed"]["service"] == old
            metrics = agent.metrics()
            assert (metrics["check_failed:NoRollback"], metrics["needs_member"], agent.signed()) == (1, 1, [])

    check_refusal("Recovering")
    (tmp_path / "attestation.json").write_text(json.dumps(policy_for(bank, certificate)["attestation"]))

    def decide(agent, *words):
        known = ["--witness", "state/state.json", "--policy", str(tmp_path / "attestation.json")]
        return address.plugin(agent.directory, *words, *known, "--cert", "cert.pem", "--key", "key.pem", "--yes")

    refused = decide(alice, "open")
    assert (refused.returncode, "NoRollback" in refused.stderr) == (Exit.UNSAFE, True), refused.stderr
    for agent in (alice, bob):
        done = decide(agent, "open", "--accept-failed-check", "NoRollback")
        assert done.returncode == Exit.DONE, done.stderr
    (tmp_path / "recovered.pem").write_text(certificate)
    for agent in (alice, bob):
        assert agent.run("reserve-share", str(tmp_path / "recovered.pem")).returncode == 0
        done = decide(agent, "submit-share", "--enc-key", "enc_key.pem", "--accept-failed-check", "NoRollback")
        assert done.returncode == Exit.DONE, done.stderr
    recovered = bank.wait_for_recovered()["history"][0]["txID"]
    check_refusal("Open")

    for agent in agents:
        assert agent.run("trust", str(tmp_path / "recovered.pem")).returncode == 0
        assert agent.wait_for_witness(service=key_fingerprint(certificate))["failedChecks"] == []
        assert (agent.metrics()["needs_member"], agent.signed()) == (0, [])
    assert bank.assert_only_approved_loss(before, recovered)


@pytest.mark.extended
def test_an_agent_from_the_chart_helps_to_open_a_recovered_service(network, environment, start_agents):
    bank = network().open_with_writer()
    alice, bob, _ = bank.consortium.members
    [process] = start_agents(bank, [bob])  # the third member has no agent, so the pod's vote and share are needed
    kubectl, pod, old = bank.kubectl, "alice-ccf-member-agent-0", service_of(bank)
    keys = {"cert.pem": alice.certificate_pem, "key.pem": alice.key_pem, "enc-key.pem": alice.encryption_key_pem}
    kubectl.apply({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "alice"}, "stringData": keys})
    repository, _, tag = environment.operator_image.rpartition(":")
    values = {
        "url": f"https://{GovernanceAddress.of(bank).name}:{CLIENT_PORT}",
        "serviceCertificate": certificate_of(bank),
        "policy": policy_for(bank),
        "member": {"existingSecret": "alice"},
        "image": {"repository": repository, "tag": tag},
    }
    helm = [environment.helm, "install", "alice", str(ROOT / "charts/ccf-member-agent"), "--values", "-"]
    helm += ["--namespace", kubectl.namespace]
    subprocess.run(helm, input=json.dumps(values), text=True, env=kubectl.environment(), check=True)

    def wait_for_pod(service):
        def stored():
            command = ["python3", "-m", "ccf_operator.agent", "status", "--state-dir", "/state"]
            status = json.loads(kubectl.run("exec", pod, "--", *command))
            assert (status["witnessed"]["service"], status["lastDecision"]["verdict"]) == (service, "Witnessing")
            return status

        return eventually("the pod witnesses the service", stored, within=90, every=1)

    wait_for_pod(old)
    bank.kill(*bank.trusted()[:2])
    kubectl.delete("pod", [pod])  # its replacement can pass the checks only with the state on the PVC
    bank.wait_for_recovered(within=180)
    new = eventually("the new identity is published", lambda: {service_of(bank)} - {old}, within=30).pop()
    assert wait_for_pod(new)["successors"] == [{"service": new, "stage": "ShareReleased"}]
    wait_for_witnesses(bank, [process])
    kubectl.run("wait", "--for=condition=Ready", f"pod/{pod}")
    assert kubectl.get("pod", pod)["status"]["containerStatuses"][0]["restartCount"] == 0
    bank.check_nothing_is_missing()


def certificate_of(bank):
    return bank.identity()["service_cert.pem"]


def service_of(bank):
    return key_fingerprint(certificate_of(bank))


def policy_for(bank, certificate=None):
    """Return a policy that accepts the code in the service's join policy."""
    address, path = GovernanceAddress.of(bank), "/gov/service/join-policy?api-version=2024-07-01"
    trusted = certificate or certificate_of(bank)
    return virtual_policy(retry("the address leads to the service", lambda: address.get(path, trusted)))


def wait_for_witnesses(bank, agents):
    """Wait until the agents have recorded an entry that the client commits from now on."""
    _, seqno = tx_id(bank.writer.wait_for_more(5).committed[-1].tx_id)
    for agent in agents:
        agent.wait_for_witness(seqno, service=service_of(bank))


def signed_for(agent, service):
    return [entry["message"] for entry in agent.audit("Signing") if entry["service"] == service]

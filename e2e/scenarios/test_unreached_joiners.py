"""The operator never reaches a joiner of a recovery, which is trusted or never arrives."""

import json
import re

import pytest

from e2e.harness.network import command_with_prelude
from e2e.harness.waiting import eventually

pytestmark = [pytest.mark.extended, pytest.mark.ccf_release, pytest.mark.alone]

GATE = "/work/start"
JOINERS_OF_A_RECOVERY_WAIT = (
    f"if grep -q '\"Join\"' /config/config.json && [ -d /ledger/volume/gen-1 ]; "
    f"then until [ -e {GATE} ]; do sleep 0.5; done; fi"
)
OPEN_ALONE = re.compile(r'(?m)^kubectl .* patch .*"nodes":1.*$')


@pytest.mark.parametrize("is_killed", [True, False], ids=["killed right after its join", "only unreachable"])
def test_joiner_that_is_never_reached_costs_no_attempt(network, setting, operator, is_killed):
    bank = network(spec={"command": command_with_prelude(setting, JOINERS_OF_A_RECOVERY_WAIT)}).open()
    bank.write()
    bank.kill(*bank.trusted())
    attempt = bank.wait_for_winner()
    first, second = eventually("both joiners wait at the gate", lambda: _gated_joiners(bank), within=120)
    _release(bank, first)
    bank.wait_for("the first joiner has caught up", lambda _: bank.record(first).get("joinedAt"))

    operator.cut_off_from(bank.kubectl, [second])
    if is_killed:
        with operator.stopped():  # It would otherwise read the log before the kill.
            node_id = _join(bank, attempt["winner"], second)
            bank.kill(second)
    else:
        node_id = _join(bank, attempt["winner"], second)

    bank.wait_for("the log identifies the joiner", lambda _: bank.record(second).get("nodeId") == node_id)
    if is_killed:
        [third] = eventually("a new joiner waits at the gate", lambda: _gated_joiners(bank, count=1), within=120)
        _release(bank, third)
    else:
        host = f"Kubernetes node {bank.machine_of(second)}"
        bank.wait_for("the status names the host", lambda status: host in status["message"])
    bank.accept_recovery()
    status = bank.wait_for("the service opens", lambda status: status["recoveries"] == 1)

    assert [(past["number"], past["result"]) for past in status["history"]] == [(attempt["number"], "Succeeded")]
    assert "exposedTo" not in status["service"]
    setting.faults.heal_partitions()
    assert bank.missing() == []


def test_majority_waits_only_a_minute_for_a_joiner_that_never_arrives(network, setting):
    bank = network(spec={"command": command_with_prelude(setting, JOINERS_OF_A_RECOVERY_WAIT)}).open()
    bank.write()
    bank.kill(*bank.trusted())
    bank.wait_for_winner()
    first, second = eventually("both joiners wait at the gate", lambda: _gated_joiners(bank), within=120)
    _release(bank, first)
    bank.wait_for("the first joiner has caught up", lambda _: bank.record(first).get("joinedAt"))

    bank.wait_for_phase("AwaitingMembers", within=90)
    assert "joinedAt" not in bank.record(second)
    bank.accept_recovery()
    bank.wait_for("the service opens", lambda status: status["recoveries"] == 1)
    assert bank.missing() == []


def test_recovery_without_joiners_opens_alone_only_by_the_printed_command(network, setting):
    bank = network(spec={"command": command_with_prelude(setting, JOINERS_OF_A_RECOVERY_WAIT)}).open()
    bank.write()
    bank.kill(*bank.trusted())
    bank.wait_for_winner()
    eventually("both joiners wait at the gate", lambda: _gated_joiners(bank), within=120)
    status = bank.wait_for("the status names a step", lambda it: OPEN_ALONE.search(it.get("nextStep", "")), within=120)
    assert status["phase"] == "Recovering"

    command = OPEN_ALONE.search(status["nextStep"])[0]
    bank.kubectl.shell(command)
    bank.wait_for_phase("AwaitingMembers", within=60)
    bank.kubectl.run("patch", "ccfnetwork", bank.name, "--type=merge", "-p", json.dumps({"spec": {"nodes": 3}}))
    bank.kubectl.shell(f"{command} || true")  # A late repetition must change nothing.
    assert bank.kubectl.get("ccfnetwork", bank.name)["spec"]["nodes"] == 3
    bank.accept_recovery()
    bank.wait_for("the service opens", lambda status: status["recoveries"] == 1)
    assert bank.missing() == []


def _gated_joiners(bank, count=2):
    joiners = (it for it in bank.records() if it["command"] == "Join" and it.get("attempt") and "ended" not in it)
    waiting = [record["name"] for record in joiners if record.get("startedAt") and not record.get("nodeId")]
    return waiting if len(waiting) == count else None


def _release(bank, node):
    bank.kubectl.run("exec", node, "--container=ccf", "--", "touch", GATE)


def _join(bank, winner, node):
    """Let a joiner start, and return its ID as soon as the winner trusts it."""
    interface = bank.interface(winner["node"], winner["serviceCertificate"])

    def trusted():
        configs = interface.ask(lambda client: client.get("/node/consensus"))["details"]["configs"]
        return set(configs[-1]["nodes"])

    before = trusted()
    _release(bank, node)
    [node_id] = eventually("the winner trusts the joiner", lambda: trusted() - before, within=60)
    return node_id

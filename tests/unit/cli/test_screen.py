from __future__ import annotations

import re
from dataclasses import replace

import pytest
from rich.cells import cell_len

from ccf_operator.api.reasons import Reason
from ccf_operator.api.status import Condition, NetworkStatus, Phase
from ccf_operator.api.volume_status import LedgerCheck, UnusedClaims
from ccf_operator.cli.advice import MEMBERS, ON_CALL
from ccf_operator.cli.formatting import shorten
from ccf_operator.cli.output import Fitted
from ccf_operator.cli.screen import screen
from ccf_operator.cli.terminal import plain
from ccf_operator.model.txid import TxID
from unit.cli import phases
from unit.cli.phases import WORLDS, ObservedNetwork, observe
from unit.cli.screens import shown


@pytest.mark.parametrize("width", [80, 160])
@pytest.mark.parametrize("name", WORLDS)
def test_every_phase_fits_and_is_plain_text_outside_a_terminal(name: str, width: int) -> None:
    text = shown(observe(WORLDS[name]()), width)
    assert max(cell_len(line) for line in text.splitlines() if "kubectl taint" not in line) <= width
    assert "\x1b" not in text


@pytest.mark.parametrize("name", WORLDS)
def test_phase_reason_message_and_node_names_are_whole(name: str) -> None:
    observed = observe(WORLDS[name]())
    status = observed.network.status
    text = shown(observed)
    assert status.phase.value in text
    words = " ".join(text.split())
    for record in status.nodes:
        if record.ended is None:
            assert record.name in words
    for volume in status.volumes:
        assert volume.name in words


@pytest.mark.parametrize("name", WORLDS)
def test_the_screen_of_each_phase(name: str, wording) -> None:
    assert shown(observe(WORLDS[name]()), 120) == wording


def test_names_that_do_not_fit_lose_the_networks_name_alike() -> None:
    observed = observe(phases.awaiting_members())
    long = "payments-settlement-production-eu-west-1"
    raw = observed.network.status.model_dump_json(by_alias=True)
    status = NetworkStatus.model_validate_json(
        re.sub(r'"m(\d)"', r'"ip-10-42-117-\1.eu-west-1.compute.internal"', raw.replace("bank-", f"{long}-"))
    )
    named = ObservedNetwork(replace(observed.network, name=long, status=status), {}, observed.now)
    narrow, wide = shown(named, 80), shown(named, 200)
    for volume in status.volumes:
        assert re.search(rf"^ +★? +…{volume.name.removeprefix(long)}  Recovered", narrow, re.MULTILINE)
        assert volume.name in wide
    assert re.search(r"…-0f1e2-\d  .*ip-10-42-117-0\.…", narrow)
    assert "…-0f1e2" not in wide


def test_claims_that_nobody_uses_are_shown_with_the_command_that_removes_them(wording) -> None:
    observed = observe(phases.running())
    before = shown(observed, 160)
    observed.network.status.unused_claims = UnusedClaims(names=["v-j", "v-k"], command="kubectl delete pvc v-j v-k")
    added = [line for line in shown(observed, 160).splitlines() if line not in before.splitlines()]
    assert "v-j, v-k" in " ".join(added)
    assert "kubectl delete pvc v-j v-k" in " ".join(added)
    assert added == wording


def test_what_scrubbing_has_found_stands_beside_each_volume(wording) -> None:
    observed = observe(phases.degraded())
    one, other, *_ = observed.network.status.volumes
    known = {"at": observed.now, "generation": 0, "free_bytes": 60, "size_bytes": 80}
    one.check = LedgerCheck(**known, up_to=TxID(2, 480), newest_snapshot=400, unproven_snapshots=[500, 90])
    other.check = LedgerCheck(**known, up_to=TxID(2, 480), damage="ledger_1-42.committed: torn")
    text = shown(observed, 160)
    assert re.search(rf"{one.name} .* 2\.480 +400 .*500, 90.* 75 %", text)
    assert re.search(rf"{other.name} .* – +75 %", text)
    assert not re.search(rf"{other.name} .* 2\.480", text)
    assert text == wording


def test_an_ended_node_is_shown_as_long_as_it_is_counted_on() -> None:
    assert "(137)" in shown(observe(phases.degraded()))
    assert "(137)" not in shown(observe(phases.awaiting_members()))


def test_steps_are_not_broken_apart() -> None:
    text = shown(observe(phases.awaiting_members()))
    assert re.search(r"recovered \+[\d.]+s", text)
    assert re.search(r"losers gone \+[\d.]+s", text)


def test_on_call_is_given_the_word_to_say_of_each_silent_machine() -> None:
    observed = observe(phases.suspected())
    answering = {name for name, answers in observed.node_answers.items() if answers.reached}
    silent = [r.machine.name for r in observed.network.status.nodes if r.machine and r.name not in answering]
    text = shown(observed, 160, "--context", "prod")
    assert len(silent) == 2
    for machine in silent:
        taint = "node.kubernetes.io/out-of-service=nodeshutdown:NoExecute"
        assert f"kubectl taint node {machine} {taint} --context prod" in text
    assert text.count("kubectl taint") == 2


def test_nobody_is_given_a_word_to_say_of_machines_that_are_ready_and_run_their_nodes(wording) -> None:
    text = shown(observe(phases.not_answering()), 160)
    assert "kubectl taint" not in text
    assert text == wording


def test_a_screen_that_is_too_low_says_that_there_is_more(wording) -> None:
    observed = observe(phases.awaiting_members())
    whole = shown(observed).rstrip().splitlines()
    low = plain(80)
    low.height = 12
    with low.capture() as captured:
        low.print(Fitted(screen(observed.network, observed.node_answers, observed.now)))
    lines = captured.get().rstrip().splitlines()
    assert [line.rstrip() for line in lines[:11]] == [line.rstrip() for line in whole[:11]]
    assert len(lines) == 12
    assert re.search(r"\d+", lines[-1])
    assert lines[-1] == wording


def test_volumes_that_were_found_are_told_of_once() -> None:
    observed = observe(phases.volumes_found())
    found = observed.network.status.orphaned_volumes
    assert found is not None
    text = shown(observed, 400)
    for volume in found.volumes:
        assert text.count(shorten(volume.shows)) == sum(other.shows == volume.shows for other in found.volumes)


def test_what_an_attempt_waits_for_is_told_once_whatever_is_in_the_way() -> None:
    observed = observe(phases.awaiting_approval())
    status = observed.network.status
    assert status.attempt is not None
    why = shorten(status.attempt.message)
    status.message = f"attempt 1: {status.attempt.message}; bank-1 is damaged. In the way: no room"
    status.attempt.message += ". In the way: no room"
    assert " ".join(shown(observed, 1000).split()).count(why) == 1

    status.reason, status.message = Reason.OPERATOR_ISOLATED, "the operator reaches no node"
    assert " ".join(shown(observed, 1000).split()).count(why) == 1


def test_the_scenes_are_what_they_are_called() -> None:
    found = {name: make().status.phase for name, make in WORLDS.items()}
    assert found == {
        "creating": Phase.CREATING,
        "awaiting open": Phase.AWAITING_OPEN,
        "running": Phase.RUNNING,
        "degraded": Phase.DEGRADED,
        "suspected": Phase.DEGRADED,
        "recovering": Phase.RECOVERING,
        "awaiting members": Phase.AWAITING_MEMBERS,
        "awaiting approval": Phase.BLOCKED,
        "recovered": Phase.RUNNING,
        "paused": Phase.BLOCKED,
        "ending": Phase.RECOVERING,
        "volumes found": Phase.BLOCKED,
        "volumes being read": Phase.BLOCKED,
    }


def test_the_primary_commits_and_lags_are_the_nodes_own_words() -> None:
    observed = observe(phases.running())
    text = shown(observed)
    assert text.count("primary") == 1
    assert text.count("backup") == 2
    commit = next(iter(observed.node_answers.values())).commit
    assert text.count(f"{commit}  0") == 3


def test_a_node_that_is_silent_is_said_to_be(wording) -> None:
    observed = observe(phases.suspected())
    commit = next(str(answers.commit) for answers in observed.node_answers.values() if answers.reached)
    lines = shown(observed, 160).splitlines()
    rows = [
        [line for line in lines if line.split()[:1] == [record.name]][-1] for record in observed.network.status.nodes
    ]
    assert sum(commit not in row for row in rows) == 2
    assert rows == wording


def test_without_asking_nodes_there_are_no_commits_but_all_that_the_operator_knows(wording) -> None:
    observed = observe(phases.running())
    text = shown(ObservedNetwork(observed.network, {}, observed.now))
    assert str(next(iter(observed.node_answers.values())).commit) + "  0" not in text
    assert text == wording


def test_members_are_told_the_command_with_the_flags_that_find_the_network() -> None:
    text = shown(observe(phases.awaiting_members()), 160, "--namespace", "consortium")
    assert MEMBERS in text
    assert "kubectl ccf open bank --namespace consortium" in text


def test_commands_are_whole_however_long_the_flags_are() -> None:
    flags = ("--namespace", "x" * 63, "--context", "y" * 40)
    lines = [line.strip() for line in shown(observe(phases.awaiting_members()), 80, *flags).splitlines()]
    assert f"kubectl ccf open bank {' '.join(flags)}" in lines


def test_on_call_is_told_how_to_go_on_where_approval_is_awaited() -> None:
    text = shown(observe(phases.awaiting_approval()))
    assert ON_CALL in text
    assert "kubectl ccf recovery plan bank" in text


def test_candidates_show_txids_and_the_winner() -> None:
    observed = observe(phases.awaiting_members())
    attempt = observed.network.status.attempt
    assert attempt is not None
    assert attempt.winner is not None
    lines = shown(observed).splitlines()
    [chosen] = [line for line in lines if "★" in line]
    assert attempt.winner.volume in chosen
    assert str(attempt.winner.tx_id) in chosen
    assert attempt.winner.public_key in shown(observed)


def test_history_says_how_long_it_took_and_how_it_ended() -> None:
    text = shown(observe(phases.recovered()))
    assert re.search(r"1\s+Succeeded\s+2\.\d+\s+\d+", text)


def test_a_pod_that_nobody_of_ours_made_stands_out(wording) -> None:
    text = shown(observe(phases.running(), "bank-fork"))
    assert text.count("bank-fork") >= 2, "in the table, and with advice"
    assert text == wording


@pytest.mark.parametrize("status", ["True", "False", "Unknown"])
def test_how_the_operators_own_member_stands_is_shown_where_there_is_one(status: str, wording) -> None:
    observed = observe(phases.running())
    before = shown(observed)
    said = Condition(
        type="OperatorMemberUsable",
        status=status,
        reason="SecretMissing",
        message="Secret bank-operator does not exist",
        last_transition_time=observed.now,
    )
    of = observed.network.status.model_copy(update={"conditions": [*observed.network.status.conditions, said]})
    text = shown(ObservedNetwork(replace(observed.network, status=of), {}, observed.now))
    [added] = [line for line in text.splitlines() if said.message in line]
    assert added not in before
    assert added == wording

import re
from dataclasses import replace

import pytest
from rich.cells import cell_len
from rich.console import Group

from ccf_operator.api.node_status import NodeAbsence
from ccf_operator.api.reasons import Reason
from ccf_operator.api.status import Condition, NetworkStatus, Phase
from ccf_operator.api.volume_status import LedgerCheck, UnusedClaims, VolumeRecord
from ccf_operator.cli.display.formatting import shorten
from ccf_operator.cli.display.output import Commands, Fitted, redraw
from ccf_operator.cli.display.status_text import paragraphs
from ccf_operator.cli.display.terminal import plain
from ccf_operator.cli.views.advice import MEMBERS, ON_CALL
from ccf_operator.cli.views.screen import screen
from ccf_operator.domain.nodes.ownership import describe_foreign_nodes
from ccf_operator.model.txid import TxID
from support.cli import phases
from support.cli.phases import WORLDS, ObservedNetwork, observe
from support.cli.screens import shown


@pytest.mark.parametrize("width", [80, 160])
@pytest.mark.parametrize("name", WORLDS)
def test_every_phase_fits_and_is_plain_text_outside_a_terminal(name: str, width: int) -> None:
    text = shown(observe(WORLDS[name]()), width)
    prose = [line for line in text.splitlines() if not line.lstrip().startswith(("kubectl ", "echo "))]
    assert max(map(cell_len, prose)) <= width
    assert "\x1b" not in text


@pytest.mark.parametrize("name", WORLDS)
def test_the_phase_and_object_names_are_not_truncated(name: str) -> None:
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
def test_screen_of_each_phase_matches_the_golden_file(name: str, wording) -> None:
    assert shown(observe(WORLDS[name]()), 120) == wording


def test_absent_node_is_shown_with_its_cause() -> None:
    observed = observe(phases.running())
    node = observed.network.status.nodes[-1]
    node.serving, node.absence = False, NodeAbsence(cause="Disconnected", since=observed.now)
    assert "absent: Disconnected" in shown(observed, 160)


def test_long_names_are_shortened_consistently() -> None:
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


def test_unused_pvcs_are_shown_with_a_delete_command(wording) -> None:
    observed = observe(phases.running())
    before = shown(observed, 160)
    observed.network.status.unused_claims = UnusedClaims(names=["v-j", "v-k"], command="kubectl delete pvc v-j v-k")
    added = [line for line in shown(observed, 160).splitlines() if line not in before.splitlines()]
    assert "v-j, v-k" in " ".join(added)
    assert "kubectl delete pvc v-j v-k" in " ".join(added)
    assert added == wording


def test_many_spare_volumes_are_summarized_with_the_command_for_the_surplus() -> None:
    observed = observe(phases.running())
    status = observed.network.status
    status.volumes += [VolumeRecord(name=f"spare-{number}") for number in range(104)]
    status.surplus_claims = UnusedClaims(names=["v-j"], command="kubectl delete pvc v-j")
    screen = shown(observed, 160)
    assert screen.count("spare-") == 10
    assert "kubectl delete pvc v-j" in screen
    assert "Retain" in screen


def test_scrub_results_are_shown_for_each_volume(wording) -> None:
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


def test_a_terminated_node_is_shown_while_it_is_in_the_configuration() -> None:
    assert "(137)" in shown(observe(phases.degraded()))
    assert "(137)" not in shown(observe(phases.awaiting_members()))


@pytest.mark.parametrize("flags", [(), ("--context", "prod")])
def test_the_trust_command_is_shown_once(flags: tuple[str, ...]) -> None:
    text = shown(observe(phases.degraded()), 160, *flags)
    assert text.count("kubectl ccf trust bank") == 1
    assert " ".join(("kubectl ccf trust bank", *flags)) in text


def test_recovery_step_and_its_duration_stay_on_one_line() -> None:
    text = shown(observe(phases.awaiting_members()))
    assert re.search(r"recovered \+[\d.]+s", text)
    assert re.search(r"losers gone \+[\d.]+s", text)


def test_a_taint_command_is_shown_for_each_unreachable_kubernetes_node() -> None:
    observed = observe(phases.suspected())
    answering = {name for name, answers in observed.node_answers.items() if answers.reached}
    unreachable = [r.machine.name for r in observed.network.status.nodes if r.machine and r.name not in answering]
    text = shown(observed, 160, "--context", "prod")
    assert len(unreachable) == 2
    for machine in unreachable:
        taint = "node.kubernetes.io/out-of-service=nodeshutdown:NoExecute"
        is_unreachable = f"kubectl --context prod wait node {machine} --for=condition=Ready=Unknown --timeout=0"
        assert f"{is_unreachable} && kubectl --context prod taint node {machine} {taint}" in text
    assert text.count(" taint node ") == 2


def test_no_taint_command_is_shown_for_ready_kubernetes_nodes(wording) -> None:
    text = shown(observe(phases.not_answering()), 160)
    assert "kubectl taint" not in text
    assert text == wording


def test_a_short_screen_reports_hidden_lines(wording) -> None:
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


@pytest.mark.parametrize("height", [5, 6, 7, 12])
def test_watch_shows_a_long_command_on_one_line_and_fills_the_screen(height: int) -> None:
    command = f"kubectl ccf status {'x' * 150}"
    out = plain(80)
    out.height = height
    with out.capture() as captured:
        redraw(out, Group("first", Commands(((command, ""),)), "a", "b", "c"))
    lines = captured.get().removeprefix("\x1b[H").split("\n")
    assert lines[1].strip() == command
    assert sum(map(len, lines)) == 80 * height
    assert ("c" in map(str.strip, lines)) == (height >= 7)


def test_orphaned_volumes_are_listed_once() -> None:
    observed = observe(phases.volumes_found())
    found = observed.network.status.orphaned_volumes
    assert found is not None
    text = shown(observed, 4000, verbose=False)
    for volume in found.volumes:
        assert text.count(shorten(volume.shows)) == sum(other.shows == volume.shows for other in found.volumes)


def test_commands_in_the_next_step_are_never_wrapped_or_shortened() -> None:
    commands = (
        "kubectl -n default get endpointslices -l kubernetes.io/service-name=bank-nodes -o wide",
        f"""echo '{{"id": "{"ab" * 32}", "why": "a; b. (c)"}}' | kubectl -n default create -f -""",
    )
    observed = observe(phases.running())
    observed.network.status.next_step = "Run this:\n{}\nOr run this:\n  {}\nThen wait.".format(*commands)
    lines = [line.strip() for line in shown(observed, 60).splitlines()]
    assert [line for line in lines if line in commands] == list(commands)
    assert "or run this:" in map(str.lower, lines)


@pytest.mark.parametrize("template", ["It says: {}", "It failed ({}). Wait.", "{}"])
def test_command_inside_a_sentence_is_not_laid_out_as_a_command(template: str) -> None:
    text = template.format("kubectl delete pvc a")
    assert list(map(str, paragraphs(text))) == [text]


def test_the_attempt_message_is_shown_once() -> None:
    observed = observe(phases.awaiting_approval())
    status = observed.network.status
    assert status.attempt is not None
    why = shorten(status.attempt.message)
    status.message = f"attempt 1: {status.attempt.message}; bank-1 is damaged. In the way: no room"
    status.attempt.message += ". In the way: no room"
    assert " ".join(shown(observed, 1000).split()).count(why) == 1

    status.reason, status.message = Reason.OPERATOR_ISOLATED, "the operator reaches no node"
    assert " ".join(shown(observed, 1000).split()).count(why) == 1


def test_each_world_is_in_its_expected_phase() -> None:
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


def test_roles_commits_and_lag_come_from_the_nodes() -> None:
    observed = observe(phases.running())
    text = shown(observed)
    assert text.count("  primary  ") == 1
    assert text.count("  backup  ") == 2
    commit = next(iter(observed.node_answers.values())).commit
    assert text.count(f"{commit}  0") == 3


def test_unresponsive_nodes_are_marked(wording) -> None:
    observed = observe(phases.suspected())
    commit = next(str(answers.commit) for answers in observed.node_answers.values() if answers.reached)
    lines = shown(observed, 160).splitlines()
    rows = [
        [line for line in lines if line.split()[:1] == [record.name]][-1] for record in observed.network.status.nodes
    ]
    assert sum(commit not in row for row in rows) == 2
    assert rows == wording


def test_the_offline_screen_has_no_node_commits(wording) -> None:
    observed = observe(phases.running())
    text = shown(ObservedNetwork(observed.network, {}, observed.now))
    assert str(next(iter(observed.node_answers.values())).commit) + "  0" not in text
    assert text == wording


def test_member_commands_include_the_cluster_flags() -> None:
    text = shown(observe(phases.awaiting_members()), 160, "--namespace", "consortium")
    assert MEMBERS in text
    assert "kubectl ccf open bank --namespace consortium" in text


def test_commands_with_long_flags_are_not_wrapped() -> None:
    flags = ("--namespace", "x" * 63, "--context", "y" * 40)
    lines = [line.strip() for line in shown(observe(phases.awaiting_members()), 80, *flags).splitlines()]
    assert f"kubectl ccf open bank {' '.join(flags)}" in lines


def test_the_administrator_is_pointed_to_the_plan_when_approval_is_required() -> None:
    text = shown(observe(phases.awaiting_approval()))
    assert ON_CALL in text
    assert "kubectl ccf recovery plan bank" in text


@pytest.mark.parametrize(
    ("name", "pages"),
    [
        ("running", []),
        ("suspected", ["quorum-suspected.md"]),
        ("awaiting approval", ["approval-required.md"]),
        ("awaiting members", ["awaiting-members.md"]),
        ("volumes found", ["volumes-found.md"]),
    ],
)
def test_the_runbook_of_the_reason_is_shown(name: str, pages: list[str]) -> None:
    assert re.findall(r"Runbook: docs/runbooks/(\S+)", shown(observe(WORLDS[name]()))) == pages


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


def test_history_shows_the_result_and_duration() -> None:
    text = shown(observe(phases.recovered()))
    assert re.search(r"1\s+Succeeded\s+2\.\d+\s+\d+", text)


def test_a_foreign_node_is_shown_when_the_status_message_is_about_something_else() -> None:
    observed, about_foreign = observe(phases.degraded()), describe_foreign_nodes({"ab" * 32: "manual.example"})
    observed.network.status.quorum.message += f" {about_foreign}"
    assert shorten(about_foreign) in " ".join(shown(observed).split())


def test_a_foreign_pod_is_highlighted(wording) -> None:
    text = shown(observe(phases.running(), "bank-fork"))
    assert text.count("bank-fork") >= 2, "in the table, and with advice"
    assert text == wording


@pytest.mark.parametrize("status", ["True", "False", "Unknown"])
def test_the_operator_member_condition_is_shown(status: str, wording) -> None:
    observed = observe(phases.running())
    before = shown(observed)
    condition = Condition(
        type="OperatorMemberUsable",
        status=status,
        reason="SecretMissing",
        message="Secret bank-operator does not exist",
        last_transition_time=observed.now,
    )
    updated = observed.network.status.model_copy(
        update={"conditions": [*observed.network.status.conditions, condition]}
    )
    text = shown(ObservedNetwork(replace(observed.network, status=updated), {}, observed.now))
    [added] = [line for line in text.splitlines() if condition.message in line]
    assert added not in before
    assert added == wording

from __future__ import annotations

from dataclasses import replace

import pytest

from ccf_operator.api.governance_status import GovernanceStatus, MembersStatus, ProposalStatus, SharesStatus
from ccf_operator.api.node_status import PodState, Silence
from ccf_operator.api.operator_member_status import AwaitedProposal, OperatorMemberStatus
from ccf_operator.api.required_action import ActionKind, Actor, RequiredAction
from ccf_operator.cli.cluster.network import Network
from ccf_operator.cli.views.advice import MEMBERS, NAMED_IN_TEXT, Advice, advise, out_of_service_commands
from ccf_operator.domain.presentation.member_instructions import how_to_open, how_to_submit_shares
from ccf_operator.model.command_lines import NetworkCommands
from unit.cli import phases
from unit.cli.documented import parse
from unit.cli.phases import observe

OPENING = ProposalStatus(
    id="ab" * 32, state="Open", actions=[], opens=True, proposer="alice", ballots=["alice"], missing=["bob"]
)
STUCK = OPENING.model_copy(update={"missing": []})
MEMBERS_STATUS = MembersStatus(active=2, total=3, not_active=["carol"], recovery=["alice", "bob"])
KNOWN = GovernanceStatus(
    service="1" * 64, recovery_threshold=2, members=MEMBERS_STATUS, open_proposals=1, proposals=[OPENING]
)


def advised(governance: GovernanceStatus | None, kind: ActionKind = ActionKind.OPEN_SERVICE) -> Advice:
    """Return the advice for members when this action is required."""
    opening = kind is ActionKind.OPEN_SERVICE
    network = observe(phases.awaiting_open() if opening else phases.awaiting_members()).network
    changes = {"governance": governance, "required_action": RequiredAction(actor=Actor.MEMBERS, kind=kind)}
    return advise(replace(network, status=network.status.model_copy(update=changes)))


def members_in(note: str) -> list[str]:
    return [name for name in ("alice", "bob", "carol") if name in note]


def test_members_are_advised_to_vote_on_the_operator_proposal() -> None:
    network = observe(phases.degraded()).network
    awaited = AwaitedProposal(id="cd" * 32, what=["remove node bank-1"], ballots=0)
    own = OperatorMemberStatus(member_id="0e", usable=True, proposal=awaited)
    vote = RequiredAction(actor=Actor.MEMBERS, kind=ActionKind.VOTE_ON_PROPOSAL, targets=[awaited.id])
    changes = {"operator_member": own, "required_action": vote, "next_step": "members: vote for proposal cdcd"}
    found = advise(replace(network, status=network.status.model_copy(update=changes)))
    assert (found.who, found.what) == (NAMED_IN_TEXT, "members: vote for proposal cdcd")
    assert [command for command, _ in found.commands] == ["kubectl ccf vote bank cdcdcdcd yes"]


def test_advice_names_the_members_who_still_have_to_act(wording) -> None:
    found = advised(KNOWN)
    assert found.who == MEMBERS
    (ack, to_ack), (opening, to_vote) = found.commands
    assert (ack, opening) == ("kubectl ccf ack bank", "kubectl ccf open bank")
    assert (members_in(to_ack), members_in(to_vote)) == (["carol"], ["bob"])
    assert "abababab" in to_vote
    assert found.commands == wording


def test_active_members_are_not_advised_to_acknowledge(wording) -> None:
    all_active = KNOWN.model_copy(
        update={"members": MEMBERS_STATUS.model_copy(update={"not_active": []}), "proposals": []}
    )
    [(command, note)] = advised(all_active).commands
    assert (command, members_in(note)) == ("kubectl ccf open bank", [])
    assert note == wording


def test_advice_names_no_members_without_governance_status(wording) -> None:
    notes = [note for _, note in (*advised(None).commands, advised(None, ActionKind.SUBMIT_SHARES).commands[0])]
    assert [members_in(note) for note in notes] == [[], [], []]
    assert notes == wording


def test_recovery_advice_names_members_with_missing_votes_and_shares() -> None:
    note = advised(KNOWN, ActionKind.ACCEPT_SERVICE).commands[0][1]
    assert members_in(note) == ["bob"]
    assert "abababab" in note
    shares = SharesStatus(submitted=1, threshold=2, reported_by=["alice"])
    reported = KNOWN.model_copy(update={"shares": shares})
    [(command, note)] = advised(reported, ActionKind.SUBMIT_SHARES).commands
    assert (command, members_in(note)) == ("kubectl ccf submit-share bank", ["bob"])


@pytest.mark.parametrize(
    "governance", [None, KNOWN, *(KNOWN.model_copy(update={"proposals": p}) for p in ([], [STUCK]))]
)
def test_commands_in_member_instructions_parse(
    governance: GovernanceStatus | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    for variable in ("CERT", "KEY", "ENC_KEY"):
        monkeypatch.setenv(f"CCF_MEMBER_{variable}", "file.pem")
    plugin = NetworkCommands("bank", "prod")
    steps = [*how_to_open(plugin, governance, "IDENTITY"), how_to_submit_shares(plugin, governance)]
    commands = [step.command.removeprefix("kubectl ccf ") for step in steps if step.command]
    assert len(commands) >= 2
    for command in commands:
        parse(command.strip())


def test_no_taint_is_suggested_for_a_ready_kubernetes_node() -> None:
    network = observe(phases.suspected()).network
    status = network.status
    assert len(out_of_service_commands(network, [])) == 2

    def with_machines(ready: bool | None) -> Network:
        known = Silence(since=status.nodes[0].planned_at, machine_ready=ready)
        nodes = [record.model_copy(update={"silence": known}) for record in status.nodes]
        return replace(network, status=status.model_copy(update={"nodes": nodes}))

    assert out_of_service_commands(with_machines(True), []) == ()
    assert len(out_of_service_commands(with_machines(False), [])) == 2
    assert len(out_of_service_commands(with_machines(None), [])) == 2
    rejected = [record.model_copy(update={"state": PodState.REJECTED}) for record in status.nodes]
    assert out_of_service_commands(replace(network, status=status.model_copy(update={"nodes": rejected})), []) == ()
    cut_off = status.model_copy(update={"reason": "OperatorIsolated"})
    assert out_of_service_commands(replace(network, status=cut_off), []) == ()

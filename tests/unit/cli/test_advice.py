from dataclasses import replace

import pytest

from ccf_operator.api.governance_status import GovernanceStatus, MembersStatus, ProposalStatus
from ccf_operator.api.node_status import PodState, Silence
from ccf_operator.api.required_action import ActionKind, Actor, RequiredAction
from ccf_operator.cli.cluster.network import Network
from ccf_operator.cli.views.advice import out_of_service_commands
from ccf_operator.domain.presentation.member_instructions import how_to_open, how_to_submit_shares
from support.cli import phases
from support.cli.documented import parse
from support.cli.phases import observe
from support.cli.screens import advised_commands
from support.domain import given

OPENING = ProposalStatus(
    id="ab" * 32, state="Open", actions=[], opens=True, proposer="alice", ballots=["alice"], missing=["bob"]
)
STUCK = OPENING.model_copy(update={"missing": []})
MEMBERS_STATUS = MembersStatus(active=2, total=3, not_active=["carol"], recovery=["alice", "bob"])
KNOWN = GovernanceStatus(
    service="1" * 64, recovery_threshold=2, members=MEMBERS_STATUS, open_proposals=1, proposals=[OPENING]
)


def advised(next_step: str, command: str | None = None) -> list[str]:
    """Return the commands that the plugin shows with `--context x` when the operator asks the members to act."""
    network = observe(phases.awaiting_open()).network
    required = RequiredAction(actor=Actor.MEMBERS, kind=ActionKind.OPEN_SERVICE, command=command)
    status = network.status.model_copy(update={"next_step": next_step, "required_action": required})
    return advised_commands(replace(network, status=status), "--context", "x", "--namespace", "default")


@pytest.mark.parametrize(
    ("written", "shown"),
    [
        ("kubectl ccf withdraw bank ab -n default", "kubectl ccf withdraw bank ab --context x --namespace default"),
        ("kubectl -n other logs a", "kubectl --context x -n other logs a"),
        (
            "echo 'kubectl a' | kubectl create -f -",
            "echo 'kubectl a' | kubectl --context x --namespace default create -f -",
        ),
        (
            "echo '{}' > p && kubectl ccf propose bank p -n default",
            "echo '{}' > p && kubectl ccf propose bank p --context x --namespace default",
        ),
    ],
)
def test_commands_from_the_status_use_the_selected_cluster(written: str, shown: str) -> None:
    assert advised(f"Run:\n{written}") == [shown]


@pytest.mark.parametrize(
    "governance", [None, KNOWN, *(KNOWN.model_copy(update={"proposals": p}) for p in ([], [STUCK]))]
)
def test_commands_in_member_instructions_parse(
    governance: GovernanceStatus | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    for variable in ("CERT", "KEY", "ENC_KEY"):
        monkeypatch.setenv(f"CCF_MEMBER_{variable}", "file.pem")
    network = given.context(given.status())
    steps = [*how_to_open(network, governance, "IDENTITY"), how_to_submit_shares(network, governance)]
    commands = [step.command.removeprefix("kubectl ccf ") for step in steps if step.command]
    assert len(commands) >= 2
    for command in commands:
        parse(command.strip())


def test_no_taint_is_suggested_for_a_ready_kubernetes_node() -> None:
    network = observe(phases.suspected()).network
    status = network.status
    assert len(out_of_service_commands(network)) == 2

    def with_machines(ready: bool | None) -> Network:
        known = Silence(since=status.nodes[0].planned_at, machine_ready=ready)
        nodes = [record.model_copy(update={"silence": known}) for record in status.nodes]
        return replace(network, status=status.model_copy(update={"nodes": nodes}))

    assert out_of_service_commands(with_machines(True)) == ()
    assert len(out_of_service_commands(with_machines(False))) == 2
    assert len(out_of_service_commands(with_machines(None))) == 2
    rejected = [record.model_copy(update={"state": PodState.REJECTED}) for record in status.nodes]
    assert out_of_service_commands(replace(network, status=status.model_copy(update={"nodes": rejected}))) == ()
    cut_off = status.model_copy(update={"reason": "OperatorIsolated"})
    assert out_of_service_commands(replace(network, status=cut_off)) == ()

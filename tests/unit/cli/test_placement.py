"""Tests how the plugin shows the placement and requests a rebalance."""

import pytest

from ccf_operator.api.placement_status import NodeMove, PlacementStatus
from ccf_operator.api.spec import Rollout
from ccf_operator.api.status import Phase
from ccf_operator.cli.cluster.network import Network
from ccf_operator.cli.cluster.rollout import abort_patch, rebalance_patch
from ccf_operator.cli.commands.status import Observation, document
from ccf_operator.cli.display.terminal import plain
from ccf_operator.cli.views.advice import advise
from ccf_operator.cli.views.screen import screen
from ccf_operator.domain.steps.scaling import scale_and_replace_nodes
from ccf_operator.domain.steps.summary import update_conditions
from support.domain.given import UID, at, view
from unit.domain.placement.placed_network import placed


def network_of(draft):
    update_conditions(draft, None)
    for record in draft.status.nodes:
        if record.machine is not None:
            record.machine.zone = record.machine.name[0]
    return Network("bank", "default", UID, draft.spec.model_dump(mode="json", by_alias=True), draft.status, {})


def test_status_shows_the_zones_and_what_the_network_survives(wording):
    network = network_of(placed("a1 a2 b1", "c1"))
    console = plain(80)
    with console.capture() as captured:
        console.print(screen(network, {}, at(0)))
    assert captured.get().partition("Nodes")[2].partition("Volumes")[0] == wording
    status = document(Observation(network))["status"]
    assert [node["machine"]["zone"] for node in status["nodes"]] == ["a", "a", "b"]
    assert (status["placement"]["survivesHostLoss"], status["placement"]["survivesZoneLoss"]) == (True, False)


@pytest.mark.parametrize(
    ("hosts", "advice"),
    [("a1 a2 b1", "No action is required."), ("a1 a1 b1", "the loss of one Kubernetes node can stop")],
)
def test_status_points_to_the_placement_if_one_host_holds_a_majority(hosts, advice):
    network = network_of(placed(hosts, "c1"))
    network.status.phase = Phase.RUNNING
    network.status.conditions = []
    [text] = advise(network)
    assert advice in str(text)


def test_each_rebalance_command_is_a_new_request_and_changes_nothing_else():
    first, second = (Rollout.model_validate(rebalance_patch(at(time))["spec"]["rollout"]) for time in (0, 1))
    assert first.model_fields_set == {"rebalance_requested_at"}
    assert first.rebalance_requested_at != second.rebalance_requested_at


def test_abort_stops_a_rebalance():
    move = NodeMove(node="q", domain="Zone", started_at=at(1))
    draft = placed("a1 a2 b1", "c1", status={"placement": PlacementStatus(rebalances_by_default=True, move=move)})
    scale_and_replace_nodes(draft, view(draft))
    patch = abort_patch(network_of(draft))
    assert patch == {"spec": {"rollout": {"rebalance": "Manual", "rebalanceRequestedAt": None}}}

"""A mistake in a NetworkPolicy peer costs only that peer, and is reported."""

import pytest

from ccf_operator.api.exposure import NetworkPolicy
from ccf_operator.api.policy_peers import peer_problems
from ccf_operator.cli.preflight.omitted_settings import omitted_settings
from ccf_operator.render.network_policy import OperatorPods, network_policy
from model.steps.scenarios import opened
from support.domain.given import spec
from support.specs.orders import NETWORK
from support.specs.peers import MISTAKES, VALID


def policy(clients, members=None):
    operator = OperatorPods("operators", {"app": "operator"})
    return network_policy(NETWORK, operator, clients, peers_use_operator_interface=False, members=members)


@pytest.mark.parametrize("name", VALID)
def test_valid_peer_is_not_reported(name):
    assert list(peer_problems(NetworkPolicy(clients=[VALID[name]]))) == []


@pytest.mark.parametrize("name", MISTAKES)
def test_mistyped_peer_admits_no_source_and_changes_no_other_rule(name):
    mistake, other = MISTAKES[name], VALID["address"]
    assert policy([mistake], [mistake]) == policy([])
    assert policy([mistake, other], [other, mistake]) == policy([other], [other])


def test_messages_name_the_peer_and_its_mistake(wording):
    written = NetworkPolicy(clients=[VALID["address"], *MISTAKES.values()], members=[MISTAKES["empty"]])
    assert "\n".join(peer_problems(written)) == wording


def test_check_fails_for_a_mistyped_peer():
    findings = omitted_settings(spec(networkPolicy={"members": [MISTAKES["no cidr"]]}))
    assert [(finding.id, finding.result) for finding in findings] == [("network.peers", "failure")]


def test_status_of_a_running_network_reports_a_mistyped_peer_until_it_is_corrected():
    history = opened(3)
    for peer, reasons in ((MISTAKES["no cidr"], ["PeerInvalid"]), (VALID["address"], [])):
        history.spec = history.spec.model_copy(update={"network_policy": NetworkPolicy(clients=[peer])})
        history.settle()
        assert [obstacle.reason for obstacle in history.status.obstacles] == reasons
        assert ("spec.networkPolicy.clients[0]" in history.status.message) is bool(reasons)

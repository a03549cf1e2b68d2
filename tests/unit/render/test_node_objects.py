"""The digest that links a node's pod to its ConfigMap."""

from dataclasses import replace
from typing import Any

import pytest

from ccf_operator.api.node_status import Command
from ccf_operator.domain.observation import SpecReferences
from ccf_operator.model import labels
from ccf_operator.render.node_objects import node_objects
from ccf_operator.render.node_spec import NodeOrder
from support.specs.orders import PLATFORM, order_of


def config_digest(order: NodeOrder) -> str:
    """Return the configuration digest, and check that the pod and the ConfigMap have the same one."""
    [one] = {made["metadata"]["annotations"][labels.CONFIG_DIGEST] for made in node_objects(order)}
    return str(one)


@pytest.mark.parametrize("command", list(Command))
def test_config_map_and_pod_share_a_digest_that_follows_the_configuration(command: Command) -> None:
    order = order_of(command)
    assert config_digest(order) != config_digest(
        replace(order, platform=replace(PLATFORM, cluster_domain="another.example"))
    )


@pytest.mark.parametrize("command", [Command.JOIN, Command.RECOVER])
@pytest.mark.parametrize(
    "change",
    [
        {"nodes": 5},
        {"recoveryThreshold": 1},
        {"serviceSubjectName": "CN=another"},
        {"coseSignatures": {"issuer": "another", "subject": "another"}},
        {"serviceConfiguration": {"recentCoseProposalsWindowSize": 7}},
        {"storage": {"size": "7Gi"}},
        {"snapshots": {"keep": 7}},
        {"recovery": {"mode": "Manual"}},
    ],
)
def test_digest_ignores_values_that_can_change_while_a_node_is_created(
    command: Command, change: dict[str, Any]
) -> None:
    before = order_of(command)
    assert config_digest(before) == config_digest(order_of(command, **change))
    later = replace(before, configuration=("n9",), recovery_count=9, history_token="another", inputs=SpecReferences())
    assert config_digest(before) == config_digest(later)

"""A pod of a recovery prefers the last host of its volume, unless that host is lost or cordoned."""

import json

import pytest

from ccf_operator.api.node_status import Command
from ccf_operator.domain.nodes.new_records import new_node
from ccf_operator.domain.observation import MachineView
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.scheduling import scheduling_terms
from support.domain.given import attempt, candidate, context, machine, status, volume

pytestmark = pytest.mark.parametrize("command", [Command.RECOVER, Command.JOIN])


def rendered_terms(command: Command, machines: dict[str, MachineView] | None) -> str:
    """Return the scheduling terms of a new pod on a candidate's volume that was last used on m1."""
    used = volume("v-a", machine="m1")
    ctx = context(status(volumes=[used], attempt=attempt(candidate("a"))), machines=machines)
    record = new_node(ctx, used, command, ctx.spec)
    return json.dumps(scheduling_terms(NetworkRef("bank", "default", ctx.uid), ctx.spec.pods, record))


@pytest.mark.parametrize(
    "machines",
    [
        pytest.param({}, id="deleted"),
        pytest.param({"m1": machine(deleting=True)}, id="being deleted"),
        pytest.param({"m1": machine(ready=False, out_of_service=True)}, id="out of service"),
        pytest.param({"m1": machine(cordoned=True)}, id="cordoned"),
    ],
)
def test_pod_is_not_tied_to_a_host_that_cannot_run_it(command: Command, machines: dict[str, MachineView]) -> None:
    terms = rendered_terms(command, machines)
    assert "matchFields" not in terms
    assert '"podAffinity"' not in terms


@pytest.mark.parametrize(
    "machines",
    [
        pytest.param({"m1": machine()}, id="ready"),
        pytest.param({"m1": machine(ready=False)}, id="rebooting"),
        pytest.param(None, id="Nodes cannot be read"),
    ],
)
def test_pod_prefers_a_last_host_that_may_run_it(command: Command, machines: dict[str, MachineView] | None) -> None:
    assert '{"key": "metadata.name", "operator": "In", "values": ["m1"]}' in rendered_terms(command, machines)

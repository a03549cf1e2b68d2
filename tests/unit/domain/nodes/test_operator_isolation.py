import pytest

from ccf_operator.domain.nodes.operator_isolation import describe_isolation, is_isolated, reaches_nobody
from ccf_operator.domain.observation import OperatorView
from support.domain.given import at


@pytest.mark.parametrize(
    ("networks", "pods", "since", "nobody", "isolated"),
    [
        (2, 6, 0, True, True),
        (2, 6, 1, False, False),
        (2, 6, None, False, False),
        (1, 3, 0, True, False),
        (0, 0, None, False, False),
        (0, 0, 0, False, False),
    ],
    ids=["none of two networks", "not for long", "one is reached", "one network alone", "nothing", "nothing any more"],
)
def test_operator_is_isolated_when_it_reaches_no_node_of_several_networks(
    networks: int, pods: int, since: float | None, nobody: bool, isolated: bool
) -> None:
    operator = OperatorView(networks=networks, pods=pods, unreached_since=at(since) if since is not None else None)
    assert reaches_nobody(operator, at(30)) is nobody
    assert is_isolated(operator, at(30)) is isolated


def test_isolation_message_names_the_host_of_the_operator(wording) -> None:
    operator = OperatorView(machine="m7", pods=6, networks=2)
    assert "m7" in describe_isolation(operator)
    assert describe_isolation(operator) == wording
    assert describe_isolation(OperatorView(pods=1, networks=1)) == wording

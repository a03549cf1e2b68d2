"""A network whose operator is a member of the consortium."""

from collections.abc import Callable

import pytest

from e2e.harness.consortium import Consortium
from e2e.harness.environment import Environment
from e2e.harness.network import Network
from support.consortium.members import generate_operator_member

NewNetwork = Callable[..., Network]
SECRET = "bank-operator"


@pytest.fixture
def governed(network: NewNetwork, environment: Environment) -> NewNetwork:
    """A factory for open networks with an operator member and a background writer."""

    def make(nodes: int = 3, **spec: object) -> Network:
        bank = network(nodes=nodes, spec={"pods": {"hostSpread": "Preferred"}, **spec})
        add_operator_member(bank, environment)
        bank.open_with_writer()
        bank.kubectl.run(
            "wait", f"ccf/{bank.name}", "--for=condition=OperatorMemberUsable", "--timeout=60s", timeout=90
        )
        return bank

    return make


def add_operator_member(bank: Network, environment: Environment) -> None:
    """Give the operator a member in a network that is not created yet."""
    member = generate_operator_member("operator")
    bank.consortium = Consortium(operator=member)
    bank.spec["governance"] = {"operatorMember": {"secretRef": {"name": SECRET}}}
    keys = {"type": "kubernetes.io/tls", "stringData": {"tls.crt": member.certificate_pem, "tls.key": member.key_pem}}
    bank.kubectl.apply({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": SECRET}, **keys})
    environment.grant_secret(bank.kubectl.namespace, SECRET)

"""Lists the network checks for nodes that are running but do not answer.

None of the commands here changes anything. Commands that terminate a node are in other modules, which also give the
warnings that go with them.
"""

from __future__ import annotations

from collections.abc import Collection

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.known_to_primary import join_host, join_port
from ccf_operator.domain.nodes.operator_isolation import reaches_nobody
from ccf_operator.domain.observation import Observation, OperatorView, Resolution
from ccf_operator.domain.presentation.message import Step
from ccf_operator.model import names
from ccf_operator.model.command_lines import kubectl_command


def check_operator_network(context: ReadOnlyContext, silent: Collection[NodeRecord]) -> list[Step]:
    """Return the checks for running nodes that the operator cannot reach. The most likely cause comes first."""
    operator = context.observation.operator
    steps = [Step("Start with the network between the operator and the nodes.")]
    if reaches_nobody(operator, context.now):
        steps.append(_check_operator_policies(operator))
    steps += [
        Step("Check the NetworkPolicies that apply to the nodes:", _policies(context.namespace)),
        Step("Check the addresses of the nodes:", _endpoints(context.observation)),
    ]
    addresses = sorted({pod.ip for r in silent if (pod := context.pod(r)) is not None and pod.ip is not None})
    if addresses:
        steps.append(Step("Check whether the operator can connect to a node:", _connect(operator, addresses[0])))
    if any(":" in address for address in addresses):
        steps.append(Step("Check that the pods have IPv4 addresses. CCF listens and connects over IPv4 only."))
    return steps


def check_node_network(observation: Observation) -> list[Step]:
    """Return the checks for nodes that answer the operator but cannot reach one another."""
    return [
        Step(
            f"Start with the network between the nodes. Check that NetworkPolicies allow port {names.NODE_PORT}:",
            _policies(observation.namespace),
        ),
        Step("Check the addresses and DNS names of the nodes:", _endpoints(observation)),
    ]


def check_node_names(observation: Observation, joiners: Collection[NodeRecord]) -> list[Step]:
    """Return the checks for joiners that cannot reach their join target.

    If the configured cluster domain may be wrong, the check for that comes first.
    """
    ports = sorted({str(names.NODE_PORT), *(join_port(record) for record in joiners)})
    return [
        *_check_cluster_domain(observation, joiners),
        Step(f"Check the endpoints of Service {names.nodes_service(observation.name)}:", _endpoints(observation)),
        Step(
            f"Check that NetworkPolicies let the nodes reach DNS, and one another on ports {' and '.join(ports)}:",
            _policies(observation.namespace),
        ),
    ]


def _check_cluster_domain(observation: Observation, joiners: Collection[NodeRecord]) -> list[Step]:
    known, domain = observation.names, observation.cluster_domain
    setting = "the chart value clusterDomain (CCF_OPERATOR_CLUSTER_DOMAIN)"
    if known.search_domain is not None and known.search_domain != domain:
        text = (
            f"The operator is configured with the cluster domain {domain}, but its DNS resolver uses "
            f"{known.search_domain}. Set {setting} to {known.search_domain}. If that does not help, continue below."
        )
        return [Step(text)]
    if all(known.of.get(join_host(record)) in (None, Resolution.ADDRESS) for record in joiners):
        return []
    return [Step(f"Check that the cluster domain is {domain}. If it is not, correct {setting}.")]


def check_isolated_operator(operator: OperatorView) -> list[Step]:
    """Return the checks for an operator that cannot reach any node."""
    machine = operator.machine or "OPERATOR-KUBERNETES-NODE"
    pods = kubectl_command("get", "pods", "-A", "-o", "wide", "--field-selector", f"spec.nodeName={machine}")
    return [
        Step("Find out why the operator cannot reach any node."),
        _check_operator_policies(operator),
        Step("Check the pod network on the operator's Kubernetes node:", pods),
        Step("Leave the CCF nodes alone. As far as the operator knows, they are running and may be serving clients."),
    ]


def _check_operator_policies(operator: OperatorView) -> Step:
    return Step(
        f"Check that NetworkPolicies let the operator's pod connect to port {names.OPERATOR_PORT} of the nodes:",
        _policies(operator.namespace or "OPERATOR-NAMESPACE"),
    )


def _connect(operator: OperatorView, address: str) -> str:
    pod = operator.pod or "OPERATOR-POD"
    python = kubectl_command("exec", pod, "--", "python3", "-c", namespace=operator.namespace)
    connect = f"import socket; socket.create_connection(('{address}', {names.OPERATOR_PORT}), 3)"
    return f'{python} "{connect}"'


def _policies(namespace: str) -> str:
    return kubectl_command("get", "networkpolicy", "-n", namespace)


def _endpoints(observation: Observation) -> str:
    selector = f"kubernetes.io/service-name={names.nodes_service(observation.name)}"
    return kubectl_command("get", "endpointslices", "-l", selector, "-o", "wide", namespace=observation.namespace)

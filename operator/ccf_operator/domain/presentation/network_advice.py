"""What people can look at where nodes run and do not answer, and what speaks against ending them.

Commands here change nothing. What would end a node is told elsewhere, and together with what speaks against it.
"""

from __future__ import annotations

from collections.abc import Collection

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.known_to_primary import join_host, join_port
from ccf_operator.domain.nodes.operator_isolation import reaches_nobody
from ccf_operator.domain.observation import Observation, OperatorView, Resolution
from ccf_operator.model import names
from ccf_operator.model.command_lines import kubectl_command


def check_operator_network(context: ReadOnlyContext, silent: Collection[NodeRecord]) -> str:
    """Where to look for what keeps the operator from nodes that run, in the order in which it is likely."""
    operator, namespace = context.observation.operator, context.namespace
    look = [f"network policies that apply to the nodes ({_policies(namespace)})"]
    if reaches_nobody(operator, context.now):
        look.insert(0, _about_operator(operator))
    look.append(f"their addresses ({_endpoints(context.observation)})")
    addresses = sorted({pod.ip for r in silent if (pod := context.pod(r)) is not None and pod.ip is not None})
    if addresses:
        look.append(f"whether the operator reaches one ({_try(operator, addresses[0])})")
    if any(":" in address for address in addresses):
        look.append("whether pods have IPv4 addresses: CCF listens and connects over IPv4 only")
    return f"look at the network between the operator and the nodes first: {'; '.join(look)}"


def check_node_network(observation: Observation) -> str:
    """Where to look for what keeps nodes from one another that all answer the operator."""
    return (
        f"look at the network between the nodes first, port {names.NODE_PORT}: network policies that apply to them "
        f"({_policies(observation.namespace)}); their addresses and names ({_endpoints(observation)})"
    )


def check_node_names(observation: Observation, joiners: Collection[NodeRecord]) -> str:
    """Where to look for what keeps joiners from whom they ask, names first where they do not resolve."""
    namespace, service = observation.namespace, names.nodes_service(observation.name)
    addresses = _endpoints(observation)
    ports = sorted({str(names.NODE_PORT), *(join_port(record) for record in joiners)})
    policies = (
        f"whether network policies let the nodes reach one another, ports {' and '.join(ports)} "
        f"({_policies(namespace)}), and DNS"
    )
    return f"{_about_domain(observation, joiners)}see what Service {service} leads to ({addresses}); {policies}"


def _about_domain(observation: Observation, joiners: Collection[NodeRecord]) -> str:
    known, domain = observation.names, observation.cluster_domain
    if known.search_domain is not None and known.search_domain != domain:
        return (
            f"the operator takes the cluster's domain to be {domain} (chart value clusterDomain, "
            f"CCF_OPERATOR_CLUSTER_DOMAIN), and its own resolver is configured for {known.search_domain}: set it to "
            "that. Else "
        )
    if all(known.of.get(join_host(record)) in (None, Resolution.ADDRESS) for record in joiners):
        return ""
    return (
        f"is {domain} the cluster's domain? The operator is told by the chart value clusterDomain "
        "(CCF_OPERATOR_CLUSTER_DOMAIN). If it is, "
    )


def check_isolated_operator(operator: OperatorView) -> str:
    """What to look at where the operator is cut off: nothing is to be done about the nodes."""
    machine = operator.machine or "MACHINE-OF-THE-OPERATOR"
    pods = kubectl_command("get", "pods", "-A", "-o", "wide", "--field-selector", f"spec.nodeName={machine}")
    return (
        f"look at what keeps the operator from all nodes: {_about_operator(operator)}; the pod network of its machine "
        f"({pods}). Nothing is to be done about the nodes: by all that is known they run, and clients "
        "may use them"
    )


def _about_operator(operator: OperatorView) -> str:
    namespace = operator.namespace or "NAMESPACE-OF-THE-OPERATOR"
    return f"what the operator's own pod may connect to, port 8443 of the nodes ({_policies(namespace)})"


def _try(operator: OperatorView, address: str) -> str:
    pod = operator.pod or "POD-OF-THE-OPERATOR"
    python = kubectl_command("exec", pod, "--", "python3", "-c", namespace=operator.namespace)
    connect = f"import socket; socket.create_connection(('{address}', {names.OPERATOR_PORT}), 3)"
    return f'{python} "{connect}"'


def _policies(namespace: str) -> str:
    return kubectl_command("get", "networkpolicy", "-n", namespace)


def _endpoints(observation: Observation) -> str:
    selector = f"kubernetes.io/service-name={names.nodes_service(observation.name)}"
    return kubectl_command("get", "endpointslices", "-l", selector, "-o", "wide", namespace=observation.namespace)

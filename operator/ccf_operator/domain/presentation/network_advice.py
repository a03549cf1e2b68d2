"""Lists the network checks for nodes that are running but do not answer.

None of the commands here changes anything. Commands that terminate a node are in other modules, which also give the
warnings that go with them.
"""

from collections.abc import Collection

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.known_to_primary import join_host, join_port
from ccf_operator.domain.nodes.operator_isolation import reaches_nobody
from ccf_operator.domain.nodes.published_names import suffixes_in_use
from ccf_operator.domain.observation import Observation, OperatorView, Resolution
from ccf_operator.domain.presentation.message import Step
from ccf_operator.model import names
from ccf_operator.model.command_lines import ReadOnlyCommand, kubectl_command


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
    """Return the checks for joiners that cannot reach their join target, or that lack their own DNS record.

    The checks for the DNS suffix and for the configured cluster domain come first, if they apply.
    """
    ports = sorted({str(names.NODE_PORT), *(join_port(record) for record in joiners)})
    in_cluster = [record for record in joiners if _asks_cluster_dns(observation, record)]
    return [
        *_check_dns_suffix(observation, joiners),
        *(_check_cluster_domain(observation, in_cluster) if in_cluster else ()),
        Step(f"Check the endpoints of Service {names.nodes_service(observation.name)}:", _endpoints(observation)),
        Step(
            f"Check that NetworkPolicies let the nodes reach DNS, and one another on ports {' and '.join(ports)}:",
            _policies(observation.namespace),
        ),
    ]


def _asks_cluster_dns(observation: Observation, joiner: NodeRecord) -> bool:
    """Return whether a joiner's request is missing, and its target publishes a name in cluster DNS."""
    target = observation.status.node(joiner.join_target or "")
    return joiner.unregistered_since is not None and (target is None or target.dns_suffix is None)


def _check_dns_suffix(observation: Observation, joiners: Collection[NodeRecord]) -> list[Step]:
    involved = {name for record in joiners for name in (record.name, record.join_target)}
    if suffixes := suffixes_in_use(record for record in observation.status.nodes if record.name in involved):
        service = names.nodes_service(observation.name)
        text = (
            f"Check that external-dns manages {' and '.join(suffixes)}, and that the nodes and the operator can "
            f"resolve names there. external-dns reads the annotations of Service {service}:"
        )
        return [Step(text, kubectl_command("describe", "service", service, namespace=observation.namespace))]
    if any(record.own_vm for record in joiners):
        return [Step("Confidential pods have no cluster DNS by default. The nodes must start with spec.dnsSuffix.")]
    return []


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


def _connect(operator: OperatorView, address: str) -> ReadOnlyCommand:
    pod = operator.pod or "OPERATOR-POD"
    python = kubectl_command("exec", pod, "--", "python3", "-c", namespace=operator.namespace)
    connect = f"import socket; socket.create_connection(('{address}', {names.OPERATOR_PORT}), 3)"
    return ReadOnlyCommand(f'{python} "{connect}"')


def _policies(namespace: str) -> ReadOnlyCommand:
    return kubectl_command("get", "networkpolicy", "-n", namespace)


def _endpoints(observation: Observation) -> ReadOnlyCommand:
    selector = f"kubernetes.io/service-name={names.nodes_service(observation.name)}"
    return kubectl_command("get", "endpointslices", "-l", selector, "-o", "wide", namespace=observation.namespace)

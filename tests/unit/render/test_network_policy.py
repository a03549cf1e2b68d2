"""Which sources the NetworkPolicy admits to each port of a network's pods.

These tests evaluate the rendered policy against the rendered pods, with the rules of `networking.k8s.io/v1`.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import pytest

from ccf_operator.api.backup import CCFBackupSpec, CCFBackupStatus
from ccf_operator.api.backup_location import BackupLocation
from ccf_operator.api.node_status import Command
from ccf_operator.domain.effects import ProbeImage
from ccf_operator.model import labels, names
from ccf_operator.model.labels import Role
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.backup_pods import BackupOrder, copier_pod, restorer_pod, verifier_pod
from ccf_operator.render.helper_pods import (
    backfill_pod,
    comparer_pod,
    history_sender_pod,
    image_probe_pod,
    scanner_pod,
    scrubber_pod,
)
from ccf_operator.render.listing_pod import ListingPod, listing_pod
from ccf_operator.render.network_policy import OperatorPods, network_policy
from ccf_operator.render.pod import pod
from support.network_policies import Pod, default_deny, documented_policies, is_allowed
from support.specs import orders
from support.specs.orders import NETWORK

CLIENT, NODE, STAGE, HISTORY, OPERATOR_INTERFACE, JOIN, TUNNEL = 8080, 8081, 8082, 8083, 8443, 8444, 15008
UNUSED = 9090
PORTS = {CLIENT, NODE, STAGE, HISTORY, OPERATOR_INTERFACE, JOIN, TUNNEL, UNUSED}


def pods_of(network: NetworkRef, **fields: Any) -> dict[Role, Pod]:
    """Return one pod for each role that the operator creates."""
    store = {"persistentVolumeClaim": {"claimName": "kept"}}
    spec, [node] = orders.spec(restore={"source": store}, **fields), orders.status(Command.JOIN).nodes
    wanted = CCFBackupSpec.model_validate({"network": network.name, "destination": store})
    backup = BackupOrder("first", "uid", wanted, CCFBackupStatus())
    manifests = [
        *(pod(replace(orders.order_of(command, **fields), network=network)) for command in Command),
        scanner_pod(spec, network, "stage", "claim", "claim-uid"),
        history_sender_pod(spec, network, "stage", node, "receiver", "10.0.0.8", node),
        backfill_pod(spec, network, "stage", node, "backfill"),
        comparer_pod(spec, network, "stage", node),
        scrubber_pod(spec, network, "stage", node, whole=False, remove=()),
        image_probe_pod(spec, network, ProbeImage("probe")),
        restorer_pod(spec, network, "stage", "claim"),
        copier_pod(spec, network, "stage", node, backup),
        verifier_pod(spec, network, "stage", "verifier", backup, None),
    ]
    metadata = (manifest["metadata"] for manifest in manifests)
    made = {Role(it["labels"][labels.ROLE]): Pod(it["namespace"], it["labels"]) for it in metadata}
    candidate = made[Role.CANDIDATE]
    return {**made, Role.WINNER: replace(candidate, labels={**candidate.labels, labels.ROLE: Role.WINNER.value})}


OWN = pods_of(NETWORK)
OPERATOR = Pod("ops", {"app.kubernetes.io/name": "ccf-operator", "app.kubernetes.io/instance": "ops"})
TELLER = Pod("money", {"app": "teller"})
UNRELATED_PODS = {
    "an application": Pod("money", {"app": "shop"}),
    "a teller of another namespace": replace(TELLER, namespace="elsewhere"),
    "a pod beside the operator": Pod("ops", {"app": "shop"}),
    "the operator's labels in another namespace": replace(OPERATOR, namespace="money"),
    "the operator of another release": Pod("ops", {**OPERATOR.labels, "app.kubernetes.io/instance": "other"}),
    **{f"{role} of another network": it for role, it in pods_of(NetworkRef("stock", "money", "another")).items()},
    **{f"{role} of a namesake": it for role, it in pods_of(NetworkRef("bank", "elsewhere", "another")).items()},
    **{
        f"{role} of a network that asks for our labels": it
        for role, it in pods_of(NetworkRef("stock", "money", "x"), pods={"labels": {labels.NETWORK: "bank"}}).items()
    },
}

TELLERS = [{"podSelector": {"matchLabels": TELLER.labels}}]
NODES = (Role.NODE, Role.CANDIDATE, Role.WINNER)

NEEDED = {
    "consensus": ([OWN[role] for role in NODES], NODE, NODES),
    "joins, and snapshots that backups fetch": ([OWN[Role.NODE], OWN[Role.WINNER]], JOIN, NODES),
    "joins while a node lacks the interface for them": ([OWN[Role.NODE]], CLIENT, NODES),
    "a candidate asks whether a former node runs": ([OWN[Role.CANDIDATE]], JOIN, NODES),
    "snapshots and chunks for a volume": ([OWN[Role.NODE], OWN[Role.BACKFILL], OWN[Role.SCRUBBER]], JOIN, NODES),
    "history that is sent": ([OWN[Role.SENDER]], HISTORY, (Role.NODE, Role.BACKFILL)),
    "states, governance, snapshots, removals": ([OPERATOR], OPERATOR_INTERFACE, NODES),
    "how far a volume is read": ([OPERATOR], STAGE, (*NODES, Role.SCANNER, Role.BACKFILL, Role.COMPARER)),
}
"""The sources, port and targets of every connection to the network's pods, except for connections from clients.

Probes, scanners, comparers, restorers, copiers and verifiers do not connect to the network's pods.
"""


def policy(clients: Any = None, *, peers_use_operator_interface: bool = False, members: Any = None) -> dict[str, Any]:
    operator = OperatorPods(OPERATOR.namespace, OPERATOR.labels)
    return network_policy(
        NETWORK, operator, clients, peers_use_operator_interface=peers_use_operator_interface, members=members
    )


def reached(made: Mapping[str, Any], source: Pod, target: Pod) -> set[int]:
    """Return which of PORTS a source reaches by TCP."""
    return {port for port in PORTS if is_allowed([made], source, target, port)}


def open_to(made: Mapping[str, Any], source: Pod) -> set[int]:
    """The ports that a source reaches, which are the same at every pod of the network."""
    [ports] = {frozenset(reached(made, source, target)) for target in OWN.values()}
    return set(ports)


def test_cases_cover_every_pod_role_and_port() -> None:
    assert set(OWN) == set(Role)
    assert {port for name, port in vars(names).items() if name.endswith("_PORT")} == PORTS - {TUNNEL, UNUSED}


@pytest.mark.parametrize("purpose", NEEDED)
def test_required_connections_are_allowed_with_any_client_setting(purpose: str) -> None:
    sources, port, targets = NEEDED[purpose]
    for made in (policy(), policy(TELLERS), policy([])):
        assert all(port in reached(made, source, OWN[target]) for source in sources for target in targets)


@pytest.mark.parametrize("role", Role)
def test_pods_of_the_network_cannot_reach_the_operator_ports(role: Role) -> None:
    assert open_to(policy([]), OWN[role]) == {CLIENT, NODE, JOIN, HISTORY, TUNNEL}


@pytest.mark.parametrize("clients", [TELLERS, []])
def test_members_are_admitted_in_addition_to_the_clients(clients: Any) -> None:
    made, stranger = policy(clients, members=[{"ipBlock": {"cidr": "192.0.2.0/24"}}]), Pod("", {}, "198.51.100.1")
    assert open_to(made, Pod("", {}, "192.0.2.1")) == {CLIENT, TUNNEL}
    assert open_to(made, TELLER) == open_to(policy(clients), TELLER)
    assert open_to(made, stranger) == open_to(policy(clients, members=[]), stranger) == set()


def test_operator_reaches_only_the_operator_stage_and_tunnel_ports() -> None:
    assert open_to(policy([]), OPERATOR) == {OPERATOR_INTERFACE, STAGE, TUNNEL}


@pytest.mark.parametrize(("clients", "ports"), [(None, {CLIENT, TUNNEL}), (TELLERS, set()), ([], set())])
@pytest.mark.parametrize("earlier_nodes", [False, True])
def test_unrelated_pods_reach_at_most_the_client_and_tunnel_ports(
    clients: Any, ports: set[int], earlier_nodes: bool
) -> None:
    made = policy(clients, peers_use_operator_interface=earlier_nodes)

    assert {who: open_to(made, source) for who, source in UNRELATED_PODS.items()} == dict.fromkeys(
        UNRELATED_PODS, ports
    )


def test_only_clients_in_the_spec_are_admitted() -> None:
    made = policy([*TELLERS, {"ipBlock": {"cidr": "192.0.2.0/24", "except": ["192.0.2.128/25"]}}])

    assert open_to(made, TELLER) == open_to(made, Pod("", {}, "192.0.2.1")) == {CLIENT, TUNNEL}
    assert open_to(made, Pod("", {}, "192.0.2.129")) == open_to(policy([]), TELLER) == set()


def test_policy_restricts_neither_other_pods_nor_egress() -> None:
    assert all(reached(policy([]), TELLER, target) == PORTS for target in (OPERATOR, *UNRELATED_PODS.values()))
    assert policy()["spec"]["policyTypes"] == ["Ingress"]


def test_peers_reach_the_operator_port_while_nodes_of_an_earlier_release_need_it() -> None:
    made = policy([], peers_use_operator_interface=True)

    for role in (*NODES, Role.BACKFILL, Role.SCRUBBER):
        assert open_to(made, OWN[role]) == open_to(policy([]), OWN[role]) | {OPERATOR_INTERFACE}


STRICT = [default_deny("money"), policy([]), *documented_policies("money")]
DNS = Pod("kube-system", {"k8s-app": "kube-dns"})
INTERNET = Pod("", {}, "192.0.2.1")


@pytest.mark.parametrize("purpose", NEEDED)
def test_the_documented_egress_allows_every_connection_under_default_deny(purpose: str) -> None:
    sources, port, targets = NEEDED[purpose]
    assert all(is_allowed(STRICT, source, OWN[target], port) for source in sources for target in targets)
    assert not any(is_allowed(STRICT[:2], one, OWN[targets[0]], port) for one in sources if one is not OPERATOR)


def test_the_documented_egress_allows_dns_for_all_pods_and_object_storage_only_for_backups() -> None:
    bucket = BackupLocation.model_validate({"s3": {"bucket": "backups", "credentialsSecretRef": {"name": "keys"}}})
    listing = Pod("money", listing_pod(bucket, ListingPod("list", "stage", 1000))["metadata"]["labels"])
    pods = {**OWN, "listing": listing}

    assert all(is_allowed(STRICT, one, DNS, 53, protocol) for one in pods.values() for protocol in ("UDP", "TCP"))
    with_storage = {role for role, one in pods.items() if is_allowed(STRICT, one, INTERNET, 443)}
    assert with_storage == {Role.COPIER, Role.VERIFIER, Role.RESTORER, "listing"}
    assert not is_allowed(STRICT, OWN[Role.NODE], replace(TELLER, namespace="elsewhere"), CLIENT)

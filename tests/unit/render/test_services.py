"""Which pods each Service selects."""

from dataclasses import replace

from ccf_operator.api.node_status import Command
from ccf_operator.domain.spec_digests import first_node_digest, pod_spec_digest, revision_digest
from ccf_operator.model import labels
from ccf_operator.render.ccf_config import alternative_names
from ccf_operator.render.pod import pod
from ccf_operator.render.services import client_service, governance_service, nodes_service
from support.domain import given
from support.specs.orders import NETWORK, order_of


def selects(service: dict[str, object], pod_labels: dict[str, str]) -> bool:
    selector = service["spec"]["selector"]  # type: ignore[index]
    return all(pod_labels.get(key) == value for key, value in selector.items())


def test_client_service_selects_only_pods_with_the_traffic_label() -> None:
    fresh = pod(order_of(Command.JOIN))["metadata"]["labels"]

    assert not selects(client_service(NETWORK), fresh)
    assert selects(client_service(NETWORK), {**fresh, labels.TRAFFIC: "true"})


def test_members_reach_only_labeled_nodes_even_if_they_are_not_ready() -> None:
    fresh, service = pod(order_of(Command.RECOVER))["metadata"]["labels"], governance_service(NETWORK)

    assert not selects(service, {**fresh, labels.TRAFFIC: "true"})
    assert selects(service, {**fresh, labels.GOVERNANCE: "true"})
    assert service["spec"]["publishNotReadyAddresses"] is True


def test_every_new_node_has_the_names_of_the_governance_service() -> None:
    domains = ("", ".money", ".money.svc", ".money.svc.cluster.example")
    for command in Command:
        assert {f"dNSName:bank-governance{it}" for it in domains} <= set(alternative_names(order_of(command)))


def test_each_service_gets_only_its_own_settings() -> None:
    settings = given.spec(services={"governance": {"type": "NodePort", "annotations": {"a": "b"}}}).services
    service = governance_service(NETWORK, settings)

    assert (service["spec"]["type"], service["metadata"]["annotations"]["a"]) == ("NodePort", "b")
    assert client_service(NETWORK, settings) == client_service(NETWORK)
    assert client_service(NETWORK)["spec"].keys() == {"type", "selector", "ports", "ipFamilies", "ipFamilyPolicy"}


def test_the_settings_of_the_services_affect_no_node() -> None:
    exposed = given.spec(services={"client": {"type": "NodePort"}}, networkPolicy={"members": [{"podSelector": {}}]})

    for digest in (revision_digest, pod_spec_digest, lambda spec: first_node_digest(spec, given.inputs())):
        assert digest(exposed) == digest(given.spec())


def test_headless_service_selects_all_nodes_even_if_they_are_not_ready() -> None:
    service = nodes_service(NETWORK)

    assert service["spec"]["publishNotReadyAddresses"] is True
    assert service["spec"]["clusterIP"] == "None"
    for command in Command:
        manifest = pod(order_of(command))
        assert selects(service, manifest["metadata"]["labels"])
        assert manifest["spec"]["subdomain"] == service["metadata"]["name"]


def test_service_ports_match_the_container_ports() -> None:
    ports = {p["name"]: p["containerPort"] for p in pod(order_of(Command.JOIN))["spec"]["containers"][0]["ports"]}

    for service in (client_service(NETWORK), governance_service(NETWORK), nodes_service(NETWORK)):
        for port in service["spec"]["ports"]:
            assert ports[port["targetPort"]] == port["port"]


def test_nodes_have_no_probe_that_the_kubelet_would_send_to_an_ipv6_address() -> None:
    order = order_of(Command.JOIN)
    expected = pod(order)
    del expected["spec"]["containers"][0]["readinessProbe"]

    assert pod(replace(order, platform=replace(order.platform, ipv6_first=True))) == expected

"""IP ranges are rendered in the only form that Kubernetes 1.36 and later accept."""

import pytest

from ccf_operator.api.exposure import Services
from ccf_operator.model.ip_ranges import canonical_range, with_canonical_ranges
from ccf_operator.render.services import client_service
from support.specs.orders import NETWORK

ANNOTATION = "service.beta.kubernetes.io/load-balancer-source-ranges"


@pytest.mark.parametrize(
    ("written", "expected"),
    [
        ("198.51.100.7/24", "198.51.100.0/24"),
        ("198.51.100.7/32", "198.51.100.7/32"),
        ("0.0.0.0/0", "0.0.0.0/0"),
        ("010.001.000.100/024", "10.1.0.0/24"),
        ("2001:0DB8::a007/64", "2001:db8::/64"),
        ("2001:db8:a00::/48", "2001:db8:a00::/48"),
        ("::ffff:198.51.100.7/120", "198.51.100.0/24"),
    ],
)
def test_range_keeps_its_addresses(written, expected):
    assert canonical_range(written) == expected


@pytest.mark.parametrize("text", ["", "office", "198.51.100.7", "198.51.100.7/33", "198.51.100.0/255.255.255.0"])
def test_text_that_is_no_range_is_left_for_the_api_server_to_refuse(text):
    assert canonical_range(text) == text


@pytest.mark.parametrize("peer", [{"podSelector": {}}, {"ipBlock": None}, {"ipBlock": {"cidr": 7, "except": None}}])
def test_peer_without_a_range_is_unchanged(peer):
    assert with_canonical_ranges(peer) == peer


def test_ranges_of_a_peer_and_of_a_service_lose_their_host_bits():
    peer = {"ipBlock": {"cidr": "192.0.2.7/24", "except": ["192.0.2.129/25"]}}
    assert with_canonical_ranges(peer) == {"ipBlock": {"cidr": "192.0.2.0/24", "except": ["192.0.2.128/25"]}}

    written = {"loadBalancerSourceRanges": ["192.0.2.7/24"], "annotations": {ANNOTATION: "192.0.2.7/24, 10.0.0.1/8"}}
    service = client_service(NETWORK, Services.model_validate({"client": {"type": "LoadBalancer", **written}}))
    assert service["spec"]["loadBalancerSourceRanges"] == ["192.0.2.0/24"]
    assert service["metadata"]["annotations"][ANNOTATION] == "192.0.2.0/24,10.0.0.0/8"

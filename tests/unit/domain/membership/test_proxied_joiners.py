"""A joiner needs an exemption from its proxy only for the names of the nodes that it contacts."""

import pytest

from ccf_operator.domain.membership.proxied_joiners import exemption_of_joiner
from ccf_operator.model.container_environment import environment_of
from ccf_operator.model.node_proxy import proxy_settings
from support.domain.given import context, pod, record, status
from support.specs.proxies import PROXY, variables


@pytest.mark.parametrize(("own", "of_peer", "is_stopped"), [("example.com", None, False), (None, "example.com", True)])
def test_only_the_suffixes_of_other_nodes_need_an_exemption(own, of_peer, is_stopped):
    joiner = record("j", dns_suffix=own, ccf_version="7.0.34")
    proxy = proxy_settings(environment_of({"env": variables(HTTPS_PROXY=PROXY, NO_PROXY=".cluster.local")}))
    seen = context(status(record("a", dns_suffix=of_peer), joiner), pods={"j": pod("j", proxy=proxy)}).observation
    assert (exemption_of_joiner(seen, joiner) is not None) == is_stopped

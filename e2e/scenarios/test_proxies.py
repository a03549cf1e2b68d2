"""CCF joins with libcurl, which sends the request to a proxy unless the nodes' names are exempt."""

import pytest

PROXY = {"HTTPS_PROXY": "http://127.0.0.1:9", "NO_PROXY": "localhost,.svc,10.0.0.0/8"}
"""The exemptions look right, but the nodes' names end in `.svc.cluster.local`."""


@pytest.mark.extended
@pytest.mark.ccf_release
def test_nodes_join_and_recover_although_the_application_uses_a_proxy(network):
    bank = network(spec={"env": [{"name": name, "value": value} for name, value in PROXY.items()]}).open_with_writer()
    bank.kill(*bank.majority())
    bank.let_members_recover()
    bank.check_nothing_is_missing()

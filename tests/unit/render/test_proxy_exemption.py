"""A proxy in `spec.env` does not apply to the connections between nodes."""

import pytest

from ccf_operator.api.node_status import Command
from ccf_operator.model import labels
from ccf_operator.render.node_objects import node_objects
from ccf_operator.render.node_spec import order
from ccf_operator.render.pod import pod
from support.specs.orders import INPUTS, NETWORK, NODE, PLATFORM, confidential, order_of, spec, status
from support.specs.proxies import PROXY, from_secret, variables

NODES = ".bank-nodes.money.svc.cluster.example"


def rendered(env, command=Command.JOIN, **changes):
    return pod(order_of(command, env=env, **changes))["spec"]["containers"][0]["env"]


@pytest.mark.parametrize("command", Command)
@pytest.mark.parametrize("name", ["https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY"])
def test_every_node_with_a_proxy_exempts_the_nodes(name, command):
    assert rendered(variables(**{name: PROXY}), command) == variables(**{name: PROXY}, no_proxy=NODES)


@pytest.mark.parametrize(
    ("own", "expected"),
    [
        (variables(NO_PROXY=".svc"), variables(NO_PROXY=".svc", no_proxy=f"{NODES},$(NO_PROXY)")),
        (variables(no_proxy="a", NO_PROXY="b"), variables(no_proxy=f"{NODES},a", NO_PROXY="b")),
        (variables(no_proxy="", NO_PROXY="b"), variables(NO_PROXY="b", no_proxy=f"{NODES},$(NO_PROXY)")),
        (
            variables(A="a", no_proxy="$(A)", B="$(no_proxy)"),
            variables(A="a", no_proxy=f"{NODES},$(A)", B="$(no_proxy)"),
        ),
        ([from_secret("NO_PROXY")], [from_secret("NO_PROXY"), *variables(no_proxy=f"{NODES},$(NO_PROXY)")]),
        (
            [from_secret("no_proxy")],
            [from_secret("CCF_OPERATOR_OWN_NO_PROXY"), *variables(no_proxy=f"{NODES},$(CCF_OPERATOR_OWN_NO_PROXY)")],
        ),
    ],
    ids=["uppercase", "both", "empty lowercase", "references", "uppercase Secret", "lowercase Secret"],
)
def test_own_exemptions_are_kept(own, expected):
    proxy = from_secret("HTTPS_PROXY")
    assert rendered([proxy, *own]) == [proxy, *expected]


@pytest.mark.parametrize(
    "env",
    [
        variables(HTTP_PROXY=PROXY),
        variables(HTTPS_PROXY=""),
        variables(HTTPS_PROXY=PROXY, NO_PROXY="*"),
        variables(HTTPS_PROXY=PROXY, NO_PROXY="localhost,.cluster.example"),
    ],
    ids=["only for HTTP", "empty", "everything is exempt", "already exempt"],
)
def test_variables_that_stop_no_join_are_unchanged(env):
    assert rendered(env) == env


def test_nodes_of_both_domains_are_exempt_while_the_dns_suffix_changes():
    planned = status(Command.JOIN)
    [joiner] = planned.nodes
    planned.nodes.append(joiner.model_copy(update={"name": "bank-0a1b2-1"}))
    joiner.dns_suffix = "ccf.test"
    wanted = order(PLATFORM, NETWORK, spec(env=variables(HTTPS_PROXY=PROXY)), planned, INPUTS, NODE)
    assert pod(wanted)["spec"]["containers"][0]["env"][1:] == variables(no_proxy=f".bank-nodes.money.ccf.test,{NODES}")


def test_confidential_pod_keeps_the_variables_of_its_policy():
    env = variables(HTTPS_PROXY=PROXY, NO_PROXY="localhost")
    assert rendered(env, confidential=confidential())[1:] == env


def test_exemption_changes_no_digest_in_the_objects_of_a_node(monkeypatch):
    order = order_of(Command.JOIN, env=variables(HTTPS_PROXY=PROXY))
    files, node = node_objects(order)
    monkeypatch.setattr("ccf_operator.render.pod.with_nodes_exempt", lambda given, _: given)
    files_without, node_without = node_objects(order)
    assert node["spec"] != node_without["spec"]
    assert labels.CONFIG_DIGEST in node["metadata"]["annotations"]
    assert (files, node["metadata"]) == (files_without, node_without["metadata"])

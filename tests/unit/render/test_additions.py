import json
import re

import pytest
import yaml

from ccf_operator.api.node_status import Command
from ccf_operator.ccf.versions.releases import ASSUMED
from ccf_operator.ccf.versions.settings import unsupported_settings
from ccf_operator.cli.errors import Failure
from ccf_operator.cli.preflight.policy_template import template
from ccf_operator.cli.preflight.quota_usage import total
from ccf_operator.cli.preflight.sample_objects import samples
from ccf_operator.domain.spec_digests import revision_digest, revision_settings, with_settings
from ccf_operator.render.ccf_config import config_json
from ccf_operator.render.network_policy import OperatorPods, network_policy
from ccf_operator.render.node_objects import config_map
from ccf_operator.render.pod import confined, pod
from support.docs.pages import blocks
from support.specs.additions import ADDITIONS, AGENT, DEBUG, PODS, TOKEN
from support.specs.orders import NETWORK, NODE, NOW, VOLUME, confidential, order_of, spec


def test_sidecar_follows_ccf_with_its_restrictions_and_a_short_grace_period():
    body = pod(order_of(Command.START, **ADDITIONS))["spec"]
    ccf, agent = body["containers"]
    assert agent == AGENT | {"imagePullPolicy": "IfNotPresent", "securityContext": confined()}
    assert (ccf["env"], ccf["volumeMounts"][4:], body["volumes"][3:]) == (
        [TOKEN],
        PODS["volumeMounts"],
        PODS["volumes"],
    )
    assert body["terminationGracePeriodSeconds"] == 2


@pytest.mark.parametrize("command", [Command.RECOVER, Command.JOIN])
def test_recovery_does_not_wait_for_a_volume_that_only_sidecars_mount(command):
    roots, keys, _ = pod(order_of(command, **ADDITIONS))["spec"]["volumes"][3:]
    assert (roots["configMap"].get("optional"), keys["secret"].get("optional")) == (None, True)


@pytest.mark.parametrize("field", ADDITIONS)
def test_addition_starts_a_rollout_that_can_be_reverted(field):
    changed = spec(**{field: ADDITIONS[field]})
    assert revision_digest(changed) != revision_digest(spec())
    assert with_settings(spec(), revision_settings(changed)) == changed
    assert with_settings(changed, revision_settings(spec())) == spec()


@pytest.mark.parametrize("block", list(blocks("operate/extend-nodes.md")), ids=str)
def test_documented_additions_change_the_pod(block):
    assert pod(order_of(Command.JOIN, **yaml.safe_load(block.text))) != pod(order_of(Command.JOIN))


def test_revision_without_additions_has_no_new_keys():
    env = [{"name": "A", "value": ""}]
    assert json.loads(revision_settings(spec(env=env))) == {"env": env, "image": spec().image}


def test_quota_counts_sidecars_only_in_node_pods():
    def cpu(**changes):
        found = samples(spec(storage={"durability": "Periodic"}, **changes), NETWORK, "operator", (), NOW)
        return {one.id: total({"spec": {}}, [one.manifest], NOW).get("requests.cpu", 0) for one in found}

    before, after = cpu(), cpu(**ADDITIONS)
    added = {check: after[check] - before[check] for check in before if after[check] != before[check]}
    assert added == dict.fromkeys(("pod.first-node", "pod.joiner", "pod.candidate", "pod.winner"), 1)


def test_node_data_never_overrides_the_operators_keys():
    files = config_map(order_of(Command.JOIN, nodeData={"name": "x", "site": 4}))["data"]
    assert json.loads(files["node_data.json"]) == {"name": NODE, "volume": VOLUME, "generation": 5, "site": 4}


@pytest.mark.parametrize(
    ("accepted", "served"), [(None, ["/app/a", "/node/state"]), (["/gov/.*", "/node/.*"], ["/node/state"])]
)
def test_extra_interface_never_adds_or_removes_nodes(accepted, served):
    order = order_of(Command.JOIN, extraInterfaces=[DEBUG | {"acceptedEndpoints": accepted}])
    [pattern] = json.loads(config_json(order))["network"]["rpc_interfaces"]["debug"]["accepted_endpoints"]
    paths = ["/app/a", "/node/state", "/node/join", "/node/network/nodes/{node_id}"]
    assert [path for path in paths if re.fullmatch(pattern, path)] == served


def test_certificate_covers_the_redirects_of_an_extra_interface():
    interface = DEBUG | {"redirections": {"primaryAddress": "writes.example:9000"}}
    config = json.loads(config_json(order_of(Command.JOIN, extraInterfaces=[interface])))
    redirect = config["network"]["rpc_interfaces"]["debug"]["redirections"]["to_primary"]
    assert redirect["target"] == {"address": "writes.example:9000"}
    assert "dNSName:writes.example" in config["node_certificate"]["subject_alt_names"]


def test_interface_setting_that_the_version_lacks_is_reported():
    wanted = spec(extraInterfaces=[DEBUG | {"httpConfiguration": {"maxRequestTargetSize": "1KB"}}])
    [found] = unsupported_settings(wanted, ASSUMED)
    assert found.field == "extraInterfaces[0].httpConfiguration.maxRequestTargetSize"


def test_network_policy_opens_extra_ports_to_clients_and_not_to_members():
    clients, members = ([{"podSelector": {"matchLabels": {"role": role}}}] for role in ("client", "member"))
    options = {"members": members, "extra_ports": spec(**ADDITIONS).extra_ports, "peers_use_operator_interface": False}
    rules = network_policy(NETWORK, OperatorPods("", {}), clients, **options)["spec"]["ingress"]
    allowed = [rule["from"] for rule in rules if {9000, 9100} <= {one["port"] for one in rule["ports"]}]
    assert clients in allowed
    assert members not in allowed


def test_policy_template_has_the_references_and_a_sidecar_without_a_command():
    pods = PODS | {"sidecars": [AGENT, {"name": "plain", "image": "plain"}]}
    ccf, agent, plain = template(spec(confidential=confidential(), env=[TOKEN], pods=pods), ASSUMED)["spec"][
        "containers"
    ]
    assert (ccf["env"][-1], agent["env"], plain["image"]) == (TOKEN, AGENT["env"], "plain")


def test_policy_template_refuses_an_argument_from_a_secret():
    with pytest.raises(Failure):
        template(spec(confidential=confidential(), env=[TOKEN], command=["/app", "$(TOKEN)"]), ASSUMED)

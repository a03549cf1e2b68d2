"""A joiner that a proxy stops is explained, and following the advice lets the network get all of its nodes."""

import re
from dataclasses import replace

import pytest

from ccf_operator.api.node_status import NodePlatform
from ccf_operator.api.pod_additions import EnvironmentVariable
from ccf_operator.domain import effects as fx
from ccf_operator.domain.observation import PolicyInputs
from ccf_operator.domain.spec_digests import with_policy
from ccf_operator.kube.parsing.pods import ccf_proxy
from ccf_operator.model.names import NetworkRef
from ccf_operator.model.node_proxy import missing_exemption
from ccf_operator.render.node_spec import Platform, order
from ccf_operator.render.pod import pod
from histories.service.recovery_steps import replace_as_advised
from model.history import HOST_DATA, History
from model.steps.scenarios import is_awaiting_members, kill
from support.specs.proxies import PASSWORD, PROXY, variables

DOMAIN = "bank-nodes.default.svc.cluster.local"
NOT_EXEMPT = variables(HTTPS_PROXY=PROXY, NO_PROXY="localhost,.svc")
NEW_HOST_DATA = "b" * 64
CONFIDENTIAL = {
    "platform": "AKSVirtualNodes",
    "securityPolicy": {"configMapKeyRef": {"name": "policy", "key": "rego"}, "hostData": HOST_DATA},
}


class ProxiedHistory(History):
    """Gives each pod the variables that the operator renders and a webhook injects. A proxy refuses every join."""

    def __init__(self, nodes=3, **spec):
        super().__init__(nodes, **{"ccfVersion": "7.0.22", **spec})
        self.injected, self.proxies = [], {}
        ask_to_join = self.ccf._ask_to_join
        self.ccf._ask_to_join = lambda joiner: None if self._is_proxied(joiner.pod) else ask_to_join(joiner)

    def _is_proxied(self, name):
        return missing_exemption(self.proxies.get(name), [DOMAIN]) is not None

    def carry_out(self, effect, status):
        if isinstance(effect, fx.CreateNode) and effect.node not in self.proxies:
            network = NetworkRef("bank", "default", self.cluster.network_uid)
            body = pod(order(Platform("operator"), network, self.spec, status, self.inputs, effect.node))["spec"]
            body["containers"][0].setdefault("env", []).extend(self.injected)
            self.proxies[effect.node] = ccf_proxy(body)
        super().carry_out(effect, status)

    def observe(self, *arguments):
        seen = super().observe(*arguments)
        return replace(seen, pods={name: replace(one, proxy=self.proxies.get(name)) for name, one in seen.pods.items()})

    def change(self, **fields):
        self.spec = self.spec.model_copy(update=fields)
        self.generation += 1

    def wait_until_stuck(self):
        for _ in range(4):
            self.settle()
            self.pass_time(15)
        self.reconcile()
        assert f".{DOMAIN}" in self.status.message
        assert "networkpolicy" not in self.status.next_step
        # A revision repeats the literal values of the spec.
        assert PASSWORD not in self.status.model_dump_json(exclude={"current_revision", "fallback"})

    def assert_gets_all_nodes(self):
        self.run_to_completion(rounds=6)
        replace_as_advised(self)  # A joiner with the previous security policy can have started in the meantime.
        self.run_to_completion()
        assert self.is_healthy(), self.status.message
        assert len(self.status.joined_nodes()) == self.spec.nodes
        self.check_nothing_is_lost()


def opened(history):
    history.settle()
    history.open()
    history.settle()
    history.write()
    return history


def create(**spec):
    return ProxiedHistory(**spec)


def scale_up(**spec):
    history = opened(ProxiedHistory(1, **spec))
    history.change(nodes=3)
    return history


def replace_failed_node():
    history = opened(ProxiedHistory())
    history.injected = NOT_EXEMPT
    kill(history, history.processes()[-1].name)
    history.settle()
    history.trust_and_remove()  # Until the members have removed the node, the next step is their vote.
    return history


def recover():
    history = opened(ProxiedHistory())
    kill(history)
    return history


@pytest.mark.parametrize("begin", [create, scale_up, replace_failed_node, recover])
def test_correcting_the_webhook_and_replacing_the_joiners_lets_nodes_join(begin, wording):
    history = begin()
    history.injected = NOT_EXEMPT
    history.wait_until_stuck()
    assert f"Add .{DOMAIN} to NO_PROXY in the webhook" in history.status.next_step
    assert f"{history.status.message}\n{history.status.next_step}" == wording

    history.injected = variables(HTTPS_PROXY=PROXY, NO_PROXY=f"localhost,.svc,.{DOMAIN}")
    replace_as_advised(history)
    history.assert_gets_all_nodes()


def test_pods_of_an_earlier_operator_only_need_to_be_replaced(monkeypatch):
    with monkeypatch.context() as earlier_release:
        earlier_release.setattr("ccf_operator.render.pod.with_nodes_exempt", lambda given, _: given)
        history = scale_up(env=NOT_EXEMPT)
        history.wait_until_stuck()
    [first] = history.status.joined_nodes()
    assert "outdated" in history.status.next_step

    replace_as_advised(history)
    history.assert_gets_all_nodes()
    assert first.name in [record.name for record in history.status.joined_nodes()]


@pytest.mark.parametrize("begin", [create, scale_up])
def test_new_security_policy_lets_confidential_nodes_join(begin, wording):
    history = begin(env=NOT_EXEMPT, confidential=CONFIDENTIAL, storage={"durability": "Periodic"})
    history.cluster.platform = NodePlatform.SEV_SNP
    history.wait_until_stuck()
    advice = history.status.next_step
    assert f"Add .{DOMAIN} to NO_PROXY in spec.env" in advice
    assert advice == wording

    history.spec = with_policy(history.spec, NEW_HOST_DATA)
    history.inputs = replace(history.inputs, policy=PolicyInputs({HOST_DATA: "old", NEW_HOST_DATA: "new"}))
    history.change(env=[EnvironmentVariable(**one) for one in variables(HTTPS_PROXY=PROXY, NO_PROXY=DOMAIN)])
    replace_as_advised(history)
    if fewer := re.search(r"set spec.nodes to (\d)", advice):
        history.change(nodes=int(fewer[1]))
        history.assert_gets_all_nodes()
        history.change(nodes=3)
    history.assert_gets_all_nodes()


def test_confidential_recovery_with_stuck_joiners_opens_only_with_one_node_in_the_spec():
    history = scale_up(env=NOT_EXEMPT, confidential=CONFIDENTIAL, storage={"durability": "Periodic"})
    history.cluster.platform = NodePlatform.SEV_SNP
    history.wait_until_stuck()
    kill(history)
    history.settle()
    history.make_requested_decision()
    history.wait_until_stuck()
    assert "keeps the previous policy" in history.status.next_step

    history.pass_time(history.spec.recovery.candidate_deadline.total_seconds())
    history.settle()
    assert (is_awaiting_members(history), '{"spec":{"nodes":1}}' in history.status.next_step) == (False, True)
    history.change(nodes=1)
    history.settle()
    assert is_awaiting_members(history), history.status.message

"""Gives the plugin a status from the model, with the keys of a sandbox's nodes."""

from dataclasses import replace

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.cli.cluster import connectivity
from ccf_operator.cli.connections import cluster_access
from ccf_operator.cli.sessions import own_nodes
from ccf_operator.model.identity import key_fingerprint
from contract.sandbox import RunningNode
from support.cli import phases


def use_as_winner(monkeypatch, node: RunningNode, certificate: str, previous: str) -> NodeRecord:
    """Let the plugin find the node in the status, before any other has joined. Return the record of a joiner."""
    observed = phases.observe(phases.awaiting_members())
    status, attempt = observed.network.status, observed.network.status.attempt
    attempt.base_service, name = key_fingerprint(previous), attempt.winner.node
    attempt.winner.service_certificate, attempt.winner.public_key = certificate, key_fingerprint(certificate)
    status.node(name).node_id = node.node.node_id

    async def load(*_):
        return observed.network

    async def query_nodes(*_):
        answers = replace(observed.node_answers[name], node_id=node.node.node_id, nodes=())
        return {name: replace(answers, previous_identity=previous, previous_identity_key=attempt.base_service)}

    async def route(*_):
        return node.node.address("primary")

    async def report_share(*_):
        pass

    for module in (cluster_access, own_nodes):
        monkeypatch.setattr(module, "load", load)
    monkeypatch.setattr(cluster_access, "query_nodes", query_nodes)
    monkeypatch.setattr(cluster_access, "check", lambda *_: [])
    monkeypatch.setattr(cluster_access.ClusterAccess, "report_share", report_share)
    monkeypatch.setattr(connectivity.Routes, "to", route)
    monkeypatch.setattr("ccf_operator.cli.arguments.target.Target.identify", identify)
    return next(one for one in status.live_nodes() if one.name != name and one.attempt == attempt.number)


async def identify(_target):
    return {"cluster": "test", "namespace": "default", "name": "bank"}

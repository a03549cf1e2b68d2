"""Evaluates NetworkPolicies by the rules of `networking.k8s.io/v1`, without a cluster."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from ipaddress import ip_address, ip_network
from typing import Any

import yaml

from support.docs.pages import blocks

Policy = Mapping[str, Any]


@dataclass(frozen=True)
class Pod:
    """One end of a connection. An address that belongs to no pod has an empty namespace."""

    namespace: str
    labels: Mapping[str, str]
    ip: str = "10.0.0.7"


def default_deny(namespace: str) -> dict[str, Any]:
    """Return the policy that denies all ingress and egress in a namespace."""
    return {
        "apiVersion": "networking.k8s.io/v1",
        "kind": "NetworkPolicy",
        "metadata": {"name": "default-deny", "namespace": namespace},
        "spec": {"podSelector": {}, "policyTypes": ["Ingress", "Egress"]},
    }


def documented_policies(namespace: str) -> list[dict[str, Any]]:
    """Return the policies that the documentation gives for a namespace that denies egress."""
    [text] = [one.text for one in blocks("operate/restricted-namespaces.md") if "kind: NetworkPolicy" in one.text]
    return [{**one, "metadata": {**one["metadata"], "namespace": namespace}} for one in yaml.safe_load_all(text)]


def is_allowed(policies: Iterable[Policy], source: Pod, target: Pod, port: int, protocol: str = "TCP") -> bool:
    """Return whether both the source's egress and the target's ingress allow a connection."""
    policies = list(policies)
    for kind, own, other, peers in (("Egress", source, target, "to"), ("Ingress", target, source, "from")):
        specs = [
            one["spec"]
            for one in policies
            if one["metadata"]["namespace"] == own.namespace
            and kind in one["spec"]["policyTypes"]
            and _selects(one["spec"]["podSelector"], own.labels)
        ]
        if specs and not any(
            _has_port(rule, port, protocol)
            and (not rule.get(peers) or any(_is_peer(peer, other, own.namespace) for peer in rule[peers]))
            for spec in specs
            for rule in spec.get(kind.lower()) or ()
        ):
            return False
    return True


def _has_port(rule: Mapping[str, Any], port: int, protocol: str) -> bool:
    ports = rule.get("ports")
    return not ports or any((one["port"], one.get("protocol", "TCP")) == (port, protocol) for one in ports)


def _selects(selector: Mapping[str, Any], labels: Mapping[str, str]) -> bool:
    expressions = selector.get("matchExpressions", ())
    assert all(one["operator"] == "In" for one in expressions), "other operators are not evaluated"
    return selector.get("matchLabels", {}).items() <= labels.items() and all(
        labels.get(one["key"]) in one["values"] for one in expressions
    )


def _is_peer(peer: Mapping[str, Any], pod: Pod, home: str) -> bool:
    """Both selectors must match. Without a namespace selector, only the policy's own namespace matches."""
    if (block := peer.get("ipBlock")) is not None:
        inside = [ip_address(pod.ip) in ip_network(cidr) for cidr in (block["cidr"], *block.get("except", ()))]
        return inside[0] and not any(inside[1:])
    if not pod.namespace:
        return False
    namespace = {"kubernetes.io/metadata.name": pod.namespace}
    within = _selects(peer["namespaceSelector"], namespace) if "namespaceSelector" in peer else pod.namespace == home
    return within and _selects(peer.get("podSelector", {}), pod.labels)

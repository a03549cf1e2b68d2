"""Builds a healthy network whose nodes run on given Kubernetes nodes.

The first letter of a Kubernetes node's name is its zone. A name that starts with `_` has no zone label.
"""

from typing import Any

from ccf_operator.api.service_status import QuorumStatus, Verdict
from ccf_operator.domain.observation import HostView
from ccf_operator.model.labels import ZONE
from support.domain import given

NAMES = "pqrstuvwx"
"""The names of the CCF nodes. The first is the primary."""


def zone_label(host):
    return {} if host.startswith("_") else {ZONE: host[0]}


def cluster(hosts):
    """Return the fields of an observation for the Kubernetes nodes in a space-separated list."""
    names = sorted(set(hosts.split()))
    return {
        "machines": {name: given.machine(name, labels=zone_label(name)) for name in names},
        "hosts": tuple(HostView(name, zone_label(name)) for name in names),
    }


def placed(used, free="", *, extra=(), status=None, spec=None, **observed):
    """Return the draft of a network with one node on each of the `used` Kubernetes nodes."""
    places = dict(zip(NAMES, used.split(), strict=False))
    nodes = [
        given.record_with_image(n, joined_at=given.at(0), serving=True, machine=given.host_record(m))
        for n, m in places.items()
    ]
    known = {"configuration": given.configuration(*places), "quorum": QuorumStatus(verdict=Verdict.HEALTHY)}
    fields: dict[str, Any] = {"answers": given.quorum(*places), **cluster(f"{used} {free}"), **observed}
    return given.context(
        given.status(*nodes, *extra, **{**known, **(status or {})}),
        spec=given.spec(**{"nodes": len(places), **(spec or {})}),
        **fields,
    )

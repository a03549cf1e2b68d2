"""Admission rules against the parts of a pod that prefer a host or a zone. The operator's own code meets them."""

import json
from enum import Enum
from typing import TYPE_CHECKING

from structlog.testing import capture_logs

from ccf_operator.controller.pod_creation import create_node_pod
from ccf_operator.kube.errors import KubeError, from_answer
from ccf_operator.model.labels import SOFT_TAINT
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.node_pod_forms import next_pod
from ccf_operator.render.node_spec import NotRenderable, Platform, order

if TYPE_CHECKING:
    from model.history import History

_NOT_WHITELISTED = (
    "pod tolerations (possibly merged with namespace default tolerations) conflict with its namespace whitelist"
)
"""The plugin PodTolerationRestriction returns this as an internal error."""


class PlacementRule(Enum):
    """What a namespace refuses in a new pod."""

    NODE_AFFINITY = "nodeAffinity"
    POD_AFFINITY = "podAffinity"
    TOLERATION = "toleration"

    def error_for(self, pod: dict) -> KubeError | None:
        if self is PlacementRule.TOLERATION:
            is_refused = any(one.get("key") == SOFT_TAINT for one in pod["spec"]["tolerations"])
            return _error(500, _NOT_WHITELISTED) if is_refused else None
        if self.value in pod["spec"]["affinity"]:
            return _error(400, f'admission webhook "policy.example" denied the request: no {self.value}')
        return None


def _error(status: int, message: str) -> KubeError:
    return from_answer(status, json.dumps({"message": message}).encode())


class _Gateway:
    async def list_limit_ranges(self, _namespace: str) -> list[dict]:
        return []


def admitted_pod(history: History, node: str, rule: PlacementRule) -> dict | None:
    """Return the pod that the operator creates under a rule, or None for a node that is gone. Raises KubeError."""
    network = NetworkRef("bank", "default", history.cluster.network_uid)
    try:
        wanted = order(Platform("operator"), network, history.spec, history.status, history.inputs, node)
    except NotRenderable:
        return None

    async def create(pod: dict) -> dict:
        if (error := rule.error_for(pod)) is not None:
            raise error
        return pod

    try:
        with capture_logs():  # The warnings would bury the output of a search.
            create_node_pod(_Gateway(), create, next_pod(wanted), wanted).send(None)
    except StopIteration as finished:
        return finished.value
    raise AssertionError("the creation waits for something that the model does not provide")

from types import SimpleNamespace

import pytest

from ccf_operator.api.node_status import Command
from ccf_operator.controller.pod_creation import create_node_pod
from ccf_operator.kube.errors import Forbidden
from ccf_operator.render.pod import pod
from support.specs.orders import order_of

ORDER = order_of(Command.JOIN, storage={"durability": "Periodic"})


async def created_pod(refusal=None):
    """Return the init containers of the pod that an API server admits, if it answers a sidecar with `refusal`."""

    async def no_limit_ranges(_namespace):
        return []

    async def create(manifest):
        names = [one["name"] for one in manifest["spec"]["initContainers"]]
        if refusal is not None and "sync" in names:
            raise Forbidden(refusal, status=403)
        return names

    return await create_node_pod(SimpleNamespace(list_limit_ranges=no_limit_ranges), create, pod(ORDER), ORDER)


async def test_the_pod_has_the_sidecar():
    assert await created_pod() == ["stage", "sync"]


async def test_ccf_runs_without_the_sidecar_if_a_policy_rejects_it():
    assert await created_pod('admission webhook "policy.example" denied the request: no sidecars') == ["stage"]


async def test_a_full_quota_does_not_remove_the_sidecar():
    with pytest.raises(Forbidden):
        await created_pod('pods "a" is forbidden: exceeded quota: q, requested: pods=1, used: pods=3, limited: pods=3')

"""No pod gets the Secret of an operator member. The operator has the chart's RBAC permissions on a real API server."""

from collections.abc import AsyncIterator
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from unittest.mock import AsyncMock, Mock

import pytest

from ccf_operator.api.obstacle_status import ObstacleReason
from ccf_operator.api.status import NetworkStatus
from ccf_operator.controller.member_secrets import MAX_AGE, MemberSecretReader
from ccf_operator.controller.pod_creation import create_if_allowed
from ccf_operator.domain.refused_secrets import refused_for_ccf, refused_for_nodes
from ccf_operator.kube.errors import SecretNotAllowed
from ccf_operator.kube.gateway import Gateway
from ccf_operator.model.allowed_secrets import ALL_SECRETS
from integration.manifests import minimal
from integration.objects import until
from integration.operator_member import SECRET
from integration.reconcilers import planning, reconciler_of

MEMBER = {"governance": {"operatorMember": {"secretRef": {"name": SECRET}}}}
VARIABLE = {"name": "KEY", "valueFrom": {"secretKeyRef": {"name": SECRET, "key": "tls.key"}}}
SIDECAR = {"pods": {"sidecars": [{"name": "proxy", "image": "proxy:1", "env": [VARIABLE]}]}}


@pytest.fixture
async def gateway(operator_kubeconfig: Path, namespace: str) -> AsyncIterator[Gateway]:
    """A gateway with the operator's permissions."""
    async with await Gateway.connect(str(operator_kubeconfig)) as connected:
        await until("the permissions are in effect", lambda: connected.may_list("CCFNetwork", namespace))
        yield connected


def other_network() -> dict:
    return minimal(**MEMBER) | {"metadata": {"name": "shop"}}


async def is_created(gateway: Gateway, namespace: str, secret: str) -> bool:
    volume = {"name": "keys", "projected": {"sources": [{"secret": {"name": secret}}]}}
    pod = {"metadata": {"name": "pod", "namespace": namespace}, "spec": {"volumes": [volume]}}
    create = AsyncMock()
    with suppress(SecretNotAllowed):
        await create_if_allowed(gateway, ALL_SECRETS, create, pod)
    return create.called


async def test_secret_that_another_network_names_is_refused(gateway, namespace, create_network) -> None:
    assert await is_created(gateway, namespace, SECRET)
    create_network(other_network())
    assert not await is_created(gateway, namespace, SECRET)
    assert await is_created(gateway, namespace, "bucket")


async def test_secret_that_the_operator_may_read_is_refused_although_no_spec_names_it(
    gateway, namespace, grant
) -> None:
    grant()
    await until("the permission is in effect", lambda: gateway.may_read_secret(namespace, SECRET))
    assert not await is_created(gateway, namespace, SECRET)
    assert await is_created(gateway, namespace, "bucket")


async def test_permission_for_all_secrets_refuses_none(control_plane, namespace) -> None:
    async with await Gateway.connect(str(control_plane.kubeconfig)) as administrator:
        assert await is_created(administrator, namespace, SECRET)


async def test_reconcile_plans_without_a_sidecar_that_uses_the_key(gateway, create_network) -> None:
    raw = create_network(minimal(**MEMBER, **SIDECAR))
    observation = await reconciler_of(gateway, raw, planning(NetworkStatus())).observe(raw)
    assert "operator member" in str(refused_for_nodes(observation, observation.spec))
    assert refused_for_ccf(observation, observation.spec) == []


@pytest.mark.parametrize("trigger", ["refused pod", "time"])
async def test_plan_learns_that_another_network_has_named_its_secret(gateway, create_network, trigger) -> None:
    raw = create_network(minimal(**SIDECAR))
    observation = await reconciler_of(gateway, raw, planning(NetworkStatus())).observe(raw)
    reader = MemberSecretReader(gateway)

    async def known(**changes) -> frozenset[str]:
        return (await reader.with_member_secrets(replace(observation, **changes))).allowed_secrets.of_members

    assert not await known()
    create_network(other_network())
    assert not await known(), "an ordinary reconcile sends no request"
    refusals = (Mock(reason=ObstacleReason.SECRET_NOT_ALLOWED),)
    assert await (known(now=observation.now + MAX_AGE) if trigger == "time" else known(refusals=refusals)) == {SECRET}

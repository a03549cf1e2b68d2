"""Tests the Services against API servers that prefer IPv6 or have only IPv6."""

import json
import uuid
from unittest.mock import Mock

import pytest

from ccf_operator.api.obstacle_status import ObstacleReason
from ccf_operator.controller.execute.owned_objects import OwnedObjects
from ccf_operator.kube.errors import KubeError
from ccf_operator.kube.gateway import Gateway
from ccf_operator.kube.refusal_reasons import reason_of
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.services import services
from integration.control_plane import running

IPV6_RANGE = "--service-cluster-ip-range=fd00:10::/108"


@pytest.fixture(scope="module")
def ipv6_first(binaries, tmp_path_factory):
    with running(binaries, tmp_path_factory.mktemp("ipv6-first"), "unused", f"{IPV6_RANGE},10.0.0.0/16") as started:
        yield started


@pytest.fixture
def network():
    return NetworkRef(f"bank-{uuid.uuid4().hex[:8]}", "default", str(uuid.uuid4()))


async def apply(gateway, network):
    await OwnedObjects(gateway).apply_all(services(network), network, frozenset())
    return await stored(gateway, network)


async def stored(gateway, network):
    return [await gateway.find("Service", "default", one["metadata"]["name"]) for one in services(network)]


async def apply_as_released(api, gateway, network, **chosen):
    """Create the Services without IP families, as version 0.1.0 does. Then set `chosen`, as an administrator would."""
    for manifest in services(network):
        spec = {key: value for key, value in manifest["spec"].items() if not key.startswith("ipFamil")}
        await gateway.apply({**manifest, "spec": spec}, network)
        if chosen:
            patched = api.kubectl("patch", "service", manifest["metadata"]["name"], "-p", json.dumps({"spec": chosen}))
            assert patched.returncode == 0, patched.stderr
    return await stored(gateway, network)


def families(found):
    return [one["spec"]["ipFamilies"] for one in found]


async def test_new_services_have_only_ipv4(ipv6_first, network):
    async with await Gateway.connect(str(ipv6_first.kubeconfig)) as gateway:
        created = await apply(gateway, network)
        assert families(created) == [["IPv4"], ["IPv4"]]
        assert await apply(gateway, network) == created


async def test_existing_ipv6_services_get_ipv4_in_place(ipv6_first, network):
    async with await Gateway.connect(str(ipv6_first.kubeconfig)) as gateway:
        before = await apply_as_released(ipv6_first, gateway, network)
        assert families(before) == [["IPv6"], ["IPv6"]]
        after = await apply(gateway, network)
        assert families(after) == [["IPv6", "IPv4"], ["IPv4"]]
        assert [one["metadata"]["uid"] for one in after] == [one["metadata"]["uid"] for one in before]
        assert [address.startswith("10.0.") for address in after[0]["spec"]["clusterIPs"]] == [False, True]
        assert await apply(gateway, network) == after
        cached = Mock(shown=gateway.find)
        for manifest in services(network):
            assert await OwnedObjects(gateway).is_cached_as_applied(manifest, cached)


async def test_services_that_an_administrator_made_dual_stack_keep_their_addresses(ipv6_first, network):
    async with await Gateway.connect(str(ipv6_first.kubeconfig)) as gateway:
        before = await apply_as_released(ipv6_first, gateway, network, ipFamilyPolicy="PreferDualStack")
        assert families(before) == [["IPv6", "IPv4"]] * 2
        assert [one["spec"] for one in await apply(gateway, network)] == [one["spec"] for one in before]


async def test_services_on_an_ipv4_cluster_do_not_change(control_plane, network):
    async with await Gateway.connect(str(control_plane.kubeconfig)) as gateway:
        before = await apply_as_released(control_plane, gateway, network)
        assert [one["spec"] for one in await apply(gateway, network)] == [one["spec"] for one in before]
        for one in before:
            await gateway.delete("Service", "default", one["metadata"]["name"], None, None)


async def test_ipv6_only_cluster_is_reported_as_ipv4_unavailable(binaries, tmp_path, network):
    with running(binaries, tmp_path, "unused", IPV6_RANGE) as api:
        async with await Gateway.connect(str(api.kubeconfig)) as gateway:
            for already_exist in (False, True):
                if already_exist:
                    await apply_as_released(api, gateway, network)
                for manifest in services(network):
                    with pytest.raises(KubeError) as raised:
                        await gateway.apply(manifest, network)
                    assert reason_of(raised.value) is ObstacleReason.IPV4_UNAVAILABLE, raised.value

"""Tests requests that the API server refuses because of a policy, an unavailable webhook, a quota or overload."""

import asyncio
import ssl
from contextlib import asynccontextmanager
from dataclasses import replace
from typing import TYPE_CHECKING, Any

import httpx
import pytest

from ccf_operator.domain.spec_references import SIZE_LIMIT
from ccf_operator.model import labels
from integration.world.api import Api, ApiError
from integration.world.network_watch import NetworkWatch
from integration.world.world import World, joined
from support.required_actions import required

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

ADMISSION = "/apis/admissionregistration.k8s.io/v1"
WEBHOOK = "check.corp.example"
PATIENCE = 30.0
_POD = {"metadata": {"name": "try"}, "spec": {"containers": [{"name": "try", "image": "try"}]}}


@asynccontextmanager
async def webhook_down(world: World) -> AsyncIterator[None]:
    """Require an unreachable validating webhook for every new pod in the namespace."""
    name = f"{world.namespace}-webhook"
    await world.api.ask(
        "POST",
        f"{ADMISSION}/validatingwebhookconfigurations",
        {
            "metadata": {"name": name},
            "webhooks": [
                {
                    "name": WEBHOOK,
                    "clientConfig": {"url": "https://127.0.0.1:1/"},
                    "rules": [
                        {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}
                    ],
                    "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": world.namespace}},
                    "failurePolicy": "Fail",
                    "sideEffects": "None",
                    "timeoutSeconds": 2,
                    "admissionReviewVersions": ["v1"],
                }
            ],
        },
    )
    await _until_refused(world.api, "POST", f"/api/v1/namespaces/{world.namespace}/pods", _POD)
    try:
        yield
    finally:
        await world.api.ask("DELETE", f"{ADMISSION}/validatingwebhookconfigurations/{name}")


@asynccontextmanager
async def traffic_frozen(world: World) -> AsyncIterator[None]:
    """Deny all changes to the pods' traffic label with an admission policy."""
    name = f"{world.namespace}-frozen"
    said = "'{0}' in {1}.metadata.labels ? {1}.metadata.labels['{0}'] : ''"
    new, old = (said.format(labels.TRAFFIC, of) for of in ("object", "oldObject"))
    await world.api.ask(
        "POST",
        f"{ADMISSION}/validatingadmissionpolicies",
        {
            "metadata": {"name": name},
            "spec": {
                "matchConstraints": {
                    "resourceRules": [
                        {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["UPDATE"], "resources": ["pods"]}
                    ],
                    "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": world.namespace}},
                },
                "validations": [{"expression": f"({new}) == ({old})", "message": "traffic is frozen"}],
            },
        },
    )
    await world.api.ask(
        "POST",
        f"{ADMISSION}/validatingadmissionpolicybindings",
        {"metadata": {"name": name}, "spec": {"policyName": name, "validationActions": ["Deny"]}},
    )
    [pod, *_] = world.watch.pods
    change = {"metadata": {"labels": {labels.TRAFFIC: "maybe"}}}
    await _until_refused(world.api, "PATCH", f"/api/v1/namespaces/{world.namespace}/pods/{pod}", change)
    try:
        yield
    finally:
        for kind in ("validatingadmissionpolicybindings", "validatingadmissionpolicies"):
            await world.api.ask("DELETE", f"{ADMISSION}/{kind}/{name}")


async def _until_refused(api: Api, method: str, path: str, body: dict[str, Any]) -> None:
    """Wait until the API server enforces a new rule, and so refuses a dry run of the request."""
    content = "application/merge-patch+json" if method == "PATCH" else "application/json"
    async with asyncio.timeout(PATIENCE):
        while True:
            try:
                await api.ask(method, path, body, query={"dryRun": "All"}, content_type=content)
            except ApiError as error:
                if error.status != 404:
                    return
            await asyncio.sleep(0.1)  # the API server does not report when a rule takes effect


def _kinds(watch: NetworkWatch) -> set[str]:
    return {one["object"].partition(" ")[0] for one in watch.status.get("obstacles") or []}


def _reasons(watch: NetworkWatch) -> set[str]:
    return {one["reason"] for one in watch.status.get("obstacles") or []}


@asynccontextmanager
async def throttled(world: World) -> AsyncIterator[None]:
    """Limit the operator to one concurrent pod creation, and occupy that slot with a request that never finishes."""
    flow = "/apis/flowcontrol.apiserver.k8s.io/v1"
    name = f"{world.namespace}-none"
    limited = {"nominalConcurrencyShares": 0, "lendablePercent": 0, "borrowingLimitPercent": 0}
    level = {"type": "Limited", "limited": {**limited, "limitResponse": {"type": "Reject"}}}
    await world.api.ask("POST", f"{flow}/prioritylevelconfigurations", {"metadata": {"name": name}, "spec": level})
    user = world.control_plane.operator_user
    rules = {
        "subjects": [{"kind": "User", "user": {"name": user}}],
        "resourceRules": [
            {"verbs": ["create"], "apiGroups": [""], "resources": ["pods"], "namespaces": [world.namespace]}
        ],
    }
    schema = {"priorityLevelConfiguration": {"name": name}, "matchingPrecedence": 2, "rules": [rules]}
    await world.api.ask("POST", f"{flow}/flowschemas", {"metadata": {"name": name}, "spec": schema})
    pods = f"/api/v1/namespaces/{world.namespace}/pods"
    async with Api(replace(world.control_plane, token=world.control_plane.operator_token)) as operators:
        endless: list[asyncio.Task[None]] = []
        async with asyncio.timeout(PATIENCE):
            while not await _is_throttled(operators, pods):
                # A request that arrives before the limit takes effect does not occupy the slot.
                endless.append(asyncio.create_task(_post_for_ever(world, pods)))
                await asyncio.sleep(0.5)
    try:
        yield
    finally:
        for task in endless:
            task.cancel()
        for kind in ("flowschemas", "prioritylevelconfigurations"):
            await world.api.ask("DELETE", f"{flow}/{kind}/{name}")


async def _is_throttled(api: Api, path: str) -> bool:
    try:
        await api.ask("POST", path, _POD, query={"dryRun": "All"})
    except ApiError as error:
        return error.status == 429
    return False


async def _post_for_ever(world: World, path: str) -> None:
    """Send the headers of a request but never its body, so that the request stays in progress."""
    url = httpx.URL(world.control_plane.url)
    tls = ssl.create_default_context(cafile=str(world.control_plane.certificate))
    head = (
        f"POST {path}?dryRun=All HTTP/1.1",
        f"Host: {url.host}",
        f"Authorization: Bearer {world.control_plane.operator_token}",
        "Content-Type: application/json",
        "Content-Length: 1000",
    )
    while True:
        reader, writer = await asyncio.open_connection(url.host, url.port, ssl=tls)
        try:
            writer.write("\r\n".join((*head, "", "")).encode())
            await reader.read()  # returns when the API server times out or throttles the request
        finally:
            writer.close()
        await asyncio.sleep(0.05)


async def set_quota(world: World, **most: int) -> None:
    """Create or update the namespace's ResourceQuota, and wait until it takes effect."""
    path = f"/api/v1/namespaces/{world.namespace}/resourcequotas"
    hard = {kind: str(number) for kind, number in most.items()}
    try:
        await world.api.patch(f"{path}/team", {"spec": {"hard": hard}})
    except ApiError:
        await world.api.ask("POST", path, {"metadata": {"name": "team"}, "spec": {"hard": hard}})
    async with asyncio.timeout(PATIENCE):
        while (await world.api.get(f"{path}/team")).get("status", {}).get("hard") != hard:  # noqa: ASYNC110
            await asyncio.sleep(0.1)  # poll the quota controller's result


@pytest.mark.extended
async def test_unavailable_webhook_is_reported_and_does_not_fail_the_recovery_attempt(world: World) -> None:
    await world.operator()
    await world.open()
    await world.write()

    async with webhook_down(world):
        world.kubelet.kill(*world.majority())
        await world.watch.until(
            "every candidate is refused",
            lambda s: (
                (c := s.attempt.get("candidates") or [])
                and {one["stage"] for one in c} == {"Refused"}
                and all(WEBHOOK in one.get("detail", "") for one in c)
            ),
        )
        status = world.watch.status
        assert _reasons(world.watch) == {"WebhookFailed"}
        assert WEBHOOK in status["message"]
        assert required(status) == "RemoveObstacle"
        assert WEBHOOK in status["nextStep"]
        assert WEBHOOK in status["attempt"]["message"]
        assert (status["phase"], status["reason"]) == ("Recovering", "Candidates")

    await world.recovered()
    await world.assert_no_data_loss()
    await world.watch.until("that nothing is in the way", lambda s: not s.status.get("obstacles"))
    assert [past["number"] for past in world.watch.status["history"]] == [1]
    assert not any("NothingRecovered" in str(status.get("reason")) for status in world.watch.statuses())


@pytest.mark.extended
async def test_nodes_are_not_ready_while_a_policy_denies_their_traffic_label(world: World) -> None:
    await world.operator()
    await world.open()
    await world.write()

    async with traffic_frozen(world):
        world.kubelet.kill(*world.majority())
        await world.until_awaiting_members()
        winner = world.watch.attempt["winner"]
        await world.consortium.accept_recovery(world.node(winner["node"]), winner["serviceCertificate"])
        await world.watch.until(
            "the policy's words",
            lambda s: s.status.get("phase") == "Running" and "PolicyDenied" in _reasons(s),
        )
        status = world.watch.status
        ready = next(one for one in status["conditions"] if one["type"] == "Ready")
        assert status["readyNodes"] == "0/3"
        assert ready["status"] == "False"
        assert "traffic is frozen" in ready["message"]
        assert f"{world.namespace}-frozen" in status["nextStep"] or required(status, "actor") == "Members"

    await world.running()
    await world.watch.until("that nothing is in the way", lambda s: not s.status.get("obstacles"))
    await world.assert_no_data_loss()


@pytest.mark.usefixtures("controllers")
@pytest.mark.quick
async def test_exceeded_quota_is_reported_and_refused_pvcs_do_not_count_as_lost(world: World) -> None:
    await set_quota(world, persistentvolumeclaims=1, pods=1)
    await world.operator()
    await world.create()
    await world.watch.until("the quota's words about both", lambda s: _kinds(s) == {"PersistentVolumeClaim", "Pod"})
    status = world.watch.status
    assert _reasons(world.watch) == {"QuotaExceeded"}
    assert "exceeded quota: team" in status["message"]
    assert required(status) == "RemoveObstacle"
    assert f"kubectl -n {world.namespace} describe resourcequota team" in status["nextStep"]

    await set_quota(world, persistentvolumeclaims=3, pods=1)
    await world.watch.until("the quota's words about pods", lambda s: _kinds(s) == {"Pod"})
    assert _reasons(world.watch) == {"QuotaExceeded"}

    await set_quota(world, persistentvolumeclaims=3, pods=20)
    await world.watch.until("the joiners have joined", lambda s: len(joined(s)) == 3)
    await world.watch.until("that nothing is in the way", lambda s: not s.status.get("obstacles"))
    told = [str(status) for status in world.watch.statuses()]
    assert not [one for one in told if "VolumeGone" in one or "VolumesMissing" in one]


@pytest.mark.extended
async def test_persistent_api_server_throttling_is_reported_as_an_obstacle(world: World) -> None:
    await world.operator()
    await world.open()
    await world.write()

    async with throttled(world):
        world.kubelet.kill(*world.majority())
        await world.watch.until(
            "that it lasts for every candidate",
            lambda s: (
                _reasons(s) == {"Throttled"}
                and {one["stage"] for one in s.attempt.get("candidates") or []} == {"Refused"}
            ),
        )
        status = world.watch.status
        assert "too many requests" in status["message"].lower()
        assert required(status) == "RemoveObstacle"

    await world.recovered()
    await world.assert_no_data_loss()
    await world.watch.until("that nothing is in the way", lambda s: not s.status.get("obstacles"))


@pytest.mark.extended
async def test_oversized_member_data_is_reported_and_can_be_corrected(world: World) -> None:
    await world.operator()
    [named] = world.members()
    await world.create(members=[{**named, "data": {"text": '"' * 500_000}}])
    await world.watch.until("that it is too large", lambda s: str(SIZE_LIMIT) in s.status.get("message", ""))
    assert (world.watch.status["reason"], required(world.watch.status)) == ("InputsMissing", "FixInputs")
    assert named["name"] in world.watch.status["message"]
    assert not world.watch.status.get("nodes")

    await world.api.patch(world.path, {"spec": {"members": [{**named, "data": {"text": "less"}}]}})
    await world.watch.until("members are asked to open", lambda s: s.status.get("phase") == "AwaitingOpen")

"""Creates node pods and helper pods. If a namespace refuses an optional part of a pod, the pod does without it."""

from collections.abc import Awaitable, Callable, Iterable
from dataclasses import replace

from ccf_operator.api.obstacle_status import ObstacleReason
from ccf_operator.api.pod_settings import Pods
from ccf_operator.contract.original_pod import is_original
from ccf_operator.controller.member_secrets import member_secrets_among
from ccf_operator.domain.helper_pods.refusals import forms_worth_trying, node_forms_worth_trying
from ccf_operator.kube.errors import KubeError, SecretNotAllowed
from ccf_operator.kube.gateway import Gateway, Raw
from ccf_operator.kube.refusal_reasons import reason_of
from ccf_operator.model import labels
from ccf_operator.model.allowed_secrets import AllowedSecrets, describe_refused, secrets_in
from ccf_operator.render.helper_pod_builder import helper_pod_forms
from ccf_operator.render.node_pod_forms import node_pod_forms
from ccf_operator.render.node_spec import NodeOrder
from ccf_operator.render.sync_container import needs_sync_container
from ccf_operator.runtime import logs

_CCF_ROLES = frozenset({labels.Role.NODE, labels.Role.CANDIDATE, labels.Role.WINNER})

_log = logs.get(__name__)

Create = Callable[[Raw], Awaitable[str]]


async def create_if_allowed(gateway: Gateway, allowed: AllowedSecrets, create: Create, pod: Raw) -> str:
    """Create a pod with `create`, unless it uses a Secret that is not allowed. Raises KubeError."""
    parts = [pod["spec"].get(field) for field in ("volumes", "initContainers", "containers")]
    namespace = pod["metadata"]["namespace"]
    of_members = await member_secrets_among(gateway, namespace, secrets_in(parts))
    if refused := replace(allowed, of_members=of_members).refused(namespace, parts):
        error = SecretNotAllowed(describe_refused(refused))
        error.about = f"Pod {pod['metadata']['name']}"
        raise error
    return await create(pod)


async def create_helper_pod(gateway: Gateway, create: Create, manifest: Raw, pods: Pods | None) -> str:
    """Create a helper pod with `create`, and return its result. Raises KubeError.

    `pods` is the network's `spec.pods`, or None if the pod has no network.

    Only the call that creates a pod confirms it as the original, because an existing pod may be a copy. If the operator
    stops in between, the pod never runs, and a later reconcile replaces it. If the confirmation fails, the whole
    creation fails.
    """
    outcome = await _create_with_class(gateway, create, manifest, pods)
    if outcome == "created":
        namespace, name = manifest["metadata"]["namespace"], manifest["metadata"]["name"]
        try:
            await gateway.confirm_original_pod(namespace, name)
        except KubeError as error:
            error.about = f"Pod {name}"
            await _delete_unconfirmed(gateway, namespace, name)
            raise
    return outcome


async def _delete_unconfirmed(gateway: Gateway, namespace: str, name: str) -> None:
    """Delete a helper pod unless its confirmation has taken effect, as it can after a timeout.

    While the pod exists, no reconcile requests its creation, so the operator would forget the refusal and its backoff.
    """
    try:
        if (pod := await gateway.get_pod(namespace, name)) is None:
            return
        uid = pod["metadata"]["uid"]
        if not is_original(uid, (pod["metadata"].get("annotations") or {}).get(labels.ORIGINAL_UID)):
            await gateway.delete_pod(namespace, name, uid)
    except KubeError as error:  # The next reconcile deletes the pod.
        _log.warning("failed to delete an unconfirmed helper pod", namespace=namespace, pod=name, error=str(error))


async def _create_with_class(gateway: Gateway, create: Create, manifest: Raw, pods: Pods | None) -> str:
    namespace, wanted = manifest["metadata"]["namespace"], manifest["spec"].get("priorityClassName")
    limit_ranges = await _limit_ranges(gateway, namespace)
    chosen = wanted
    if wanted is not None:
        chosen = _class_of_lowest_node(
            await gateway.list_pods(namespace, manifest["metadata"]["labels"][labels.NETWORK]), wanted
        )
    try:
        return await _create_fitted(create, _with_class(manifest, chosen), pods, limit_ranges)
    except KubeError as error:
        if chosen == wanted or reason_of(error) is not ObstacleReason.PRIORITY_CLASS_MISSING:
            raise
    # The earlier class of the running nodes was deleted.
    return await _create_fitted(create, _with_class(manifest, None), pods, limit_ranges)


async def create_node_pod(gateway: Gateway, create: Create, manifest: Raw, order: NodeOrder) -> str:
    """Create a node's pod with `create`, and add its `sync` container if it needs one. Raises KubeError.

    If the namespace admits the pod only without its preferred host or zones, the pod prefers none. If it admits the pod
    only without the `sync` container, CCF runs without it, and the status reports that.
    """
    limit_ranges = await _limit_ranges(gateway, order.network.namespace) if needs_sync_container(order) else []
    forms = node_pod_forms(manifest, order, limit_ranges)
    while True:
        form, *untried = forms
        try:
            return await create(form)
        except KubeError as error:
            forms = node_forms_worth_trying(untried, form, reason_of(error), error.message)
            if not forms:
                raise
            _log.warning("pod was refused, trying a simpler form", pod=form["metadata"]["name"], error=str(error))


async def _create_fitted(create: Create, manifest: Raw, pods: Pods | None, limit_ranges: list[Raw]) -> str:
    """Create the first form of a helper pod that the API server admits."""
    forms = helper_pod_forms(manifest, pods, limit_ranges)
    refusals: list[KubeError] = []
    while forms:
        form, *untried = forms
        try:
            return await create(form)
        except KubeError as error:
            refusals.append(error)
            forms = forms_worth_trying(untried, form, reason_of(error), error.message)
    # For a quota, the first message shows how little the pod needs. Otherwise, the last shows what remains wrong.
    raise next((one for one in refusals if reason_of(one) is ObstacleReason.QUOTA_EXCEEDED), refusals[-1])


async def _limit_ranges(gateway: Gateway, namespace: str) -> list[Raw]:
    try:
        return await gateway.list_limit_ranges(namespace)
    except KubeError as error:  # The pod may fit anyway, and a recovery may be waiting for it.
        _log.warning("failed to list LimitRanges", namespace=namespace, error=str(error))
        return []


def _class_of_lowest_node(pods: Iterable[Raw], wanted: str) -> str | None:
    """Return the PriorityClass of the network's CCF node with the lowest priority, or `wanted` if no node runs.

    A change of the class replaces no node. With the new class, a helper pod could preempt a node that has the old one.
    """
    nodes = [
        pod["spec"]
        for pod in pods
        if pod["metadata"]["labels"].get(labels.ROLE) in _CCF_ROLES
        and (pod.get("status") or {}).get("phase") not in ("Succeeded", "Failed")
    ]
    if not nodes:
        return wanted
    lowest = min(nodes, key=lambda one: (one.get("priority", 0), one.get("priorityClassName") != wanted))
    name: str | None = lowest.get("priorityClassName")
    return name


def _with_class(manifest: Raw, name: str | None) -> Raw:
    spec = {key: value for key, value in manifest["spec"].items() if key != "priorityClassName"}
    return {**manifest, "spec": spec if name is None else {**spec, "priorityClassName": name}}

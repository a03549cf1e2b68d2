"""Safety checks that the executor runs immediately before it applies an effect (an action that a reconcile requested).

An effect can run long after the reconcile that requested it, for example if the operator was paused. These checks read
the current state from the API server, and raise an exception if the effect is no longer safe. A webhook can delay the
write further, so a write that must not undo a newer one also requires a resourceVersion.
"""

from collections.abc import Callable, Mapping, Sequence
from datetime import UTC, datetime, timedelta
from typing import Any

from ccf_operator.api.status import NetworkStatus
from ccf_operator.controller.execute.stored_copies import read_known_copies
from ccf_operator.controller.network_object import Unreadable, network_ref, status_of
from ccf_operator.controller.operator_member import NotSigned
from ccf_operator.domain.cluster.pod_release import outlives_its_claim
from ccf_operator.domain.observation import Observation
from ccf_operator.domain.restore.from_backup import LedgerOrigin, continues_ledger
from ccf_operator.domain.restore.known_copies import selected_copy
from ccf_operator.domain.service_identity import IdentityView
from ccf_operator.kube.errors import Conflict, NameTaken, Newer, SpecMismatch
from ccf_operator.kube.gateway import Confirm, Gateway, Raw
from ccf_operator.kube.ownership import config_digest, owner_uid
from ccf_operator.kube.parsing.objects import identity_view
from ccf_operator.kube.parsing.storage import persistent_volume_view
from ccf_operator.model import labels, names
from ccf_operator.model.command_lines import NetworkCommands
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.node_spec import NotRenderable

SIGNED_WITHIN = timedelta(seconds=10)
"""How long after a reconcile the operator may sign a message that the reconcile requested."""


class SecondService(NotRenderable):
    """The network `other` already continues the ledger."""

    def __init__(self, message: str, other: NetworkRef) -> None:
        super().__init__(message)
        self.other = other


class VolumeWouldBeDeleted(Exception):
    """Releasing a pod would let Kubernetes delete the volume that it mounts."""


async def check_config_digest(gateway: Gateway, namespace: str, pod: str, config_map: Mapping[str, Any]) -> None:
    """Raise SpecMismatch if the pod exists and was rendered for a ConfigMap with different content than `config_map`.

    A pod refers to its ConfigMap only by name, so it would otherwise start with files that were not meant for it.
    """
    found = await gateway.get_pod(namespace, pod)
    if found is not None and config_digest(found) not in (None, config_digest(config_map)):
        raise SpecMismatch(f"Pod {pod} already exists with a different configuration.")


async def check_volume_survives(gateway: Gateway, observation: Observation, pod: str) -> None:
    """Raise VolumeWouldBeDeleted if removing the pod's finalizer would let Kubernetes delete the pod's ledger.

    That is the case if the pod's PVC is terminating and its PersistentVolume is not retained. The check is skipped if
    the whole namespace is being deleted.
    """
    observed = observation.pods.get(pod)
    volume = observed.volume if observed is not None else None
    if volume is None or observation.namespace_terminating:
        return
    raw = await gateway.get_claim(observation.namespace, volume)
    name = ((raw or {}).get("spec") or {}).get("volumeName")
    if raw is None or not raw["metadata"].get("deletionTimestamp") or not name:
        return
    found = await gateway.get_pv(name)
    if found is not None and not outlives_its_claim(persistent_volume_view(found)):
        raise VolumeWouldBeDeleted(
            f"Pod {pod} uses PVC {volume}, which is being deleted. Releasing the pod would delete PersistentVolume "
            f"{name}."
        )


async def version_with_observed_memory(gateway: Gateway, observation: Observation, volume: str) -> str | None:
    """Return the current resourceVersion of a PVC, or raise Conflict if its archive annotation has changed.

    A write that requires this version cannot overwrite a newer annotation, however late it arrives. The observed
    version is no use, because the same reconcile often changes the PVC's other annotation first.
    """
    found, observed = await gateway.get_claim(observation.namespace, volume), observation.claims.get(volume)
    if found is None or observed is None:
        return None
    memory = (found["metadata"].get("annotations") or {}).get(labels.ARCHIVE_ANNOTATION)
    if memory != observed.annotations.get(labels.ARCHIVE_ANNOTATION):
        raise Conflict(f"The archive annotation of PVC {volume} changed after the operator planned this action.")
    return str(found["metadata"]["resourceVersion"])


def check_restore_source(network: NetworkRef, existing: Raw | None, wanted: Mapping[str, Any]) -> None:
    """Raise NotRenderable if the PVC for a restore already exists with a different `dataSource` than `wanted`.

    The field is immutable, so the user must delete the PVC before the restore can continue.
    """
    if existing is not None and existing["spec"].get("dataSource") != wanted["spec"].get("dataSource"):
        pod = names.restorer(network.name, network.uid)
        claim = wanted["metadata"]["name"]
        commands = NetworkCommands(network.name, network.namespace)
        delete = commands.kubectl("delete", f"pod/{pod}", f"pvc/{claim}", "--ignore-not-found")
        command = f"{commands.allow_deletion(claim)} && {delete}"
        raise NotRenderable(f"The PVC was created for a different spec.restore.source. Delete it with: {command}")


async def check_before_download(
    gateway: Gateway, namespaces: Sequence[str], observation: Observation, network: NetworkRef
) -> None:
    """Run `check_no_second_service` for `spec.restore`, if a CCFBackup or a CCFArchive shows what it selects."""
    restore = observation.spec.restore
    if restore is None or restore.source.volume_snapshot is not None or observation.spec.restore_drill is not None:
        return
    is_archive = restore.archive is not None
    copy = selected_copy(restore, network, await read_known_copies(gateway, namespaces, of_archives=is_archive))
    if copy is not None:
        ledger = "the archive" if is_archive else f"backup {copy.name}"
        await check_no_second_service(gateway, namespaces, observation, copy.origin, ledger)


async def check_no_second_service(
    gateway: Gateway,
    namespaces: Sequence[str],
    observation: Observation,
    origin: LedgerOrigin,
    ledger: str = "this ledger",
) -> None:
    """Raise SecondService if another CCFNetwork already continues the ledger that `origin` identifies.

    Two services must not continue the same ledger. Another network is checked only if it or this network has
    `spec.restore`. If `namespaces` is empty, the check covers the whole cluster. A restore drill continues no ledger.
    """
    if observation.spec.restore_drill is not None:
        return
    for namespace in namespaces or (None,):
        for raw in await gateway.list_networks(namespace):
            metadata = raw["metadata"]
            uid = str(metadata["uid"])
            restores = observation.spec.restore is not None or "restore" in raw["spec"]
            if not restores or uid == observation.uid or "restoreDrill" in (raw.get("status") or {}):
                continue
            other = f"{metadata['namespace']}/{metadata['name']}"
            try:
                status = status_of(raw)
            except Unreadable as error:
                raise NotRenderable(
                    f"The operator cannot check whether CCFNetwork {other} uses the same ledger: {error}"
                ) from error
            if continues_ledger(uid, status, origin):
                raise SecondService(
                    f"The service of {ledger} still exists as CCFNetwork {other}, and two services must not continue "
                    "the same ledger. To test a restore, use a drill instead: docs/operate/run-a-drill.md. To replace "
                    "that network, see docs/operate/restore-a-backup.md.",
                    NetworkRef(metadata["name"], metadata["namespace"], uid),
                )


def no_network_named(gateway: Gateway, namespace: str, service: str) -> Confirm:
    """Return a check that leaves a Service's name to a CCFNetwork with that name, which cannot start without it."""

    async def confirm() -> None:
        if await gateway.get_network(namespace, service) is not None:
            raise NameTaken("CCFNetwork", service)

    return confirm


def status_unchanged(
    gateway: Gateway, network: NetworkRef, status: NetworkStatus, part: Callable[[NetworkStatus], object]
) -> Confirm:
    """Return a check that rereads the CCFNetwork, and raises Conflict if `part` of its status differs from `status`.

    The check protects objects that clients and evictions rely on, such as the identity ConfigMap and the
    PodDisruptionBudgets. An operator that was paused during a recovery must not overwrite them with old values.
    """

    async def confirm() -> None:
        current = await gateway.get_network(network.namespace, network.name)
        if current is None or network_ref(current) != network:
            raise Conflict("The CCFNetwork no longer exists.")
        if part(status_of(current)) != part(status):
            raise Conflict("The status of the CCFNetwork changed after the operator planned this action.")

    return confirm


def safe_to_sign(gateway: Gateway, network: NetworkRef, status: NetworkStatus, observed_at: datetime) -> Confirm:
    """Return a check to run immediately before the operator member's signed message is sent.

    The check raises Conflict if `status.operatorMember` has changed, which means that another operator has requested a
    signature. It raises NotSigned if the observation is older than `SIGNED_WITHIN`. An old proposal could trust a
    joiner that has terminated since, and the service would then wait for that node.
    """
    unchanged = status_unchanged(gateway, network, status, _operator_member)

    async def confirm() -> None:
        await unchanged()
        if datetime.now(UTC) - observed_at > SIGNED_WITHIN:
            raise NotSigned("The operator did not sign the message, because it was planned too long ago.")

    return confirm


def identity_not_newer(observed: IdentityView | None, manifest: Mapping[str, Any]) -> Callable[[Raw | None], None]:
    """Return a check that keeps `manifest` from overwriting a newer identity ConfigMap.

    The check receives the existing ConfigMap. It passes if there is none, if its content is the `observed` or the
    wanted one, or if it has a lower recovery count than `manifest`. Otherwise it raises Newer.
    """
    wanted = identity_view(manifest)

    def check(existing: Raw | None) -> None:
        if existing is None or owner_uid(existing) not in (None, owner_uid(manifest)):
            return  # A ConfigMap that was restored from an earlier CCFNetwork is never observed.
        found = identity_view(existing)
        if found in (observed, wanted) or found.recovery_count < wanted.recovery_count:
            return
        raise Newer(
            f"The identity ConfigMap has changed and now publishes service {found.fingerprint}, with recovery count "
            f"{found.recovery_count}."
        )

    return check


def trusted_budget_inputs(status: NetworkStatus) -> object:
    """Return the part of the status that determines how many trusted nodes must stay available."""
    attempt = status.attempt
    recovering = attempt.network if attempt is not None else None
    winner = attempt.winner.node if attempt is not None and attempt.winner is not None else None
    configurations = (status.configuration, recovering)
    return winner, *((found.nodes, found.pending) if found is not None else None for found in configurations)


def recovery_budget_inputs(status: NetworkStatus) -> object:
    """Return the part of the status that determines whether there are candidates to protect."""
    return status.attempt is not None


def _operator_member(status: NetworkStatus) -> object:
    # Compare as JSON, because that is the precision with which the API server stores the status.
    return status.operator_member.model_dump_json() if status.operator_member is not None else None

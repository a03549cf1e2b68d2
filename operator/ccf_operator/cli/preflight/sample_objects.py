"""Renders each kind of object that the operator creates for dry runs, with the functions that the operator uses."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime

from ccf_operator.api.backup import CCFBackupSpec, CCFBackupStatus
from ccf_operator.api.backup_location import BackupLocation, Destination, RestoreSource
from ccf_operator.api.backup_schedule import CCFBackupScheduleSpec
from ccf_operator.api.node_status import Command, Machine, NodeRecord, Placement, Staging
from ccf_operator.api.service_status import ServiceStatus
from ccf_operator.api.spec import CCFNetworkSpec, Restore, SnapshotPolicy
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.versions.version import version_or_none
from ccf_operator.cli.cluster.kubectl import Object
from ccf_operator.cli.cluster.operator_pods import DEFAULT_CLUSTER_DOMAIN, DEFAULT_NAMESPACE, OperatorPod
from ccf_operator.cli.preflight.pod_purposes import describe_pods
from ccf_operator.contract.archive import ArchiveOrder, Site, Task
from ccf_operator.contract.layout import CONFIG_FILE
from ccf_operator.domain.default_durability import EffectiveSpec
from ccf_operator.domain.effects import ProbeImage, RunArchivePod, SearchBackups
from ccf_operator.domain.nodes.durability import planned_durability
from ccf_operator.domain.observation import PolicyInputs, SpecReferences
from ccf_operator.domain.spec_digests import with_policy
from ccf_operator.domain.store_location import location
from ccf_operator.model import labels, names
from ccf_operator.model.names import NetworkRef
from ccf_operator.model.txid import TxID
from ccf_operator.render import backup_pods, helper_pods
from ccf_operator.render.attested_pod import policy_copy
from ccf_operator.render.claim import claim
from ccf_operator.render.disruption_budgets import recovery_budget, trusted_budget
from ccf_operator.render.helper_pod_builder import helper_pod_forms
from ccf_operator.render.network_policy import OperatorPods, network_policy
from ccf_operator.render.node_config_map import node_config_map
from ccf_operator.render.node_pod_forms import next_pod, node_pod_forms
from ccf_operator.render.node_spec import NodeOrder, Platform
from ccf_operator.render.object_metadata import with_object_metadata
from ccf_operator.render.service_identity import identity_config_map
from ccf_operator.render.services import governance_service, primary_service, services, with_additions
from ccf_operator.render.volume_snapshot import volume_snapshot

RECOVERY_SNAPSHOT = "object.volume-snapshot"

_UID = "00000000-0000-4000-8000-000000000000"
"""The UID from which the samples' names are derived, so that they differ from those of existing objects."""
_NAME = "preflight"
_DEFAULT_DESTINATION = {"persistentVolumeClaim": {"claimName": _NAME}}


@dataclass(frozen=True)
class Sample:
    """An object for a dry run. `id` is the ID of its finding."""

    id: str
    manifest: Object
    fallbacks: tuple[Object, ...] = ()
    """The pods that the operator tries next, in order, if a policy refuses `manifest`."""
    subject: str = ""
    """How messages name the object, unless it is a pod."""
    is_optional: bool = False
    """Whether the operator continues without the object."""

    @property
    def forms(self) -> tuple[Object, ...]:
        """The manifest and its fallbacks."""
        return self.manifest, *self.fallbacks

    @property
    def description(self) -> str:
        """The object's name in messages."""
        return self.subject or describe_pods([self.id])

    @property
    def is_helper(self) -> bool:
        """Whether the object is a helper pod."""
        return self.manifest["metadata"].get("labels", {}).get(labels.ROLE) in labels.READERS


def network_ref(name: str, namespace: str, uid: str | None) -> NetworkRef:
    """Return the reference to a network. One that does not exist yet gets a placeholder UID."""
    return NetworkRef(name, namespace, uid or _UID)


def samples(
    spec: EffectiveSpec,
    network: NetworkRef,
    image: str,
    destinations: Sequence[Destination],
    now: datetime,
    policy: PolicyInputs | None = None,
    limit_ranges: Sequence[Object] = (),
    *,
    cluster_domain: str = DEFAULT_CLUSTER_DOMAIN,
    suffixes: frozenset[str | None] = frozenset(),
) -> list[Sample]:
    """Return the samples of a network. `image` is the operator's image, and `suffixes` are those of the nodes' names.

    The backup pods are rendered for each destination, because it determines their volumes and their ServiceAccount.
    A pod that can prefer a host or a zone has an optional sample for each preference, before its ordinary sample.
    """
    volume = names.volume_name(network.name, _UID, 0)

    def order(command: Command) -> NodeOrder:
        plain = _order(spec, network, image, command, now, policy or PolicyInputs())
        return replace(plain, platform=Platform(image, cluster_domain), peer_suffixes=suffixes)

    def node_sample(check: str, wanted: NodeOrder, role: labels.Role | None = None) -> Sample:
        manifest = next_pod(wanted)
        if role is not None:
            manifest["metadata"]["labels"][labels.ROLE] = role.value
        first, *others = node_pod_forms(manifest, wanted, limit_ranges)
        return Sample(check, first, tuple(others))

    def with_preferences(check: str, wanted: NodeOrder) -> list[Sample]:
        preferring = (replace(node_sample(check, one), is_optional=True) for one in _preferring_orders(wanted))
        return [*preferring, node_sample(check, wanted)]

    node = order(Command.JOIN).record
    found = [
        node_sample("pod.first-node", order(Command.START)),
        *with_preferences("pod.joiner", order(Command.JOIN)),
        *with_preferences("pod.candidate", order(Command.RECOVER)),
        node_sample("pod.winner", order(Command.RECOVER), labels.Role.WINNER),
    ]
    if spec.is_confidential:
        found += with_preferences("pod.staging", _with_record(order(Command.JOIN), staging=Staging()))
    probe = ProbeImage(names.image_probe(network.name, _UID))
    manifests = {
        "pod.probe": helper_pods.image_probe_pod(spec, network, probe),
        "pod.scanner": helper_pods.scanner_pod(spec, network, image, volume, _UID),
        "pod.comparer": helper_pods.comparer_pod(spec, network, image, node),
        "pod.sender": helper_pods.history_sender_pod(spec, network, image, node, node.name, "192.0.2.1", node),
        "pod.backfill": helper_pods.backfill_pod(spec, network, image, node, names.backfill(node.name, 0)),
        "pod.scrubber": helper_pods.scrubber_pod(spec, network, image, node, whole=True, remove=()),
        "pod.spare-scrubber": helper_pods.spare_scrubber_pod(spec, network, image, volume, 1),
    }
    found += [Sample(check, manifest) for check, manifest in manifests.items()]
    if spec.pods.runtime_class_name is not None:
        found.append(Sample("pod.scrubber", helper_pods.write_checker_pod(spec, network, image, node, TxID(2, 1))))
    for destination in destinations or [Destination.model_validate(_DEFAULT_DESTINATION)]:
        found += _backup_pod_samples(spec, network, image, node, destination)
    found.append(Sample("storage.pvc", claim(spec, network, volume, node.name), subject="a ledger PVC"))
    return _as_sent(found, spec)


def supporting_samples(
    spec: EffectiveSpec,
    network: NetworkRef,
    now: datetime,
    policy: PolicyInputs,
    operator: OperatorPod | None,
    *,
    has_archive: bool,
) -> list[Sample]:
    """Return the objects that a network needs besides its pods, its Services and its ledger PVCs."""
    order = _order(spec, network, _NAME, Command.JOIN, now, policy)
    volume, files = order.record.volume, node_config_map(order, {CONFIG_FILE: "{}"})
    identity = identity_config_map(network, ServiceStatus(certificate=_NAME))
    trusted = trusted_budget(network, spec.nodes // 2 + 1)
    found = [
        Sample("object.node-config", files, subject="a node's ConfigMap"),
        Sample("object.service-identity", identity, subject="the ConfigMap with the service certificate"),
        Sample("object.trusted-budget", trusted, subject="the PodDisruptionBudget of the nodes"),
        Sample("object.recovery-budget", recovery_budget(network), subject="the PodDisruptionBudget of a recovery"),
    ]
    if (copy := policy_copy(order)) is not None:
        found.append(Sample("object.security-policy", copy, subject="the ConfigMap with the security policy"))
    if (operator_pods := _operator_pods(operator)) is not None:
        access = network_policy(
            network,
            operator_pods,
            spec.network_policy.clients,
            peers_use_operator_interface=False,
            members=spec.network_policy.members,
            extra_ports=spec.extra_ports,
            has_archive=has_archive,
        )
        found.append(Sample("object.network-policy", access, subject="the NetworkPolicy"))
    if (wanted := spec.recovery.snapshot_before) is not None:
        snapshot = volume_snapshot(network, volume, volume, wanted.class_name)
        subject, is_optional = "a VolumeSnapshot before a recovery", wanted.policy is not SnapshotPolicy.REQUIRED
        found.append(Sample(RECOVERY_SNAPSHOT, snapshot, subject=subject, is_optional=is_optional))
    if spec.restore is not None:
        restored = backup_pods.restored_claim(spec, network, volume)
        found.append(Sample("storage.restored-pvc", restored, subject="the PVC for spec.restore"))
    return _as_sent(found, spec)


def backup_samples(
    spec: CCFNetworkSpec,
    network: NetworkRef,
    destinations: Sequence[Destination],
    schedules: Mapping[str, CCFBackupScheduleSpec],
) -> list[Sample]:
    """Return the objects that backups need besides their pods. `schedules` are the network's schedules, by name."""
    volume, found = names.volume_name(network.name, _UID, 0), []
    for destination in destinations:
        if destination.volume_snapshot is not None:
            snapshot = backup_pods.backup_snapshot(network, volume, _backup_order(network, destination))
            found.append(Sample("backup.volume-snapshot", snapshot, subject="the VolumeSnapshot of a backup"))
    for name, schedule in schedules.items():
        backup = backup_pods.scheduled_backup(network.namespace, name, schedule, _NAME)
        found.append(Sample("backup.object", backup, subject=f"a CCFBackup of schedule {name}"))
    return _as_sent(found, spec)


def archive_samples(spec: CCFNetworkSpec, network: NetworkRef, image: str, store: BackupLocation) -> Iterator[Sample]:
    """Yield the pods that use an archive. The last is the one that runs during a recovery, which quotas count."""
    for task, volume in ((Task.ARCHIVE, _NAME), (Task.FOLLOW, _NAME), (Task.CLAIM, None)):
        where, site = location(store, network), Site(uid=_UID)
        order = ArchiveOrder(
            location=where, network=network.name, namespace=network.namespace, site=site, volume=volume
        )
        run = RunArchivePod(
            names.archive_pod(network.name, _UID, task, volume), task, order.model_dump_json(), "", store
        )
        manifest = backup_pods.archive_task_pod(spec, network, image, run, store, NetworkStatus())
        yield from _as_sent([Sample("pod.archive", manifest)], spec)


def service_samples(spec: CCFNetworkSpec, network: NetworkRef) -> list[Sample]:
    """Return the network's Services, with their real names."""
    client, nodes = services(network, settings=spec.services)
    manifests = {
        "service.client": with_additions(client, spec),
        "service.nodes": with_additions(nodes, spec),
        "service.governance": governance_service(network, spec.services),
        "service.primary": with_additions(primary_service(network, spec.services), spec),
    }
    found = (Sample(check, one, subject=f"Service {one['metadata']['name']}") for check, one in manifests.items())
    return _as_sent(found, spec)


def fit(sample: Sample, spec: CCFNetworkSpec, limit_ranges: Sequence[Object]) -> Sample:
    """Give a helper pod the forms that the operator tries when it creates the pod."""
    if not sample.is_helper:
        return sample
    first, *others = helper_pod_forms(sample.manifest, spec.pods, limit_ranges)
    return replace(sample, manifest=first, fallbacks=tuple(others))


def _as_sent(rendered: Iterable[Sample], spec: CCFNetworkSpec) -> list[Sample]:
    """Return the distinct samples, with `spec.objectMetadata`."""
    found: list[Sample] = []
    for sample in rendered:
        first, *others = (with_object_metadata(form, spec) for form in sample.forms)
        if (sent := replace(sample, manifest=first, fallbacks=tuple(others))) not in found:
            found.append(sent)
    return found


def _order(
    spec: EffectiveSpec, network: NetworkRef, image: str, command: Command, now: datetime, policy: PolicyInputs
) -> NodeOrder:
    record = NodeRecord(
        name=names.node_name(network.name, _UID, 0),
        volume=names.volume_name(network.name, _UID, 0),
        generation=1,
        command=command,
        join_port=names.JOIN_PORT,
        planned_at=now,
        machine=Machine(name=_NAME),
        durability=planned_durability(spec),
    )
    return NodeOrder(
        platform=Platform(image),
        network=network,
        spec=with_policy(spec, policy.given),
        record=record,
        lineage=(),
        recovery_count=0,
        configuration=(),
        inputs=SpecReferences(policy=policy),
        ccf_version=version_or_none(spec.ccf_version),
    )


def _preferring_orders(order: NodeOrder) -> Iterator[NodeOrder]:
    """Yield the order with each preference that the operator can give its node."""
    yield _with_record(order, preferred_host=_NAME)
    if order.record.command is Command.JOIN:
        yield _with_record(order, placement=Placement(zones=[_NAME]))


def _with_record(order: NodeOrder, **changes: object) -> NodeOrder:
    return replace(order, record=order.record.model_copy(update=changes))


def _operator_pods(operator: OperatorPod | None) -> OperatorPods | None:
    """Return None if the operator creates no NetworkPolicies. An unknown operator has the chart's defaults."""
    if operator is None:
        return OperatorPods(DEFAULT_NAMESPACE, {labels.NAME: "ccf-operator"})
    return OperatorPods(operator.namespace, dict(operator.policy_labels)) if operator.policy_labels else None


def _backup_order(network: NetworkRef, destination: Destination) -> backup_pods.BackupOrder:
    wanted = CCFBackupSpec(network=network.name, destination=destination)
    return backup_pods.BackupOrder(_NAME, _UID, wanted, CCFBackupStatus())


def _backup_pod_samples(
    spec: CCFNetworkSpec, network: NetworkRef, image: str, node: NodeRecord, destination: Destination
) -> Iterator[Sample]:
    backup = _backup_order(network, destination)
    source = destination.model_dump(mode="json", by_alias=True, exclude_none=True)
    if destination.volume_snapshot is None:
        yield Sample("pod.copier", backup_pods.copier_pod(spec, network, image, node, backup))
        yield Sample("pod.finder", backup_pods.finder_pod(spec, network, image, names.finder(_UID, 0), backup))
        search = SearchBackups(_NAME, destination.model_dump_json(by_alias=True, exclude_none=True))
        yield Sample("pod.searcher", backup_pods.searcher_pod(spec, network, image, search, None))
    else:
        source = {"volumeSnapshot": {"name": _NAME}}
    yield Sample("pod.verifier", backup_pods.verifier_pod(spec, network, image, names.verifier(_UID, 0), backup, None))
    restore = spec.restore or Restore(source=RestoreSource.model_validate(source))
    restoring = spec.model_copy(update={"restore": restore})
    yield Sample("pod.restorer", backup_pods.restorer_pod(restoring, network, image, node.volume))

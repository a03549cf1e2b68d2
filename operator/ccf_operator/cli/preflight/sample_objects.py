"""Renders one pod of each kind, a PVC and the Services for dry runs, with the functions that the operator uses."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime

from ccf_operator.api.backup import CCFBackupSpec, CCFBackupStatus
from ccf_operator.api.backup_location import BackupLocation, Destination, RestoreSource
from ccf_operator.api.node_status import Command, Machine, NodeRecord
from ccf_operator.api.spec import CCFNetworkSpec, Restore
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.versions.version import version_or_none
from ccf_operator.cli.cluster.kubectl import Object
from ccf_operator.contract.archive import ArchiveOrder, Site, Task
from ccf_operator.domain.effects import ProbeImage, RunArchivePod, SearchBackups
from ccf_operator.domain.observation import PolicyInputs, SpecReferences
from ccf_operator.domain.spec_digests import with_policy
from ccf_operator.domain.store_location import location
from ccf_operator.model import labels, names
from ccf_operator.model.names import NetworkRef
from ccf_operator.model.txid import TxID
from ccf_operator.render import backup_pods, helper_pods
from ccf_operator.render.claim import claim
from ccf_operator.render.helper_pod_builder import fitted
from ccf_operator.render.node_spec import NodeOrder, Platform
from ccf_operator.render.pod import pod
from ccf_operator.render.services import governance_service, primary_service, services, with_additions
from ccf_operator.render.staging_pod import staging_pod
from ccf_operator.render.sync_container import needs_sync_container, with_sync_container

_UID = "00000000-0000-4000-8000-000000000000"
"""The UID from which the samples' names are derived, so that they differ from those of existing objects."""
_NAME = "preflight"
_DEFAULT_DESTINATION = {"persistentVolumeClaim": {"claimName": _NAME}}


@dataclass(frozen=True)
class Sample:
    """An object for a dry run. `id` is the ID of its finding."""

    id: str
    manifest: Object
    fallback: Object | None = None
    """The pod that the operator tries next if a policy refuses the resources or the sidecar of `manifest`."""

    @property
    def is_helper(self) -> bool:
        """Whether the object is a helper pod."""
        return self.manifest["metadata"]["labels"].get(labels.ROLE) in labels.READERS


def network_ref(name: str, namespace: str, uid: str | None) -> NetworkRef:
    """Return the reference to a network. One that does not exist yet gets a placeholder UID."""
    return NetworkRef(name, namespace, uid or _UID)


def samples(
    spec: CCFNetworkSpec,
    network: NetworkRef,
    image: str,
    destinations: Sequence[Destination],
    now: datetime,
    policy: PolicyInputs | None = None,
    limit_ranges: Sequence[Object] = (),
) -> list[Sample]:
    """Return the samples of a network. `image` is the operator's image.

    The backup pods are rendered for each destination, because it determines their volumes and their ServiceAccount.
    """
    volume, policy = names.volume_name(network.name, _UID, 0), policy or PolicyInputs()

    def record(command: Command) -> NodeRecord:
        return NodeRecord(
            name=names.node_name(network.name, _UID, 0),
            volume=volume,
            generation=1,
            command=command,
            join_port=names.JOIN_PORT,
            planned_at=now,
            machine=Machine(name=_NAME),
        )

    def order(command: Command) -> NodeOrder:
        return NodeOrder(
            platform=Platform(image),
            network=network,
            spec=with_policy(spec, policy.given),
            record=record(command),
            lineage=(),
            recovery_count=0,
            configuration=(),
            inputs=SpecReferences(policy=policy),
            ccf_version=version_or_none(spec.ccf_version),
        )

    def node_sample(check: str, command: Command, role: labels.Role | None = None) -> Sample:
        plain = pod(wanted := order(command))
        if role is not None:
            plain["metadata"]["labels"][labels.ROLE] = role.value
        if not needs_sync_container(wanted):
            return Sample(check, plain)
        return Sample(check, with_sync_container(plain, wanted, limit_ranges), plain)

    node = record(Command.JOIN)
    found = [
        node_sample("pod.first-node", Command.START),
        node_sample("pod.joiner", Command.JOIN),
        node_sample("pod.candidate", Command.RECOVER),
        node_sample("pod.winner", Command.RECOVER, labels.Role.WINNER),
    ]
    probe = ProbeImage(names.image_probe(network.name, _UID))
    manifests = {
        **({"pod.staging": staging_pod(order(Command.JOIN))} if spec.is_confidential else {}),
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
        found += _backup_samples(spec, network, image, node, destination)
    found.append(Sample("storage.pvc", claim(spec, network, volume, node.name)))
    return [one for index, one in enumerate(found) if one not in found[:index]]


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
        yield Sample("pod.archive", backup_pods.archive_task_pod(spec, network, image, run, store, NetworkStatus()))


def service_samples(spec: CCFNetworkSpec, network: NetworkRef) -> list[Sample]:
    """Return the network's Services, with their real names."""
    client, nodes = services(network, settings=spec.services)
    return [
        Sample("service.client", with_additions(client, spec)),
        Sample("service.nodes", with_additions(nodes, spec)),
        Sample("service.governance", governance_service(network, spec.services)),
        Sample("service.primary", with_additions(primary_service(network, spec.services), spec)),
    ]


def fit(sample: Sample, spec: CCFNetworkSpec, limit_ranges: Sequence[Object]) -> Sample:
    """Give a helper pod the resources that the operator chooses when it creates the pod."""
    if not sample.is_helper:
        return sample
    first, second = (fitted(sample.manifest, spec.pods, limit_ranges, like_nodes=like) for like in (False, True))
    return Sample(sample.id, first, second if second != first and spec.pods.helper_resources is None else None)


def _backup_samples(
    spec: CCFNetworkSpec, network: NetworkRef, image: str, node: NodeRecord, destination: Destination
) -> Iterator[Sample]:
    wanted = CCFBackupSpec(network=network.name, destination=destination)
    backup = backup_pods.BackupOrder(_NAME, _UID, wanted, CCFBackupStatus())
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

"""This module finds the ledger volumes that an administrator can delete, and the records of those that are gone.

A volume is redundant if the nodes have all of its committed transactions. It is surplus if no joiner needs it either.
"""

from collections.abc import Set

from ccf_operator.api.status import Phase
from ccf_operator.api.volume_status import UnusedClaims, VolumeRecord
from ccf_operator.domain.cluster.deletions import volume_on_record
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.observation import Observation
from ccf_operator.domain.volumes.attachment import other_hosts
from ccf_operator.domain.volumes.ledgers import most_complete_first
from ccf_operator.domain.volumes.redundancy import are_nodes_sufficient, is_redundant, is_unreferenced
from ccf_operator.domain.volumes.verdict import Availability, VolumeVerdict, judge_volume
from ccf_operator.model.command_lines import kubectl_command

MAX_LISTED = 50
"""How many surplus PVCs the status lists at a time."""


def find_surplus_claims(context: ReadOnlyContext, handed_over: Set[str] = frozenset()) -> UnusedClaims | None:
    """Return the surplus PVCs. The command reads the list when it runs, so an old copy deletes no needed PVC."""
    mounted = {pod.volume for pod in context.observation.pods.values()}
    spare = surplus_volumes(context) if may_list_surplus(context) else set()
    names = sorted(spare.union(handed_over) - mounted)
    if not names:
        return None
    path = "jsonpath={.status.surplusClaims.names[*]}"
    read = kubectl_command("get", "ccfnetwork", context.name, "-o", path, namespace=context.namespace)
    delete = kubectl_command("delete", "pvc", "--ignore-not-found", namespace=context.namespace)
    return UnusedClaims(names=names[:MAX_LISTED], command=f"{read} | xargs -r {delete}")


def may_list_surplus(context: ReadOnlyContext) -> bool:
    """Return whether the service needs no other copy of its ledger than those of its nodes."""
    return context.status.phase is Phase.RUNNING and are_nodes_sufficient(context)


def surplus_volumes(context: ReadOnlyContext) -> set[str]:
    """Return the names of the redundant volumes, except for the best one that each Kubernetes node can attach.

    If the Kubernetes nodes are unknown, the best `spec.nodes` volumes are kept instead. A volume that no joiner would
    take now never makes another one surplus.
    """
    surplus = set()
    covered_hosts: set[str] = set()
    usable_kept = 0
    for verdict in _redundant_volumes(context):
        hosts = _possible_hosts(context.observation, verdict.volume)
        serves_another_host = not hosts <= covered_hosts
        is_needed_by_count = context.observation.hosts is None and usable_kept < context.spec.nodes
        if verdict.has_lasting_flaw or not (serves_another_host or is_needed_by_count):
            surplus.add(verdict.volume.name)
            continue
        # This volume is kept. It replaces the less complete ones only if a joiner would take it.
        if _is_usable(verdict):
            covered_hosts |= hosts
            usable_kept += 1
    return surplus


def _redundant_volumes(context: ReadOnlyContext) -> list[VolumeVerdict]:
    """Return the verdicts on the redundant volumes that exist and that this release can read, most complete first."""
    redundant = (volume for volume in context.status.volumes if is_redundant(context, volume))
    verdicts = (judge_volume(context, volume) for volume in most_complete_first(context.status, redundant))
    never_surplus = (Availability.MISSING, Availability.NEWER_FORMAT)
    return [verdict for verdict in verdicts if verdict.availability not in never_surplus]


def _possible_hosts(observation: Observation, volume: VolumeRecord) -> set[str]:
    """Return the Kubernetes nodes that can attach a volume. Its last one counts only if that still exists."""
    hosts = set(other_hosts(observation, volume))
    if volume.machine is not None and volume.machine in (observation.machines or {}):
        hosts.add(volume.machine)
    return hosts


def _is_usable(verdict: VolumeVerdict) -> bool:
    return not verdict.flaws and verdict.availability is not Availability.NOT_BOUND


def needed_volume_records(context: ReadOnlyContext) -> list[VolumeRecord]:
    """Return the volume records to keep. The counters keep the names of the others from being used again.

    A deleted PVC keeps its record, and is therefore recreated, if its PersistentVolume may hold a unique ledger.
    """
    volumes = context.status.volumes
    obsolete = {volume.name for volume in volumes if _is_record_obsolete(context, volume)}
    if not obsolete or not are_nodes_sufficient(context):
        return list(volumes)
    return [volume for volume in volumes if volume.name not in obsolete]


def _is_record_obsolete(context: ReadOnlyContext, volume: VolumeRecord) -> bool:
    """Return whether a volume's PVC was deleted, and no unique ledger can come back with it."""
    was_deleted = volume.uid is not None and volume.name not in context.observation.claims
    if not was_deleted or not is_unreferenced(context, volume):
        return False
    if _is_empty(volume) or is_redundant(context, volume):
        return True
    return volume_on_record(context.observation, volume) is None


def _is_empty(volume: VolumeRecord) -> bool:
    return not (volume.lineage or volume.kept_generations)

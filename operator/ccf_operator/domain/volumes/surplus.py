"""This module finds the ledger volumes that an administrator can delete, and the records of those that are gone.

A volume is redundant if the nodes have all of its committed transactions. It is surplus if no joiner needs it either.
"""

from __future__ import annotations

from collections.abc import Set

from ccf_operator.api.status import Phase
from ccf_operator.api.volume_status import UnusedClaims, VolumeRecord
from ccf_operator.domain.cluster.deletions import volume_on_record
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.volumes.attachment import other_hosts
from ccf_operator.domain.volumes.ledgers import most_complete_first
from ccf_operator.domain.volumes.redundancy import are_nodes_sufficient, is_redundant, is_unreferenced
from ccf_operator.domain.volumes.verdict import Availability, judge_volume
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
    observation = context.observation
    covered: set[str | None] = set()
    usable = 0
    surplus = set()
    redundant = (volume for volume in context.status.volumes if is_redundant(context, volume))
    for volume in most_complete_first(context.status, redundant):
        verdict = judge_volume(context, volume)
        if verdict.availability in (Availability.MISSING, Availability.NEWER_FORMAT):
            continue
        hosts = ({volume.machine} & (observation.machines or {}).keys()).union(other_hosts(observation, volume))
        is_wanted = not hosts <= covered or (observation.hosts is None and usable < context.spec.nodes)
        if verdict.has_lasting_flaw or not is_wanted:
            surplus.add(volume.name)
        elif not verdict.flaws and verdict.availability is not Availability.NOT_BOUND:
            covered |= hosts
            usable += 1
    return surplus


def needed_volume_records(context: ReadOnlyContext) -> list[VolumeRecord]:
    """Return the volume records to keep. The counters keep the names of the others from being used again.

    A deleted PVC keeps its record, and is therefore recreated, if its PersistentVolume may hold a unique ledger.
    """
    observation = context.observation
    gone = {
        volume.name
        for volume in context.status.volumes
        if volume.uid is not None and volume.name not in observation.claims and is_unreferenced(context, volume)
        if _is_empty(volume) or is_redundant(context, volume) or volume_on_record(observation, volume) is None
    }
    dropped = gone if gone and are_nodes_sufficient(context) else ()
    return [volume for volume in context.status.volumes if volume.name not in dropped]


def _is_empty(volume: VolumeRecord) -> bool:
    return not (volume.lineage or volume.kept_generations)

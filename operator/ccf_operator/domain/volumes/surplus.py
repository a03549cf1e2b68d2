"""This module finds the ledger volumes that an administrator can delete, and the records of those that are gone.

A volume is redundant if the nodes have all of its committed transactions. It is surplus if no joiner needs it either.
"""

from __future__ import annotations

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


def find_surplus_claims(context: ReadOnlyContext) -> UnusedClaims | None:
    """Return the surplus PVCs. The command reads the list when it runs, so an old copy deletes no needed PVC."""
    mounted = {pod.volume for pod in context.observation.pods.values()}
    names = sorted(surplus_volumes(context) - mounted)
    if not names or context.status.phase is not Phase.RUNNING or not are_nodes_sufficient(context):
        return None
    path = "jsonpath={.status.surplusClaims.names[*]}"
    read = kubectl_command("get", "ccfnetwork", context.name, "-o", path, namespace=context.namespace)
    delete = kubectl_command("delete", "pvc", "--ignore-not-found", namespace=context.namespace)
    return UnusedClaims(names=names[:MAX_LISTED], command=f"{read} | xargs -r {delete}")


def surplus_volumes(context: ReadOnlyContext) -> set[str]:
    """Return the names of the redundant volumes, except for the best one that each Kubernetes node can attach.

    If the Kubernetes nodes are unknown, the best `spec.nodes` volumes are kept instead.
    """
    observation = context.observation
    covered: set[str | None] = set()
    surplus = set()
    redundant = (volume for volume in context.status.volumes if is_redundant(context, volume))
    for rank, volume in enumerate(most_complete_first(context.status, redundant)):
        verdict = judge_volume(context, volume)
        if verdict.availability in (Availability.MISSING, Availability.NEWER_FORMAT):
            continue
        hosts = ({volume.machine} & (observation.machines or {}).keys()).union(other_hosts(observation, volume))
        is_useful = not hosts <= covered or (observation.hosts is None and rank < context.spec.nodes)
        if is_useful and not verdict.has_lasting_flaw:
            covered |= hosts
        else:
            surplus.add(volume.name)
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

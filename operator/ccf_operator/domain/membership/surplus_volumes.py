"""This module finds the ledger volumes that an administrator can delete, and the records of those that are gone.

A volume is redundant if the nodes have all of its committed transactions. It is surplus if no joiner needs it either.
"""

from __future__ import annotations

from itertools import takewhile

from ccf_operator.api.attempt_status import AttemptResult
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.status import Phase
from ccf_operator.api.volume_status import UnusedClaims, VolumeRecord
from ccf_operator.domain.cluster.deletions import volume_on_record
from ccf_operator.domain.cluster.expansion import is_of_another_class
from ccf_operator.domain.cluster.newer_formats import newer_format
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.ledger_history import most_complete_first
from ccf_operator.domain.nodes.ledger_sources import uncompared_volumes
from ccf_operator.domain.nodes.scrubbing import present_check
from ccf_operator.domain.observation import annotation_on
from ccf_operator.domain.placement.topology import other_hosts
from ccf_operator.domain.protection.write_check import lacks_ledger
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
        claim = context.claim(volume.name)
        if claim is None or claim.deleting or newer_format(context, claim):
            continue
        hosts = ({volume.machine} & (observation.machines or {}).keys()).union(other_hosts(observation, volume))
        is_useful = not hosts <= covered or (observation.hosts is None and rank < context.spec.nodes)
        if is_useful and volume.set_aside is None and not is_of_another_class(context, volume.name):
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
        if volume.uid is not None and volume.name not in observation.claims and _is_unreferenced(context, volume)
        if not volume.lineage or is_redundant(context, volume) or volume_on_record(observation, volume) is None
    }
    dropped = gone if gone and are_nodes_sufficient(context) else ()
    return [volume for volume in context.status.volumes if volume.name not in dropped]


def updated_continuation(context: ReadOnlyContext, volume: VolumeRecord) -> str | None:
    """Return a volume's `continued_by`. Release 0.3.0 did not set it, but listed every volume in `status.history`."""
    status = context.status
    claim = context.claim(volume.name)
    if status.service.public_key in (volume.service, volume.continued_by) or claim is None:
        return volume.continued_by
    annotation = annotation_on(claim)
    missed = status.service.recovery_count - annotation.recovery_count if annotation is not None else 0
    lossless = takewhile(lambda past: not (past.approval and past.approval.possible_loss), status.history)
    recoveries = [past for past in lossless if past.result is AttemptResult.SUCCEEDED]
    listed = next((count for count, past in enumerate(recoveries, 1) if volume.name in past.candidates), None)
    is_proven = listed == missed and recoveries[0].ended_at == status.service.opened_at
    return status.service.public_key if is_proven else volume.continued_by


def _is_unreferenced(context: ReadOnlyContext, volume: VolumeRecord) -> bool:
    return not (volume.possibly_opened or volume.claimed or any(context.status.nodes_on_volume(volume.name)))


def is_redundant(context: ReadOnlyContext, volume: VolumeRecord) -> bool:
    """Return whether the service has every committed transaction on a volume that nothing else needs."""
    is_continued = context.status.service.public_key in (volume.service, volume.continued_by)
    return bool(volume.lineage) and is_continued and _is_unreferenced(context, volume)


def are_nodes_sufficient(context: ReadOnlyContext) -> bool:
    """Return whether the service is healthy, and nothing suggests that its nodes need another copy of the ledger."""
    status = context.status
    nodes = list(status.current_nodes())
    if any((status.attempt, status.start, status.prior_networks, status.outdated, status.deletion)):
        return False
    if status.quorum.verdict is not Verdict.HEALTHY or status.relevant_node_ids() != {node.node_id for node in nodes}:
        return False
    for node in nodes:
        check = present_check(status, node)
        if not node.serves_complete_ledger or node.stop is not None or lacks_ledger(node):
            return False
        if (check and (check.damage or check.problem)) or (len(nodes) == 1 and not (check and check.whole_at)):
            return False
    return len(nodes) >= context.spec.nodes and not uncompared_volumes(status)

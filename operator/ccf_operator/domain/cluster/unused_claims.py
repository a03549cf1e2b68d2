"""This module finds unused PVCs, such as those of joiners that never started. The operator keeps and reports them.

A PVC that holds any ledger never counts as unused, because a recovery may need it and joiners can start from it.
"""

from __future__ import annotations

from ccf_operator.api.status import Phase
from ccf_operator.api.volume_status import UnusedClaims
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.model.command_lines import kubectl_command


def find_unused_claims(context: ReadOnlyContext) -> UnusedClaims | None:
    """Return the PVCs that have neither a ledger nor a node, but only while the network has all the nodes it needs."""
    status = context.status
    joined = [record for record in status.live_nodes() if record.stop is None and record.serving]
    if status.phase is not Phase.RUNNING or status.attempt is not None or len(joined) < context.spec.nodes:
        return None
    used = {record.volume for record in status.live_nodes()}
    names = []
    for volume in status.volumes:
        claim = context.claim(volume.name)
        holds = volume.lineage or volume.possibly_opened or volume.claimed
        if claim is not None and not claim.deleting and not holds and volume.name not in used:
            names.append(volume.name)
    if not names:
        return None
    return UnusedClaims(names=names, command=kubectl_command("delete", "pvc", *names, namespace=context.namespace))

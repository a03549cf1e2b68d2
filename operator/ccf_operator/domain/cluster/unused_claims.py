"""Claims that nobody uses any more, as those of joiners that never started: they are kept, and shown to people.

One that holds a ledger is none of them, whoever wrote that: a recovery may need it, and joiners begin on it.
"""

from __future__ import annotations

from ccf_operator.api.status import Phase
from ccf_operator.api.volume_status import UnusedClaims
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.model.command_lines import kubectl_command


def find_unused_claims(context: ReadOnlyContext) -> UnusedClaims | None:
    """Claims without a ledger and without a node, while the network has all the nodes that it wants."""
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

"""Decides whether a host that was declared lost can have cost a commit only by writing after its disk was read.

A node with a synchronous ledger acknowledges an entry only after it is on the disk, and a failed write ends the node.
If the storage refuses the old host once another one has the disk, a read under another boot ID therefore finds
everything that the node will ever acknowledge. The same holds if the host was off. The operator can verify neither, so
these conditions never rule out a loss (rule 8).
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from ccf_operator.api.attempt_status import Attempt
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.nodes.durability import is_synchronous
from ccf_operator.domain.nodes.readers import was_read_under_other_boot
from ccf_operator.domain.recovery.data_loss.assessment import (
    assess_data_loss,
    assess_ledgers,
    configurations_to_cover,
    find_loss_below_current_mark,
    why_writes_may_be_lost,
)
from ccf_operator.domain.recovery.data_loss.coverage import has_read_every_ledger, old_nodes, unverified_candidates
from ccf_operator.domain.recovery.data_loss.findings import DiskDoubt, TooFewLedgers
from ccf_operator.domain.recovery.ranking import best_candidate

_DECLARED_LOST = (DiskDoubt.OUT_OF_SERVICE, DiskDoubt.MACHINE_DELETED)


def unmet_conditions(status: NetworkStatus, attempt: Attempt, lost: Sequence[NodeRecord]) -> Iterator[str]:
    """Yield the reasons why the nodes in `lost` may have cost a commit even without a late write."""
    yield from unread_volumes(attempt)
    for record in lost:
        if not is_synchronous(record):
            yield f"The ledger of node {record.name} was not verified as Synchronous."
        elif not was_read_under_other_boot(status, record):
            yield f"Volume {record.volume} is not known to have been read only under another boot ID than its node's."
    if has_single_node_configuration(attempt):
        yield "The service may have had only one node, which can report commits without its disk."


def unread_volumes(attempt: Attempt) -> Iterator[str]:
    """Yield the volumes whose disks can still be attached to their old hosts, or have no usable ledger."""
    for candidate in unverified_candidates(attempt):
        yield f"The ledger on volume {candidate.volume} was not read and verified."


def has_single_node_configuration(attempt: Attempt) -> bool:
    """Return whether any configuration that may have been active has only one node."""
    return any(len(nodes) == 1 for _, nodes in configurations_to_cover(attempt))


def loss_requires_late_write(status: NetworkStatus, attempt: Attempt) -> bool:
    """Return whether tainted or deleted Nodes are the attempt's only doubt, and they meet all conditions."""
    best = best_candidate(attempt)
    # The loss of a pinned volume, or of an earlier attempt's service, has more causes than the ledgers show.
    if best is None or attempt.pinned is not None or status.prior_networks or not has_read_every_ledger(status):
        return False
    findings = [
        *assess_data_loss(status, attempt).findings,
        *find_loss_below_current_mark(status, attempt, best),
    ]
    if not findings or not all(isinstance(finding, TooFewLedgers) for finding in findings):
        return False

    def doubt_about(node_id: str) -> DiskDoubt | None:
        return why_writes_may_be_lost(status, node_id)

    def other_doubt_about(node_id: str) -> DiskDoubt | None:
        doubt = doubt_about(node_id)
        return None if doubt in _DECLARED_LOST else doubt

    if assess_ledgers(attempt, other_doubt_about).loss_possible:
        return False
    lost = [it for it in old_nodes(status, attempt) if it.node_id and doubt_about(it.node_id) in _DECLARED_LOST]
    return not any(unmet_conditions(status, attempt, lost))

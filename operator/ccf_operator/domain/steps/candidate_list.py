"""Steps that add candidates to an attempt and drop them. `recovery/older_volumes.py` has the rules."""

from ccf_operator.api.node_status import StopReason
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.quorum.quorum_loss import QuorumLoss
from ccf_operator.domain.recovery import older_volumes
from ccf_operator.domain.recovery.next_attempt import new_candidate
from ccf_operator.domain.steps.fencing import start_candidates


def add_first_candidates(draft: Draft) -> None:
    """Add a candidate for each volume that can hold the latest commit."""
    for volume in older_volumes.volumes_without_candidate(draft.status, draft.attempt):
        if not older_volumes.is_provably_older(draft, volume):
            draft.attempt.candidates.append(new_candidate(draft.status, volume))


def add_named_candidates(draft: Draft, loss: QuorumLoss) -> None:
    """Start candidates on a pinned volume, and on the volumes of a configuration that a ledger has revealed."""
    unread = older_volumes.volumes_without_candidate(draft.status, draft.attempt)
    _start(draft, loss, [volume for volume in unread if older_volumes.is_named(draft, volume)])


def add_older_candidates(draft: Draft, loss: QuorumLoss) -> bool:
    """Start candidates on the older volumes that may reduce a loss, and return whether there are such volumes."""
    unread = older_volumes.volumes_without_candidate(draft.status, draft.attempt)
    older = (volume for volume in unread if older_volumes.is_provably_older(draft, volume))
    wanted = [volume for volume in older if older_volumes.may_reduce_loss(draft, volume)]
    if not older_volumes.is_capacity_needed(draft):
        _start(draft, loss, wanted)
    return bool(wanted)


def _start(draft: Draft, loss: QuorumLoss, volumes: list[VolumeRecord]) -> None:
    if volumes:
        draft.attempt.candidates.extend(new_candidate(draft.status, volume) for volume in volumes)
        start_candidates(draft, loss)


def drop_older_candidates(draft: Draft) -> None:
    """Stop the older candidates that cannot win or must give way, to free their capacity."""
    attempt = draft.attempt
    gives_way = older_volumes.is_capacity_needed(draft)
    for candidate, volume in older_volumes.older_candidates(draft):
        end = candidate.survey.last_signed if candidate.survey is not None else None
        if end is not None and older_volumes.is_beaten(attempt, candidate):
            attempt.older_ledgers = {**(attempt.older_ledgers or {}), volume.name: end}
        if gives_way or not older_volumes.may_reduce_loss(draft, volume):
            attempt.candidates.remove(candidate)
            if (record := draft.status.node(candidate.node or "")) is not None:
                draft.stop_node(record, StopReason.LOSER)

"""Steps that add, track and stop joiners, both for an open service and for one that is being recovered."""

from collections.abc import Iterable, Set

from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.node_status import Command, NodeRecord, PodState, StopReason
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.membership.catching_up import has_caught_up
from ccf_operator.domain.membership.joiner_planning import WantedJoiners, next_joiner
from ccf_operator.domain.membership.joiner_state import (
    CONSEQUENCES,
    JoinerState,
    count_failure,
    has_given_up_place,
    judge_joiner,
)
from ccf_operator.domain.membership.known_to_primary import (
    describe_unregistered,
    has_joined_in_vain,
    is_unregistered,
    unregistered_since,
)
from ccf_operator.domain.nodes.published_names import awaits_record_since, describe_missing_record, still_awaits_record
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.sentences import join_sentences


def plan_joiners(draft: Draft, wanted: WantedJoiners) -> None:
    """Add the wanted joiners to the status.

    They are added one at a time, because the name and the volume of each joiner depend on those already taken.
    """
    for _ in range(wanted.count):
        if (joiner := next_joiner(draft, wanted)) is None:
            return
        if joiner.retries_volume:
            joiner.volume.set_aside = None
        draft.add_node(joiner.node, joiner.volume)


def update_unknown_joiner(draft: Draft, observed: ServiceView, record: NodeRecord) -> None:
    """Record since when the primary has not known a joiner, and explain that in the node's note.

    Either the node's join was rolled back, or its join request has not reached the primary. Both findings need an
    answer from the joiner and a primary that a majority agrees on. Also record whether the joiner's own name resolves.
    """
    if has_joined_in_vain(draft, observed, record):
        record.rolled_back_since = record.rolled_back_since or draft.now
        record.joined_at = None
        record.note = (
            f"The node reports that it has joined, but the primary {observed.primary} does not know it, because the "
            "join was rolled back. If this persists, the operator replaces the node."
        )
    else:
        record.rolled_back_since = None
    record.unregistered_since = unregistered_since(draft, observed, record)
    if record.note is None and is_unregistered(record, draft.now):
        record.note = describe_unregistered(draft.observation, record)
    record.awaits_dns = still_awaits_record(draft.observation, record) or None
    if record.note is None and awaits_record_since(record) is not None:
        record.note = describe_missing_record(draft.observation, record)


def update_joined(draft: Draft, observed: ServiceView, record: NodeRecord) -> None:
    """Record when a trusted node first catches up with its primary."""
    if record.joined_at is None and has_caught_up(draft, observed, record):
        record.joined_at = draft.now
        volume = draft.status.volume(record.volume)
        if volume is not None:
            volume.unstarted = 0
        if record.command is Command.JOIN:
            draft.status.join_failures = None


def stop_failed_joiners(draft: Draft, joiners: Iterable[NodeRecord], observed: ServiceView, trusted: Set[str]) -> None:
    """Mark the joiners that have failed or are not expected to join to be stopped, and record the failures.

    `observed` is the service that they join, and `trusted` holds the node IDs in its configurations. `judge_joiner`
    classifies each joiner.
    """
    for record in joiners:
        state, why = judge_joiner(draft, record, observed, trusted)
        what = CONSEQUENCES[state]
        if observed.primary is None:
            if what.stop_without_primary is not None:
                record.stop = what.stop_without_primary
                draft.add(
                    Event(
                        EventReason.JOIN_FAILED,
                        join_sentences(
                            f"The operator stopped waiting for node {record.name}, which had not started: {why}"
                        ),
                        warning=True,
                    )
                )
        elif what.stop is not None or what.failure is not None:
            record.stop = what.stop
            if has_given_up_place(record, state) and record.placement is not None:
                record.placement.failed = True
            if what.failure is not None:
                failure = what.failure.format(volume=record.volume, why=why)
                draft.status.join_failures = count_failure(draft.status.join_failures, record, failure, draft.now)
                message = join_sentences(f"Node {record.name} did not join, so the operator replaces it.", failure)
                draft.add(Event(EventReason.JOIN_FAILED, message, warning=True))
            elif what.stop in (StopReason.REPLACED, StopReason.NOT_STARTED):
                draft.add(
                    Event(
                        EventReason.NODE_REPLACED,
                        join_sentences(f"The operator recreates node {record.name}, which had not started.", why),
                    )
                )
            elif state in (JoinerState.UNREGISTERED_AND_OUTDATED, JoinerState.UNREGISTERED_AND_LISTED):
                draft.add(Event(EventReason.NODE_REPLACED, f"The operator replaces node {record.name}. {why}"))
            if (volume := draft.status.volume(record.volume)) is not None:
                _blame_volume(draft, volume, record, state, why)


def _blame_volume(draft: Draft, volume: VolumeRecord, record: NodeRecord, state: JoinerState, why: str) -> None:
    if state is JoinerState.NOT_MOVED:
        volume.move_failed_at = draft.now
    elif state is JoinerState.SPARE_BROKEN:
        volume.set_aside = why
        volume.unstarted = 0  # The cause is known, so the volume gets no further try.
    elif CONSEQUENCES[state].sets_volume_aside:
        _set_volume_aside(volume, record)


def _set_volume_aside(volume: VolumeRecord, record: NodeRecord) -> None:
    """Count a node's failure to start on a volume, and exclude the volume from new nodes if necessary.

    The volume is excluded immediately if the pod could not be scheduled or the volume could not be attached. For any
    other cause, it is excluded after the second failure.
    """
    volume.unstarted += 1
    if volume.unstarted > 1 or record.state in (PodState.UNSCHEDULED, PodState.ATTACHING):
        volume.set_aside = f"Node {record.name} could not start on this volume."

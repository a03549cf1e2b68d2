"""Writes what is decided about joiners, for an open service and for one that is being recovered alike.

That a joiner is planned, has joined or has failed changes its record, its volume's and the count of failures at once.
"""

from __future__ import annotations

from collections.abc import Iterable, Set

from ccf_operator.api.node_status import Command, NodeRecord, PodState
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.domain.changes import Mutable
from ccf_operator.domain.context import Context
from ccf_operator.domain.membership.joiner_planning import WantedJoiners, next_joiner
from ccf_operator.domain.membership.joiner_state import CONSEQUENCES, JoinerState, count_failure, judge_joiner
from ccf_operator.domain.membership.known_to_primary import has_caught_up
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.quorum.service import ServiceView


def plan_joiners(context: Context, wanted: WantedJoiners) -> None:
    """Put joiners on record, each once the one before has taken its name and its volume."""
    for _ in range(wanted.count):
        if (planned := next_joiner(context, wanted)) is None:
            return
        context.apply(planned)


def update_joined(context: Context, record: NodeRecord, leader: NodeAnswers) -> None:
    """Note that a trusted node has caught up with its primary, once it has."""
    if record.joined_at is None and has_caught_up(record, leader):
        record.joined_at = context.now
        volume = context.status.volume(record.volume)
        if volume is not None:
            volume.unstarted = 0
        if record.command is Command.JOIN:
            context.status.join_failures = None


def stop_failed_joiners(
    context: Context, joiners: Iterable[NodeRecord], observed: ServiceView, trusted: Set[str]
) -> None:
    """Let go of those of a service's joiners that are not to be waited for; arguments as of `judge_joiner`."""
    for record in joiners:
        state, why = judge_joiner(context, record, observed, trusted)
        what = CONSEQUENCES[state]
        if observed.primary is None:
            if what.stop_without_primary is not None:
                record.stop = what.stop_without_primary
                context.apply(
                    Event("JoinFailed", f"{record.name} had not started ({why}), and is not waited for", warning=True)
                )
        elif what.stop is not None:
            record.stop = what.stop
            if what.failure is not None:
                failure = what.failure.format(volume=record.volume, why=why)
                context.status.join_failures = count_failure(context, record, failure)
                words = f"{record.name} did not join: {failure}; another takes its place"
                context.apply(Event("JoinFailed", words, warning=True))
            elif state in (JoinerState.OUTDATED, JoinerState.UNSCHEDULED):
                context.apply(Event("NodeReplaced", f"{record.name} had not started and {why}: it is made anew"))
            if what.sets_volume_aside and (volume := context.status.volume(record.volume)) is not None:
                _set_volume_aside(volume, record)


def _set_volume_aside(volume: Mutable[VolumeRecord], record: NodeRecord) -> None:
    """A volume that finds no machine or does not come is not tried again.

    What else keeps a node from starting may be passing, once.
    """
    volume.unstarted += 1
    if volume.unstarted > 1 or record.state in (PodState.UNSCHEDULED, PodState.ATTACHING):
        volume.set_aside = f"{record.name} could not start on it"

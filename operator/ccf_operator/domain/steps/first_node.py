"""Steps that plan the first node, which creates the service, and replace it if it fails before it does so."""

from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.node_status import Command, StopReason
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.membership import first_node
from ccf_operator.domain.modes import Mode, mode_of
from ccf_operator.domain.new_service import refused_settings
from ccf_operator.domain.nodes.image_refusals import may_start_first_node
from ccf_operator.domain.nodes.new_records import new_node, new_volume
from ccf_operator.domain.nodes.pod_progress import describe_state
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.restore import searches
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.domain.spec_digests import first_node_digest
from ccf_operator.model.plurals import counted


def search_for_backups(draft: Draft) -> None:
    """Record the `spec.restore` that the network starts with, and search for backups that a new service would miss."""
    draft.status.initial_restore = searches.initial_restore(draft)
    found, effects = searches.updated_searches(draft)
    draft.status.backup_searches = found or None
    draft.add(*effects)


def ensure_first_node(draft: Draft) -> None:
    """Give a network without a service its first node, unless something blocks that."""
    observation = draft.observation
    if observation.name_taken:
        return
    if (mode := mode_of(draft)) is None:
        retry_first_node(draft)
        return
    refused = refused_settings(draft.spec, draft.version_of(draft.spec))
    blocked = observation.inputs.problems or observation.namespace_terminating or refused
    if mode is Mode.CREATE and not blocked and not draft.status.orphaned_volumes and may_start_first_node(draft):
        plan_first_node(draft)


def plan_first_node(draft: Draft) -> None:
    """Add the first node of a new service."""
    _add_first_node(draft, new_volume(draft))
    draft.status.placement.rebalances_by_default = True
    found = (one.message for one in draft.status.backup_searches or ())
    creating = f"The operator is creating a service with {counted(draft.spec.nodes, 'node')}."
    draft.add(Event(EventReason.CREATING, join_sentences(*found, creating)))


def retry_first_node(draft: Draft) -> None:
    """Replace a first node that created no service, if its inputs have changed or its pod does not start."""
    last = first_node.replaceable_first_node(draft)
    if last is None:
        return
    volume = first_node.reusable_volume(draft, last) or new_volume(draft)
    if first_node.is_corrected(draft, last):
        draft.stop_node(last, StopReason.REPLACED)
        _add_first_node(draft, volume)
    elif first_node.never_starts(draft, last):
        draft.stop_node(last, StopReason.NOT_STARTED)
        if not first_node.will_free_volume(draft, last):
            why = describe_state(last.state) if last.ended is None else last.ended.reason or last.ended.evidence.value
            draft.add(
                Event(
                    EventReason.START_FAILED,
                    join_sentences(f"The operator replaces node {last.name}, which never started: {why}"),
                    warning=True,
                )
            )
            _add_first_node(draft, volume, last.tries + 1)


def _add_first_node(draft: Draft, volume: VolumeRecord, tries: int = 0) -> None:
    record = new_node(draft, volume, Command.START, draft.node_spec)
    record.started_from, record.tries = first_node_digest(draft.spec, draft.observation.inputs), tries
    draft.add_node(record, volume)

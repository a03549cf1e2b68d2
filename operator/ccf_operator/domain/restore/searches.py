"""Searches backups and archives, so that a new, empty service does not replace one that could be restored.

The source of `spec.restore.ifEmpty: Create` is searched before any PVC exists, because the operator cannot delete one.
Each result is recorded in the status before its pod is deleted.
"""

from collections.abc import Iterator
from datetime import timedelta

from ccf_operator.api.backup_location import BackupLocation
from ccf_operator.api.restore_status import BackupSearch, SearchResult
from ccf_operator.contract.backup_search import parse_report
from ccf_operator.domain.adoption.orphaned_volumes import has_started_network
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import Effect, SearchBackups
from ccf_operator.domain.helper_pods.lifecycle import WantedPod, helper_pod_changes, own_pod
from ccf_operator.domain.helper_pods.outcome import State, classify, describe_exit
from ccf_operator.domain.helper_pods.policy import Kind
from ccf_operator.domain.modes import Mode, mode_of
from ccf_operator.domain.nodes.image_refusals import may_start_first_node
from ccf_operator.domain.spec_digests import restore_digest
from ccf_operator.model import names
from ccf_operator.model.digests import digest

EMPTY_FOR = timedelta(minutes=5)
"""How long an empty location permits a new service. A network that was blocked for longer searches again."""


def initial_restore(context: ReadOnlyContext) -> str | None:
    """Return the new `status.initialRestore`."""
    status, current = context.status, restore_digest(context.spec)
    if not has_started_network(context.observation.status):
        return current or ("" if status.adopted is not None else None)
    if status.initial_restore is not None or current is None:
        return status.initial_restore
    # Either spec.restore is new, or a previous operator release started the network and recorded nothing.
    has_volume = names.restored_volume(context.name, context.uid) in context.observation.claims
    may_be_restored = status.service.recovery_count > 0 and status.observed_generation == context.generation
    return current if status.service.adopted_from or has_volume or may_be_restored else ""


def is_restore_late(context: ReadOnlyContext) -> bool:
    """Return whether `spec.restore` was added or changed after the network started."""
    return restore_digest(context.spec) not in (None, context.status.initial_restore)


def updated_searches(context: ReadOnlyContext) -> tuple[list[BackupSearch], list[Effect]]:
    """Return the new `status.backupSearches`, and the effects that create and delete the pods."""
    known = {one.pod: one for one in context.status.backup_searches or () if not _has_expired(context, one)}
    searches, wanted = [], []
    # A destination's pod waits for the pods of the nodes, so that it cannot use up their quota.
    has_nodes = sum(one.pod_uid is not None for one in context.status.live_nodes()) >= context.spec.nodes
    for schedule, archive, settings in _locations(context):
        owner = f"CCFArchive {archive}" if archive else schedule
        pod = names.searcher(context.name, digest([context.uid, owner, settings], length=8))
        search = known.get(pod) or BackupSearch(schedule=schedule, archive=archive, pod=pod, since=context.now)
        if not search.is_finished and (found := _read_pod(context, pod)) is not None:
            since = search.since if found[0] is search.result else context.now
            search = search.model_copy(update={"result": found[0], "message": found[1], "since": since})
        if not search.is_finished and not context.observation.namespace_terminating:
            wanted.append(WantedPod(pod, SearchBackups(pod, settings) if has_nodes or not owner else None))
        searches.append(search)
    return searches, list(helper_pod_changes(context.observation, wanted, Kind.SEARCHER))


def _locations(context: ReadOnlyContext) -> Iterator[tuple[str | None, str | None, str]]:
    """Yield the locations as JSON, each after the names of its schedule and its archive. The source has neither."""
    restore, has_started = context.spec.restore, has_started_network(context.status)
    is_undecided = is_restore_late(context) if has_started else mode_of(context) in (Mode.RESTORE, Mode.CREATE)
    source = _as_json(restore.source) if restore is not None and restore.may_create else None
    if source is not None and is_undecided:
        yield None, None, source
    if has_started and context.status.service.opened_at is None:
        for name, destination in sorted(context.observation.schedules.items()):
            # The source needs no second search, unless an administrator may have ignored the restored volume.
            if (settings := _as_json(destination)) != source or context.status.ignored:
                yield name, None, settings
        # Only an open service is archived, so the search cannot find this network's own ledger.
        if (archive := context.observation.archive) is not None:
            yield None, archive.name, _as_json(archive.spec.destination)


def _as_json(location: BackupLocation) -> str:
    return location.model_dump_json(by_alias=True, exclude_defaults=True)


def _has_expired(context: ReadOnlyContext, search: BackupSearch) -> bool:
    if search.result is not SearchResult.EMPTY or has_started_network(context.status):
        return False
    is_blocked = context.observation.inputs.problems or not may_start_first_node(context)
    return not is_blocked and context.now - search.since > EMPTY_FOR


def _read_pod(context: ReadOnlyContext, name: str) -> tuple[SearchResult, str] | None:
    """Return the result of a search, or None if there is no news."""
    pod = own_pod(context.observation, Kind.SEARCHER, name)
    if pod is None or pod.deleting:
        return None
    outcome = classify(Kind.SEARCHER, pod, context.now, context.spec.recovery)
    if outcome.exit is not None:
        report = parse_report(outcome.exit.message)
        if report is not None and (outcome.state is State.SUCCEEDED or report[0] is SearchResult.FAILED):
            return report
        return SearchResult.FAILED, describe_exit(outcome.exit, 300)
    why = pod.unschedulable or pod.scanner.waiting_message or "Check that the location's Secret or PVC exists."
    return (SearchResult.FAILED, f"Pod {name} did not finish. {why}") if outcome.is_over else None

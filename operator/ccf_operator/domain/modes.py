"""Decides where a network gets its ledger from. Exactly one mode applies, so no two of them can act at once."""

from enum import Enum, auto

from ccf_operator.api.restore_status import SearchResult
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.adoption.orphaned_volumes import has_started_network, orphaned_claims
from ccf_operator.domain.adoption.restored_volume import superseded_claim
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.model import names


class Mode(Enum):
    """The source of a new network's ledger."""

    CREATE = auto()
    ADOPT = auto()
    RESTORE = auto()
    STANDBY = auto()


def mode_of(context: ReadOnlyContext) -> Mode | None:
    """Return the mode, or None if the network already has a first node or a service.

    A standby stays one until it is promoted, whatever the spec says. Otherwise, orphaned volumes take priority until an
    administrator ignores them. A restored volume is offered as an orphaned volume too.
    """
    if has_started_network(context.status):
        return None
    if context.status.restore_drill is not None:
        return Mode.RESTORE
    if context.status.is_standby:
        return Mode.STANDBY
    if orphaned_claims(context):
        return Mode.ADOPT
    if context.spec.standby:
        return Mode.STANDBY
    return Mode.RESTORE if _wants_backup(context) else Mode.CREATE


def source_result(status: NetworkStatus) -> SearchResult | None:
    """Return what `spec.restore.source` holds, or None if the operator does not search it."""
    return next((one.result for one in status.backup_searches or () if one.is_of_source), None)


def _wants_backup(context: ReadOnlyContext) -> bool:
    """Return whether `spec.restore` applies. It does not if its source is empty or its volume was ignored."""
    if context.spec.restore is None:
        return False
    if source_result(context.status) is SearchResult.EMPTY and superseded_claim(context) is None:
        return False
    restored = context.observation.claims.get(names.restored_volume(context.name, context.uid))
    return restored is None or restored.uid not in context.status.ignored

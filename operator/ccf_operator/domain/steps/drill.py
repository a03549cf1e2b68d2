"""Steps that adopt the copy of a restore drill, record the result, and then stop all pods."""

from ccf_operator.api.restore_status import DrillResult, RestoreDrillStatus
from ccf_operator.domain.adoption.orphaned_volumes import adoption_of, has_started_network
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.effects import RemoveFinalizer
from ccf_operator.domain.helper_pods.lifecycle import helper_pod_changes
from ccf_operator.domain.helper_pods.policy import Kind
from ccf_operator.domain.network_deletion import termination_changes
from ccf_operator.domain.recovery.ranking import best_candidate
from ccf_operator.domain.restore.drill import drill_failure, is_drill
from ccf_operator.domain.restore.from_backup import restore_report
from ccf_operator.domain.steps.status_repair import reset_status, write_adoption
from ccf_operator.model import names


def reconcile_drill(draft: Draft) -> None:
    """Advance a drill. Once it has a result, forget the copy's service, so that nothing can continue it."""
    status = draft.status
    if not is_drill(draft):
        status.restore_drill = None
        return
    drill = status.restore_drill = status.restore_drill or RestoreDrillStatus()
    if drill.result is DrillResult.RUNNING:
        best = best_candidate(status.attempt) if status.attempt is not None else None
        drill.tx_id = best.tx_id if best is not None else None
        if (failure := drill_failure(draft)) is not None:
            drill.result = DrillResult.FAILED
            drill.message = failure
        elif best is not None:
            drill.result = DrillResult.RECOVERED
        elif not has_started_network(status):
            _adopt_copy(draft, drill)
    status.orphaned_volumes = None
    if status.is_drill_finished:
        reset_status(draft, "The restore drill has finished.")
        draft.add(*(effect for effect in termination_changes(draft) if not isinstance(effect, RemoveFinalizer)))
        draft.add(*helper_pod_changes(draft.observation, [], *Kind))


def _adopt_copy(draft: Draft, drill: RestoreDrillStatus) -> None:
    """Adopt the volume once the restorer has verified it. The PVC's annotation never describes the ledger."""
    report = restore_report(draft.observation)
    claim = draft.observation.claims.get(names.restored_volume(draft.name, draft.uid))
    if claim is not None and report is not None and (ledger := report.annotation) is not None:
        drill.backup = ledger.backup
        drill.service_key = ledger.service_key
        drill.first_service_key = ledger.first_service_key
        write_adoption(draft, adoption_of(draft, draft.name, ledger.service_key or "", [claim], {claim.name: ledger}))

"""Rules for a restore drill, which runs one candidate on a copy of a backup and never opens its service."""

from ccf_operator.api.attempt_status import CandidateResult
from ccf_operator.api.spec import CCFNetworkSpec, Governance, RecoveryMode
from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.domain.adoption.orphaned_volumes import has_started_network, leftover_objects
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.recovery.fencing import has_exhausted_tries
from ccf_operator.domain.restore.from_backup import restore_report
from ccf_operator.model import labels, names
from ccf_operator.model.stored_formats import DRILL_ANNOTATION


def with_drill(spec: CCFNetworkSpec, status: NetworkStatus) -> CCFNetworkSpec:
    """Return the spec of a drill as that of a restore, without the settings that would expose or keep the copy."""
    if spec.restore_drill is None:
        return spec
    if status.restore_drill is None and has_started_network(status):  # A drill would stop this network's own service.
        return spec.model_copy(update={"restore_drill": None})
    changes = {
        "restore": spec.restore_drill.model_copy(update={"if_empty": None}),
        "standby": None,
        "governance": Governance(),
        "services": None,
        "dns_suffix": None,
        "certificates": spec.certificates.model_copy(update={"subject_alt_names": []}),
        "pods": spec.pods.model_copy(update={"sidecars": []}),
        "recovery": spec.recovery.model_copy(update={"mode": RecoveryMode.MANUAL, "snapshot_before": None}),
    }
    return spec.model_copy(update=changes)


def is_drill(context: ReadOnlyContext) -> bool:
    """Return whether the spec or the PVC marks a drill. An edited status alone must not stop a real network."""
    claim = context.observation.claims.get(names.restored_volume(context.name, context.uid))
    has_copy = claim is not None and claim.annotations.get(labels.VOLUME_ANNOTATION) == DRILL_ANNOTATION
    return context.spec.restore_drill is not None or (has_copy and context.status.restore_drill is not None)


def drill_failure(context: ReadOnlyContext) -> str | None:
    """Return why a running drill has failed, or None if it can still succeed."""
    status = context.status
    if context.spec.restore_drill is None or status.outdated is not None or leftover_objects(context):
        return "The drill's status or spec.restoreDrill was lost or edited. Run another drill."
    if others := sorted(context.observation.claims.keys() - {names.restored_volume(context.name, context.uid)}):
        return f"PVC {others[0]} belongs to an earlier network with this name. Give the drill another name."
    if not has_started_network(status):
        report = restore_report(context.observation)
        return " ".join(report.problems) if report is not None and report.unrestorable else None
    for candidate in status.attempt.candidates if status.attempt is not None else ():
        is_retried = candidate.retry_at is not None and not (candidate.unstarted or has_exhausted_tries(candidate))
        if candidate.result not in (None, CandidateResult.RECOVERED) and not is_retried:
            if candidate.result is CandidateResult.UNREACHABLE and not candidate.aborts:
                return f"The cluster could not run {context.spec.image} to a result. {candidate.detail}"
            return f"Image {context.spec.image} did not recover the ledger. {candidate.detail}"
        if candidate.tx_id and (mark := status.high_water_mark) and candidate.tx_id.seqno < mark.tx_id.seqno:
            return f"CCF recovered only up to TxID {candidate.tx_id}, but the backup reaches TxID {mark.tx_id}."
    return status.message if status.phase is Phase.BLOCKED else None

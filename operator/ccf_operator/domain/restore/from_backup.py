"""Restores the backup in `spec.restore` to a new volume, and then presents that volume as an orphaned volume.

The remaining steps are those for any orphaned volume: an administrator accepts the possible data loss, and the operator
recovers the service.
"""

from collections.abc import Iterator, Set
from dataclasses import dataclass

from ccf_operator.api.status import NetworkStatus
from ccf_operator.contract.scan_report import ScanReport, parse_report
from ccf_operator.contract.volume_annotation import write_annotation
from ccf_operator.domain.adoption.restored_volume import is_for_current_spec, superseded_claim
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import Effect, FillVolume, HideVolume, ShowVolume
from ccf_operator.domain.helper_pods.lifecycle import WantedPod, helper_pod_changes, own_pod
from ccf_operator.domain.helper_pods.outcome import State, classify, waiting_cause
from ccf_operator.domain.helper_pods.policy import Kind
from ccf_operator.domain.modes import Mode, mode_of
from ccf_operator.domain.observation import Observation, PodView
from ccf_operator.domain.spec_digests import restore_digest
from ccf_operator.model import names
from ccf_operator.model.identity import BadCertificate, key_fingerprint


def restore_changes(context: ReadOnlyContext) -> Iterator[Effect]:
    """Run the pod that restores the backup to a new volume, and label the volume when the pod succeeds.

    If `spec.restore` changes, the pod is replaced. A volume that is already labeled loses its label and its annotation
    before the next pod starts, so that the annotation never describes other data than the volume holds.
    """
    wanted = []
    if (superseded := superseded_claim(context)) is not None:
        yield HideVolume(superseded.name, superseded.uid)
    elif mode_of(context) is Mode.RESTORE and all(one.is_finished for one in context.status.backup_searches or ()):
        pod, volume = _restorer(context.observation), names.restored_volume(context.name, context.uid)
        outdated = pod is not None and not is_for_current_spec(context.observation, pod.spec_digest)
        report = restore_report(context.observation) if not outdated else None
        annotation = report.annotation if report is not None else None
        name = names.restorer(context.name, context.uid)
        wanted.append(WantedPod(name, FillVolume(volume), keep=annotation is not None, outdated=outdated))
        if annotation is not None and context.spec.restore_drill is None:
            with_digest = annotation.model_copy(update={"restore_digest": restore_digest(context.spec)})
            yield ShowVolume(volume, write_annotation(with_digest))
    yield from helper_pod_changes(context.observation, wanted, Kind.RESTORER)


def describe_restore(observation: Observation) -> tuple[str, bool]:
    """Return a message about the progress of the restore, and whether the latest attempt failed."""
    pod = _restorer(observation)
    is_labeled = names.restored_volume(observation.name, observation.uid) in observation.claims
    is_superseded = is_labeled and observation.spec.restore_drill is None
    if is_superseded or (pod is not None and not is_for_current_spec(observation, pod.spec_digest)):
        return "The operator is starting the restore again, because spec.restore has changed.", False
    if pod is None:
        return "The operator is creating a volume to restore the backup to.", False
    report = restore_report(observation)
    outcome = classify(Kind.RESTORER, pod, observation.now, observation.spec.recovery)
    if report is not None and report.annotation is not None:
        return "The backup is restored to a volume and verified.", False
    if (ended := outcome.exit) is not None:
        why = (
            " ".join(report.problems) if report is not None else ended.message[-300:] or f"exit code {ended.exit_code}"
        )
        return f"The operator could not restore the backup and will retry: {why}", True
    if outcome.state is State.RUNNING:
        return f"Pod {pod.name} is downloading and verifying the backup.", False
    waits = waiting_cause(pod)
    return f"Pod {pod.name}, which restores the backup, has not started yet{f': {waits}' if waits else '.'}", False


def is_recovering_adopted(status: NetworkStatus) -> bool:
    """Return whether an attempt is recovering adopted volumes (restored or orphaned) and has no winner yet."""
    attempt = status.attempt
    return status.adopted is not None and attempt is not None and attempt.winner is None


@dataclass(frozen=True)
class LedgerOrigin:
    """Identifies a backup's ledger by the UIDs of the networks that wrote it and its last and first service keys."""

    network_uids: Set[str | None]
    key: str
    first_key: str | None


def continues_ledger(network_uid: str, status: NetworkStatus, origin: LedgerOrigin) -> bool:
    """Return whether a network's ledger continues the backed-up ledger that `origin` identifies.

    Any number of recoveries and restores may lie between the two. The operator uses this to avoid restoring a second
    copy of a service. A network whose nodes have all terminated also counts, because it can be recovered at any time.
    """
    service, key = status.service, origin.key
    if origin.first_key is not None and service.first_key == origin.first_key:
        return True
    # A network that a previous operator release recovered has no record of its first service.
    if origin.network_uids & {network_uid, *(service.adopted_from or ())} or service.public_key == key:
        return True
    try:
        return service.previous_certificate is not None and key_fingerprint(service.previous_certificate) == key
    except BadCertificate:
        return True  # The answer is unknown, so assume the case that blocks the restore.


def _restorer(observation: Observation) -> PodView | None:
    return own_pod(observation, Kind.RESTORER, names.restorer(observation.name, observation.uid))


def restore_report(observation: Observation) -> ScanReport | None:
    """Return the report of the restorer pod, once it has terminated."""
    ended = pod.scanner.terminated if (pod := _restorer(observation)) is not None else None
    return parse_report(ended.message) if ended is not None else None

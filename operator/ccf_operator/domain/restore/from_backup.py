"""A new network that is to go on from a backup: the backup is put on a volume, which is then shown like one of an
earlier network.

From there on all is as for orphaned volumes: a person approves what may be missing, and a recovery follows.
"""

from __future__ import annotations

from collections.abc import Iterator, Set
from dataclasses import dataclass

from ccf_operator.api.status import NetworkStatus
from ccf_operator.contract.scan_report import ScanReport, parse_report
from ccf_operator.contract.volume_annotation import write_annotation
from ccf_operator.domain.adoption.orphaned_volumes import has_begun, orphaned_claims
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import Effect, FillVolume, ShowVolume
from ccf_operator.domain.helper_pods.lifecycle import WantedPod, helper_pod_changes, own_pod
from ccf_operator.domain.helper_pods.outcome import State, classify
from ccf_operator.domain.helper_pods.policy import Kind
from ccf_operator.domain.observation import Observation, PodView
from ccf_operator.model import names
from ccf_operator.model.identity import BadCertificate, key_fingerprint


def awaits_backup(context: ReadOnlyContext) -> bool:
    """Whether a backup is to be put on a volume before anything else is done for the network.

    Volumes of an earlier network come first. Whoever leaves those alone wants the backup; whoever leaves the backup's
    own volume alone wants a new service.
    """
    if context.spec.restore is None or has_begun(context.status) or orphaned_claims(context):
        return False
    shown = context.observation.claims.get(names.restored_volume(context.name, context.uid))
    return shown is None or shown.uid not in context.status.ignored


def restore_changes(context: ReadOnlyContext) -> Iterator[Effect]:
    """Run the pod that restores the backup to a new volume, and label the volume when the pod succeeds."""
    wanted = []
    if awaits_backup(context):
        pod, volume = _restorer(context.observation), names.restored_volume(context.name, context.uid)
        report = _report(pod) if pod is not None else None
        annotation = report.annotation if report is not None else None
        wanted.append(
            WantedPod(names.restorer(context.name, context.uid), FillVolume(volume), keep=annotation is not None)
        )
        if annotation is not None:
            yield ShowVolume(volume, write_annotation(annotation))
    yield from helper_pod_changes(context.observation, wanted, Kind.RESTORER)


def describe_restore(observation: Observation) -> tuple[str, bool]:
    """How far the restore is, in a sentence, and whether it has failed for now."""
    pod = _restorer(observation)
    if pod is None:
        return "a volume is being made for the backup", False
    report, outcome = _report(pod), classify(Kind.RESTORER, pod, observation.now, observation.spec.recovery)
    if report is not None and report.annotation is not None:
        return "the backup is on a volume, and whole", False
    if (ended := outcome.exit) is not None:
        said = "; ".join(report.problems) if report is not None else ended.message[-300:] or f"exit {ended.exit_code}"
        return f"the backup could not be restored, and is tried again: {said}", True
    if outcome.state is State.RUNNING:
        return f"{pod.name} fetches the backup, and verifies it", False
    waits = pod.unschedulable or pod.scanner.waiting_message or pod.scanner.waiting_reason
    return f"{pod.name} is to fetch the backup{f': {waits}' if waits else ''}", False


def is_recovering_adopted(status: NetworkStatus) -> bool:
    """Whether a person has adopted volumes, restored or found, and no winner is chosen yet."""
    attempt = status.attempt
    return status.adopted is not None and attempt is not None and attempt.winner is None


@dataclass(frozen=True)
class LedgerOrigin:
    """Whose the ledger of a backup is: UIDs of the networks that it was written for, and keys of its last service and
    of its first."""

    network_uids: Set[str | None]
    key: str
    first_key: str | None


def continues_ledger(network_uid: str, status: NetworkStatus, origin: LedgerOrigin) -> bool:
    """Whether a network goes on from a ledger, however many recoveries and restores lie between them.

    One whose nodes have all ended does, too: it may be recovered at any time.
    """
    service, key = status.service, origin.key
    if origin.first_key is not None and service.first_key == origin.first_key:
        return True
    # What an earlier operator has recovered does not know its first service.
    if origin.network_uids & {network_uid, *(service.adopted_from or ())} or service.public_key == key:
        return True
    try:
        return service.previous_certificate is not None and key_fingerprint(service.previous_certificate) == key
    except BadCertificate:
        return True  # nobody can tell


def _restorer(observation: Observation) -> PodView | None:
    return own_pod(observation, Kind.RESTORER, names.restorer(observation.name, observation.uid))


def _report(pod: PodView) -> ScanReport | None:
    ended = pod.scanner.terminated
    return parse_report(ended.message) if ended is not None else None

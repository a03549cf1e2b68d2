"""Judges the CCFArchive that a network writes or follows."""

from __future__ import annotations

from ccf_operator.api.archive import ArchiveCondition
from ccf_operator.api.health import HealthCondition
from ccf_operator.api.reasons import Reason
from ccf_operator.api.spec import AccessMode, CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.cli.cluster.network import Archive
from ccf_operator.cli.preflight.findings import Finding, Refused, Result

READY = "archive.ready"


def judge_archive(spec: CCFNetworkSpec, archive: Archive | Refused | None, *, has_site: bool) -> list[Finding]:
    """Return a finding if the network has or needs an archive. `has_site` is whether its status reports a site."""
    if isinstance(archive, Refused):  # Other networks need neither the CRD nor the permission to list it.
        return [archive.finding(READY)] if spec.standby or has_site else []
    if spec.standby and (archive is None or archive.spec.site is None):
        fix = "Set spec.site in a CCFArchive that has the other site's destination."
        return [Finding(READY, Result.FAILURE, "A standby needs a CCFArchive that names its site.", fix)]
    if archive is None:
        return []
    if spec.storage.access_mode is AccessMode.READ_WRITE_ONCE_POD:
        fix = "Create the network with spec.storage.accessMode: ReadWriteOnce."
        return [Finding(READY, Result.FAILURE, "An archiver cannot mount a ReadWriteOncePod volume.", fix)]
    name, status = f"CCFArchive {archive.name}", archive.status
    if (ready := status.condition(ArchiveCondition.READY)) is None:
        return [Finding(READY, Result.SKIPPED, f"{name} has no status yet.", "Run the check again when it has one.")]
    if ready.status == "True":
        return [Finding(READY, Result.PASS, f"{name} has reached TxID {status.tx_id}.")]
    result = Result.FAILURE if status.condition(HealthCondition.STALLED) else Result.WARNING
    fix = "See docs/runbooks/archive-and-failover.md."
    return [Finding(READY, result, f"{name} is not ready ({ready.reason}). {ready.message}", fix)]


def judge_standby(status: NetworkStatus) -> list[Finding]:
    """Return a warning if a standby is not ready for a reason that its CCFArchive does not show."""
    if not status.is_standby or status.reason not in (Reason.PROBING_IMAGE, Reason.IMAGE_REFUSED):
        return []
    return [Finding(READY, Result.WARNING, f"The standby is not ready. {status.message}", "Check spec.image.")]

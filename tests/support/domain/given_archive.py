"""Builds a CCFArchive, its pods and the facts from which its status follows."""

from ccf_operator.api.archive import CCFArchiveSpec, CCFArchiveStatus
from ccf_operator.contract.archive import ArchiveReport
from ccf_operator.domain.archive.health import ArchiveFacts, archive_status
from ccf_operator.domain.observation import ArchiveView, ContainerView
from ccf_operator.model import labels
from support.domain.given import OLD, at, pod, status

BUCKET = {"bucket": "backups", "credentialsSecretRef": {"name": "keys"}}
ARCHIVE = {"network": "bank", "site": "east", "destination": {"s3": BUCKET}}


def task_pod(name="p", task="archive", **fields):
    role = labels.Role.RESTORER if task == "follow" else labels.Role.COPIER
    known = {"labels": {labels.ROLE: role, labels.ARCHIVE_TASK: task}, "scanner": ContainerView(running=True)}
    return pod(name, finalizers=(), stage=ContainerView(), ccf=ContainerView(), **known | fields)


def report(tx_id="2.20", **fields):
    return ArchiveReport(tx_id=tx_id, service=OLD, **fields)


def status_after(before=None, seconds=0, **fields):
    """Return the next status of an archive. By default, its archiver is up to date."""
    known = {"generation": 1, "older": None, "network": status(), "access_mode": None}
    known |= {"spec": CCFArchiveSpec.model_validate(ARCHIVE), "pods": [task_pod()], "reports": {"p": report()}}
    return archive_status(ArchiveFacts(now=at(seconds), status=before or CCFArchiveStatus(), **known | fields))


def archive_view(**fields):
    """Return the CCFArchive of site east, as a network observes it."""
    return ArchiveView("bank", CCFArchiveSpec.model_validate(ARCHIVE | fields))

"""Builds the step that repairs the access to an archive. It loses nothing, so it precedes every decision."""

from __future__ import annotations

from ccf_operator.api.backup_location import BackupLocation
from ccf_operator.contract.backup_report import Failure
from ccf_operator.domain.archive.store_access import RETRIES, describe_repair
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.presentation import offers
from ccf_operator.domain.presentation.message import Step


def repair_archive(context: ReadOnlyContext, failure: str | None) -> Step:
    """Return the step for a network that cannot use its archive. `failure` is the `Failure` that its pod reported.

    If the storage refuses the credentials in a Secret, the step has the command that updates them.
    """
    archive = context.observation.archive
    if archive is None:
        return Step(f"Create the CCFArchive again. {RETRIES}")
    destination = archive.spec.destination
    text = describe_repair(destination, failure)
    storage = destination.object_storage
    secret = storage.credentials_secret_ref if storage is not None else None
    if failure != Failure.ACCESS_DENIED or secret is None:
        return Step(f"{text} {RETRIES}")
    content, source = _credentials_file(destination)
    update = offers.update_secret(context, secret.name, source)
    return Step(f"{text} To update the Secret from a FILE with {content}, run:", update)


def _credentials_file(destination: BackupLocation) -> tuple[str, str]:
    """Return what the file with the credentials must contain, and the kubectl argument that reads it."""
    if destination.gcs is not None:
        return "the JSON key", "--from-file=credentials.json=FILE"
    if destination.azure is not None:
        return "a KEY=VALUE line for the Secret's key, such as AZURE_STORAGE_KEY", "--from-env-file=FILE"
    return "KEY=VALUE lines for AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY", "--from-env-file=FILE"

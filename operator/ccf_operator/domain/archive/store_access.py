"""Describes how to repair the access to an archive. The CCFNetwork and the CCFArchive give the same advice."""

from __future__ import annotations

from ccf_operator.api.backup_location import BackupLocation
from ccf_operator.contract.backup_report import Failure
from ccf_operator.domain.archive.pods import IDENTITY_RETRY
from ccf_operator.domain.sentences import join_sentences

RETRIES = "This repair loses no data, and the operator retries automatically."


def describe_repair(destination: BackupLocation, failure: str | None) -> str:
    """Return the repair for a pod that cannot use the archive. `failure` is the `Failure` in its report, if any."""
    storage = destination.object_storage
    assert storage is not None, "an archive is in object storage"
    secret = storage.credentials_secret_ref
    login = f"Secret {secret.name}" if secret is not None else f"ServiceAccount {storage.service_account_name}"
    if failure != Failure.ACCESS_DENIED:
        return f"Fix the reported problem. The archive's pods use {login} and the CCFArchive's destination."
    if secret is not None:
        refusal = f"The object storage refuses the credentials in {login}. Correct them, or grant them access."
        return join_sentences(refusal, _proxy_login(destination))
    return join_sentences(
        f"The object storage refuses the workload identity of {login}. Bind that ServiceAccount to a cloud identity "
        "that may read and write the archive.",
        _proxy_login(destination),
        f"A change of the ServiceAccount can take {IDENTITY_RETRY.seconds // 60} minutes to apply.",
    )


def _proxy_login(destination: BackupLocation) -> str | None:
    """Name the proxy's Secret, because a proxy that refuses its password causes the same failure."""
    secret = destination.proxy.credentials_secret_ref if destination.proxy is not None else None
    return f"If the proxy refused the request, correct Secret {secret.name} instead." if secret is not None else None

"""Connects to a container in Azure Blob Storage, with an account key, a SAS or workload identity."""

from __future__ import annotations

import os
from datetime import UTC, datetime, timedelta
from functools import partial
from pathlib import Path
from typing import Any

from obstore.store import AzureStore

from ccf_operator.backup import http_options
from ccf_operator.backup.azure_credentials import ACCOUNT, Credentials, read_credentials
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.contract.backup_order import Location
from ccf_operator.contract.backup_report import Failure
from ccf_operator.inputs.server_urls import check_server_url
from ccf_operator.inputs.user_text import BadInput

_CLOCK_TOLERANCE = timedelta(minutes=15)

_IDENTITY_VARIABLES = {
    "client_id": "AZURE_CLIENT_ID",
    "tenant_id": "AZURE_TENANT_ID",
    "federated_token_file": "AZURE_FEDERATED_TOKEN_FILE",
    "authority_host": "AZURE_AUTHORITY_HOST",
}
"""The library's settings for workload identity, and the variables in which Azure's webhook passes them to a pod."""


def client(location: Location, mounted: Path, patience: timedelta) -> AzureStore:
    """Return a client for the container at `location`. Raises BadInput, OSError, or StoreFailed for an expired SAS.

    The kind of credential is always explicit. Otherwise, the library would use the identity of the Kubernetes node.
    """
    if location.workload_identity:
        found, authentication = Credentials(), _workload_identity()
    else:
        found, authentication = read_credentials(mounted), {"credential_provider": partial(_credential, mounted)}
        if found.expires_at is not None and found.expires_at + _CLOCK_TOLERANCE < datetime.now(UTC):
            problem = f"The SAS token expired at {found.expires_at.isoformat()}. Put a new token in the Secret."
            raise StoreFailed(Failure.ACCESS_DENIED, problem)
    account = _account(location, found)
    endpoint = _endpoint(location, found, account)
    return AzureStore(
        location.bucket,
        prefix=location.prefix or None,
        account_name=account,
        endpoint=endpoint,
        use_emulator=False,
        skip_signature=False,
        client_options=http_options.client_options(location, endpoint, mounted, patience),
        retry_config={"retry_timeout": patience / 4},
        **authentication,
    )


def _credential(mounted: Path) -> Any:
    """Return the current credential. It expires immediately, so each request picks up a rotated Secret."""
    found = read_credentials(mounted)
    credential = {"access_key": found.key} if found.sas is None else {"sas_token": list(found.sas)}
    return {**credential, "expires_at": datetime.now(UTC)}


def _workload_identity() -> dict[str, Any]:
    settings = {setting: os.environ.get(variable, "") for setting, variable in _IDENTITY_VARIABLES.items()}
    if missing := [_IDENTITY_VARIABLES[setting] for setting, value in settings.items() if not value]:
        raise BadInput(
            f"The pod has no Azure workload identity, because these variables are not set: {', '.join(missing)}",
            "Enable workload identity on the cluster, and annotate the ServiceAccount with "
            "azure.workload.identity/client-id",
        )
    return settings | {"authority_host": settings["authority_host"].rstrip("/"), "credential_type": "workload_identity"}


def _account(location: Location, found: Credentials) -> str:
    account = location.storage_account or found.account
    if account is None:
        raise BadInput("No storage account is named", f"Set azure.storageAccount, or add {ACCOUNT} to the Secret")
    if found.account not in (None, account):
        problem = f"The credentials Secret is for a different storage account than azure.storageAccount, {account}"
        raise BadInput(problem, "Correct one of them")
    return account


def _endpoint(location: Location, found: Credentials, account: str) -> str:
    """Return the URL of the Blob service. It has no trailing slash, with which the library could not delete blobs."""
    default = f"https://{account}.blob.{found.suffix or 'core.windows.net'}"
    endpoint = (location.endpoint or found.endpoint or default).rstrip("/")
    name = "azure.endpoint" if location.endpoint else "The endpoint in the credentials Secret"
    check_server_url(endpoint, name, f"https://{account}.blob.core.windows.net", f"/{account}")
    return endpoint

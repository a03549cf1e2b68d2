"""Reads an account key or a shared access signature (SAS) for Azure Blob Storage from a mounted Secret.

The Azure portal offers a key, a SAS token, a SAS URL and a connection string next to each other, and users copy any of
them into any key of the Secret. The form of a value therefore decides what it is. No error message contains a value.
"""

from __future__ import annotations

import base64
import re
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from pathlib import Path
from urllib.parse import unquote

from ccf_operator.backup import mounted_secret
from ccf_operator.backup.mounted_secret import RECREATE, named
from ccf_operator.inputs.user_text import BadInput

ACCOUNT, KEY, SAS_TOKEN = "AZURE_STORAGE_ACCOUNT", "AZURE_STORAGE_KEY", "AZURE_STORAGE_SAS_TOKEN"
CONNECTION_STRING = "AZURE_STORAGE_CONNECTION_STRING"

_ACCOUNT_KEYS = (ACCOUNT, "AZURE_STORAGE_ACCOUNT_NAME")
_CREDENTIAL_KEYS = (KEY, "AZURE_STORAGE_ACCOUNT_KEY", SAS_TOKEN, CONNECTION_STRING)
_CONNECTION_SETTING = re.compile(
    "(^|;)(AccountKey|AccountName|BlobEndpoint|DefaultEndpointsProtocol|SharedAccessSignature|UseDevelopmentStorage)=",
    re.IGNORECASE,
)
_ACCOUNT_URL = re.compile(
    r"https?://([a-z0-9]+)(?:-(?:secondary|microsoftrouting|internetrouting))*"
    r"(\.z[0-9]+)?(?:\.privatelink)?\.(?:blob|dfs|file|queue|table)\.([a-z0-9.:-]+)"
)
"""Matches the account, its DNS zone and the cloud's suffix in the URL of any service of a storage account."""


@dataclass(frozen=True)
class Credentials:
    """Exactly one of `key` and `sas`, with the account and the endpoint if the Secret names them.

    `suffix` is the DNS suffix of the cloud.
    """

    key: str | None = field(default=None, repr=False)
    sas: tuple[tuple[str, str], ...] | None = field(default=None, repr=False)
    account: str | None = None
    endpoint: str | None = None
    suffix: str | None = None

    @property
    def expires_at(self) -> datetime | None:
        """The expiry time of the SAS, or None if the token does not state one."""
        try:
            expiry = datetime.fromisoformat(dict(self.sas or ()).get("se", ""))
        except ValueError:
            return None
        return expiry if expiry.tzinfo is not None else expiry.replace(tzinfo=UTC)


def read_credentials(directory: Path) -> Credentials:
    """Return the credentials in a mounted Secret. Raises BadInput if they are missing or not valid, or OSError."""
    found = {key: _parse(text, key) for key, text in _values(directory, _CREDENTIAL_KEYS).items()}
    if not found:
        problem = f"The credentials Secret has no value for {KEY}, {SAS_TOKEN} or {CONNECTION_STRING}"
        raise BadInput(problem, "Add one of these keys to the Secret")
    if len({(one.key, one.sas) for one in found.values()}) > 1:
        problem = f"The credentials Secret has different credentials in {' and '.join(found)}"
        raise BadInput(problem, "Keep only one of these keys")
    accounts = _values(directory, _ACCOUNT_KEYS) | {key: one.account for key, one in found.items() if one.account}
    for key, account in accounts.items():
        if not re.fullmatch("[a-z0-9]{3,24}", account):
            problem = f"{named(key)} does not contain a valid storage account name"
            raise BadInput(problem, "Use only the account's name, which has 3 to 24 lower-case letters and digits")
    if len(set(accounts.values())) > 1:
        problem = f"The credentials Secret names different storage accounts in {' and '.join(accounts)}"
        raise BadInput(problem, "Correct one of these keys")
    return replace(
        next(iter(found.values())),
        account=next(iter(accounts.values()), None),
        endpoint=next((one.endpoint for one in found.values() if one.endpoint), None),
        suffix=next((one.suffix for one in found.values() if one.suffix), None),
    )


def _values(directory: Path, keys: tuple[str, ...]) -> dict[str, str]:
    """Return those of the keys that are not empty. No valid value has white space, but terminals wrap long ones."""
    texts = {key: mounted_secret.value(directory, key) for key in keys if (directory / key).exists()}
    return {key: value for key, text in texts.items() if (value := mounted_secret.unquoted("".join(text.split())))}


def _parse(text: str, key: str) -> Credentials:
    if _CONNECTION_SETTING.search(text):
        return _parse_connection_string(text, key)
    if url := re.fullmatch(r"(https?://[^?]+)\?(.*)", text, re.IGNORECASE):
        return replace(_from_url(url[1]), sas=_sas(url[2], key))
    is_key = re.fullmatch("[A-Za-z0-9+/]+={1,2}", text) or (key != SAS_TOKEN and "&" not in text)
    return Credentials(key=_account_key(text, key)) if is_key else Credentials(sas=_sas(text, key))


def _from_url(url: str) -> Credentials:
    """Return the account and the primary Blob endpoint that a URL implies. A custom domain implies neither."""
    if (found := _ACCOUNT_URL.match(url.lower())) is None:
        return Credentials()
    account, zone, suffix = found.groups("")
    return Credentials(account=account, endpoint=f"https://{account}{zone}.blob.{suffix}")


def _parse_connection_string(text: str, key: str) -> Credentials:
    parts = (part.partition("=") for part in text.replace("&amp;", "&").split(";"))
    settings = {name.lower(): value for name, _, value in parts}
    blob, suffix = settings.get("blobendpoint"), settings.get("endpointsuffix")
    place = _from_url(blob or next((url for name, url in settings.items() if name.endswith("endpoint")), ""))
    account = settings.get("accountname") or place.account
    endpoint = blob or (f"https://{account}.blob.{suffix}" if account and suffix else place.endpoint)
    place = replace(place, account=account, endpoint=endpoint, suffix=suffix)
    if settings.get("accountkey"):
        return replace(place, key=_account_key(settings["accountkey"], key))
    if settings.get("sharedaccesssignature"):
        return replace(place, sas=_sas(settings["sharedaccesssignature"], key))
    fix = "Create the Secret again. Put the string in single quotes, because a shell cuts it at the first ';'"
    raise BadInput(f"{named(key)} is a connection string without AccountKey or SharedAccessSignature", fix)


def _account_key(text: str, key: str) -> str:
    try:
        # The storage library accepts only the canonical encoding.
        return base64.b64encode(base64.b64decode(text, validate=True)).decode()
    except ValueError:
        raise BadInput(f"{named(key)} does not contain a complete account key in Base64", RECREATE) from None


def _sas(text: str, key: str) -> tuple[tuple[str, str], ...]:
    """Return the decoded parameters of a SAS. A `+` stays a `+`, because some tools print the signature unencoded."""
    parts = [part.partition("=") for part in text.lstrip("?").replace("&amp;", "&").split("&") if part]
    parameters = tuple((name, unquote(value)) for name, _, value in parts)
    if not dict(parameters).get("sig") or not all(re.fullmatch("[a-z]+", name) for name, _ in parameters):
        fix = "Create the Secret again. Put the token in single quotes, because a shell cuts it at the first '&'"
        raise BadInput(f"{named(key)} does not contain a complete SAS token, with the parameter sig", fix)
    return parameters

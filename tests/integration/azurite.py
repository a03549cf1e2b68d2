"""Azurite, Microsoft's emulator of Azure Blob Storage, with one account and one container."""

import base64
import hmac
import os
import ssl
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import urlencode

import httpx
from obstore.store import AzureStore

from ccf_operator.contract.backup_order import AUTHORITIES, Location, Provider
from ccf_operator.runtime.tls import without_strict_profile
from integration.bucket import authority_and_certificate
from support.programs.npm_programs import installed

ACCOUNT, CONTAINER = "bankaccount", "backups"
KEY = base64.b64encode(bytes(range(192, 256))).decode()
WRONG_KEY = base64.b64encode(bytes(range(64))).decode()

_VERSION, _EXPIRY = "2020-12-06", "2999-01-01T00:00:00Z"


@dataclass(frozen=True)
class Azurite:
    """A running server. `authority` is the CA of its certificate, or None if it does not use TLS."""

    endpoint: str
    authority: str | None

    @property
    def location(self) -> Location:
        return Location("", CONTAINER, self.endpoint, provider=Provider.AZURE, storage_account=ACCOUNT)

    @property
    def trusted(self) -> dict[str, str]:
        """The file with the CA that a backup pod mounts."""
        return {AUTHORITIES: self.authority} if self.authority is not None else {}

    def client(self) -> AzureStore:
        """Return a client for the whole container."""
        options = {"root_certificate": self.authority} if self.authority is not None else {"allow_http": True}
        return AzureStore(
            CONTAINER,
            account_name=ACCOUNT,
            account_key=KEY,
            credential_type="access_key",
            endpoint=self.endpoint,
            client_options=options,
        )

    def put(self, path: str, query: str, headers: dict[str, str] | None = None) -> None:
        """Send a PUT request that the storage library cannot send."""
        trusted = without_strict_profile(ssl.create_default_context(cadata=self.authority))
        url = f"{self.endpoint}/{path}?{query}&{_account_sas()}"
        httpx.put(url, headers=headers, verify=trusted, trust_env=False, timeout=60).raise_for_status()


@contextmanager
def serving_azurite(directory: Path, host: str = "127.0.0.1", tls: bool = False) -> Iterator[Azurite]:
    """Run the server. With `tls`, it also accepts bearer tokens, of which it checks the claims but no signature."""
    authority, tls_options = authority_and_certificate(directory, host) if tls else (None, [])
    command = ["node", str(installed("azurite") / "dist/src/blob/main.js"), "--disableTelemetry", "--silent"]
    command += ["--inMemoryPersistence", "--blobHost", host, "--blobPort", "0"]
    command += [*tls_options, "--oauth", "basic"] if tls else []
    environment = {"PATH": os.environ["PATH"], "AZURITE_ACCOUNTS": f"{ACCOUNT}:{KEY}"}
    with subprocess.Popen(command, cwd=directory, env=environment, stdout=subprocess.PIPE, text=True) as server:
        try:
            url = next((line.split()[-1] for line in server.stdout or () if "successfully listens on" in line), None)
            assert url is not None, "Azurite exited before it listened"
            azurite = Azurite(f"{url}/{ACCOUNT}", authority)
            azurite.put(CONTAINER, "restype=container")
            yield azurite
        finally:
            server.kill()


def container_sas(permissions: str = "rwdl", key: str = KEY) -> str:
    """Return a service SAS for the container."""
    signed = [permissions, "", _EXPIRY, f"/blob/{ACCOUNT}/{CONTAINER}", "", "", "", _VERSION, "c", *[""] * 7]
    return urlencode({"sp": permissions, "se": _EXPIRY, "sv": _VERSION, "sr": "c", "sig": _signature(signed, key)})


def _account_sas() -> str:
    signed = [ACCOUNT, "rwdlc", "b", "sco", "", _EXPIRY, "", "", _VERSION, "", ""]
    parameters = {"sp": "rwdlc", "ss": "b", "srt": "sco", "se": _EXPIRY, "sv": _VERSION}
    return urlencode({**parameters, "sig": _signature(signed, KEY)})


def _signature(lines: list[str], key: str) -> str:
    return base64.b64encode(hmac.digest(base64.b64decode(key), "\n".join(lines).encode(), "sha256")).decode()

"""An example client that keeps working when a recovery changes the certificate of a CCF service.

It needs Python 3.15, httpx and cryptography. Copy it and adapt it. It is not a stable interface.

    user = Path("dave_cert.pem"), Path("dave_privk.pem")
    async with FollowingClient("https://bank.default.svc:8080", from_config_map("bank"), user) as client:
        response = await client.request("POST", "/app/journal", json={"key": "hello", "value": "world"})
        response.raise_for_status()
        outcome = await client.wait_for_commit(response)
"""

from __future__ import annotations

import asyncio
import ipaddress
import logging
import os
import random
import ssl
import time
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from enum import StrEnum
from pathlib import Path
from typing import Any, Self

import httpx
from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

SERVICE_ACCOUNT = Path("/var/run/secrets/kubernetes.io/serviceaccount")
FETCH_INTERVAL = 0.25
"""The shortest time between two fetches of the certificate, in seconds."""
POLL_INTERVAL = 0.1
CONNECT_TIMEOUT = 2.0
"""A Service without endpoints can drop packets, and Linux then retries less and less often. A new attempt is faster."""
MAX_REDIRECTS = 3
LONGEST_PAUSE = 1.0
"""The longest pause before the client repeats a request that an overloaded service refused, in seconds."""
OVERLOAD_CODE = "TooManyPendingTransactions"
_FAILURES = (httpx.HTTPError, OSError, KeyError, ValueError)

log = logging.getLogger(__name__)

Source = Callable[[], Awaitable[str]]
"""Fetches the current service certificate."""


class NotSent(httpx.TransportError):
    """The client found no service that it trusts, so it did not send the request."""


class Overloaded(NotSent):
    """The service had too many pending transactions throughout the wait, so the request had no effect."""


class ServiceReplaced(httpx.TransportError):
    """The response came from a service that the client left while it waited."""


class Outcome(StrEnum):
    COMMITTED = "Committed"
    INVALID = "Invalid"
    """The write is not in the ledger. You can send it again."""
    UNKNOWN = "Unknown"
    """The write may have committed, or may still commit. Call `wait_for_commit` again."""


def from_config_map(network: str, namespace: str | None = None) -> Source:
    """Read the certificate from the Kubernetes API with the pod's ServiceAccount. See certificate-reader.yaml."""
    namespace = namespace or (SERVICE_ACCOUNT / "namespace").read_text().strip()
    host, port = os.environ["KUBERNETES_SERVICE_HOST"], int(os.environ["KUBERNETES_SERVICE_PORT"])
    path = f"/api/v1/namespaces/{namespace}/configmaps/{network}-service-identity"
    url = httpx.URL(scheme="https", host=host, port=port, path=path)
    tls = _source_tls(SERVICE_ACCOUNT / "ca.crt")

    async def fetch() -> str:
        token = (SERVICE_ACCOUNT / "token").read_text().strip()  # The kubelet rotates it.
        response = await _download(url, tls, {"Authorization": f"Bearer {token}"})
        return str(response.json()["data"]["service_cert.pem"])

    return fetch


def from_agent(url: str, proxy_ca: Path | None = None) -> Source:
    """Read the certificate from an Observe agent, for example at http://127.0.0.1:8081/service_cert.pem."""
    parsed = httpx.URL(url)
    if parsed.scheme != "https" and not (parsed.scheme == "http" and _is_loopback(parsed.host)):
        raise ValueError(f"Anyone on the path to {url} could replace the certificate. Use HTTPS or a loopback address.")
    tls = _source_tls(proxy_ca)

    async def fetch() -> str:
        return (await _download(parsed, tls, {})).text

    return fetch


@dataclass(frozen=True)
class Service:
    """A service that has proved its key. A recovery changes the key, and a renewal changes only the certificate."""

    certificate: str
    tls: ssl.SSLContext
    key: bytes
    recovery_count: int
    first_seqno: int
    previous_key: bytes | None


@dataclass
class FollowingClient:
    """Sends requests to one network. Concurrent tasks can share it. Times are in seconds."""

    url: str
    source: Source
    user: tuple[Path, Path] | None = None
    """The files with the user's certificate and private key. The client reads them again after a 401 response."""
    timeout: float = 5.0
    """How long a node can stay unresponsive before the request fails."""
    patience: float = 30.0
    """How long a request waits for a certificate that matches the service, and how long for an overloaded service."""
    _service: Service | None = field(default=None, init=False)
    _old_keys: set[bytes] = field(default_factory=set, init=False)
    _fetched: str = field(default="", init=False)
    _must_fetch: bool = field(default=True, init=False)
    _next_fetch: float = field(default=0.0, init=False)
    _drops_packets: bool = field(default=False, init=False)
    _lock: asyncio.Lock = field(default_factory=asyncio.Lock, init=False)
    _idle: list[httpx.AsyncClient] = field(default_factory=list, init=False)
    """Each has one connection, so that closing it interrupts no other request."""

    async def __aenter__(self) -> Self:
        for file in self.user or ():
            file.read_bytes()  # A missing file would otherwise look like an outage.
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close_connections()

    async def request(self, method: str, path: str, **options: Any) -> httpx.Response:
        """Run a request at most once, and return the response with any status. `options` go to httpx.

        Raises httpx.TransportError. After NotSent, Overloaded, httpx.ConnectError or httpx.ConnectTimeout, no node has
        run the request. After any other error, or a status such as 504, a write may have run or may still run later. A
        read cannot rule that out, so repeat the write only if your application ignores duplicates. See
        write-a-client.md.
        """
        pause, deadline = POLL_INTERVAL, time.monotonic() + self.patience
        while _is_overload(response := await self._request_trusted_service(method, path, **options)):
            if time.monotonic() >= deadline:
                raise Overloaded(f"{self.url} refused the request for {self.patience:g} s with 503 {OVERLOAD_CODE}.")
            # The pause is random and grows, so that the clients together reduce their load.
            await asyncio.sleep(random.uniform(pause / 2, pause))
            pause = min(2 * pause, LONGEST_PAUSE)
        return response

    async def _request_trusted_service(self, method: str, path: str, **options: Any) -> httpx.Response:
        if self._drops_packets:
            await self._wait_until_reachable()
        problem: Exception | None = None
        deadline = asyncio.get_running_loop().time() + self.patience
        while asyncio.get_running_loop().time() < deadline:
            try:
                async with asyncio.timeout_at(deadline), self._lock:
                    service = await self._follow()
            except _FAILURES as error:
                problem = error
            else:
                try:
                    return await self._send(service, method, path, **options)
                except httpx.ConnectError as error:
                    if not _is_certificate_error(error):
                        raise
                    problem = error
            self._must_fetch = True
            await asyncio.sleep(POLL_INTERVAL)
        raise NotSent(f"Found no trusted service at {self.url}: {problem!r}") from problem

    async def wait_for_commit(self, write: httpx.Response, within: float = 60.0) -> Outcome:
        """Return what became of a write. `write` is a successful response from `request`."""
        tx_id = write.headers.get("x-ms-ccf-transaction-id")
        if tx_id is None or not write.is_success:
            raise ValueError(f"The response with status {write.status_code} does not belong to a transaction.")
        with suppress(TimeoutError):
            async with asyncio.timeout(within):
                while True:
                    with suppress(httpx.HTTPError):
                        response = await self.request("GET", "/node/tx", params={"transaction_id": tx_id})
                        # Check the status first, because some errors are not JSON.
                        status = response.raise_for_status().json()["status"]
                        if outcome := _outcome(tx_id, status, write.extensions["ccf"], response.extensions["ccf"]):
                            return outcome
                    await asyncio.sleep(POLL_INTERVAL)
        return Outcome.UNKNOWN

    async def close_connections(self) -> None:
        """Close the idle connections. Those in use close when their request ends."""
        idle, self._idle = self._idle, []
        for connection in idle:
            await connection.aclose()

    async def _wait_until_reachable(self) -> None:
        """Let one request at a time probe the address, because each needs many sockets for that."""
        try:
            async with asyncio.timeout(min(self.timeout, CONNECT_TIMEOUT)), self._lock:
                if self._drops_packets:
                    await _wait_for_address(httpx.URL(self.url))
                    self._drops_packets = False
        except TimeoutError:
            raise httpx.ConnectTimeout(f"{self.url} accepts no connection.") from None

    async def _follow(self) -> Service:
        """Return the service to use. While the source offers an unconfirmed service, the client uses none."""
        if self._must_fetch and time.monotonic() >= self._next_fetch:
            await self._fetch()
        if not self._fetched:
            raise ValueError("The client has no certificate yet.")
        current = self._service
        if current is not None and (self._fetched == current.certificate or _key(self._fetched) in self._old_keys):
            return current
        offered = await self._identify(self._fetched)
        if current is not None and offered.recovery_count < current.recovery_count:
            self._old_keys.add(offered.key)  # The source went backwards.
            return current
        if current is not None and offered.key != current.key:
            self._old_keys.add(current.key)
        self._service = offered
        await self.close_connections()
        return offered

    async def _fetch(self) -> None:
        """Ask the source. If that fails, the client keeps the certificate that it has."""
        try:
            certificate = await self.source()
            _key(certificate)  # Raises ValueError for any other content.
            self._fetched = certificate
        except _FAILURES as error:
            log.warning("Cannot fetch the service certificate: %r", error)
        self._must_fetch, self._next_fetch = False, time.monotonic() + FETCH_INTERVAL

    async def _identify(self, certificate: str) -> Service:
        tls = self._tls(certificate)
        async with self._connect(tls) as connection:
            network = (await connection.get("/node/network")).raise_for_status().json()
            previous_key = None
            if network["recovery_count"] > 0:
                previous = (await connection.get("/node/service/previous_identity")).raise_for_status().json()
                previous_key = _key(previous["previous_service_identity"])
        first_seqno = _seqno(network["current_service_create_txid"])
        return Service(certificate, tls, _key(certificate), network["recovery_count"], first_seqno, previous_key)

    async def _send(self, service: Service, method: str, path: str, **options: Any) -> httpx.Response:
        idle = self._idle
        connection = idle.pop() if idle else self._connect(service.tls)
        keep = False
        try:
            response = await connection.request(method, path, **options)
            # After a server error or a redirect, another node may do better.
            keep = idle is self._idle and not response.is_server_error and _redirect(response) is None
            for _ in range(MAX_REDIRECTS):
                if (location := _redirect(response)) is None:
                    break
                response = await connection.request(method, location, **options)
        except httpx.TimeoutException as error:
            self._drops_packets = isinstance(error, httpx.ConnectTimeout)
            await self.close_connections()  # Other connections can lead to the same hung node.
            raise
        finally:
            if keep:
                idle.append(connection)
            else:
                await connection.aclose()
        if service.key in self._old_keys:
            raise ServiceReplaced(f"The service at {self.url} was recovered during the request.")
        if response.status_code == httpx.codes.UNAUTHORIZED:
            await self._reload_user()
        response.extensions["ccf"] = service
        return response

    async def _reload_user(self) -> None:
        """Use the user's current files for later requests. If they are unusable, the client keeps its key."""
        if self.user is None or self._service is None:
            return
        try:
            self._service = replace(self._service, tls=self._tls(self._service.certificate))
        except OSError as error:
            log.warning("Cannot load the user's certificate and key: %r", error)
        await self.close_connections()

    def _tls(self, certificate: str) -> ssl.SSLContext:
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)  # It checks the host name, and trusts no public CA.
        tls.load_verify_locations(cadata=certificate)
        if self.user is not None:
            tls.load_cert_chain(*self.user)
        return tls

    def _connect(self, tls: ssl.SSLContext) -> httpx.AsyncClient:
        timeout = httpx.Timeout(self.timeout, connect=min(self.timeout, CONNECT_TIMEOUT))
        return httpx.AsyncClient(base_url=self.url, verify=tls, timeout=timeout, trust_env=False)


async def _wait_for_address(url: httpx.URL) -> None:
    """Return as soon as the address accepts a connection. Linux would repeat a dropped attempt only after a second."""
    attempts: list[asyncio.Task[None]] = []
    has_accepted = asyncio.Event()

    async def attempt() -> None:
        with suppress(OSError):
            _, writer = await asyncio.open_connection(url.host, url.port or 443)
            writer.close()
            has_accepted.set()

    try:
        while not has_accepted.is_set():
            attempts.append(asyncio.create_task(attempt()))
            with suppress(TimeoutError):
                await asyncio.wait_for(has_accepted.wait(), POLL_INTERVAL)
    finally:
        for one in attempts:
            one.cancel()


def _outcome(tx_id: str, status: str, writer: Service, reporter: Service) -> Outcome | None:
    """Interpret the status that `reporter` gives for a write to `writer`. Return None if it is too early to tell."""
    if reporter.key != writer.key:
        # A recovered service can give the TxID of a lost write to another transaction.
        if reporter.previous_key != writer.key:
            return Outcome.INVALID if status == "Invalid" else Outcome.UNKNOWN
        if _seqno(tx_id) >= reporter.first_seqno:
            return Outcome.INVALID
    return Outcome(status) if status in ("Committed", "Invalid") else None


def _is_overload(response: httpx.Response) -> bool:
    """Return whether CCF refused a request because of its pending transactions. Other 503s can follow a write."""
    if response.status_code != httpx.codes.SERVICE_UNAVAILABLE:
        return False
    try:
        return bool(response.json()["error"]["code"] == OVERLOAD_CODE)
    except ValueError, KeyError, TypeError:
        return False


def _redirect(response: httpx.Response) -> httpx.URL | None:
    """Return where CCF redirects a request that it did not run. Any other redirect is the application's response."""
    if response.status_code != httpx.codes.TEMPORARY_REDIRECT or response.next_request is None:
        return None
    location = response.next_request.url
    return location if location.scheme == "https" and location.path == response.url.path else None


def _source_tls(ca_file: Path | None) -> ssl.SSLContext:
    tls = ssl.create_default_context(cafile=ca_file)
    tls.verify_flags &= ~ssl.VERIFY_X509_STRICT  # With this default, Python rejects the CA of older EKS clusters.
    return tls


async def _download(url: httpx.URL, tls: ssl.SSLContext, headers: dict[str, str]) -> httpx.Response:
    async with httpx.AsyncClient(verify=tls, timeout=5, trust_env=False) as connection:
        response = await connection.get(url, headers=headers)
    if not response.is_success:
        raise ValueError(f"{url} responded with status {response.status_code}: {response.text[:200]}")
    return response


def _key(certificate: str) -> bytes:
    (parsed,) = x509.load_pem_x509_certificates(certificate.encode())  # A bundle would also trust the old service.
    return parsed.public_key().public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)


def _seqno(tx_id: str) -> int:
    return int(tx_id.partition(".")[2])


def _is_loopback(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"


def _is_certificate_error(error: BaseException | None) -> bool:
    while error is not None and not isinstance(error, ssl.SSLCertVerificationError):
        error = error.__cause__ or error.__context__
    return error is not None

"""Creates objects for tests of the whole operator, and waits for the operator to act on them."""

import asyncio
import datetime
import time
from collections.abc import Awaitable, Callable
from typing import Any

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.x509.oid import NameOID

from ccf_operator.kube.gateway import Gateway

Raw = dict[str, Any]


PATIENCE = 90.0


async def until(what: str, probe: Callable[[], Awaitable[Any]]) -> Any:
    """Poll `probe` until it returns a true value, and return that value. On a timeout, fail with `what`."""
    deadline = time.monotonic() + PATIENCE
    while True:
        found = await probe()
        if found:
            return found
        assert time.monotonic() < deadline, f"not seen in {PATIENCE:g} s: {what}"
        await asyncio.sleep(0.05)


def inputs(namespace: str) -> list[Raw]:
    """The ConfigMaps that the minimal manifest refers to."""
    key = ec.generate_private_key(ec.SECP256R1())
    name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "alice")])
    now = datetime.datetime.now(datetime.UTC)
    certificate = (
        x509.CertificateBuilder()
        .subject_name(name)
        .issuer_name(name)
        .public_key(key.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(now)
        .not_valid_after(now + datetime.timedelta(days=1))
        .sign(key, hashes.SHA256())
    )
    encryption = rsa.generate_private_key(65537, 2048).public_key()
    members = {
        "alice_cert.pem": certificate.public_bytes(serialization.Encoding.PEM).decode(),
        "alice_enc_pubk.pem": encryption.public_bytes(
            serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo
        ).decode(),
    }
    return [
        config_map(namespace, "bank-members", members),
        config_map(namespace, "bank-constitution", {"actions.js": "// actions", "apply.js": "// apply"}),
    ]


def config_map(namespace: str, name: str, data: dict[str, str]) -> Raw:
    return {
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": {"name": name, "namespace": namespace},
        "data": data,
    }


async def provide(gateway: Gateway, namespace: str) -> None:
    for manifest in inputs(namespace):
        await gateway.create(manifest)


async def first_pod(gateway: Gateway, namespace: str) -> Raw:
    async def probe() -> Raw | None:
        pods = await gateway.list_pods(namespace, "bank")
        return pods[0] if pods else None

    found: Raw = await until("a pod", probe)
    return found


async def settled(gateway: Gateway, namespace: str) -> Raw:
    """Return the network after its resource version has stayed the same for 25 polls."""
    seen: list[str] = []

    async def probe() -> Raw | None:
        network = await gateway.get_network(namespace, "bank")
        assert network is not None
        seen.append(network["metadata"]["resourceVersion"])
        return network if len(seen) > 25 and len(set(seen[-25:])) == 1 else None

    found: Raw = await until("a status that stays", probe)
    return found

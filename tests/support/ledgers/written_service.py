"""Writes test ledgers in CCF's format, with trusted nodes, transactions, signatures and recoveries."""

import base64
import json
import os
from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from pathlib import Path

import cbor2
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.asymmetric.utils import decode_dss_signature
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from cryptography.x509.oid import NameOID

from ccf_operator.model.identity import key_fingerprint
from simulator.kv import Store, Writes
from simulator.ledger import LedgerDirectory
from simulator.ledger_crypto import LedgerSecrets, new_key
from simulator.ledger_format import SINGLETON_KEY, EntryFlags
from simulator.merkle import Signer, SignMode

NAME = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "CCF")])
NODES = "public:ccf.gov.nodes.info"
CERTIFICATES = "public:ccf.gov.nodes.endorsed_certificates"
SERVICE = "public:ccf.gov.service.info"
ENDORSEMENTS = "public:ccf.internal.previous_service_identity_endorsement"
ENTRY = 20_000
"""The size in bytes of each transaction that `fill` writes."""
CHUNK = 5_000_000
"""The size in bytes at which CCF closes a chunk by default."""


def certificate(key: ec.EllipticCurvePrivateKey) -> str:
    now = datetime.now(UTC)
    builder = x509.CertificateBuilder().subject_name(NAME).issuer_name(NAME).public_key(key.public_key())
    builder = builder.serial_number(x509.random_serial_number())
    made = builder.not_valid_before(now).not_valid_after(now + timedelta(days=1)).sign(key, hashes.SHA384())
    return made.public_bytes(Encoding.PEM).decode()


def endorsement(key: ec.EllipticCurvePrivateKey, endorsed: ec.EllipticCurvePublicKey) -> bytes:
    """Return the row in which an opening service endorses its predecessor's key. The first endorses its own."""
    spki = endorsed.public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)
    protected = cbor2.dumps({1: -35, 15: {6: 1}, "ccf.v1": {"epoch.start.txid": "2.1"}})
    signed = key.sign(cbor2.dumps(["Signature1", protected, b"", spki]), ec.ECDSA(hashes.SHA384()))
    signature = b"".join(number.to_bytes(48, "big") for number in decode_dss_signature(signed))
    message = cbor2.dumps(cbor2.CBORTag(18, [protected, {}, spki, signature]))
    return json.dumps({"endorsement": base64.b64encode(message).decode()}).encode()


class WrittenService:
    """Writes a service's ledger as one node does. `recover` starts the next service from the existing files."""

    def __init__(
        self,
        directory: Path,
        ancestors: Sequence[Path] = (),
        chunk_size: int = 1 << 30,
        sign_mode: SignMode = SignMode.DUAL,
    ) -> None:
        directory.parent.mkdir(parents=True, exist_ok=True)
        self.ledger = LedgerDirectory(directory, ancestors, chunk_size=chunk_size)
        self.store = Store(LedgerSecrets(), accepts_forgeries=True)
        self.store.secrets.add(1, new_key())
        self.view = 2
        self.recovery_count = 0
        self._sign_mode = sign_mode
        self._new_identities()

    def _new_identities(self) -> None:
        self._service_key = ec.generate_private_key(ec.SECP384R1())
        self.service_certificate = certificate(self._service_key)
        self.service_key = key_fingerprint(self.service_certificate)
        self._node_key = ec.generate_private_key(ec.SECP384R1())
        self._node_certificate = certificate(self._node_key)
        self.node_id = key_fingerprint(self._node_certificate)
        self.signer = Signer(
            self.node_id, self._node_key, self._node_certificate, self._service_key, mode=self._sign_mode
        )

    def create(self) -> None:
        """Write the first transaction of a service, with this node as its only node."""
        self.service_status("Opening", nodes={self.node_id: "Trusted"})

    def recover(self) -> None:
        """Replay the existing ledger, and start a new service after the last signature."""
        for seqno in range(1, self.ledger.last + 1):
            self.store.apply(self.ledger.read(seqno))
        signed = self.store.last_signed
        self.store.rollback(signed.seqno)
        self.ledger.begin_recovery(signed.seqno)
        self.view = signed.view + 2
        self.recovery_count += 1
        old = {key.decode(): "Retired" for key, _ in self.store.begin().items(NODES)}
        self._new_identities()
        self.service_status("Recovering", nodes={**old, self.node_id: "Trusted"}, flags=EntryFlags.FORCE_CHUNK_BEFORE)

    def open(self, before: ec.EllipticCurvePublicKey | None = None) -> None:
        """Open the service, and endorse the previous service's key `before`. Omit it for the first service."""
        endorsed = before or self.signer.service_key.public_key()
        row = {"cert": self.service_certificate, "recovery_count": self.recovery_count, "status": "Open"}
        self.write(
            {
                SERVICE: {SINGLETON_KEY: json.dumps(row).encode()},
                ENDORSEMENTS: {SINGLETON_KEY: endorsement(self.signer.service_key, endorsed)},
            }
        )

    def service_status(
        self, status: str, nodes: dict[str, str] | None = None, flags: EntryFlags = EntryFlags.NONE
    ) -> None:
        row = {"cert": self.service_certificate, "recovery_count": self.recovery_count, "status": status}
        writes: Writes = {SERVICE: {SINGLETON_KEY: json.dumps(row).encode()}}
        if nodes:
            writes[NODES] = {node.encode(): json.dumps({"status": it}).encode() for node, it in nodes.items()}
            writes[CERTIFICATES] = {self.node_id.encode(): self._node_certificate.encode()}
        self.write(writes, flags)

    def set_node_statuses(self, changes: dict[str, str | None]) -> None:
        """Set the status of rows in the nodes table. None deletes a row."""
        rows: dict[bytes, bytes | None] = {
            node.encode(): None if status is None else json.dumps({"status": status}).encode()
            for node, status in changes.items()
        }
        self.write({NODES: rows})

    def write(self, writes: Writes, flags: EntryFlags = EntryFlags.NONE) -> None:
        entry = self.store.prepare(writes, self.view, flags=flags)
        self.store.apply(entry.raw)
        self.ledger.append(entry.raw)

    def write_transactions(self, count: int) -> None:
        """Write `count` private application transactions."""
        for number in range(count):
            self.write({"app.records": {b"key": b"%d" % number}})

    def fill(self, size: int) -> None:
        """Write about `size` bytes of large transactions in committed files."""
        for _ in range(size // CHUNK):
            for _ in range(CHUNK // ENTRY):
                self.write({"app.records": {b"key": os.urandom(ENTRY)}})
            self.sign(end_chunk=True)

    def sign(self, *, end_chunk: bool = False, commit: bool = True) -> None:
        flags = EntryFlags.FORCE_CHUNK_AFTER if end_chunk else EntryFlags.NONE
        entry = self.store.prepare_signature(self.view, self.signer, flags=flags)
        self.store.apply(entry.raw)
        self.ledger.append_signature(entry.raw)
        if commit:
            self.ledger.commit(entry.txid.seqno)

    def close(self) -> None:
        """Close the ledger, as the exit of the process does."""
        self.ledger.close()

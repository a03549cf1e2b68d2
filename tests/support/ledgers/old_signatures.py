"""Ledgers in the format of CCF 1.x: the nodes table holds the certificates, and signatures carry none."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest
from cryptography.hazmat.primitives.asymmetric import ec

from ccf_operator.model.identity import key_fingerprint
from simulator import merkle
from simulator.ledger_format import SINGLETON_KEY
from simulator.merkle import SIGNATURES, Signer, SignMode
from support.ledgers.written_service import CERTIFICATES, NODES, SERVICE, WrittenService, certificate

EOL_LEDGER = Path(__file__).parents[4] / "shared" / "public-data" / "ccf-eol-service" / "ledger"
needs_eol_ledger = pytest.mark.skipif(not EOL_LEDGER.is_dir(), reason=f"{EOL_LEDGER} is absent")


class OldService(WrittenService):
    """A service whose first committed file ends at seqno 2."""

    def __init__(self, directory: Path) -> None:
        super().__init__(directory, sign_mode=SignMode.NODE)
        service = {"cert": self.service_certificate, "status": "Opening"}
        self.write({SERVICE: {SINGLETON_KEY: json.dumps(service).encode()}, **_node_row(self.signer, "Trusted")})
        self.sign_as(self.signer, end_chunk=True)

    def new_signer(self) -> Signer:
        key = ec.generate_private_key(ec.SECP384R1())
        pem = certificate(key)
        return self.signer._replace(node_id=key_fingerprint(pem), node_key=key, node_certificate=pem)

    def sign_as(self, signer: Signer, *, with_certificate: bool = False, end_chunk: bool = False) -> None:
        """Append a signature without checking it."""
        signature_writes = merkle.signature_writes

        def writes(tree: Any, view: int, _signer: Signer, **options: Any) -> Any:
            tables = signature_writes(tree, view, signer, **options)
            row = json.loads(tables[SIGNATURES][SINGLETON_KEY] or b"")
            if not with_certificate:
                del row["cert"]
            return {**tables, SIGNATURES: {SINGLETON_KEY: json.dumps(row).encode()}}

        with patch.object(merkle, "signature_writes", writes), patch.object(merkle, "verify_signature"):
            self.sign(end_chunk=end_chunk)


def _node_row(signer: Signer, status: str, *, with_certificate: bool = True) -> dict[str, Any]:
    row = {"status": status, **({"cert": signer.node_certificate} if with_certificate else {})}
    return {NODES: {signer.node_id.encode(): json.dumps(row).encode()}}


def _endorsed_row(signer: Signer) -> dict[str, Any]:
    return {CERTIFICATES: {signer.node_id.encode(): signer.node_certificate.encode()}}


def _unknown_signer(service: OldService, other: Signer) -> None:
    service.sign_as(other)


def _pending_signer(service: OldService, other: Signer) -> None:
    service.write(_node_row(other, "Pending"))
    service.sign_as(other)


def _pending_signer_with_certificate(service: OldService, other: Signer) -> None:
    service.write(_node_row(other, "Pending"))
    service.sign_as(other, with_certificate=True)


def _removed_signer(service: OldService, other: Signer) -> None:
    service.write(_node_row(other, "Trusted"))
    service.set_node_statuses({other.node_id: None})
    service.sign_as(other)


def _no_certificate(service: OldService, other: Signer) -> None:
    service.write(_node_row(other, "Trusted", with_certificate=False))
    service.sign_as(other)


def _removed_certificate(service: OldService, other: Signer) -> None:
    service.write({**_node_row(other, "Trusted", with_certificate=False), **_endorsed_row(other)})
    service.write({CERTIFICATES: {other.node_id.encode(): None}})
    service.sign_as(other)


def _two_certificates(service: OldService, other: Signer) -> None:
    service.write({**_node_row(other, "Trusted"), **_endorsed_row(other)})


def _wrong_key(service: OldService, other: Signer) -> None:
    service.sign_as(other._replace(node_id=service.node_id))


def _wrong_embedded_certificate(service: OldService, other: Signer) -> None:
    service.sign_as(service.signer._replace(node_certificate=other.node_certificate), with_certificate=True)


def _wrong_recorded_certificate(service: OldService, other: Signer) -> None:
    service.write(_node_row(service.signer._replace(node_id=other.node_id), "Trusted"))
    service.sign_as(other, with_certificate=True)


FORGERIES: dict[str, Callable[[OldService, Signer], None]] = {
    forge.__name__.lstrip("_"): forge
    for forge in (
        _unknown_signer,
        _pending_signer,
        _pending_signer_with_certificate,
        _removed_signer,
        _no_certificate,
        _removed_certificate,
        _two_certificates,
        _wrong_key,
        _wrong_embedded_certificate,
        _wrong_recorded_certificate,
    )
}


def write_old_ledger(directory: Path, forgery: str | None = None) -> None:
    """Write three committed files. A forgery begins the second, and valid signatures follow it in the same file.

    Without a forgery, the ledger ends at 2.8. It includes an upgrade: a newer node with an endorsed certificate signs,
    and so does the old node after it has retired.
    """
    service = OldService(directory)
    if forgery is not None:
        FORGERIES[forgery](service, service.new_signer())
    newer = service.new_signer()
    service.write({**_node_row(newer, "Trusted", with_certificate=False), **_endorsed_row(newer)})
    service.write(_node_row(service.signer, "Retired"))
    service.sign_as(service.signer, end_chunk=True)
    service.sign_as(service.signer)
    service.sign_as(newer)
    service.sign_as(newer, with_certificate=True, end_chunk=True)
    service.close()

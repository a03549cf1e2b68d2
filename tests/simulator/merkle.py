"""CCF's Merkle tree over the ledger, and the signature transactions that sign its root."""

import base64
import json
from enum import Enum
from functools import lru_cache
from hashlib import sha256
from typing import NamedTuple

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.asymmetric.utils import Prehashed
from cryptography.x509 import load_pem_x509_certificate

from simulator import root_signature
from simulator.ledger_format import SINGLETON_KEY

SIGNATURES = "public:ccf.internal.signatures"
COSE_SIGNATURES = "public:ccf.internal.cose_signatures"
TREE = "public:ccf.internal.tree"
SIGNATURE_TABLES = frozenset((SIGNATURES, COSE_SIGNATURES, TREE))
"""A signature transaction writes nothing else."""

_FIRST_LEAF = bytes(32)
_ROOT_IS_THE_DIGEST = ec.ECDSA(Prehashed(hashes.SHA256()))


class BadSignature(Exception):
    """The signed root does not match the earlier entries, or the signature does not verify."""


class ProofStep(NamedTuple):
    """One sibling on the way from a leaf to the root."""

    on_left: bool
    digest: bytes


class MerkleTree:
    """A Merkle tree whose leaves are numbered by seqno. Leaf 0 is CCF's all-zero first leaf, and is always present.

    Appending takes amortised constant time. Computing a root or a proof takes logarithmic time.
    """

    def __init__(self) -> None:
        # _levels[k][i] is the hash over the leaves i * 2^k .. (i + 1) * 2^k - 1. Only complete subtrees are stored.
        self._levels: list[list[bytes]] = [[_FIRST_LEAF]]

    def append(self, leaf: bytes) -> None:
        level = 0
        node = leaf
        while True:
            if level == len(self._levels):
                self._levels.append([])
            nodes = self._levels[level]
            nodes.append(node)
            if len(nodes) % 2:
                return
            node = _parent(nodes[-2], nodes[-1])
            level += 1

    @property
    def size(self) -> int:
        """The number of leaves, including leaf 0. This is also the seqno of the next leaf."""
        return len(self._levels[0])

    def leaf(self, seqno: int) -> bytes:
        """Raise IndexError if the tree has no leaf at `seqno`."""
        return self._levels[0][seqno]

    def root(self, size: int | None = None) -> bytes:
        """Root over the first `size` leaves (all by default)."""
        return self._root_of(0, self.size if size is None else size)

    def retract(self, seqno: int) -> None:
        """Drop every leaf after `seqno`."""
        for level, nodes in enumerate(self._levels):
            del nodes[(seqno + 1) >> level :]

    def proof(self, seqno: int, size: int) -> tuple[ProofStep, ...]:
        """Path from leaf `seqno` to the root over the first `size` leaves."""
        steps = []
        level = 0
        node = seqno
        while (1 << level) < size:
            sibling = node ^ 1
            if sibling << level < size:
                width = min(1 << level, size - (sibling << level))
                steps.append(ProofStep(sibling < node, self._root_of(sibling << level, width)))
            node >>= 1
            level += 1
        return tuple(steps)

    def serialise(self, first: int) -> bytes:
        """Serialise the leaves from `first` onward and the hashes of earlier ones, as in public:ccf.internal.tree."""
        leaves = self._levels[0][first:]
        counts = len(leaves).to_bytes(8, "big") + first.to_bytes(8, "big")
        return counts + b"".join(leaves) + b"".join(reversed(self._complete_subtrees(0, first)))

    def _root_of(self, start: int, width: int) -> bytes:
        subtrees = self._complete_subtrees(start, width)
        root = subtrees.pop()
        while subtrees:
            root = _parent(subtrees.pop(), root)
        return root

    def _complete_subtrees(self, start: int, width: int) -> list[bytes]:
        """Return the roots of the largest complete subtrees that cover `width` leaves from `start`.

        `start` must be a multiple of a power of two that is at least `width`.
        """
        nodes = []
        for level in range(width.bit_length() - 1, -1, -1):
            if width & (1 << level):
                nodes.append(self._levels[level][start >> level])
                start += 1 << level
        return nodes


class SignMode(Enum):
    """Which keys sign a signature transaction. Before 6.0, only nodes sign. From 7.0.0, the application chooses."""

    NODE = "node"
    DUAL = "dual"
    COSE_ONLY = "cose only"


class Signer(NamedTuple):
    """The node's ID, key and current certificate, and the service key that creates the COSE signature."""

    node_id: str
    node_key: ec.EllipticCurvePrivateKey
    node_certificate: str  # PEM
    service_key: ec.EllipticCurvePrivateKey
    issuer: str = ""
    subject: str = ""
    mode: SignMode = SignMode.DUAL


def signature_writes(
    tree: MerkleTree, view: int, signer: Signer, *, previous_signature: int
) -> dict[str, dict[bytes, bytes | None]]:
    """Return the writes of the signature transaction at `tree.size`.

    `previous_signature` is the seqno of the last signature, or 0.
    """
    root = tree.root()
    seqno = tree.size
    row = {
        "cert": signer.node_certificate,
        "commit_seqno": 0,
        "commit_view": 0,
        "hashed_nonce": "0" * 64,
        "node": signer.node_id,
        "root": root.hex(),
        "seqno": seqno,
        "sig": base64.b64encode(signer.node_key.sign(root, _ROOT_IS_THE_DIGEST)).decode(),
        "view": view,
    }
    cose = root_signature.sign(signer.service_key, root, f"{view}.{seqno}", signer.issuer, signer.subject)
    writes: dict[str, dict[bytes, bytes | None]] = {
        COSE_SIGNATURES: {SINGLETON_KEY: json.dumps(base64.b64encode(cose).decode()).encode()},
        SIGNATURES: {SINGLETON_KEY: json.dumps(row, separators=(",", ":")).encode()},
        TREE: {SINGLETON_KEY: tree.serialise(previous_signature)},
    }
    unwritten = {SignMode.NODE: COSE_SIGNATURES, SignMode.COSE_ONLY: SIGNATURES}.get(signer.mode)
    return {table: rows for table, rows in writes.items() if table != unwritten}


def verify_cose_signature(tree: MerkleTree, value: bytes, txid: str, service_certificate: str) -> None:
    """Like `verify_signature`, for the public:ccf.internal.cose_signatures row of `txid`. Raises BadSignature."""
    try:
        signed = root_signature.read(base64.b64decode(json.loads(value)))
        key = _public_key(service_certificate)
    except (ValueError, KeyError, TypeError) as error:
        raise BadSignature(f"unreadable signature: {error}") from error
    if signed.txid != txid:
        raise BadSignature(f"the signature at {txid} is one of {signed.txid}")
    if not signed.verifies(tree.root(), key):
        raise BadSignature(f"signature at {tree.size} does not verify")


def verify_signature(tree: MerkleTree, value: bytes) -> None:
    """Check a row of public:ccf.internal.signatures against the tree of the entries before it; raises BadSignature."""
    try:
        row = json.loads(value)
        root = bytes.fromhex(row["root"])
        signature = base64.b64decode(row["sig"])
        key = _public_key(row["cert"])
    except (ValueError, KeyError, TypeError) as error:
        raise BadSignature(f"unreadable signature: {error}") from error
    if root != tree.root():
        raise BadSignature(f"signed root {root.hex()} is not {tree.root().hex()}, the root before {tree.size}")
    try:
        key.verify(signature, root, _ROOT_IS_THE_DIGEST)
    except InvalidSignature as error:
        raise BadSignature(f"signature at {tree.size} does not verify") from error


@lru_cache(maxsize=64)
def _public_key(certificate: str) -> ec.EllipticCurvePublicKey:
    key = load_pem_x509_certificate(certificate.encode()).public_key()
    if not isinstance(key, ec.EllipticCurvePublicKey):
        raise ValueError("not an elliptic-curve key")
    return key


def _parent(left: bytes, right: bytes) -> bytes:
    return sha256(left + right).digest()

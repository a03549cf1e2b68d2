"""Computes the root of CCF's Merkle tree over a ledger, using memory that is logarithmic in the ledger's length.

Leaf 0 is 32 zero bytes, followed by one leaf for each entry. On every level, an unpaired last node moves up unchanged.
The tree is therefore a row of perfect trees of decreasing size, and the root is folded from the right.
"""

from __future__ import annotations

import hashlib
from collections.abc import Iterable, Sequence


class MerkleRoot:
    """The Merkle tree of the entries added so far. Pass the `peaks` of an earlier tree to resume it."""

    def __init__(self, peaks: Iterable[tuple[int, bytes]] = ((0, bytes(32)),)) -> None:
        self._peaks = list(peaks)

    @property
    def peaks(self) -> tuple[tuple[int, bytes], ...]:
        """The height and root of each perfect tree, highest first. This is enough to resume the tree."""
        return tuple(self._peaks)

    def extend(self, leaves: Sequence[bytes]) -> None:
        """Add the digests of the next entries."""
        height, nodes = 0, list(leaves)
        odd: list[tuple[int, bytes]] = []
        while nodes:
            if self._peaks and self._peaks[-1][0] == height:
                nodes.insert(0, self._peaks.pop()[1])
            if len(nodes) % 2:
                odd.append((height, nodes.pop()))
            nodes = _parents(nodes)
            height += 1
        self._peaks += reversed(odd)

    def root(self) -> bytes:
        """Return the root over all entries added so far."""
        root = self._peaks[-1][1]
        for _, peak in reversed(self._peaks[:-1]):
            root = hashlib.sha256(peak + root).digest()
        return root


def _parents(nodes: Sequence[bytes]) -> list[bytes]:
    # Copying an initialized hash object is cheaper than creating one, for which OpenSSL sets up the algorithm again.
    begin, pairs = hashlib.sha256().copy, iter(nodes)
    parents: list[bytes] = []
    for left, right in zip(pairs, pairs, strict=True):
        digest = begin()
        digest.update(left + right)
        parents.append(digest.digest())
    return parents

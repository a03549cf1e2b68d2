"""The root of CCF's Merkle tree over a ledger, in memory that grows with the logarithm of its length.

Leaf 0 is 32 zero bytes, then one leaf per entry. On every level a last, odd node moves up unchanged, so the tree is a
row of perfect trees of falling sizes, and the root is folded from the right.
"""

from __future__ import annotations

import hashlib
from collections.abc import Iterable, Sequence


class MerkleRoot:
    """The tree of the entries appended so far; `peaks` are those of a tree that is gone on with."""

    def __init__(self, peaks: Iterable[tuple[int, bytes]] = ((0, bytes(32)),)) -> None:
        self._peaks = list(peaks)

    @property
    def peaks(self) -> tuple[tuple[int, bytes], ...]:
        """Height and root of each perfect tree, the highest first: all that is needed to go on."""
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
        """The root over everything appended."""
        root = self._peaks[-1][1]
        for _, peak in reversed(self._peaks[:-1]):
            root = hashlib.sha256(peak + root).digest()
        return root


def _parents(nodes: Sequence[bytes]) -> list[bytes]:
    # A copy of a digest that has begun costs less than a new one, for which OpenSSL sets the algorithm up again.
    begin, pairs = hashlib.sha256().copy, iter(nodes)
    parents: list[bytes] = []
    for left, right in zip(pairs, pairs, strict=True):
        digest = begin()
        digest.update(left + right)
        parents.append(digest.digest())
    return parents

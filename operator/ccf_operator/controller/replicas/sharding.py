"""Which networks one operator looks after, of several among which they are split.

What decides is a network's namespace and name, not its UID: its backups, their schedules and pods that it has left
behind know its name alone, and a network that is applied again, or restored, keeps its operator.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from hashlib import sha256

_WRITTEN = re.compile(r"(\d{1,4})/(\d{1,4})")


@dataclass(frozen=True)
class Shard:
    """One share of all networks, `index` of `count`, from 0. Written as `0/2`."""

    index: int = 0
    count: int = 1

    @classmethod
    def parse(cls, text: str) -> Shard:
        """The shard that is written so. Raises ValueError."""
        found = _WRITTEN.fullmatch(text.strip())
        if found is None or int(found[1]) >= int(found[2]):
            raise ValueError("should be INDEX/COUNT, with an index from 0 up to one less than the count")
        return cls(int(found[1]), int(found[2]))

    def __str__(self) -> str:
        return f"{self.index}/{self.count}"

    def has(self, namespace: str, network: str) -> bool:
        """Whether the network of this name is in it: each is in exactly one of `count`.

        One shard more takes its networks from all others, and moves none between those (rendezvous hashing).
        """

        def weight(index: int) -> bytes:
            return sha256(f"{index}/{namespace}/{network}".encode()).digest()

        return self.index == max(range(self.count), key=weight)


ALL = Shard()
"""All networks."""

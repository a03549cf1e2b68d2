"""Assigns each network to one of several operator shards.

The assignment uses the network's namespace and name, and not its UID. Backups, schedules and orphaned pods refer to a
network only by name. A network that is recreated or restored also stays in the same shard.
"""

import re
from dataclasses import dataclass
from hashlib import sha256

_SHARD_PATTERN = re.compile(r"(\d{1,4})/(\d{1,4})")


@dataclass(frozen=True)
class Shard:
    """Shard `index` of `count`, starting at 0. Its text form is `0/2`."""

    index: int = 0
    count: int = 1

    @classmethod
    def parse(cls, text: str) -> Shard:
        """Parse `INDEX/COUNT`. Raises ValueError."""
        found = _SHARD_PATTERN.fullmatch(text.strip())
        if found is None or int(found[1]) >= int(found[2]):
            raise ValueError("must be INDEX/COUNT, where INDEX is at least 0 and less than COUNT")
        return cls(int(found[1]), int(found[2]))

    def __str__(self) -> str:
        return f"{self.index}/{self.count}"

    def has(self, namespace: str, network: str) -> bool:
        """Return whether a network belongs to this shard. Each network belongs to exactly one.

        With rendezvous hashing, a new shard takes networks from all existing shards, and no network moves between the
        existing ones.
        """

        def weight(index: int) -> bytes:
            return sha256(f"{index}/{namespace}/{network}".encode()).digest()

        return self.index == max(range(self.count), key=weight)


ALL = Shard()
"""All networks."""

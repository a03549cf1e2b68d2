"""Finds the references to Secrets that the chart value `allowedSecrets` does not allow."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from fnmatch import fnmatchcase


@dataclass(frozen=True)
class AllowedSecrets:
    """The Secrets that pods may use, as NAMESPACE/NAME patterns in which `*` matches any text."""

    patterns: tuple[str, ...] = ("*/*",)

    @classmethod
    def parse(cls, text: str) -> AllowedSecrets:
        """Parse comma-separated patterns, or `none`. Raises ValueError."""
        patterns = () if text.strip() == "none" else tuple(pattern.strip() for pattern in text.split(","))
        for pattern in patterns:
            if not re.fullmatch(r"[-a-z0-9*]+/[-.a-z0-9*]+", pattern):
                raise ValueError(f"{pattern!r} does not have the form NAMESPACE/NAME")
        return cls(patterns)

    def refused(self, namespace: str, parts: object) -> list[str]:
        """Return the refused Secrets as NAMESPACE/NAME. `parts` is the JSON of containers, volumes or locations."""
        used = {f"{namespace}/{name}" for name in _secret_names(parts)}
        return sorted(name for name in used if not any(fnmatchcase(name, pattern) for pattern in self.patterns))


ALL_SECRETS = AllowedSecrets()


def describe_refused(secrets: Iterable[str]) -> str:
    """Return the message for a result of `AllowedSecrets.refused`."""
    return f"The operator's chart value allowedSecrets does not allow these Secrets in pods: {', '.join(secrets)}."


def _secret_names(part: object) -> Iterator[str]:
    """Follow Kubernetes' naming convention, so that a new kind of volume or variable needs no change here."""
    if isinstance(part, list):
        for item in part:
            yield from _secret_names(item)
    elif isinstance(part, dict):
        for key, value in part.items():
            if key == "secretName":
                yield value
            elif "secret" in key.lower() and isinstance(value, dict) and "name" in value:
                yield value["name"]
            else:
                yield from _secret_names(value)

"""Computes the environment of a container from its manifest, as far as the manifest shows it."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

UNREAD = "\0"
"""Stands for text that the manifest does not show, such as a Secret's value. No real variable can contain it."""

_REFERENCE = re.compile(r"\$\$|\$\(([^)]*)\)")


@dataclass(frozen=True)
class Environment:
    """The variables in a container's `env`, and whether `envFrom` can add others. Those of the image are missing."""

    values: Mapping[str, str] = field(repr=False)
    has_unlisted: bool = False

    def value(self, name: str) -> str:
        """Return the value of a variable, which is empty if the variable is not set."""
        return self.values.get(name, UNREAD if self.has_unlisted else "")

    def expand(self, text: str) -> str:
        """Replace `$(NAME)` and `$$` as the kubelet does. A reference to a variable that is not set stays."""

        def replacement(found: re.Match[str]) -> str:
            if found[0] == "$$":
                return "$"
            return self.values.get(found[1], UNREAD if self.has_unlisted else found[0])

        return _REFERENCE.sub(replacement, text)


def environment_of(container: Mapping[str, Any]) -> Environment:
    """Return a container's environment. A value can refer only to earlier variables, and the last duplicate wins."""
    values: dict[str, str] = {}
    environment = Environment(values, has_unlisted=bool(container.get("envFrom")))
    for variable in container.get("env") or ():
        is_unread = bool(variable.get("valueFrom"))
        values[variable["name"]] = UNREAD if is_unread else environment.expand(variable.get("value") or "")
    return environment

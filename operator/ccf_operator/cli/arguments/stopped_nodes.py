"""Reads the values of --stopped-node, which users paste from the status or from kubectl."""

from __future__ import annotations

import re
from collections.abc import Iterable

from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.model.command_lines import STOPPED_NODE_FLAG

_POD_PREFIX = re.compile(r"^pods?/")
_SEPARATOR = re.compile(r"\s*,\s*|\s+")


def parse_stopped_nodes(values: Iterable[str]) -> list[str]:
    """Return the node names in these values. Raises Failure (USAGE) if a name is empty.

    An empty name is never skipped. It usually comes from an unset variable, and an abort without names has another
    meaning.
    """
    nodes = []
    for value in values:
        names = [_POD_PREFIX.sub("", part) for part in _SEPARATOR.split(value.strip())]
        if "" in names:
            raise Failure(
                Exit.USAGE,
                f"{STOPPED_NODE_FLAG} {value!r} has an empty name, so no decision was submitted.",
                "Specify the name of each CCF node that you have stopped.",
            )
        nodes += names
    return nodes

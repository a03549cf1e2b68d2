"""Makes outside text safe for a status, an event or a terminal, and formats JSON files."""

from __future__ import annotations

import json


def printable_line(text: str, longest: int) -> str:
    """Return the text as one line of at most `longest` characters, with unprintable characters replaced."""
    line = " ".join(text.split())
    if len(line) > longest:
        line = f"{line[: longest - 1]}…"
    return line if line.isprintable() else "".join(char if char.isprintable() else "?" for char in line)


def to_json(value: object) -> str:
    """Serialize a value as a JSON file for a node's ConfigMap."""
    return json.dumps(value, indent=2) + "\n"

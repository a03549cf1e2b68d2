"""Makes text from outside the operator safe for a status, an event or a terminal."""

from __future__ import annotations


def printable_line(text: str, longest: int) -> str:
    """Return the text as one line of at most `longest` characters, with unprintable characters replaced."""
    line = " ".join(text.split())
    if len(line) > longest:
        line = f"{line[: longest - 1]}…"
    return line if line.isprintable() else "".join(char if char.isprintable() else "?" for char in line)

"""Lays out the text that the operator writes to the status, so that you can copy the commands in it.

The operator puts each command on its own line or at the end of the text. Previous operator releases also put commands
in the middle of a line, after a colon or in parentheses.
"""

from __future__ import annotations

import re

from rich.console import RenderableType
from rich.text import Text

from ccf_operator.cli.display.cluster_flags import with_flags
from ccf_operator.cli.display.formatting import shorten
from ccf_operator.cli.display.output import Commands, marked

_PROGRAM = r"(?:kubectl|echo|helm|openssl|curl) "
_INLINE_COMMAND = re.compile(rf"""(?:^|(?<=: )|(?<=\())({_PROGRAM}(?:'[^']*'|"[^"]*"|[^'"();,.\n]|[.,](?=\S))+)""")
"""A command in the middle of a line ends at the first punctuation mark that is not quoted or part of an argument."""


def paragraphs(text: str) -> list[Text | Commands]:
    """Split text into prose, which is wrapped and has its long IDs shortened, and commands, which stay unchanged."""
    parts: list[Text | Commands] = []
    for number, line in enumerate(map(str.strip, text.splitlines())):
        if number and re.match(_PROGRAM, line):
            parts.append(Commands(((line, ""),)))
            continue
        for position, piece in enumerate(_INLINE_COMMAND.split(line)):
            if position % 2:
                parts.append(Commands(((piece.strip(), ""),)))
            elif prose := re.sub(r" ?\($", ":", piece.lstrip(" ).,;") if position else piece):
                parts.append(Text(shorten(prose)))
    return parts


def with_flags_in_text(text: str) -> str:
    """Add the selected cluster flags to the commands in a message. Its first word is prose, even if it is "kubectl"."""
    commands = rf"(?<=\n) *{_PROGRAM}.*|(?!\A){_INLINE_COMMAND.pattern}"
    return re.sub(commands, lambda found: with_flags(found[0]), text)


def labelled_paragraphs(label: str, text: str, style: str) -> list[RenderableType]:
    """Return the `paragraphs` of the text with a label before the first one. Empty text gives an empty list."""
    parts = paragraphs(text)
    if not parts:
        return []
    if isinstance(parts[0], Text):
        return [marked(label, parts[0], style), *parts[1:]]
    return [Text(label, style=style), *parts]

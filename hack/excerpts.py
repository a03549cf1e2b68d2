"""Prints the plugin's screens as text, and cuts excerpts from them for the examples in `hack/output_examples/`."""

import re

from rich.console import RenderableType

from ccf_operator.cli.display.terminal import plain
from ccf_operator.cli.views.screen import screen
from support.cli.phases import ObservedNetwork  # type: ignore[import-not-found]

COLUMNS = 100
OMISSION = "..."
SUMMARY = "bank"
"""The title of the section with the phase, the reason and the message. It starts with the name of the network."""

_SECTION_START = re.compile(r"\n\n+(?=\S)")


def printed(renderable: RenderableType) -> str:
    """Return the text that the plugin prints, without colours and trailing spaces."""
    console = plain(COLUMNS)
    with console.capture() as capture:
        console.print(renderable, crop=False)
    return "\n".join(line.rstrip() for line in capture.get().splitlines()).strip("\n")


def status_screen(observed: ObservedNetwork, *, verbose: bool = False) -> str:
    """Return the output of `kubectl ccf status`."""
    return printed(screen(observed.network, observed.node_answers, observed.now, verbose=verbose))


def sections(text: str, *titles: str) -> str:
    """Return the sections that start with one of the titles, in the order of the text. `...` marks each gap.

    A section starts at a line that is not indented and follows an empty line.
    """
    every = _SECTION_START.split(text)
    for title in titles:
        if not any(section.startswith(title) for section in every):
            raise LookupError(f"No section starts with {title!r} in:\n{text}")
    chosen = [number for number, section in enumerate(every) if section.startswith(titles)]
    parts: list[str] = []
    for number in chosen:
        if parts and number - 1 not in chosen:
            parts.append(OMISSION)
        parts.append(every[number])
    return "\n\n".join(parts)


def lines_with(text: str, *words: str) -> str:
    """Return the lines that contain one of the words. Use words that are part of the API, such as a reason."""
    for word in words:
        if word not in text:
            raise LookupError(f"No line contains {word!r} in:\n{text}")
    return "\n".join(line for line in text.splitlines() if any(word in line for word in words))

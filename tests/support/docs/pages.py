"""Reads the commands from the pages in docs/, so that tests run the documented commands instead of copies.

Comments in a page's source say which test runs each block. `<!-- run by tests/integration/test_x.py -->` applies to
every command block until the next such comment. `<!-- not run: why -->` applies only to the next command block.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
COMMANDS = ("", "sh")
"""Languages of the fences that hold commands. Output is shown as `text`."""

_MARK = re.compile(r"<!-- (run by|not run:) (.+?) -->")


@dataclass(frozen=True)
class Block:
    """A fenced block of a page."""

    page: str
    line: int
    """The line number of the opening fence, starting at 1."""
    section: str
    """The heading that the block is under."""
    language: str
    text: str
    runner: str | None = None
    """The test that runs it, as a path from the root of the repository."""
    why_not: str | None = None
    """The reason that no test runs the block."""

    def __str__(self) -> str:
        return f"{self.page}:{self.line}"


def blocks(page: str) -> tuple[Block, ...]:
    """Return a page's fenced blocks in order. `page` is a path under docs/, such as `operate/gitops.md`."""
    return tuple(_blocks(page, (ROOT / "docs" / page).read_text()))


def commands(page: str) -> tuple[Block, ...]:
    """Return a page's blocks that hold commands."""
    return tuple(block for block in blocks(page) if block.language in COMMANDS)


def _blocks(page: str, source: str) -> Iterator[Block]:
    section, runner, why_not = "", None, None
    lines = iter(enumerate(source.splitlines(keepends=True), 1))
    for number, line in lines:
        if line.startswith("#"):
            section = line.lstrip("#").strip()
        elif mark := _MARK.match(line.lstrip()):
            if mark[1] == "run by":
                runner = mark[2]
            else:
                why_not = mark[2]
        elif fence := re.match(r"( *)```(\w*)\n", line):
            indent = len(fence[1])
            text = "".join(inner[indent:] if inner.strip() else "\n" for inner in _until_closed(lines))
            yield Block(page, number, section, fence[2], text, None if why_not else runner, why_not)
            if fence[2] in COMMANDS:
                why_not = None


def _until_closed(lines: Iterator[tuple[int, str]]) -> Iterator[str]:
    for _, line in lines:
        if line.strip() == "```":
            return
        yield line


@dataclass
class Reading:
    """Tracks a test's progress through a page, so that it runs all its blocks in order."""

    page: str
    runner: str
    """The test's own `__file__`."""
    left: list[Block] = field(init=False)

    def __post_init__(self) -> None:
        runner = str(Path(self.runner).resolve().relative_to(ROOT))
        self.left = [block for block in commands(self.page) if block.runner == runner]
        assert self.left, f"{self.page} says of no block that it is run by {runner}"

    def section(self, heading: str) -> Iterator[Block]:
        """Yield the blocks under `heading`, which must be the next section with blocks. Each then counts as run."""
        assert self.left, f"{self.page} shows no more commands"
        assert self.left[0].section == heading, f"{self.left[0]} comes first, under {self.left[0].section!r}"
        while self.left and self.left[0].section == heading:
            yield self.left.pop(0)

    def finish(self) -> None:
        """Fails if a block was not run."""
        assert self.left == [], f"not run: {', '.join(map(str, self.left))}"

"""A screen that captures its output for tests."""

import io

from rich.console import Console

from e2e.demo.screen import Screen

Page = io.StringIO


def plain(page: Page) -> Screen:
    """Return a screen without a terminal."""
    return Screen(Console(file=page, width=80, force_terminal=False, highlight=False))

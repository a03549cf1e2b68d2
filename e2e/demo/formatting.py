"""These functions format text for the terminal."""

import re
import textwrap

_LONG_HEX = re.compile(r"\b[0-9a-f]{32,}\b")


def shorten(text: str) -> str:
    """Return the text as one line, with node IDs, fingerprints and digests shortened to eight characters."""
    return _LONG_HEX.sub(lambda found: f"{found.group()[:8]}…", " ".join(text.split()))


def fold(text: str, width: int) -> list[str]:
    """Wrap the text at `width` characters. A longer word, such as an address, is not split."""
    return textwrap.wrap(text, max(width, 1), break_long_words=False, break_on_hyphens=False) or [""]


def seconds(duration: float) -> str:
    """Format a duration as `4.2 s` or `2 min 05 s`."""
    if duration < 60:
        return f"{duration:.1f} s"
    minutes, left = divmod(round(duration), 60)
    return f"{minutes} min {left:02d} s"

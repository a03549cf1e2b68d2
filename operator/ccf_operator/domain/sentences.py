"""Joins pieces of text into one message for the status or an event."""

from __future__ import annotations


def join_sentences(*parts: str | None) -> str:
    """Join the non-empty parts with spaces, and add a period to each part that lacks one.

    A part may lack its period if it ends with text from another program, or if a previous operator release stored it.
    """
    texts = (part.strip() for part in parts if part is not None)
    return " ".join(text if text.endswith((".", "!", "?")) else f"{text}." for text in texts if text)

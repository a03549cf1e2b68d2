"""Formats counts with a singular or plural noun for messages."""

from __future__ import annotations


def counted(number: int, noun: str) -> str:
    """Return text such as `1 node` or `3 nodes`. The noun must form its plural with an s."""
    return f"{number} {noun}" if number == 1 else f"{number} {noun}s"

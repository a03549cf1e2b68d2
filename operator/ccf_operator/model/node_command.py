"""Defines the commands with which a CCF node can start."""

from __future__ import annotations

from enum import StrEnum


class Command(StrEnum):
    """How a CCF node is started (CCF facts §3, `command.type`)."""

    START = "Start"
    JOIN = "Join"
    RECOVER = "Recover"

"""Machines whose clocks are wrong: their nodes judge certificates, tokens and proposals by them (CCF facts §14.6)."""

from __future__ import annotations

from datetime import datetime, timedelta

TOLERATED = timedelta(minutes=5)
"""How far a clock may be off; as in Kerberos."""


def clock_skew(reported: datetime, not_before: datetime, not_after: datetime) -> int | None:
    """By how many seconds at least a machine's clock is ahead, or behind if negative; None within what is tolerated.

    Its kubelet has `reported` a moment that lies between two others by the cluster's clocks.
    """
    skew = reported - min(max(reported, not_before), not_after)
    return round(skew.total_seconds()) if abs(skew) > TOLERATED else None

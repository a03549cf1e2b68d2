"""Defines how far a timestamp can lie in the future before it shows that a clock is or was wrong."""

from __future__ import annotations

from datetime import datetime, timedelta

OWN_SKEW = timedelta(seconds=5)
"""The tolerance for a time that this program, or another replica of it, has recorded."""

REPORTED_SKEW = timedelta(seconds=30)
"""The tolerance for a time from a kubelet, the API server or another site."""

SCRUB_SKEW = timedelta(minutes=5)
"""How far a Kubernetes node's clock may be off before it counts as wrong. Kerberos uses the same limit.

The clock matters because CCF checks certificates, tokens and proposals against it (CCF facts §14.6).
"""


def is_in_future(moment: datetime | None, now: datetime, tolerance: timedelta = REPORTED_SKEW) -> bool:
    """Return whether a time is further ahead than ordinary clock skew explains."""
    return moment is not None and moment - now > tolerance

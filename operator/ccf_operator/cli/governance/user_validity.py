"""Judges the dates of a user's certificate. CCF checks them at each request, but not when members add the user."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta

from ccf_operator.cli.display.formatting import clock
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.model.identity import load_certificate

_NOTICE = timedelta(days=30)


def validity_warning(pem: str, now: datetime) -> str | None:
    """Return a sentence if the certificate is not valid or expires soon. Raises ValueError if it is unreadable."""
    certificate = load_certificate(pem)
    if now < certificate.not_valid_before_utc:
        return f"The user's certificate is not valid before {clock(certificate.not_valid_before_utc)} UTC."
    end = certificate.not_valid_after_utc
    if end - now > _NOTICE:
        return None
    return f"The user's certificate {'expired' if end < now else 'expires'} on {clock(end)} UTC."


def refuse_expired(pem: str) -> str | None:
    """Raise Failure if the certificate has expired. Otherwise, return its `validity_warning`."""
    now = datetime.now(UTC)
    warning = validity_warning(pem, now)
    if warning and load_certificate(pem).not_valid_after_utc < now:
        raise Failure(Exit.USAGE, warning, "Specify a new certificate with --user-cert, or a new name for a new key.")
    return warning

"""Judges a user's certificate. CCF checks it at each request, but not when members add the user."""

from __future__ import annotations

from contextlib import suppress
from datetime import UTC, datetime, timedelta

from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives.asymmetric import ec, rsa

from ccf_operator.cli.display.formatting import clock
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.inputs.user_keys import MEMBER_CURVES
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


def refuse_unusable(pem: str) -> str | None:
    """Return the `validity_warning`. Raises Failure if the certificate has expired or has an unusable key."""
    now = datetime.now(UTC)
    warning = validity_warning(pem, now)
    if warning and load_certificate(pem).not_valid_after_utc < now:
        raise Failure(Exit.USAGE, warning, "Specify a new certificate with --user-cert, or a new name for a new key.")
    with suppress(UnsupportedAlgorithm, ValueError):
        key = load_certificate(pem).public_key()
        curve = key.curve.name if isinstance(key, ec.EllipticCurvePublicKey) else None
        if curve in MEMBER_CURVES or isinstance(key, rsa.RSAPublicKey):
            return warning
    raise Failure(Exit.USAGE, "CCF does not support this type of user key.", "Use P-256, P-384, P-521 or RSA.")

"""What a node attests, by the line that it logs as it starts (from 7.0.0-dev3 on, at level Info: CCF #7256).

A joiner that is refused ends at once, the refusal names no value, and `/node/quotes/self` answers for nodes of the
service alone: the log is all that tells. Nothing is verified here.
"""

from __future__ import annotations

import base64
import json
import re
from dataclasses import dataclass

_LINE = re.compile(r'Initial node attestation \(\\?"(?P<format>\w+)\\?"\): (?P<quote>[\w-]+=*)', re.ASCII)
"""As text, or in a line of JSON; the quote is base64url."""

_SNP_REPORT_BYTES = 0x4A0
_SNP_MEASUREMENT, _SNP_HOST_DATA = slice(0x90, 0xC0), slice(0xC0, 0xE0)
"""Where they are in a report of SEV-SNP (CCF's `attestation_sev_snp.h`)."""


@dataclass(frozen=True)
class Attested:
    """The values that members allow, in hexadecimal. Only SEV-SNP has a measurement that differs from node to node."""

    host_data: str
    snp_measurement: str | None = None


def attested_in(output: str) -> Attested | None:
    """What the beginning of a node's log says; None where it has no such line, or of another platform."""
    line = _LINE.search(output)
    if line is None:
        return None
    try:
        quote = base64.urlsafe_b64decode(line["quote"])
        if line["format"] == "AMD_SEV_SNP_v1" and len(quote) == _SNP_REPORT_BYTES:
            return Attested(quote[_SNP_HOST_DATA].hex(), quote[_SNP_MEASUREMENT].hex())
        if line["format"] == "Insecure_Virtual":
            # It becomes part of a command that people paste: nothing but digits may pass.
            digest = bytes.fromhex(json.loads(quote)["host_data"])
            return Attested(digest.hex()) if len(digest) == 32 else None
    except (ValueError, KeyError, TypeError, RecursionError):
        return None
    return None

"""Builds the log line in which a node prints its attestation."""

from __future__ import annotations

import base64

MEASUREMENT, HOST_DATA = "fb" * 48, "ff" * 32
REPORT = bytes(0x90) + bytes.fromhex(MEASUREMENT + HOST_DATA) + bytes(0x4A0 - 0xE0)


def line(quote: bytes = REPORT, platform: str = "AMD_SEV_SNP_v1") -> str:
    return f'Initial node attestation ("{platform}"): {base64.urlsafe_b64encode(quote).decode()}'

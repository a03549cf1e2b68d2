"""Builds the log line in which a node prints its attestation."""

import base64

MEASUREMENT, HOST_DATA = "fb" * 48, "ff" * 32
CPUID, TCB = "00a10f11", "541700000000000a"
_GENOA = bytes([10, 0, 0, 0, 0, 0, 23, 84, 0x19, 0x11, 1])
REPORT = (bytes(0x90) + bytes.fromhex(MEASUREMENT + HOST_DATA) + bytes(0xA0) + _GENOA).ljust(0x4A0, b"\0")


def line(quote: bytes = REPORT, platform: str = "AMD_SEV_SNP_v1") -> str:
    return f'Initial node attestation ("{platform}"): {base64.urlsafe_b64encode(quote).decode()}'

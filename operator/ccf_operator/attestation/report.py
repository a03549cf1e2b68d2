"""Reads the fields of an AMD SEV-SNP attestation report. It does not verify them.

The layout is ATTESTATION_REPORT in AMD's SEV-SNP firmware ABI, as in CCF's `attestation_sev_snp.h`.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum

REPORT_BYTES = 0x4A0
SIGNED_BYTES = 0x2A0
VERSIONS = range(3, 6)
"""Version 2 does not name the processor, and CCF 7 rejects it. A version after 5 could change what a field means."""


class BadEvidence(ValueError):
    """A report or its endorsements cannot be accepted. The message is a sentence that says why."""


class Product(StrEnum):
    """Lists the supported generations of AMD EPYC processors. Each has its own root key."""

    MILAN = "Milan"
    GENOA = "Genoa"
    TURIN = "Turin"


Tcb = Mapping[str, int]
"""The security version of each firmware component, by the component's name in a policy file."""

_FAMILY_19H = {"bootLoader": 0, "tee": 1, "snp": 6, "microcode": 7}
TCB_LAYOUTS: Mapping[Product, Mapping[str, int]] = {
    Product.MILAN: _FAMILY_19H,
    Product.GENOA: _FAMILY_19H,
    Product.TURIN: {"fmc": 0, "bootLoader": 1, "tee": 2, "snp": 3, "microcode": 7},
}
"""The position of each component in the eight bytes of a TCB version."""

PRODUCTS = {(0x19, 0x01): Product.MILAN, (0x19, 0x11): Product.GENOA, (0x1A, 0x02): Product.TURIN}
"""The product for each CPUID family and model."""


@dataclass(frozen=True)
class Report:
    """Holds the fields that the verifier reads."""

    version: int
    product: Product
    allows_migration_agent: bool
    allows_debugging: bool
    vmpl: int
    signature_algorithm: int
    masks_chip_key: bool
    signing_key: int
    report_data: bytes
    measurement: bytes
    host_data: bytes
    tcb: Tcb
    """REPORTED_TCB, from which the processor derives the key that signs the report."""
    chip_id: bytes
    signed: bytes
    r: int
    s: int
    signature_padding: bytes


def parse_report(raw: bytes) -> Report:
    """Parse a report. Raises BadEvidence if its size, version or processor is not supported."""
    if len(raw) != REPORT_BYTES:
        raise BadEvidence(f"The report has {len(raw)} bytes, but an SEV-SNP report has {REPORT_BYTES}.")

    def number(offset: int, size: int) -> int:
        return int.from_bytes(raw[offset : offset + size], "little")

    version, guest_policy, key_info = number(0x00, 4), number(0x08, 8), number(0x48, 4)
    if version not in VERSIONS:
        raise BadEvidence(
            f"The report has version {version}, but only versions {VERSIONS[0]} to {VERSIONS[-1]} are supported."
        )
    family, model = raw[0x188], raw[0x189]
    if (product := PRODUCTS.get((family, model))) is None:
        raise BadEvidence(f"The report is from an unsupported processor (family {family:#x}, model {model:#x}).")
    return Report(
        version=version,
        product=product,
        allows_migration_agent=bool(guest_policy >> 18 & 1),
        allows_debugging=bool(guest_policy >> 19 & 1),
        vmpl=number(0x30, 4),
        signature_algorithm=number(0x34, 4),
        masks_chip_key=bool(key_info >> 1 & 1),
        signing_key=key_info >> 2 & 0b111,
        report_data=raw[0x50:0x90],
        measurement=raw[0x90:0xC0],
        host_data=raw[0xC0:0xE0],
        tcb={component: raw[0x180 + position] for component, position in TCB_LAYOUTS[product].items()},
        chip_id=raw[0x1A0 : 0x1A8 if product is Product.TURIN else 0x1E0],
        signed=raw[:SIGNED_BYTES],
        r=number(0x2A0, 72),
        s=number(0x2E8, 72),
        signature_padding=raw[0x330:],
    )


def describe_tcb(tcb: Tcb) -> str:
    """Return a TCB version in the notation of a policy file."""
    return "{" + ", ".join(f"{component}: {version}" for component, version in tcb.items()) + "}"

"""Reads reports of real SEV-SNP processors, which are not part of the repository."""

from pathlib import Path

import pytest

from ccf_operator.attestation.evidence import Evidence

PRODUCTS = ["Milan", "Genoa", "Turin"]
SHARED = Path(__file__).parents[4] / "shared"
REAL = SHARED / "public-data" / "sev-snp"
needs_real_reports = pytest.mark.skipif(not REAL.is_dir(), reason=f"{REAL} is absent")


def real(product, chain=None):
    sources = zip(chain or [product] * 3, ("vcek", "ask", "ark"), strict=True)
    certificates = b"\n".join((REAL / f"{source.lower()}_{kind}.pem").read_bytes() for source, kind in sources)
    return Evidence("AMD_SEV_SNP_v1", (REAL / f"{product.lower()}_attestation_report.bin").read_bytes(), certificates)

"""Compares the platform that the nodes report with the one that the spec asks for.

Without the SEV device, CCF 7 silently runs as Virtual. The operator reads only the format of a node's report, so this
catches a mistake in the setup. It does not stop an attacker: for that, members must verify the reports themselves.
"""

from __future__ import annotations

from collections.abc import Iterable
from datetime import datetime, timedelta

from ccf_operator.api.node_status import NodePlatform, NodeRecord
from ccf_operator.api.spec import CCFNetworkSpec

REPORT_DEADLINE = timedelta(minutes=1)
"""How long after it has joined a node may lack a readable report, before an administrator must act."""


def snp_settings(spec: CCFNetworkSpec) -> list[str]:
    """Return the fields with which the spec asks for SEV-SNP."""
    is_set = {
        "spec.confidential": spec.is_confidential,
        "spec.attestation": bool(spec.attestation.model_dump(exclude_defaults=True)),
        "spec.enclave": spec.enclave is not None and spec.enclave.platform == "SNP",
    }
    return [field for field, asks in is_set.items() if asks]


def requires_snp(spec: CCFNetworkSpec) -> bool:
    """Return whether a service may be opened only if all of its nodes report SEV-SNP."""
    allows_virtual = spec.confidential is not None and spec.confidential.allow_virtual
    return not allows_virtual and bool(snp_settings(spec))


def nodes_not_on_snp(nodes: Iterable[NodeRecord], now: datetime) -> list[NodeRecord]:
    """Return the nodes that report another platform than SEV-SNP, or whose report is overdue."""
    return [
        record
        for record in nodes
        if record.platform is not NodePlatform.SEV_SNP
        and (record.platform is not None or now - (record.joined_at or now) > REPORT_DEADLINE)
    ]

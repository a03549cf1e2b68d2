"""Which specs require SEV-SNP, and what `allowVirtual` changes."""

from datetime import UTC, datetime

import pytest

from ccf_operator.api.node_status import Command, NodePlatform, NodeRecord
from ccf_operator.api.service_status import ServiceStatus
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.presentation.platform_summary import summarize_platform
from ccf_operator.domain.protection.opening_hold import opening_hold
from ccf_operator.domain.spec_digests import pod_spec_digest, revision_digest, revision_settings, with_settings
from model.history import History

SECTION = {"platform": "AKSVirtualNodes", "securityPolicy": {"configMapKeyRef": {"name": "policy", "key": "rego"}}}
ALLOWED = {**SECTION, "allowVirtual": True}


@pytest.mark.parametrize(
    ("spec", "hold", "reason"),
    [
        ({}, None, "Virtual"),
        ({"enclave": {"platform": "Virtual"}}, None, "Virtual"),
        ({"enclave": {"platform": "SNP"}}, "PlatformMismatch", "PlatformMismatch"),
        ({"attestation": {"snpEndorsementsFile": "/file"}}, "PlatformMismatch", "PlatformMismatch"),
        ({"confidential": SECTION}, "PlatformMismatch", "PlatformMismatch"),
        ({"confidential": ALLOWED}, None, "VirtualAllowed"),
        ({"confidential": ALLOWED, "attestation": {"snpEndorsementsFile": "/file"}}, None, "VirtualAllowed"),
    ],
)
def test_virtual_first_node_blocks_the_opening_only_if_snp_is_required(spec, hold, reason):
    first = NodeRecord(
        name="a",
        volume="v",
        generation=0,
        command=Command.START,
        planned_at=datetime(2026, 1, 1, tzinfo=UTC),
        platform=NodePlatform.VIRTUAL,
    )
    status = NetworkStatus(nodes=[first], service=ServiceStatus(public_key="key"))
    context = ReadOnlyContext(History(1, **spec).observe(), status)
    assert opening_hold(context) == hold
    assert summarize_platform(context)[:2] == (False, reason)


@pytest.mark.parametrize("digest", [revision_digest, pod_spec_digest])
def test_allow_virtual_replaces_no_node(digest):
    assert digest(History(confidential=ALLOWED).spec) == digest(History(confidential=SECTION).spec)


@pytest.mark.parametrize("section", [SECTION, ALLOWED])
def test_a_rollback_can_remove_and_restore_the_section(section):
    plain, confidential = History().spec, History(confidential=section).spec
    assert not with_settings(confidential, revision_settings(plain)).is_confidential
    assert with_settings(confidential, revision_settings(confidential)) == confidential
    assert with_settings(plain, revision_settings(confidential)).is_confidential

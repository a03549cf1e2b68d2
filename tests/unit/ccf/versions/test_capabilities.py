"""Tests the capability table, and the interface features that depend on it."""

import pytest

from ccf_operator.ccf.versions.capabilities import CAPABILITIES, Capability, supports
from ccf_operator.ccf.versions.operator_features import OperatorFeature, enabled_features
from ccf_operator.ccf.versions.version import CCFVersion

parse = CCFVersion.parse


def test_every_capability_has_a_source_and_a_description() -> None:
    assert list(CAPABILITIES) == list(Capability)
    assert [
        capability for capability, row in CAPABILITIES.items() if not row.source or not row.means.endswith(".")
    ] == []


@pytest.mark.parametrize(
    ("capability", "without", "having"),
    [
        (Capability.OPERATOR_FEATURES, ["6.0.16"], ["6.0.28", "7.0.0-dev7", "7.0.0"]),
        (Capability.COSE_SNAPSHOT_RECEIPTS, ["6.0.28", "7.0.0-dev11"], ["7.0.0-dev12", "7.0.22", "7.1.0"]),
        (Capability.PLAIN_USER_DATA, ["6.0.28", "7.0.12"], ["7.0.13"]),
        (Capability.READS_JSON_SNAPSHOT_RECEIPTS, ["7.0.25", "7.0.34"], ["6.0.28", "7.0.24"]),
        (Capability.SINGLE_EXECUTABLE, ["6.0.28", "8.0.0"], ["7.0.0-dev5"]),
    ],
)
def test_capability_is_supported_only_by_the_expected_versions(
    capability: Capability, without: list[str], having: list[str]
) -> None:
    assert [name for name in [*without, *having] if supports(parse(name), capability)] == having


SNAPSHOTS, CHUNKS, CREATION = OperatorFeature


@pytest.mark.parametrize(
    ("version", "peers", "enabled"),
    [
        ("6.0.16", [], []),
        ("6.0.28", [], [SNAPSHOTS]),
        ("7.0.0-dev5", [], [SNAPSHOTS]),
        ("7.0.22", [], [SNAPSHOTS, CHUNKS, CREATION]),
        ("7.0.22", ["7.0.22", "6.0.28"], [SNAPSHOTS, CHUNKS, CREATION]),
        ("7.0.22", ["6.0.26"], [SNAPSHOTS, CHUNKS]),
        ("7.0.22", ["6.0.17", "6.0.28"], [SNAPSHOTS]),
        ("7.0.22", ["7.0.0-dev5"], [SNAPSHOTS]),
        ("6.0.28", ["6.0.16"], [SNAPSHOTS]),
    ],
)
def test_features_are_enabled_only_when_every_peer_supports_them(
    version: str, peers: list[str], enabled: list[OperatorFeature]
) -> None:
    assert enabled_features(OperatorFeature, parse(version), [parse(peer) for peer in peers]) == enabled

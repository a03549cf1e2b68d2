"""Selects the features that a node's interface offers to operators and other nodes (`enabled_operator_features`)."""

from collections.abc import Collection, Iterable, Mapping
from enum import StrEnum
from typing import Final

from ccf_operator.ccf.versions.capabilities import Capability, supports
from ccf_operator.ccf.versions.releases import Releases, since
from ccf_operator.ccf.versions.version import CCFVersion


class OperatorFeature(StrEnum):
    """CCF's names for the operator features."""

    SNAPSHOT_READ = "SnapshotRead"
    LEDGER_CHUNK_READ = "LedgerChunkRead"
    SNAPSHOT_CREATE = "SnapshotCreate"


SERVED: Final[Mapping[OperatorFeature, Capability]] = {
    OperatorFeature.SNAPSHOT_READ: Capability.OPERATOR_FEATURES,
    OperatorFeature.LEDGER_CHUNK_READ: Capability.LEDGER_CHUNKS,
    OperatorFeature.SNAPSHOT_CREATE: Capability.SNAPSHOT_CREATION,
}
"""The capability that a node needs to serve each feature."""

PARSED: Final[Mapping[OperatorFeature, Releases]] = {
    OperatorFeature.SNAPSHOT_READ: since("6.0.17", "7.0.0-dev5"),
    OperatorFeature.LEDGER_CHUNK_READ: since("6.0.18", "7.0.0-dev10"),
    OperatorFeature.SNAPSHOT_CREATE: since("6.0.27", "7.0.0-rc0"),
}
"""The releases that can parse each feature (#7440, #7578, #7773). Other releases with operator features cannot read the
row of a node that offers it, so that node cannot join them.
"""


def enabled_features(
    wanted: Iterable[OperatorFeature], version: CCFVersion, peers: Collection[CCFVersion]
) -> list[OperatorFeature]:
    """Return the wanted features that this version serves and that every peer can parse."""
    return [
        feature
        for feature in wanted
        if supports(version, SERVED[feature]) and all(_understands(peer, feature) for peer in peers)
    ]


def _understands(peer: CCFVersion, feature: OperatorFeature) -> bool:
    """Return whether a peer can parse a feature. A version without operator features ignores the whole key."""
    return peer in PARSED[feature] or not supports(peer, Capability.OPERATOR_FEATURES)

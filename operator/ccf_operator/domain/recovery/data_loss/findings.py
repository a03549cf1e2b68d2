"""What may be missing from the ledger that is recovered, as data: decisions rest on it, and approvals stand for it.

The sentences that people read are made from it in `sentences`. A later version of the operator may word them
otherwise: an approval is still good then.
"""

from __future__ import annotations

from dataclasses import astuple, dataclass
from enum import StrEnum
from typing import ClassVar

from ccf_operator.model.txid import TxID


class LossKind(StrEnum):
    """Why something may be missing. The tokens of approvals are made from these words: they stay as they are."""

    NOTHING_RECOVERED = "NothingRecovered"
    TOO_FEW_LEDGERS = "TooFewLedgers"
    CONFIGURATION_UNKNOWN = "ConfigurationUnknown"
    CONFIGURATIONS_NOT_REPORTED = "ConfigurationsNotReported"
    LATER_SERVICE_POSSIBLE = "LaterServicePossible"
    ATTEMPT_NOT_READ = "AttemptNotRead"
    BELOW_HIGH_WATER_MARK = "BelowHighWaterMark"
    BEYOND_PINNED = "BeyondPinned"
    LATER_SERVICE_LOST = "LaterServiceLost"
    PRIOR_NETWORK_OPENED = "PriorNetworkOpened"
    COMMITTED_BESIDE = "CommittedBeside"
    COMMITTED_SINCE = "CommittedSince"


class DiskDoubt(StrEnum):
    """Why it is not known whether all that a node's process had written is on its volume (CCF facts §0.20)."""

    END_NOT_SEEN = "EndNotSeen"
    OUT_OF_SERVICE = "OutOfService"
    MACHINE_DELETED = "MachineDeleted"
    MACHINE_RESTARTED = "MachineRestarted"


class ConfigurationOrigin(StrEnum):
    """How a configuration that may have been in force is known."""

    COMMITTED = "Committed"
    PENDING = "Pending"
    FOUND = "Found"
    """A candidate's ledger holds it, and the operator had not seen it."""


@dataclass(frozen=True)
class ConfigurationName:
    """Which configuration is meant; of one that was found, where it was set, and on which volume."""

    origin: ConfigurationOrigin
    seqno: int | None = None
    volume: str | None = None


@dataclass(frozen=True)
class NothingRecovered:
    """No candidate recovered a ledger of this service; with `pinned`, none but others than the pinned volume."""

    kind: ClassVar = LossKind.NOTHING_RECOVERED
    pinned: str | None = None


@dataclass(frozen=True)
class TooFewLedgers:
    """Of the `size` nodes of a configuration the whole ledgers of `needed` show that nothing is missing; `recovered`
    were, of which some may lack what was written last: how many, by the reason."""

    kind: ClassVar = LossKind.TOO_FEW_LEDGERS
    configuration: ConfigurationName
    size: int
    needed: int
    recovered: int
    doubts: tuple[tuple[DiskDoubt, int], ...] = ()


@dataclass(frozen=True)
class ConfigurationUnknown:
    """It is not known which nodes the service had last."""

    kind: ClassVar = LossKind.CONFIGURATION_UNKNOWN


@dataclass(frozen=True)
class ConfigurationsNotReported:
    """The ledger on a volume holds more changes of the configuration than its survey reports."""

    kind: ClassVar = LossKind.CONFIGURATIONS_NOT_REPORTED
    volume: str


@dataclass(frozen=True)
class LaterServicePossible:
    """A volume may hold a later service that was opened; `detail` is what `stage` has reported of it."""

    kind: ClassVar = LossKind.LATER_SERVICE_POSSIBLE
    volume: str
    detail: str


@dataclass(frozen=True)
class AttemptNotRead:
    """A volume that could not be read holds what a failed attempt wrote, whose service, if known, may have opened."""

    kind: ClassVar = LossKind.ATTEMPT_NOT_READ
    volume: str
    service: str | None


@dataclass(frozen=True)
class BelowHighWaterMark:
    """The best ledger lacks what was seen committed."""

    kind: ClassVar = LossKind.BELOW_HIGH_WATER_MARK
    mark: TxID
    end: TxID


@dataclass(frozen=True)
class BeyondPinned:
    """Another volume's ledger goes on beyond the end of the pinned one."""

    kind: ClassVar = LossKind.BEYOND_PINNED
    volume: str
    reaches: TxID
    pinned: str
    end: TxID


@dataclass(frozen=True)
class LaterServiceLost:
    """A later service than the adopted one is on none of the volumes, as was noted when a person adopted them."""

    kind: ClassVar = LossKind.LATER_SERVICE_LOST
    detail: str


@dataclass(frozen=True)
class PriorNetworkOpened:
    """A volume shows that the network of an earlier attempt was opened, and how far it goes."""

    kind: ClassVar = LossKind.PRIOR_NETWORK_OPENED
    volume: str
    attempt: int | None
    reaches: TxID


@dataclass(frozen=True)
class CommittedBeside:
    """The service before a prior network came back, and has committed more since that network was chosen."""

    kind: ClassVar = LossKind.COMMITTED_BESIDE
    beyond: TxID
    seen: TxID


@dataclass(frozen=True)
class CommittedSince:
    """The service being recovered came back after the winner was chosen; `seen` is what it has committed since."""

    kind: ClassVar = LossKind.COMMITTED_SINCE
    beyond: TxID
    seen: TxID | None


LossFinding = (
    NothingRecovered
    | TooFewLedgers
    | ConfigurationUnknown
    | ConfigurationsNotReported
    | LaterServicePossible
    | AttemptNotRead
    | BelowHighWaterMark
    | BeyondPinned
    | LaterServiceLost
    | PriorNetworkOpened
    | CommittedBeside
    | CommittedSince
)


@dataclass(frozen=True)
class LossAssessment:
    """All that speaks for a loss; without any finding nothing that was committed can be missing."""

    findings: tuple[LossFinding, ...] = ()

    @property
    def loss_possible(self) -> bool:
        """Whether something that was committed may be missing."""
        return bool(self.findings)

    def canonical(self) -> list[list[object]]:
        """The findings as JSON values, for digests: the kind of each, then its data in order."""
        return [[finding.kind, *astuple(finding)] for finding in self.findings]

"""CCF's own words for the states that something here depends on (CCF facts §1 and §6).

What CCF says is kept as the text it sent, and compared with these: a word that a later version adds is no error.
Each enum lists every value that CCF has, because `unknown_values` reports any other one in the status.
"""

from __future__ import annotations

from enum import StrEnum


class StartupState(StrEnum):
    """How far a node is by its own word: `state` of `/node/state`."""

    UNINITIALIZED = "Uninitialized"
    INITIALIZED = "Initialized"
    PENDING = "Pending"
    READING_PUBLIC_LEDGER = "ReadingPublicLedger"
    PART_OF_PUBLIC_NETWORK = "PartOfPublicNetwork"
    READING_PRIVATE_LEDGER = "ReadingPrivateLedger"
    PART_OF_NETWORK = "PartOfNetwork"


IN_A_SERVICE = frozenset(
    {
        StartupState.PART_OF_PUBLIC_NETWORK,
        StartupState.READING_PRIVATE_LEDGER,
        StartupState.PART_OF_NETWORK,
    }
)
"""States of a node that has joined a service, or has recovered one."""


class ServiceState(StrEnum):
    """How far a service is: `service_status` of `/node/network`."""

    OPENING = "Opening"
    RECOVERING = "Recovering"
    WAITING_FOR_RECOVERY_SHARES = "WaitingForRecoveryShares"
    OPEN = "Open"


class NodeStatus(StrEnum):
    """What a node is to its service: `status` of a row of `/node/network/nodes`."""

    PENDING = "Pending"
    TRUSTED = "Trusted"
    RETIRED = "Retired"


class MembershipState(StrEnum):
    """What a node is to its consensus: `membership_state` of `/node/consensus`."""

    ACTIVE = "Active"
    RETIRED = "Retired"


class LeadershipState(StrEnum):
    """Who leads: `leadership_state` of `/node/consensus`."""

    LEADER = "Leader"
    FOLLOWER = "Follower"
    PRE_VOTE_CANDIDATE = "PreVoteCandidate"
    CANDIDATE = "Candidate"
    NONE = "None"


class MemberStatus(StrEnum):
    """What a member is to its consortium; it becomes active by acknowledging the service's state."""

    ACCEPTED = "Accepted"
    ACTIVE = "Active"


class VotingState(StrEnum):
    """How far a proposal is: `proposalState`."""

    OPEN = "Open"
    ACCEPTED = "Accepted"
    REJECTED = "Rejected"
    WITHDRAWN = "Withdrawn"
    FAILED = "Failed"
    DROPPED = "Dropped"


class TransactionStatus(StrEnum):
    """What became of a transaction: `status` of `/node/tx`."""

    COMMITTED = "Committed"
    INVALID = "Invalid"

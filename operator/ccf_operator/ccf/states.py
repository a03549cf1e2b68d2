"""CCF's values for the states that the operator depends on (CCF facts §1 and §6).

Parsers keep the text that CCF sent, and code compares it with these enums, so a value from a later CCF release is not
an error. Each enum lists every value that CCF has, because `unknown_values` reports any other one in the status.
"""

from __future__ import annotations

from enum import StrEnum


class StartupState(StrEnum):
    """The startup state that a node reports in `state` of `/node/state`."""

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
    """The state of a service, from `service_status` of `/node/network`."""

    OPENING = "Opening"
    RECOVERING = "Recovering"
    WAITING_FOR_RECOVERY_SHARES = "WaitingForRecoveryShares"
    OPEN = "Open"


class NodeStatus(StrEnum):
    """The status of a node in its service, from `status` in a row of `/node/network/nodes`."""

    PENDING = "Pending"
    TRUSTED = "Trusted"
    RETIRED = "Retired"


class MembershipState(StrEnum):
    """A node's membership in consensus, from `membership_state` of `/node/consensus`."""

    ACTIVE = "Active"
    RETIRED = "Retired"


class LeadershipState(StrEnum):
    """A node's role in consensus, from `leadership_state` of `/node/consensus`."""

    LEADER = "Leader"
    FOLLOWER = "Follower"
    PRE_VOTE_CANDIDATE = "PreVoteCandidate"
    CANDIDATE = "Candidate"
    NONE = "None"


class MemberStatus(StrEnum):
    """The status of a member. A member becomes active by acknowledging the service's state."""

    ACCEPTED = "Accepted"
    ACTIVE = "Active"


class VotingState(StrEnum):
    """The state of a proposal, from `proposalState`."""

    OPEN = "Open"
    ACCEPTED = "Accepted"
    REJECTED = "Rejected"
    WITHDRAWN = "Withdrawn"
    FAILED = "Failed"
    DROPPED = "Dropped"


class TransactionStatus(StrEnum):
    """What a node knows of a transaction, from `status` of `/node/tx`. Only the last two values are final."""

    UNKNOWN = "Unknown"
    PENDING = "Pending"
    COMMITTED = "Committed"
    INVALID = "Invalid"

"""Describes the owner of an archive that this network has read, but neither owns nor follows."""

from __future__ import annotations

from enum import Enum, auto

from ccf_operator.api.status import NetworkStatus


class Owner(Enum):
    """How the owner of the archive relates to this network."""

    ORIGINAL = auto()
    """This network was restored from the owner."""
    OTHER = auto()
    """This network was restored from a third network."""
    UNKNOWN = auto()


def foreign_owner(status: NetworkStatus) -> Owner:
    """Return whether the archive belongs to the network from which this one was restored."""
    site = status.archive
    if site is None or site.foreign is None or site.foreign.owner is None:
        return Owner.UNKNOWN
    replaced = site.memory.original if site.memory is not None else None
    original = status.copied_from or (replaced.uid if replaced is not None else None)
    if original is None:
        return Owner.UNKNOWN
    return Owner.ORIGINAL if site.foreign.owner == original else Owner.OTHER


def describe_foreign_owner(status: NetworkStatus) -> str:
    """Say that the archive is readable, so that another owner is not mistaken for a fault, and name that owner."""
    if status.archive is None or status.archive.foreign is None:  # Only the PVCs remember the owner.
        return "Another CCFNetwork owns the archive."
    owners = {
        Owner.ORIGINAL: "the original network, from which this one was restored",
        Owner.OTHER: "another CCFNetwork, which is not the one from which this one was restored",
        Owner.UNKNOWN: "another CCFNetwork",
    }
    return f"The archive is readable, and belongs to {owners[foreign_owner(status)]}."

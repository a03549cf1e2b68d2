"""These models report that objects which a CCFNetwork depends on are being deleted or are missing."""

from __future__ import annotations

from pydantic import Field

from ccf_operator.api.base import OpenEnum, StatusModel


class DeletionReason(OpenEnum):
    """The kind of object that is being deleted or is missing. These are reasons of the Recoverable condition."""

    NAMESPACE_TERMINATING = "NamespaceTerminating"
    CLAIMS_TERMINATING = "ClaimsTerminating"
    VOLUMES_TERMINATING = "VolumesTerminating"
    CLAIMS_REPLACED = "ClaimsReplaced"
    VOLUMES_MISSING = "VolumesMissing"
    MACHINES_TERMINATING = "MachinesTerminating"
    OTHER = "Other"
    """A value that this release does not know."""


class ReportedDeletion(StatusModel):
    """The deletion that the last event reported. The operator publishes a new event when more objects are affected."""

    reason: DeletionReason = Field(
        description="The most serious deletion. It is also the reason of the Recoverable condition."
    )
    objects: list[str] = Field(
        description="Names of the objects that are being deleted or are missing, and of the volumes that are lost "
        "with them."
    )

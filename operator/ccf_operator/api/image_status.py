"""What the status of a CCFNetwork says of the images that its nodes are made of."""

from __future__ import annotations

from pydantic import Field

from ccf_operator.api.base import Internal, Moment, OpenEnum, StatusModel


class ImageProblem(OpenEnum):
    """Why nobody knows which version of CCF an image holds."""

    NOT_STARTED = "NotStarted"
    """The pod that asks it has not started for too long, or was ended from outside; it is tried on."""
    NOT_READ = "NotRead"
    """What it said could not be read; it is tried on."""
    SAYS_NOTHING = "SaysNothing"
    """It does not say what it holds."""
    OTHER = "Other"
    """A word that this version does not know."""


class ImageRecord(StatusModel):
    """An image, and the version of CCF in it. Without `version` and `problem` it is being found out."""

    image: str = Field(description="The image, as the spec names it.")
    digest: str | None = Field(default=None, description="Digest of the image that was asked, where it is known.")
    version: str | None = Field(default=None, description="The version of CCF that it holds, such as 7.0.22.")
    at: Moment = Field(description="When that was found out; without `version`, since when it is asked for.")
    other_digests: Internal[list[str]] = Field(
        default_factory=list,
        description="Other digests that pods of nodes have shown, and for which it was asked again.",
    )
    asked_again_at: Internal[Moment | None] = Field(
        default=None, description="Since when it is asked again, for its tag may have moved; `version` holds meanwhile."
    )
    previous_version: Internal[str | None] = Field(
        default=None, description="What it held before its tag moved, until all nodes of it tell what it holds now."
    )
    problem: ImageProblem | None = Field(
        default=None,
        description="Why it could not be found out. NotStarted: the pod that asks the image does not start; NotRead: "
        "what it said could not be read; SaysNothing: it does not say.",
    )
    detail: str = Field(default="", description="The same in the words of whoever says so.")

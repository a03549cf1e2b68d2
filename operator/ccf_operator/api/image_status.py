"""These models record which CCF version each image of a CCFNetwork contains."""

from __future__ import annotations

from pydantic import Field

from ccf_operator.api.base import Internal, Moment, OpenEnum, StatusModel


class ImageProblem(OpenEnum):
    """Why the operator could not determine the CCF version of an image."""

    NOT_STARTED = "NotStarted"
    """The probe pod did not start in time, or something else terminated it. The operator retries."""
    NOT_READ = "NotRead"
    """The operator could not read the output of the probe pod. The operator retries."""
    SAYS_NOTHING = "SaysNothing"
    """The image does not report a version."""
    OTHER = "Other"
    """A value that this release does not know."""


class ImageRecord(StatusModel):
    """An image and its CCF version. If both `version` and `problem` are absent, the probe is still running."""

    image: str = Field(description="Image reference as it appears in the spec.")
    digest: str | None = Field(default=None, description="Digest of the image that was probed, if known.")
    version: str | None = Field(default=None, description="CCF version in the image, such as 7.0.34.")
    at: Moment = Field(
        description="Time when the version was determined. If `version` is absent, the time when probing began."
    )
    other_digests: Internal[list[str]] = Field(
        default_factory=list,
        description="Other digests that node pods reported for this image. The operator probed the image again for "
        "each of them.",
    )
    asked_again_at: Internal[Moment | None] = Field(
        default=None,
        description="Time when the operator began to probe the image again because its tag may have moved. `version` "
        "remains in effect until the probe finishes.",
    )
    previous_version: Internal[str | None] = Field(
        default=None,
        description="CCF version before the tag moved. It is kept until all nodes with this image report the new "
        "version.",
    )
    probed_with: Internal[str | None] = Field(
        default=None,
        description="Digest of the pod settings with which a standby last probed the image, or with which the image "
        "reported no version.",
    )
    problem: ImageProblem | None = Field(
        default=None,
        description="Why the version is unknown, or why a standby's last probe failed. NotStarted: the probe pod does "
        "not start. NotRead: the operator could not read the pod's output. SaysNothing: the image does not report a "
        "version.",
    )
    detail: str = Field(
        default="", description="Details of the problem, as reported by the component that detected it."
    )

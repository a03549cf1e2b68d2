"""What the status of a CCFNetwork says is in the way, in the words of whoever says so."""

from __future__ import annotations

from enum import StrEnum

from pydantic import Field

from ccf_operator.api.base import Moment, StatusModel


class ObstacleSource(StrEnum):
    """Who says that something cannot be done."""

    API_SERVER = "APIServer"
    STORAGE = "Storage"
    SCHEDULER = "Scheduler"
    KUBELET = "Kubelet"
    CCF = "CCF"
    NETWORK = "Network"


class ObstacleReason(StrEnum):
    """What is in the way, as far as the operator knows what to do about it: kubelets and others may say more.

    What each means is in `domain.presentation.obstacle_advice`.
    """

    WEBHOOK_FAILED = "WebhookFailed"
    ADMISSION_DENIED = "AdmissionDenied"
    POLICY_DENIED = "PolicyDenied"
    POD_SECURITY = "PodSecurity"
    QUOTA_EXCEEDED = "QuotaExceeded"
    EXPANSION_NOT_ALLOWED = "ExpansionNotAllowed"
    NAMESPACE_TERMINATING = "NamespaceTerminating"
    FORBIDDEN = "Forbidden"
    UNAUTHORIZED = "Unauthorized"
    TOO_LARGE = "TooLarge"
    THROTTLED = "Throttled"
    DATABASE_FULL = "DatabaseFull"
    CONFLICT = "Conflict"
    INVALID = "Invalid"
    NOT_FOUND = "NotFound"
    NOT_RENDERABLE = "NotRenderable"
    UNAVAILABLE = "Unavailable"
    UNSCHEDULABLE = "Unschedulable"
    CORDONED = "Cordoned"
    IMAGE_PULL_BACK_OFF = "ImagePullBackOff"
    ERR_IMAGE_NEVER_PULL = "ErrImageNeverPull"
    INVALID_IMAGE_NAME = "InvalidImageName"
    CREATE_CONTAINER_CONFIG_ERROR = "CreateContainerConfigError"
    CREATE_CONTAINER_ERROR = "CreateContainerError"
    RUN_CONTAINER_ERROR = "RunContainerError"
    CRASH_LOOP_BACK_OFF = "CrashLoopBackOff"
    CONTAINERS_NOT_INITIALIZED = "ContainersNotInitialized"
    CONTAINERS_NOT_READY = "ContainersNotReady"
    READINESS_GATES_NOT_READY = "ReadinessGatesNotReady"
    OOM_KILLED = "OOMKilled"
    FAILED_MOUNT = "FailedMount"
    FAILED_ATTACH_VOLUME = "FailedAttachVolume"
    FAILED_CREATE_POD_SANDBOX = "FailedCreatePodSandBox"
    NETWORK_NOT_READY = "NetworkNotReady"
    PROVISIONING_FAILED = "ProvisioningFailed"
    FAILED_BINDING = "FailedBinding"
    EXTERNAL_PROVISIONING = "ExternalProvisioning"
    VOLUME_FULL = "VolumeFull"
    VOLUME_TOO_FULL = "VolumeTooFull"
    OTHER_USER = "OtherUser"
    NEWER_FORMAT = "NewerFormat"
    ABORTED = "Aborted"
    REFUSED = "Refused"
    UNEXPECTED_ANSWER = "UnexpectedAnswer"
    TIMED_OUT = "TimedOut"
    NO_REPLY = "NoReply"
    UNREACHABLE = "Unreachable"
    NAME_DOES_NOT_RESOLVE = "NameDoesNotResolve"
    TLS = "TLS"
    PROTOCOL = "Protocol"
    NOT_HEARD_OF = "NotHeardOf"


class UnexpectedAnswer(StatusModel):
    """An answer of a CCF node that the operator cannot use, and that is not normal for the node's situation."""

    node: str = Field(description="Name of the node and its pod.")
    endpoint: str = Field(description="Method and path of the request, such as `GET /node/state`.")
    status_code: int | None = Field(default=None, description="HTTP status code. Absent if the node did not respond.")
    code: str = Field(default="", description="CCF's error code, such as `FrontendNotOpen`, if there is one.")
    message: str = Field(default="", description="CCF's message, or why the operator cannot use the answer. Shortened.")
    since: Moment = Field(description="Since when the node has answered unexpectedly, on any endpoint.")


class Obstacle(StatusModel):
    """Something that keeps the network from what it should be, in the words of whoever says so."""

    source: ObstacleSource = Field(description="Who says so.")
    object: str = Field(description="What it is about, as `Kind name`.")
    reason: str = Field(description="One CamelCase word that says what is in the way.")
    message: str = Field(default="", description="The words of the source, shortened.")
    culprit: str | None = Field(default=None, description="The machine or container in the way, where it is one.")
    missing_bytes: int | None = Field(
        default=None, description="Of a volume that is too full: how many bytes more must be free, where that is known."
    )
    since: Moment = Field(description="Since when it stands.")

    @property
    def object_kind(self) -> str:
        """The kind in `object`."""
        return self.object.partition(" ")[0]

    @property
    def object_name(self) -> str:
        """The name in `object`."""
        return self.object.partition(" ")[2]

"""These models report the problems that block a CCFNetwork, with the message of the component that reported each."""

from __future__ import annotations

from enum import StrEnum

from pydantic import Field

from ccf_operator.api.base import Moment, OpenEnum, StatusModel


class ObstacleSource(StrEnum):
    """The component that reported an obstacle."""

    API_SERVER = "APIServer"
    STORAGE = "Storage"
    SCHEDULER = "Scheduler"
    KUBELET = "Kubelet"
    CCF = "CCF"
    NETWORK = "Network"


class ObstacleReason(StrEnum):
    """The obstacle reasons for which the operator has advice. The kubelet and other sources can report more.

    `domain.presentation.obstacle_advice` explains each reason.
    """

    WEBHOOK_FAILED = "WebhookFailed"
    ADMISSION_DENIED = "AdmissionDenied"
    POLICY_DENIED = "PolicyDenied"
    POD_SECURITY = "PodSecurity"
    QUOTA_EXCEEDED = "QuotaExceeded"
    LIMIT_RANGE_VIOLATED = "LimitRangeViolated"
    SECURITY_CONTEXT_CONSTRAINTS = "SecurityContextConstraints"
    SERVICE_ACCOUNT_MISSING = "ServiceAccountMissing"
    PRIORITY_CLASS_MISSING = "PriorityClassMissing"
    RUNTIME_CLASS_MISSING = "RuntimeClassMissing"
    ADMISSION_PLUGIN_DENIED = "AdmissionPluginDenied"
    EXPANSION_NOT_ALLOWED = "ExpansionNotAllowed"
    NAMESPACE_TERMINATING = "NamespaceTerminating"
    FORBIDDEN = "Forbidden"
    UNAUTHORIZED = "Unauthorized"
    TOO_LARGE = "TooLarge"
    THROTTLED = "Throttled"
    IPV4_UNAVAILABLE = "IPv4Unavailable"
    DATABASE_FULL = "DatabaseFull"
    CONFLICT = "Conflict"
    NAME_TAKEN = "NameTaken"
    INVALID = "Invalid"
    NOT_FOUND = "NotFound"
    NOT_RENDERABLE = "NotRenderable"
    SECRET_NOT_ALLOWED = "SecretNotAllowed"
    PEER_INVALID = "PeerInvalid"
    SIDECAR_OMITTED = "SidecarOmitted"
    SECURITY_POLICY_UNUSABLE = "SecurityPolicyUnusable"
    UNAVAILABLE = "Unavailable"
    SLOW_WRITES = "SlowWrites"
    POD_REWRITTEN = "PodRewritten"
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
    SIDECAR_EXITED = "SidecarExited"
    OOM_KILLED = "OOMKilled"
    FAILED_MOUNT = "FailedMount"
    FAILED_ATTACH_VOLUME = "FailedAttachVolume"
    ATTACH_LIMIT_REACHED = "AttachLimitReached"
    NO_FREE_ATTACHMENT = "NoFreeAttachment"
    FAILED_CREATE_POD_SANDBOX = "FailedCreatePodSandBox"
    NETWORK_NOT_READY = "NetworkNotReady"
    PROVISIONING_FAILED = "ProvisioningFailed"
    FAILED_BINDING = "FailedBinding"
    EXTERNAL_PROVISIONING = "ExternalProvisioning"
    VOLUME_FULL = "VolumeFull"
    VOLUME_TOO_FULL = "VolumeTooFull"
    VOLUME_NOT_WRITABLE = "VolumeNotWritable"
    OTHER_USER = "OtherUser"
    USER_NOT_ASSIGNED = "UserNotAssigned"
    NEWER_FORMAT = "NewerFormat"
    ENDPOINT_PATTERN_UNUSABLE = "EndpointPatternUnusable"
    ABORTED = "Aborted"
    REFUSED = "Refused"
    OVERLOADED = "Overloaded"
    UNEXPECTED_ANSWER = "UnexpectedAnswer"
    TIMED_OUT = "TimedOut"
    NO_REPLY = "NoReply"
    UNREACHABLE = "Unreachable"
    NAME_DOES_NOT_RESOLVE = "NameDoesNotResolve"
    TLS = "TLS"
    PROTOCOL = "Protocol"
    NOT_HEARD_OF = "NotHeardOf"
    STAGE_UNREACHABLE = "StageUnreachable"
    SERVICE_MISSING = "ServiceMissing"
    SERVICE_OUTDATED = "ServiceOutdated"
    SERVICE_TERMINATING = "ServiceTerminating"
    LOAD_BALANCER_PENDING = "LoadBalancerPending"
    LOAD_BALANCER_PORT_ERROR = "LoadBalancerPortError"


class ExpansionState(OpenEnum):
    """The state of a volume that is smaller than `spec.storage.size`, or than a recovery needs."""

    NOT_ALLOWED = "NotAllowed"
    """The volume holds a recovery up, and its StorageClass would not let it grow to any size."""
    REFUSED = "Refused"
    """The API server rejects the larger request."""
    FAILED = "Failed"
    """The storage driver or a kubelet reports an error."""
    REMOUNT_REQUIRED = "RemountRequired"
    """The disk has grown, but its file system does not grow while the node runs."""
    EXPANDING = "Expanding"
    OTHER = "Other"


class UnexpectedAnswer(StatusModel):
    """A response from a CCF node that the operator cannot use, and that is not normal for the node's situation."""

    node: str = Field(description="Name of the node and its pod.")
    endpoint: str = Field(description="Method and path of the request, such as `GET /node/state`.")
    status_code: int | None = Field(default=None, description="HTTP status code. Absent if the node did not respond.")
    code: str = Field(default="", description="CCF's error code, such as `FrontendNotOpen`, if there is one.")
    message: str = Field(
        default="",
        description="CCF's message, or why the operator cannot use the response. Long messages are truncated.",
    )
    since: Moment = Field(description="Time since which the node has responded unexpectedly, on any endpoint.")


class Obstacle(StatusModel):
    """A problem that prevents the network from reaching its desired state."""

    source: ObstacleSource = Field(description="Component that reported the problem.")
    object: str = Field(description="Affected object, in the form `Kind name`.")
    reason: str = Field(description="Cause of the problem, as one CamelCase word.")
    message: str = Field(default="", description="Message from the source. Long messages are truncated.")
    culprit: str | None = Field(
        default=None, description="Name of the Kubernetes node or the container that causes the problem, if any."
    )
    missing_bytes: int | None = Field(
        default=None,
        description="For a volume that is too full, the additional free space that is needed in bytes, if known.",
    )
    expansion: ExpansionState | None = Field(
        default=None,
        description="For a volume that lacks disk space, the state of its expansion to `spec.storage.size`. Absent if "
        "the volume already has that size. During a recovery, NotAllowed means that its StorageClass does not allow "
        "expansion. Raise the size only if this field is absent.",
    )
    since: Moment = Field(description="Time when the problem was first seen.")

    @property
    def object_kind(self) -> str:
        """Return the kind of the affected object."""
        return self.object.partition(" ")[0]

    @property
    def object_name(self) -> str:
        """Return the name of the affected object."""
        return self.object.partition(" ")[2]

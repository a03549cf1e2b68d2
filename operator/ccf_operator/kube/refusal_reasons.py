"""Maps an API server error to the reason that the status shows for a blocked action (`ObstacleReason`).

The error's message is matched first, then its HTTP status. The patterns match messages from kube-apiserver's admission
plugins and webhooks, its authorizer, and etcd (Kubernetes 1.30 to 1.37), and from OpenShift's admission. Webhooks and
policies come first, because their messages can quote any text.
"""

from __future__ import annotations

import re

from ccf_operator.api.obstacle_status import ObstacleReason
from ccf_operator.kube.errors import Conflict, Forbidden, Invalid, KubeError, NameTaken, NotFound, SecretNotAllowed
from ccf_operator.model import patch_guard

_IMMUTABLE_POD_FIELD = re.compile(
    r"pod updates may not (change fields other than|add or remove containers)"
    r"|existing toleration can not be modified"
    r"|spec\.activeDeadlineSeconds: Invalid value: .*(previous value|positive integer to nil)"
)
"""The operator's updates change none of these fields, so admission has changed them."""

_BY_MESSAGE: tuple[tuple[re.Pattern[str], ObstacleReason], ...] = (
    (re.compile(r"failed calling webhook|failed to call webhook"), ObstacleReason.WEBHOOK_FAILED),
    (re.compile(r"admission webhook .* denied the request"), ObstacleReason.ADMISSION_DENIED),
    (re.compile(patch_guard.REFUSAL), ObstacleReason.POD_REWRITTEN),
    (re.compile(r"ValidatingAdmissionPolicy .* denied request"), ObstacleReason.POLICY_DENIED),
    # A MutatingAdmissionPolicy that fails does not name its kind.
    (re.compile(r"""\bpolicy ('\S+' with binding '\S+'|"\S+") denied request"""), ObstacleReason.POLICY_DENIED),
    (_IMMUTABLE_POD_FIELD, ObstacleReason.POD_REWRITTEN),
    (re.compile(r"exceeded quota|insufficient quota|failed quota|unknown for quota"), ObstacleReason.QUOTA_EXCEEDED),
    (re.compile(r"(minimum|maximum) \S+ usage per \w+ is|limit to request ratio"), ObstacleReason.LIMIT_RANGE_VIOLATED),
    (re.compile(r"against any security context constraint"), ObstacleReason.SECURITY_CONTEXT_CONSTRAINTS),
    (re.compile(r"error looking up service account .* not found"), ObstacleReason.SERVICE_ACCOUNT_MISSING),
    (re.compile(r"no PriorityClass with name"), ObstacleReason.PRIORITY_CLASS_MISSING),
    (re.compile(r"RuntimeClass \S+ not found"), ObstacleReason.RUNTIME_CLASS_MISSING),
    (re.compile(r"violates PodSecurity"), ObstacleReason.POD_SECURITY),
    (re.compile(r"pod tolerations .* conflict with its \w+ whitelist"), ObstacleReason.ADMISSION_PLUGIN_DENIED),
    (re.compile(r"the storageclass that provisions the pvc must support resize"), ObstacleReason.EXPANSION_NOT_ALLOWED),
    (re.compile(r"because it is being terminated"), ObstacleReason.NAMESPACE_TERMINATING),
    (re.compile(r"Too long: (must have at most|may not be (longer|more) than)"), ObstacleReason.TOO_LARGE),
    (re.compile(r"[Rr]equest (entity )?(is )?too large"), ObstacleReason.TOO_LARGE),
    (
        re.compile(r"spec\.ipFamil.*(not configured on this cluster|not configured for dual-stack)"),
        ObstacleReason.IPV4_UNAVAILABLE,
    ),
    (re.compile(r"database space exceeded"), ObstacleReason.DATABASE_FULL),
    (re.compile(r'User ".*" cannot [\w:-]+ |cannot set (blockOwnerDeletion|an ownerRef)'), ObstacleReason.FORBIDDEN),
    # The authorizer's messages matched above, so an admission plugin forbids any other named object.
    (re.compile(r'" is forbidden: '), ObstacleReason.ADMISSION_PLUGIN_DENIED),
)

_BY_KIND: dict[type[KubeError], ObstacleReason] = {
    Forbidden: ObstacleReason.FORBIDDEN,
    NotFound: ObstacleReason.NOT_FOUND,
    Conflict: ObstacleReason.CONFLICT,
    NameTaken: ObstacleReason.NAME_TAKEN,
    SecretNotAllowed: ObstacleReason.SECRET_NOT_ALLOWED,
    Invalid: ObstacleReason.INVALID,
}

_BY_STATUS = {401: ObstacleReason.UNAUTHORIZED, 413: ObstacleReason.TOO_LARGE, 429: ObstacleReason.THROTTLED}


def reason_in(message: str) -> ObstacleReason | None:
    """Return the reason that a message of the API server or kubectl shows, or None if it shows none."""
    return next((reason for pattern, reason in _BY_MESSAGE if pattern.search(message)), None)


def reason_of(error: KubeError) -> ObstacleReason:
    """Return the obstacle reason for an error. `domain.presentation.obstacle_advice` has advice for each reason."""
    if (found := reason_in(error.message)) is not None:
        return found
    if error.status in _BY_STATUS:
        return _BY_STATUS[error.status]
    return next((reason for kind, reason in _BY_KIND.items() if isinstance(error, kind)), ObstacleReason.UNAVAILABLE)

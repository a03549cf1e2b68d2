"""Maps an API server error to the reason that the status shows for a blocked action (`ObstacleReason`).

The error's message is matched first, then its HTTP status. The patterns match messages from kube-apiserver's admission
webhooks, its quota, Pod Security and validating policy plugins, its authorizer, and etcd (Kubernetes 1.30 to 1.34).
"""

from __future__ import annotations

import re

from ccf_operator.api.obstacle_status import ObstacleReason
from ccf_operator.kube.errors import Conflict, Forbidden, Invalid, KubeError, NotFound

_BY_MESSAGE: tuple[tuple[re.Pattern[str], ObstacleReason], ...] = (
    (re.compile(r"failed calling webhook|failed to call webhook"), ObstacleReason.WEBHOOK_FAILED),
    (re.compile(r"admission webhook .* denied the request"), ObstacleReason.ADMISSION_DENIED),
    (re.compile(r"ValidatingAdmissionPolicy .* denied request"), ObstacleReason.POLICY_DENIED),
    (re.compile(r"exceeded quota|insufficient quota|failed quota"), ObstacleReason.QUOTA_EXCEEDED),
    (re.compile(r"violates PodSecurity"), ObstacleReason.POD_SECURITY),
    (re.compile(r"the storageclass that provisions the pvc must support resize"), ObstacleReason.EXPANSION_NOT_ALLOWED),
    (re.compile(r"because it is being terminated"), ObstacleReason.NAMESPACE_TERMINATING),
    (re.compile(r"Too long: (must have at most|may not be (longer|more) than)"), ObstacleReason.TOO_LARGE),
    (re.compile(r"[Rr]equest (entity )?(is )?too large"), ObstacleReason.TOO_LARGE),
    (re.compile(r"database space exceeded"), ObstacleReason.DATABASE_FULL),
)

_BY_KIND: dict[type[KubeError], ObstacleReason] = {
    Forbidden: ObstacleReason.FORBIDDEN,
    NotFound: ObstacleReason.NOT_FOUND,
    Conflict: ObstacleReason.CONFLICT,
    Invalid: ObstacleReason.INVALID,
}

_BY_STATUS = {401: ObstacleReason.UNAUTHORIZED, 413: ObstacleReason.TOO_LARGE, 429: ObstacleReason.THROTTLED}


def reason_of(error: KubeError) -> ObstacleReason:
    """Return the obstacle reason for an error. `domain.presentation.obstacle_advice` has advice for each reason."""
    for pattern, reason in _BY_MESSAGE:
        if pattern.search(error.message):
            return reason
    if error.status in _BY_STATUS:
        return _BY_STATUS[error.status]
    return next((reason for kind, reason in _BY_KIND.items() if isinstance(error, kind)), ObstacleReason.UNAVAILABLE)

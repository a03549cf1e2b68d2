from collections import Counter

import pytest

from ccf_operator.api.obstacle_status import Obstacle, ObstacleSource
from ccf_operator.domain.presentation.obstacle_advice import ADVICE, step_for
from support.domain.given import START


def advice_for(source: ObstacleSource, reason: str, message: str, about: str = "Pod bank-3") -> str:
    obstacle = Obstacle(
        source=source,
        object=about,
        reason=reason,
        message=message,
        culprit=None if reason == "ImagePullBackOff" else "m1",
        since=START,
    )
    return str(step_for(obstacle, "bank"))


@pytest.mark.parametrize(
    ("source", "reason", "message", "named"),
    [
        (
            ObstacleSource.API_SERVER,
            "WebhookFailed",
            'Internal error occurred: failed calling webhook "check.corp.example": connection refused',
            "check.corp.example",
        ),
        (
            ObstacleSource.API_SERVER,
            "QuotaExceeded",
            'pods "bank-3" is forbidden: exceeded quota: team-a, requested: pods=1, used: pods=3, limited: pods=3',
            "kubectl -n bank describe resourcequota team-a",
        ),
        (
            ObstacleSource.API_SERVER,
            "PolicyDenied",
            "pods \"bank-3\" is forbidden: ValidatingAdmissionPolicy 'no-labels' with binding 'b' denied request: no",
            "kubectl get validatingadmissionpolicy no-labels",
        ),
        (ObstacleSource.KUBELET, "ImagePullBackOff", 'Back-off pulling image "reg/app:7"', "reg/app:7"),
        (ObstacleSource.KUBELET, "ImagePullBackOff", "no more", "spec.image"),
        (ObstacleSource.KUBELET, "CreateContainerConfigError", 'secret "tls" not found', 'secret "tls"'),
        (ObstacleSource.KUBELET, "FailedMount", "timed out", "kubectl -n bank describe pod bank-3"),
        (ObstacleSource.KUBELET, "ANewReason", "what", "kubectl -n bank describe pod bank-3"),
        (ObstacleSource.SCHEDULER, "Unschedulable", "0/3 nodes", "bank-3"),
        (ObstacleSource.SCHEDULER, "Cordoned", "0/3 nodes", "uncordon m1"),
        (ObstacleSource.NETWORK, "Refused", "10.0.0.1:8443", "kubectl -n bank logs bank-3 -c ccf"),
        (ObstacleSource.NETWORK, "ANewReason", "10.0.0.1:8081", "Pod bank-3"),
    ],
)
def test_advice_names_the_object_that_causes_the_obstacle(
    source: ObstacleSource, reason: str, message: str, named: str
) -> None:
    assert named in advice_for(source, reason, message)


def test_each_obstacle_kind_has_one_advice_that_renders_with_any_message() -> None:
    assert max(Counter((one.source, one.reason) for one in ADVICE).values()) == 1
    for one in ADVICE:
        reported = advice_for(one.source, one.reason, "{braces} and nothing known")
        assert reported
        assert "{" not in reported
        assert not reported.startswith("members")

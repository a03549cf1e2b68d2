import json

import pytest

from ccf_operator.api.obstacle_status import ObstacleSource
from ccf_operator.domain.presentation.obstacle_advice import ADVICE
from ccf_operator.kube.errors import Unavailable, from_answer
from ccf_operator.kube.refusal_reasons import reason_in, reason_of

KNOWN = {one.reason for one in ADVICE if one.source is ObstacleSource.API_SERVER}


@pytest.mark.parametrize(
    ("status", "reason", "message", "expected"),
    [
        (
            500,
            "InternalError",
            'Internal error occurred: failed calling webhook "check.corp.example": failed to call webhook: Post '
            '"https://check.corp.svc:443/": dial tcp 10.0.0.9:443: connect: connection refused',
            "WebhookFailed",
        ),
        (403, "Forbidden", 'admission webhook "check.corp.example" denied the request: no', "AdmissionDenied"),
        (403, "Forbidden", "policy 'mirror' with binding 'all' denied request: no such key: tag", "PolicyDenied"),
        (403, "Forbidden", 'policy "mirror" denied request: failed to configure policy', "PolicyDenied"),
        (
            403,
            "Forbidden",
            'pods is forbidden: User "ada" cannot impersonate-on:serviceaccount:create resource "pods" in API group ""',
            "Forbidden",
        ),
        (400, "", 'admission webhook "check.corp.example" denied the request: no', "AdmissionDenied"),
        (
            422,
            "Invalid",
            "pods \"a\" is forbidden: ValidatingAdmissionPolicy 'frozen' with binding 'all' denied request: no",
            "PolicyDenied",
        ),
        (
            403,
            "Forbidden",
            'pods "a" is forbidden: exceeded quota: team, requested: pods=1, used: pods=3, limited: pods=3',
            "QuotaExceeded",
        ),
        (
            500,
            "",
            "pod tolerations (possibly merged with namespace default tolerations) "
            "conflict with its namespace whitelist",
            "AdmissionPluginDenied",
        ),
        (403, "Forbidden", 'pods "a" is forbidden: violates PodSecurity "restricted:latest": …', "PodSecurity"),
        (
            403,
            "Forbidden",
            'pods "a" is forbidden: unable to create new content in namespace bank because it is being terminated',
            "NamespaceTerminating",
        ),
        (
            403,
            "Forbidden",
            'pods is forbidden: User "system:serviceaccount:ccf:operator" cannot create resource "pods"',
            "Forbidden",
        ),
        (
            403,
            "Forbidden",
            'persistentvolumeclaims "a" is forbidden: only dynamically provisioned pvc can be resized and the '
            "storageclass that provisions the pvc must support resize",
            "ExpansionNotAllowed",
        ),
        (401, "Unauthorized", "Unauthorized", "Unauthorized"),
        (404, "NotFound", 'namespaces "bank" not found', "NotFound"),
        (409, "Conflict", "the object has been modified", "Conflict"),
        (413, "RequestEntityTooLarge", "Request entity too large: limit is 3145728", "TooLarge"),
        (422, "Invalid", 'ConfigMap "a" is invalid: []: Too long: may not be more than 1048576 bytes', "TooLarge"),
        (500, "", "etcdserver: request is too large", "TooLarge"),
        (500, "", "etcdserver: mvcc: database space exceeded", "DatabaseFull"),
        (422, "Invalid", 'Pod "a" is invalid: spec.containers[0].resources: must be less', "Invalid"),
        (
            422,
            "Invalid",
            'spec.ipFamilies[0]: Invalid value: "IPv4": not configured on this cluster',
            "IPv4Unavailable",
        ),
        (429, "TooManyRequests", "too many requests, please try again later", "Throttled"),
        (503, "ServiceUnavailable", "apiserver not ready", "Unavailable"),
    ],
)
def test_api_server_error_is_mapped_to_a_known_reason(status: int, reason: str, message: str, expected: str) -> None:
    error = from_answer(status, json.dumps({"reason": reason, "message": message, "details": {"name": "a"}}).encode())
    assert reason_of(error) == expected
    assert expected in KNOWN


@pytest.mark.parametrize(
    ("message", "expected"),
    [
        ("maximum cpu usage per Container is 1, but limit is 2", "LimitRangeViolated"),
        ("minimum storage usage per PersistentVolumeClaim is 1Gi, but request is 1Mi", "LimitRangeViolated"),
        ("failed quota: team: must specify limits.cpu for: ccf", "QuotaExceeded"),
        ("status unknown for quota: team, resources: pods", "QuotaExceeded"),
        (
            'unable to validate against any security context constraint: [provider "anyuid"]',
            "SecurityContextConstraints",
        ),
        ('error looking up service account bank/ccf: serviceaccount "ccf" not found', "ServiceAccountMissing"),
        ("pod node label selector conflicts with its namespace node label selector", "AdmissionPluginDenied"),
        ('User "operator" cannot patch resource "pods" in API group "" in the namespace "bank"', "Forbidden"),
        (
            "cannot set blockOwnerDeletion if an ownerReference refers to a resource you can't set finalizers on",
            "Forbidden",
        ),
    ],
)
def test_the_message_alone_identifies_the_check_that_failed(message: str, expected: str) -> None:
    assert reason_in(f'Error from server (Forbidden): pods "a" is forbidden: {message}') == expected
    assert reason_in(f'admission webhook "check.example" denied the request: {message}') == "AdmissionDenied"
    assert expected in KNOWN


def test_timeout_is_mapped_to_the_unavailable_reason() -> None:
    assert reason_of(Unavailable("no answer within 10 s")) == "Unavailable"

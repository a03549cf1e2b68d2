"""The operator tries other forms of a refused helper pod, and deletes one that it cannot confirm."""

from dataclasses import dataclass, field

import pytest

from ccf_operator.api.node_status import Command
from ccf_operator.controller.pod_creation import create_helper_pod
from ccf_operator.kube.errors import Forbidden, KubeError, Unavailable
from ccf_operator.kube.gateway import Gateway
from ccf_operator.render.helper_pods import comparer_pod
from support.specs.orders import NETWORK, order_of
from unit.controller.api_server import Answer, ApiServer

ORDER = order_of(Command.RECOVER, pods={"resources": {"requests": {"memory": "4Gi"}, "limits": {"memory": "4Gi"}}})
COMPARER = comparer_pod(ORDER.spec, NETWORK, "operator:1", ORDER.record)

DENIED = Forbidden('admission webhook "policy.example" denied the request: no', status=403)
TOLERATION_DENIED = Forbidden(
    'admission webhook "policy.example" denied the request: Tolerations need a key', status=403
)
QUOTA = Forbidden('pods "a" is forbidden: exceeded quota: q', status=403)
LIMIT_RANGE = Forbidden('pods "a" is forbidden: maximum memory usage per Container is 1Gi', status=403)
WEBHOOK_DOWN = Unavailable('failed calling webhook "tolerations.example": timeout', status=500)
TIMEOUT = Unavailable("The API server did not respond.")

DEFAULT, LARGE, DEFAULT_STRICT, LARGE_STRICT = "default", "large", "default, strict", "large, strict"


async def try_forms(*refusals):
    """Refuse the first tries. Return the forms that were tried, and the error that the creation raised, if any."""
    tried, remaining = [], list(refusals)

    async def create(pod):
        size = LARGE if pod["spec"]["containers"][0]["resources"]["requests"]["memory"] == "4Gi" else DEFAULT
        tried.append(size if pod["spec"]["tolerations"] else f"{size}, strict")
        if remaining:
            raise remaining.pop(0)
        return ""

    try:
        await create_helper_pod(Gateway(ApiServer()), create, COMPARER, ORDER.spec.pods)
    except KubeError as error:
        return tried, error
    return tried, None


@pytest.mark.parametrize(
    ("refusals", "tried", "raised"),
    [
        pytest.param([], [DEFAULT], None, id="admitted"),
        pytest.param([TOLERATION_DENIED], [DEFAULT, DEFAULT_STRICT], None, id="the message names tolerations"),
        pytest.param([TOLERATION_DENIED] * 2, [DEFAULT, DEFAULT_STRICT, LARGE_STRICT], None, id="it always names them"),
        pytest.param([DENIED] * 3, [DEFAULT, LARGE, DEFAULT_STRICT, LARGE_STRICT], None, id="a policy refuses both"),
        pytest.param([DENIED] * 4, [DEFAULT, LARGE, DEFAULT_STRICT, LARGE_STRICT], DENIED, id="it refuses every form"),
        pytest.param([DENIED, LIMIT_RANGE], [DEFAULT, LARGE, DEFAULT_STRICT], None, id="a policy and a LimitRange"),
        pytest.param([QUOTA, LIMIT_RANGE], [DEFAULT, LARGE], QUOTA, id="only resources are refused"),
        pytest.param([WEBHOOK_DOWN], [DEFAULT], WEBHOOK_DOWN, id="a webhook fails"),
        pytest.param([DENIED, TIMEOUT], [DEFAULT, LARGE], TIMEOUT, id="a timeout"),
    ],
)
async def test_only_forms_that_could_be_admitted_are_tried(refusals, tried, raised):
    assert await try_forms(*refusals) == (tried, raised)


@dataclass
class FailingServer(ApiServer):
    """Answers the methods in `answers` with an error. With `applies`, the request takes effect anyway."""

    answers: dict[str, Answer] = field(default_factory=dict)
    applies: bool = False

    async def call_api(self, method, *arguments, **options):
        if method in self.answers and not self.applies:
            return self.answers[method]
        answer = await super().call_api(method, *arguments, **options)
        return self.answers.get(method, answer)


async def fail_to_confirm(server):
    gateway = Gateway(server)
    with pytest.raises(KubeError) as raised:
        await create_helper_pod(gateway, gateway.create, COMPARER, ORDER.spec.pods)
    return raised.value


@pytest.mark.parametrize("status", [403, 422, 500])
async def test_pod_is_deleted_if_its_confirmation_fails(status):
    server = FailingServer(answers={"PATCH": Answer(status, {"message": "no updates"})})
    error = await fail_to_confirm(server)
    assert (error.message, error.about) == ("no updates", f"Pod {COMPARER['metadata']['name']}")
    assert server.objects == {}


async def test_pod_is_kept_if_only_the_response_to_its_confirmation_is_lost():
    server = FailingServer(answers={"PATCH": Answer(504, {"message": "timeout"})}, applies=True)
    await fail_to_confirm(server)
    assert len(server.objects) == 1


async def test_refused_deletion_does_not_hide_the_refused_confirmation():
    answers = {"PATCH": Answer(403, {"message": "no updates"}), "DELETE": Answer(403, {"message": "no deletions"})}
    assert (await fail_to_confirm(FailingServer(answers=answers))).message == "no updates"

"""A 404 proves that an object is gone only if it names the object."""

import json
from unittest.mock import AsyncMock

import pytest

from ccf_operator import uninstall
from ccf_operator.kube.errors import NotFound, NotServed, from_answer


def status(message, **more):
    fields = {"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": "NotFound", "code": 404}
    return json.dumps({**fields, "message": message, **more}).encode()


MISSING_KINDS = [
    pytest.param(b"404 page not found\n", id="until Kubernetes 1.37"),
    pytest.param(status("404 page not found"), id="from Kubernetes 1.38"),
    pytest.param(status("the server could not find the requested resource", details={}), id="built-in group"),
]


def test_404_that_names_an_object_shows_that_it_is_gone():
    body = status('ccfnetworks.ccf.dev "bank" not found', details={"name": "bank", "kind": "ccfnetworks"})
    assert type(from_answer(404, body)) is NotFound


@pytest.mark.parametrize("body", MISSING_KINDS)
def test_404_that_names_no_object_shows_only_that_the_kind_is_not_served(body):
    assert type(from_answer(404, body)) is NotServed


@pytest.mark.parametrize("body", MISSING_KINDS)
async def test_operator_can_be_uninstalled_after_its_crds(body):
    gateway = AsyncMock(**{"list_networks.side_effect": from_answer(404, body)})
    assert await uninstall.remaining(gateway, []) == []

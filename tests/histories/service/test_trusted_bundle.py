"""Which services the clients that mount `bundle.pem` trust after a recovery."""

import pytest

from ccf_operator.api.spec import ServiceIdentity
from ccf_operator.render.service_identity import identity_config_map
from model.steps.scenarios import heal_and_assert_healthy, kill, opened
from support.specs.orders import NETWORK


@pytest.mark.parametrize(("overlap", "is_trusted"), [(None, False), ("24h", True)])
def test_replaced_service_is_trusted_only_with_an_overlap(overlap: str | None, is_trusted: bool) -> None:
    history = opened(3)
    identity = ServiceIdentity.model_validate({"overlap": overlap})
    history.spec = history.spec.model_copy(update={"service_identity": identity})
    replaced = history.status.service.certificate
    kill(history)
    heal_and_assert_healthy(history)

    recovered = [status.service for status in history.statuses if status.service.previous_certificate == replaced]
    bundles = [identity_config_map(NETWORK, service)["data"]["bundle.pem"] for service in recovered]
    assert {replaced in bundle for bundle in bundles} == {is_trusted}

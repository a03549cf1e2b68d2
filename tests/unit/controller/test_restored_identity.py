"""The identity ConfigMap of a restored namespace does not block the network that adopts its volumes."""

from contextlib import nullcontext

import pytest

from ccf_operator.controller.execute.effect_checks import Newer, identity_not_newer
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.service_identity import identity_config_map
from support.domain.given import status


@pytest.mark.parametrize(("owner", "outcome"), [("restored", nullcontext()), ("own", pytest.raises(Newer))])
def test_only_the_networks_own_configmap_can_be_newer(owner, outcome):
    service = status().service
    later = service.model_copy(update={"recovery_count": service.recovery_count + 1})
    check = identity_not_newer(None, identity_config_map(NetworkRef("bank", "default", "own"), service))
    with outcome:
        check(identity_config_map(NetworkRef("bank", "default", owner), later))

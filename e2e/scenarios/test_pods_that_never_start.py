"""The status explains why a pod cannot start, and a corrected spec replaces the pod."""

from collections.abc import Callable

import pytest

from e2e.harness.network import Network
from e2e.harness.waiting import eventually

NewNetwork = Callable[..., Network]

NO_IMAGE = "registry.invalid/nobody/ccf:1"


@pytest.mark.extended
def test_recovery_completes_when_the_new_image_cannot_be_pulled(network: NewNetwork) -> None:
    bank = network().open_with_writer()
    bank.kubectl.apply(bank.manifest(image=NO_IMAGE))
    bank.kill(*bank.trusted()[:2])
    bank.wait_for_winner()
    assert NO_IMAGE in bank.status()["message"]
    bank.let_members_recover()
    bank.kubectl.apply(bank.manifest())
    eventually("its name is gone from the status", lambda: NO_IMAGE not in bank.status_text(), within=60)
    bank.check_nothing_is_missing()

"""Recoveries on simulated older releases of CCF. The other scenarios use the default release."""

from __future__ import annotations

import os
from collections.abc import Callable

import pytest

from e2e.harness.environment import simulator_image
from e2e.harness.network import Network


@pytest.mark.extended
@pytest.mark.skipif(bool(os.environ.get("CCF_IMAGE") or os.environ.get("CCF_VERSION")), reason="a CCF is selected")
@pytest.mark.parametrize("version", ["6.0.28", "7.0.0-dev7"])
def test_a_network_of_each_release_is_recovered(network: Callable[..., Network], version: str) -> None:
    bank = network(spec={"image": simulator_image(version)}).open_with_writer()
    bank.kill(*bank.trusted()[:2])
    assert bank.let_members_recover()["service"]["versions"]["newest"] == version
    bank.check_nothing_is_missing()

import json

import pytest

from ccf_operator.api.durability import Durability
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.decide import decide
from ccf_operator.domain.default_durability import is_periodic_by_default
from ccf_operator.domain.spec_digests import pod_spec_digest, revision_digest, revision_settings, with_settings
from support.domain import given
from support.specs.orders import confidential

VALUES = [None, *Durability]


def spec(durability=None, *, periodic=False, **fields):
    return given.spec(storage={"durability": durability}, **fields).with_default_durability(periodic=periodic)


def test_new_network_defaults_to_periodic_durability_and_keeps_it():
    assert is_periodic_by_default(NetworkStatus())
    status = decide(given.observation(NetworkStatus(), spec=spec(periodic=True))).status
    assert status.nodes[0].durability.mode is Durability.PERIODIC
    assert is_periodic_by_default(status)


def test_network_of_an_earlier_release_does_not_default_to_periodic():
    assert not is_periodic_by_default(given.status(given.record("a")))


@pytest.mark.parametrize(("pods", "periodic"), [(Durability.NONE, False), (Durability.PERIODIC, True)])
def test_default_durability_is_read_from_the_pods_if_the_status_is_lost(pods, periodic):
    assert is_periodic_by_default(NetworkStatus(), [pods]) == periodic


def test_confidential_network_does_not_default_to_periodic():
    assert spec(periodic=True, confidential=confidential()).durability is Durability.NONE


@pytest.mark.parametrize("digest", [revision_digest, pod_spec_digest])
def test_only_a_change_of_the_effective_value_replaces_nodes(digest):
    assert digest(spec()) == digest(spec("None")) == digest(spec("None", periodic=True))
    assert digest(spec(periodic=True)) == digest(spec("Periodic"))
    assert len({digest(spec(mode)) for mode in Durability}) == 3


@pytest.mark.parametrize("periodic", [False, True])
@pytest.mark.parametrize("before", VALUES)
@pytest.mark.parametrize("after", VALUES)
def test_a_rollback_restores_the_previous_durability(periodic, before, after):
    previous = spec(before, periodic=periodic)
    restored = with_settings(spec(after, periodic=periodic, logLevel="Fail"), revision_settings(previous))
    assert (restored.durability, revision_digest(restored)) == (previous.durability, revision_digest(previous))


def test_the_default_is_not_in_the_settings_that_an_older_plugin_must_understand():
    assert "storage" not in json.loads(revision_settings(spec(periodic=True)))

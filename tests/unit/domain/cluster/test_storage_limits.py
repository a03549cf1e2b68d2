"""The existing PVCs restrict changes to `spec.storage`, and PVCs that request too much are reported."""

import pytest

from ccf_operator.domain.cluster.storage_limits import storage_status
from ccf_operator.domain.presentation.volume_summary import summarize_expansion
from support.domain.given import claim, context, record, spec, status, terminated

TEN = {"requested": "10Gi", "capacity": "10Gi", "access_modes": ("ReadWriteOnce",)}
PENDING = {"requested": "20Ti", "capacity": "", "phase": "Pending", "volume_name": None}


def network(second, *, ended=False, size="10Gi"):
    """Return a network with one PVC of 10Gi, and a second PVC that differs by the fields in `second`."""
    nodes = status(record("a"), record("b", ended=terminated() if ended else None))
    claims = {"v-a": claim("v-a", **TEN), "v-b": claim("v-b", **{**TEN, **second})}
    return context(nodes, claims=claims, spec=spec(storage={"size": size}))


@pytest.mark.parametrize(
    ("second", "ended", "minimum"),
    [
        ({"requested": "20Ti"}, False, "10Gi"),
        ({"requested": "20Ti", "capacity": "20Ti"}, False, "10Gi"),
        (PENDING, False, "10Gi"),
        ({"requested": "1Gi", "capacity": "1Ti"}, False, "1Gi"),
        ({"capacity": "9Gi"}, False, "9Gi"),
        ({"capacity": "9Gi"}, True, "10Gi"),
    ],
)
def test_the_smallest_volume_in_use_sets_the_minimum(second, ended, minimum):
    found = storage_status(network(second, ended=ended))
    assert found is not None
    assert found.minimum_size == minimum


@pytest.mark.parametrize(("mode", "expected"), [("ReadWriteOnce", "ReadWriteOnce"), ("ReadWriteOncePod", None)])
def test_an_access_mode_is_reported_only_if_all_pvcs_have_it(mode, expected):
    found = storage_status(network({"access_modes": (mode,)}, ended=True))
    assert found is not None
    assert found.access_mode == expected


@pytest.mark.parametrize(
    ("second", "ended", "reason"),
    [
        ({"requested": "20Ti"}, False, "Oversized"),
        (PENDING, True, "Oversized"),
        (PENDING, False, "None"),
        ({**PENDING, "volume_name": "pv"}, True, "None"),
        ({"capacity": "1Ti"}, False, "None"),
    ],
    ids=["request raised", "never bound", "still has a node", "may hold data", "got more than it requested"],
)
def test_pvcs_that_request_too_much_are_reported(second, ended, reason, wording):
    found = summarize_expansion(network(second, ended=ended))
    assert (found.status, found.reason) == (False, reason)
    assert found.message == wording

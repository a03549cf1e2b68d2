"""The VolumeFilling condition warns before a volume, or its replacement, is too small."""

import pytest

from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.presentation.measurements import measure
from histories.cloud.cloud_events import DAY
from model.cloud import production_network
from model.steps.volumes import condition, give_disks_a_size, host_in, run_for, run_until, set_size
from model.storage_driver import NOT_REGISTERED

GIB = 1 << 30


def measured_network(disks, ledger_bytes):
    """Return a scrubbed network whose spec asks for 10Gi."""
    history = production_network("abcb")
    give_disks_a_size(history, disks)
    history.cluster.storage.ledger_bytes = ledger_bytes
    history.pass_time(DAY)
    run_for(history, 200, 10)
    run_until(history, lambda: not history.cluster.scanners, 300)
    return history


def filling(history):
    found = condition(history, "VolumeFilling")
    return found.status, found.reason


def unmeasured_volumes(history):
    samples = measure(ReadOnlyContext(history.observe(), history.status))
    return next(it.value for it in samples if it.metric == "ccf_network_unmeasured_volumes")


def test_free_space_is_unknown_while_scrubbers_cannot_mount_the_volumes():
    history = measured_network("10Gi", 5 * GIB)
    assert filling(history) == ("False", "RoomLeft")
    history.cluster.storage.is_down = True
    history.cluster.storage.ledger_bytes = 97 * GIB // 10
    history.pass_time(DAY)
    run_for(history, 3600, 300)
    assert filling(history) == ("Unknown", "MeasurementOutdated")
    assert unmeasured_volumes(history) == 3
    assert NOT_REGISTERED in condition(history, "LedgersIntact").message

    history.cluster.storage.repair()
    history.pass_time(3600)
    run_for(history, 300, 10)
    assert filling(history) == ("True", "NearlyFull")
    assert unmeasured_volumes(history) == 0


def test_spec_that_is_too_small_for_the_ledger_is_reported_before_a_node_is_lost():
    history = measured_network("50Gi", 30 * GIB)
    assert filling(history) == ("True", "SizeTooSmall")
    assert '{"spec":{"storage":{"size":"50Gi"}}}' in condition(history, "VolumeFilling").message

    set_size(history, "50Gi")
    history.reconcile()
    assert filling(history) == ("False", "RoomLeft")
    history.cluster.remove_host(host_in(history, "a"))
    run_for(history, 60, 10)
    run_until(history, lambda: history.status.ready_nodes == "3/3", 900, step=30)


@pytest.mark.parametrize(("ledger_gib", "expected"), [(7, "RoomLeft"), (9, "SizeTooSmall"), (45, "Filling")])
def test_large_pvcs_are_reported_only_if_they_or_their_replacements_lack_space(ledger_gib, expected):
    assert filling(measured_network("50Gi", ledger_gib * GIB))[1] == expected


def test_advice_names_a_size_that_expands_pvcs_which_are_larger_than_the_spec():
    assert "above 50Gi" in condition(measured_network("50Gi", 45 * GIB), "VolumeFilling").message


def test_filling_volumes_that_are_expanding_need_no_larger_size():
    history = measured_network("10Gi", 9 * GIB)
    set_size(history, "20Gi")
    history.reconcile()
    assert filling(history) == ("True", "Filling")
    assert "patch" not in condition(history, "VolumeFilling").message

from typing import Any

import pytest

from ccf_operator.api.volume_status import LedgerCheck
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.obstacles.sources import find_obstacles
from ccf_operator.domain.presentation.volume_summary import summarize_filling
from ccf_operator.domain.volumes.disk_space import transactions_left, volume_use
from support.domain.given import START, claim, configuration, context, record, status, terminated, volume


def check(free: int | None, **fields: Any) -> LedgerCheck:
    return LedgerCheck(at=START, generation=0, **{"free_bytes": free, "size_bytes": 1000, **fields})


def network(one: LedgerCheck | None, capacity: str = "", **node: Any) -> Draft:
    nodes = [record("a", **{"serving": True, **node}), record("b", serving=True)]
    volumes = [volume("v-a", check=one), volume("v-b", check=check(900))]
    claims = {"v-a": claim("v-a", capacity=capacity), "v-b": claim("v-b")}
    return context(status(*nodes, volumes=volumes, configuration=configuration("a", "b")), claims=claims)


@pytest.mark.parametrize(
    ("one", "expected", "reason"),
    [
        (check(200), False, "RoomLeft"),
        (check(199), True, "Filling"),
        (check(50), True, "Filling"),
        (check(49), True, "NearlyFull"),
        (check(None), None, "NotMeasured"),
        (None, None, "NotMeasured"),
    ],
)
def test_volume_is_reported_as_filling_below_twenty_percent_free_space(
    one: LedgerCheck | None, expected: bool | None, reason: str
) -> None:
    found = summarize_filling(network(one))
    assert (found.status, found.reason) == (expected, reason)
    if expected:
        assert "v-a" in found.message
        assert "v-b" not in found.message
        assert "patch ccf bank" in found.message


@pytest.mark.parametrize(
    ("one", "hours", "reason"),
    [
        pytest.param(check(900, problem="did not start"), 0, "MeasurementOutdated", id="failed"),
        pytest.param(check(None, problem="did not start"), 0, "MeasurementOutdated", id="never worked"),
        pytest.param(check(100, problem="did not start"), 0, "Filling", id="failed after a warning"),
        pytest.param(check(900, interruptions=1), 0, "RoomLeft", id="interrupted once"),
        pytest.param(check(900, interruptions=2), 0, "MeasurementOutdated", id="interrupted twice"),
        pytest.param(check(900), 48, "RoomLeft", id="one scrub is late"),
        pytest.param(check(900), 50, "MeasurementOutdated", id="no scrubber is created"),
        pytest.param(None, 50, "MeasurementOutdated", id="no scrubber was ever created"),
        pytest.param(check(900, problem="x").model_copy(update={"generation": 7}), 0, "NotMeasured", id="reused"),
    ],
)
def test_free_space_is_promised_only_by_a_current_measurement(one: LedgerCheck | None, hours: int, reason: str) -> None:
    status_with_one_node = status(record("a", serving=True), volumes=[volume("v-a", check=one)])
    assert summarize_filling(context(status_with_one_node, after=3600 * hours)).reason == reason


def test_measurement_is_ignored_after_the_volume_is_expanded() -> None:
    before = check(10, capacity="10Gi")
    same, grown = network(before, capacity="10Gi"), network(before, capacity="20Gi")
    assert volume_use(same, same.status.volumes[0]) is not None
    assert volume_use(grown, grown.status.volumes[0]) is None


def test_remaining_transactions_are_estimated_from_the_average_size() -> None:
    assert transactions_left(check(500, ledger_bytes=100, committed="2.10")) == 50
    assert transactions_left(check(500, ledger_bytes=100)) is None


ABORTED = terminated().model_copy(update={"exit_code": 134})


def aborted_at(message: str) -> dict[str, Any]:
    reported = f"Exception while processing message <{message}:1234> of size 300"
    return {"ended": ABORTED.model_copy(update={"message": reported})}


@pytest.mark.parametrize(
    ("free", "node", "full"),
    [
        (10, {}, True),
        (100, {}, False),
        (10, {"ended": ABORTED}, True),
        (10, {"ended": terminated()}, False),
        (100, {"ended": ABORTED}, False),
        (900, aborted_at("::consensus::ledger_append"), True),
        (900, aborted_at("ccf::node_outbound"), True),
        (900, aborted_at("AdminMessage::fatal_error_msg"), False),
    ],
    ids=[
        "nearly full",
        "room left",
        "its node gave up",
        "its node was killed",
        "it gave up for something else",
        "a backup's filled since",
        "the primary's filled since",
        "it asked to be ended",
    ],
)
def test_full_volume_is_reported_as_an_obstacle_that_names_enospc(
    free: int, node: dict[str, Any], full: bool, wording
) -> None:
    found = [one for one in find_obstacles(network(check(free), **node)) if one.reason == "VolumeFull"]
    assert [one.object for one in found] == (["PersistentVolumeClaim v-a"] if full else [])
    for one in found:
        assert "ENOSPC" in one.message
        assert one.message == wording


@pytest.mark.parametrize(
    ("measured", "message", "is_reported"),
    [
        pytest.param(check(0, without_node=True), "unknown wording", True, id="measured full"),
        pytest.param(check(900, without_node=True), "No space left on device", False, id="measured with space"),
        pytest.param(check(900), "No space left on device", True, id="not measured yet"),
        pytest.param(check(900), "Failed to write entry to ledger", True, id="not measured yet, 7.0.19"),
        pytest.param(check(900, without_node=True, failure="Other"), "No space left on device", True, id="failed"),
    ],
)
def test_a_measurement_after_the_abort_overrides_the_log(
    measured: LedgerCheck, message: str, is_reported: bool
) -> None:
    aborted = network(measured, ended=ABORTED.model_copy(update={"message": message}))
    assert any(one.reason == "VolumeFull" for one in find_obstacles(aborted)) is is_reported

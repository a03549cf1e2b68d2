"""An upgraded operator reads the status that an earlier release wrote in any phase."""

import json
from copy import deepcopy
from pathlib import Path
from typing import Any

import pytest

from ccf_operator.api.attempt_status import Opening
from ccf_operator.api.base import MalformedTxID
from ccf_operator.api.node_status import StopReason
from ccf_operator.api.service_status import HighWaterMark
from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.stored_status import from_stored
from ccf_operator.model.txid import TxID

RELEASED_STATUSES: dict[str, Any] = json.loads((Path(__file__).parent / "statuses_before.json").read_text())
"""Statuses that version 0.1.0 wrote while fields had no enumerations, by phase and step of the attempt."""


EARLIER_NAMES = {
    "fit": "serving",
    "disowned": "ignored",
    "membersOf": "nodeVolumes",
    "seen": "observation",
}
"""The current name of each field that was renamed after version 0.1.0."""


ADDED = {"outOfMemory", "neverRan", "outcomes", "placement"}
"""Fields that were added after version 0.1.0."""


def _read(stored: Any) -> NetworkStatus:
    return NetworkStatus.model_validate(from_stored(stored))


def _normalized(value: Any) -> Any:
    """Rename old fields, and drop empty strings, empty lists and added fields, whose presence does not matter."""
    if isinstance(value, dict):
        kept = {key: inner for key, inner in value.items() if inner not in ("", []) and key not in ADDED}
        return {EARLIER_NAMES.get(key, key): _normalized(inner) for key, inner in kept.items()}
    return [_normalized(inner) for inner in value] if isinstance(value, list) else value


@pytest.mark.parametrize("phase", RELEASED_STATUSES)
def test_status_of_an_earlier_release_is_read_without_loss(phase: str) -> None:
    before = deepcopy(RELEASED_STATUSES[phase])
    read = _read(before).model_dump(mode="json", by_alias=True, exclude_none=True)
    if "winner" in before.get("attempt", {}):
        before["attempt"]["approvedLoss"] = before["attempt"]["winner"].pop("approvedLoss")
    assert _normalized(read) == _normalized(before)


DISOWN = {"requiredAction": {"actor": "Person", "kind": "Decide", "decision": "Disown"}}
IGNORE = {"requiredAction": {"actor": "Person", "kind": "Decide", "decision": "Ignore"}}


@pytest.mark.parametrize(
    ("before", "now"),
    [
        ({"disowned": ["u"], "found": {"volumes": []}}, {"ignored": ["u"], "orphanedVolumes": {"volumes": []}}),
        ({"ignored": ["now"], "disowned": ["before"]}, {"ignored": ["now"]}),
        (DISOWN, IGNORE),
    ],
)
def test_old_field_names_are_read_only_if_the_current_ones_are_absent(before: Any, now: Any) -> None:
    assert _read(before) == _read(now)


LOST = {
    "attempt": 1,
    "publicKey": "k",
    "certificate": "PEM",
    "recoveryCount": 1,
    "configuration": {"seqno": 5, "nodes": ["n"], "service": "k", "seenAt": "2026-01-01T00:00:00Z"},
    "lineages": {"v": [0, 1]},
    "membersOf": {"n": "v"},
}
"""A recovered network that was lost, as version 0.1.0 wrote it."""


def test_prior_networks_are_read_from_the_fields_of_an_earlier_release() -> None:
    read = _read({"unsettled": LOST, "doubted": {**LOST, "attempt": 2}})
    possible, doubtful = read.prior_network(Opening.POSSIBLE), read.prior_network(Opening.DOUBTFUL)
    assert possible is not None
    assert doubtful is not None
    assert (possible.attempt, possible.lineages, doubtful.attempt) == (1, {"v": [0, 1]}, 2)
    assert possible.node_volumes == {"n": "v"}
    written = read.model_dump(mode="json", by_alias=True, exclude_none=True)
    assert _read({**written, "priorNetworks": [], "unsettled": LOST}).prior_networks == []


def test_possibly_opened_services_are_read_and_written_under_their_old_field_names() -> None:
    """After a rollback, the earlier release must find the fields under the names that it knows."""
    survey = {"doubts": ["gen-2 shows that service k was opened"], "openedLater": ["k"]}
    candidate = {"volume": "v", "lineage": [0], "doubtful": [2], "survey": survey}
    volume = {"name": "v", "lineage": [0], "doubtful": [2]}
    before = {**RELEASED_STATUSES["Recovering/Joining"], "volumes": [volume]}
    before["attempt"] = {**before["attempt"], "candidates": [candidate]}
    read = _read(before)
    assert read.attempt is not None
    [known] = read.attempt.candidates
    assert known.survey is not None
    assert (read.volumes[0].possibly_opened, known.possibly_opened) == ([2], [2])
    assert (known.survey.later_services, known.survey.possible_later_services) == (["k"], survey["doubts"])
    written = read.model_dump(mode="json", by_alias=True, exclude_none=True)
    assert volume.items() <= written["volumes"][0].items()
    assert written["attempt"]["candidates"][0]["doubtful"] == [2]
    assert survey.items() <= written["attempt"]["candidates"][0]["survey"].items()


@pytest.mark.parametrize(
    ("of_winner", "given_up", "approved"),
    [([], [], []), (["a"], [], ["a"]), (["a"], ["a", "b"], ["a", "b"]), ([], ["b"], ["b"])],
)
def test_approved_loss_survives_an_upgrade(of_winner: list[str], given_up: list[str], approved: list[str]) -> None:
    before = RELEASED_STATUSES["Recovering/Joining"]["attempt"]
    winner = {**before["winner"], "approvedLoss": of_winner}
    read = _read({"attempt": {**before, "winner": winner, "givenUp": given_up, "unsettled": 1}}).attempt
    assert read is not None
    assert (read.approved_loss, read.base_attempt) == (approved, 1)


def test_stop_reasons_of_an_earlier_release_are_mapped_to_current_values() -> None:
    node = RELEASED_STATUSES["Recovering/Joining"]["nodes"][0]
    read = _read({"nodes": [{**node, "stop": word} for word in ("Stranded", "NoSuchWord")]})
    assert [record.stop for record in read.nodes] == [StopReason.ROLLED_BACK, StopReason.OTHER]


def test_malformed_transaction_id_round_trips_unchanged() -> None:
    """An administrator may need to correct the value. Rewriting it in each reconcile would hide the original edit."""
    said = {"txID": "2.x", "service": "k", "seenAt": "2026-01-01T00:00:00.000Z"}
    once = HighWaterMark.model_validate(said).model_copy(deep=True)
    again = HighWaterMark.model_validate(once.model_dump())
    assert again.model_dump(mode="json", by_alias=True, exclude_none=True) == said
    assert isinstance(again.tx_id, MalformedTxID)
    assert HighWaterMark.model_validate({**said, "txID": "2.10"}).tx_id == TxID(2, 10)

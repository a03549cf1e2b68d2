"""The status of an operator that is upgraded in place, in the middle of whatever it was doing."""

from __future__ import annotations

import json
from copy import deepcopy
from pathlib import Path
from typing import Any

import pytest

from ccf_operator.api.attempt_status import Opening
from ccf_operator.api.base import MalformedTxID
from ccf_operator.api.compatibility import from_stored
from ccf_operator.api.crd import definition
from ccf_operator.api.node_status import StopReason
from ccf_operator.api.service_status import HighWaterMark
from ccf_operator.api.status import NetworkStatus
from ccf_operator.model.txid import TxID

WRITTEN_BEFORE: dict[str, Any] = json.loads((Path(__file__).parent / "statuses_before.json").read_text())
"""Statuses that version 0.1.0 wrote while fields had no enumerations, by phase and step of the attempt."""


EARLIER_NAMES = {
    "fit": "serving",
    "madeOf": "specDigest",
    "disowned": "ignored",
    "membersOf": "nodeVolumes",
    "seen": "observation",
}
"""Fields in them that are called otherwise by now."""


ADDED = {"outOfMemory", "neverRan", "placement"}
"""Fields that were not known then."""


def _read(stored: Any) -> NetworkStatus:
    return NetworkStatus.model_validate(from_stored(stored))


def _without_nothing(value: Any) -> Any:
    """The same without empty texts and lists, and fields added since: whether they are written says nothing."""
    if isinstance(value, dict):
        kept = {key: inner for key, inner in value.items() if inner not in ("", []) and key not in ADDED}
        return {EARLIER_NAMES.get(key, key): _without_nothing(inner) for key, inner in kept.items()}
    return [_without_nothing(inner) for inner in value] if isinstance(value, list) else value


@pytest.mark.parametrize("phase", WRITTEN_BEFORE)
def test_what_an_earlier_operator_has_written_is_read_whole(phase: str) -> None:
    before = deepcopy(WRITTEN_BEFORE[phase])
    read = _read(before).model_dump(mode="json", by_alias=True, exclude_none=True)
    if "winner" in before.get("attempt", {}):
        before["attempt"]["approvedLoss"] = before["attempt"]["winner"].pop("approvedLoss")
    assert _without_nothing(read) == _without_nothing(before)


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
def test_names_of_before_are_read_where_the_present_ones_are_absent(before: Any, now: Any) -> None:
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


def test_networks_that_may_have_been_opened_unseen_are_not_forgotten_by_an_upgrade() -> None:
    read = _read({"unsettled": LOST, "doubted": {**LOST, "attempt": 2}})
    possible, doubtful = read.prior_network(Opening.POSSIBLE), read.prior_network(Opening.DOUBTFUL)
    assert possible is not None
    assert doubtful is not None
    assert (possible.attempt, possible.lineages, doubtful.attempt) == (1, {"v": [0, 1]}, 2)
    assert possible.node_volumes == {"n": "v"}
    written = read.model_dump(mode="json", by_alias=True, exclude_none=True)
    assert _read({**written, "priorNetworks": [], "unsettled": LOST}).prior_networks == []


def test_services_that_may_have_been_opened_outlast_an_upgrade_and_a_rollback() -> None:
    """An earlier operator finds them under the names that it has written itself."""
    survey = {"doubts": ["gen-2 shows that service k was opened"], "openedLater": ["k"]}
    candidate = {"volume": "v", "lineage": [0], "doubtful": [2], "survey": survey}
    volume = {"name": "v", "lineage": [0], "doubtful": [2]}
    before = {**WRITTEN_BEFORE["Recovering/Joining"], "volumes": [volume]}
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
def test_a_loss_that_a_person_has_approved_stays_approved_in_an_upgrade(
    of_winner: list[str], given_up: list[str], approved: list[str]
) -> None:
    before = WRITTEN_BEFORE["Recovering/Joining"]["attempt"]
    winner = {**before["winner"], "approvedLoss": of_winner}
    read = _read({"attempt": {**before, "winner": winner, "givenUp": given_up, "unsettled": 1}}).attempt
    assert read is not None
    assert (read.approved_loss, read.base_attempt) == (approved, 1)


def test_a_node_keeps_why_an_earlier_operator_has_stopped_it() -> None:
    node = WRITTEN_BEFORE["Recovering/Joining"]["nodes"][0]
    read = _read({"nodes": [{**node, "stop": word} for word in ("Stranded", "NoSuchWord")]})
    assert [record.stop for record in read.nodes] == [StopReason.ROLLED_BACK, StopReason.OTHER]


def test_an_api_server_keeps_what_an_earlier_operator_has_written() -> None:
    served = definition()["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["status"]["properties"]
    assert {"found", "orphanedVolumes", "disowned", "ignored"} <= served.keys()
    assert {"unsettled", "doubted", "priorNetworks"} <= served.keys()
    attempt = served["attempt"]["properties"]
    assert {"unsettled", "baseAttempt", "givenUp", "approvedLoss"} <= attempt.keys()
    assert "approvedLoss" in attempt["winner"]["properties"]
    assert {"fit", "serving", "strandedSince", "rolledBackSince"} <= served["nodes"]["items"]["properties"].keys()
    assert "Stranded" in served["nodes"]["items"]["properties"]["stop"]["enum"]
    assert "doubtful" in served["volumes"]["items"]["properties"]
    evidence = served["quorum"]["properties"]["evidence"]["items"]
    assert {"seen", "observation"} <= evidence["properties"].keys() - evidence["required"]


def test_a_transaction_id_is_written_as_it_was_read_even_if_it_is_none() -> None:
    """A person may put it right: an edited status that changed with every pass would hide what was edited."""
    said = {"txID": "2.x", "service": "k", "seenAt": "2026-01-01T00:00:00.000Z"}
    once = HighWaterMark.model_validate(said).model_copy(deep=True)
    again = HighWaterMark.model_validate(once.model_dump())
    assert again.model_dump(mode="json", by_alias=True, exclude_none=True) == said
    assert isinstance(again.tx_id, MalformedTxID)
    assert HighWaterMark.model_validate({**said, "txID": "2.10"}).tx_id == TxID(2, 10)

"""The operator does not guess at an invalid spec or status, and the object can still be deleted."""

from typing import Any

import pytest

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.status import NetworkStatus, Phase, RefusedAttestation
from ccf_operator.controller.network_object import Unreadable, spec_of, status_of, to_wire

SPEC = {
    "image": "app",
    "members": [{"name": "alice", "certificate": {"value": "x"}}],
    "constitution": {"configMapRef": {"name": "code"}},
}


def raw(**parts: Any) -> dict[str, Any]:
    return {"metadata": {"name": "bank", "namespace": "n", "uid": "u"}, "spec": SPEC, **parts}


def deleting(**parts: Any) -> dict[str, Any]:
    object_ = raw(**parts)
    object_["metadata"]["deletionTimestamp"] = "2026-01-01T00:00:00Z"
    return object_


def test_missing_status_is_parsed_as_empty() -> None:
    assert status_of(raw()) == NetworkStatus()


def test_status_fields_of_a_newer_operator_are_ignored() -> None:
    assert status_of(raw(status={"phase": "Running", "invented": {"later": 1}})).phase is Phase.RUNNING


@pytest.mark.parametrize(("said", "refused"), [("401 InvalidQuote", RefusedAttestation.OTHER), ("no such key", None)])
def test_attestation_refusal_is_derived_from_the_message_stored_by_an_earlier_operator(
    said: str, refused: RefusedAttestation | None
) -> None:
    written = {"joinFailures": {"count": 3, "lastAt": "2026-01-01T00:00:00Z", "said": said}}
    failures = status_of(raw(status=written)).join_failures
    assert failures is not None
    assert failures.refused is refused


@pytest.mark.parametrize(
    ("said", "refused"),
    [
        ("401 InvalidQuote: Quote host data is not authorised", RefusedAttestation.HOST_DATA),
        ("the message was cut before the refusal", RefusedAttestation.OTHER),
    ],
)
def test_refusal_that_an_earlier_operator_stored_as_other_is_classified_again(
    said: str, refused: RefusedAttestation
) -> None:
    written = {"joinFailures": {"count": 3, "lastAt": "2026-01-01T00:00:00Z", "said": said, "refused": "Other"}}
    failures = status_of(raw(status=written)).join_failures
    assert failures is not None
    assert failures.refused is refused


def test_invalid_status_raises_an_error_instead_of_being_treated_as_empty() -> None:
    with pytest.raises(Unreadable, match=r"phase"):
        status_of(raw(status={"phase": "Levitating"}))


def test_invalid_spec_raises_an_error_that_names_the_field() -> None:
    with pytest.raises(Unreadable, match="image"):
        spec_of(raw(spec={**SPEC, "image": 7}))


def test_invalid_spec_and_status_do_not_block_deletion() -> None:
    assert status_of(deleting(status={"phase": "Levitating"})) == NetworkStatus()
    assert spec_of(deleting(spec={})).nodes == 3


def test_status_survives_a_serialization_round_trip() -> None:
    status = NetworkStatus(
        nodes=[
            NodeRecord.model_validate(
                {
                    "name": "n",
                    "volume": "v",
                    "generation": 0,
                    "command": "Start",
                    "plannedAt": "2026-01-01T00:00:00.5Z",
                }
            )
        ]
    )

    assert status_of(raw(status=to_wire(status))) == status
    assert to_wire(status_of(raw(status=to_wire(status)))) == to_wire(status)

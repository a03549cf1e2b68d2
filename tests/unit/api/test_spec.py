from __future__ import annotations

import copy
from datetime import timedelta
from typing import Any

import pytest
from pydantic import ValidationError

from ccf_operator.api.spec import CCFNetworkSpec, Member


def _minimal(**changes: Any) -> dict[str, Any]:
    return {
        "image": "registry.example/ccf-app:7.0.0",
        "members": [{"name": "alice", "certificate": {"value": "-----BEGIN CERTIFICATE-----"}}],
        "constitution": {"configMapRef": {"name": "constitution"}},
        **changes,
    }


def test_image_members_and_constitution_suffice() -> None:
    spec = CCFNetworkSpec.model_validate(_minimal())
    assert (spec.nodes, spec.command, spec.storage.size) == (3, ["/opt/ccf/bin/js_generic"], "10Gi")
    assert spec.recovery.quorum_loss_window == timedelta(seconds=30)


def test_durations_stay_as_they_were_written() -> None:
    spec = CCFNetworkSpec.model_validate(_minimal(recovery={"startDeadline": "90s"}))
    assert f"{copy.deepcopy(spec).recovery.start_deadline}" == "90s"
    assert CCFNetworkSpec.model_validate(spec.model_dump()) == spec
    assert spec.model_dump(mode="json", exclude_defaults=True)["recovery"] == {"start_deadline": "90s"}


@pytest.mark.parametrize("text", ["1.5s", f"{'9' * 20}h"])
def test_a_duration_that_is_none_is_told_with_its_field(text: str) -> None:
    with pytest.raises(ValidationError, match="startDeadline"):
        CCFNetworkSpec.model_validate(_minimal(recovery={"startDeadline": text}))


@pytest.mark.parametrize("field", ["image", "members", "constitution"])
def test_nothing_else_stands_for_what_is_required(field: str) -> None:
    given = _minimal()
    del given[field]
    with pytest.raises(ValidationError, match=field):
        CCFNetworkSpec.model_validate(given)


@pytest.mark.parametrize("source", [{}, {"value": "x", "configMapKeyRef": {"name": "n", "key": "k"}}])
def test_a_pem_has_exactly_one_source(source: dict[str, Any], wording) -> None:
    with pytest.raises(ValidationError) as refused:
        Member.model_validate({"name": "alice", "certificate": source})
    [error] = refused.value.errors()
    assert (error["loc"], str(error["ctx"]["error"])) == wording


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({}, False),
        ({"encryptionPublicKey": {"value": "x"}}, True),
        ({"encryptionPublicKey": {"value": "x"}, "recoveryRole": "Participant"}, True),
        ({"encryptionPublicKey": {"value": "x"}, "recoveryRole": "Owner"}, False),
        ({"encryptionPublicKey": {"value": "x"}, "recoveryRole": "NonParticipant"}, False),
    ],
)
def test_who_holds_a_share_that_the_threshold_counts(fields: dict[str, Any], expected: bool) -> None:
    member = Member.model_validate({"name": "alice", "certificate": {"value": "x"}, **fields})
    assert member.takes_part_in_recovery is expected


def test_limits_alone_leave_the_requests_at_their_default() -> None:
    spec = CCFNetworkSpec.model_validate(_minimal(pods={"resources": {"limits": {"memory": "1Gi"}}}))
    assert spec.pods.resources["requests"]["memory"] == "256Mi"
    assert spec.pods.resources["limits"] == {"memory": "1Gi"}


def test_resources_are_requests_and_limits_only(wording) -> None:
    with pytest.raises(ValidationError) as refused:
        CCFNetworkSpec.model_validate(_minimal(pods={"resources": {"request": {"memory": "1Gi"}}}))
    [error] = refused.value.errors()
    assert (error["loc"], str(error["ctx"]["error"])) == wording

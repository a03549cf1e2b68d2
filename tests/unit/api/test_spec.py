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


def test_minimal_spec_is_valid_and_gets_defaults() -> None:
    spec = CCFNetworkSpec.model_validate(_minimal())
    assert (spec.nodes, spec.command, spec.storage.size) == (3, ["/opt/ccf/bin/js_generic"], "10Gi")
    assert spec.recovery.quorum_loss_window == timedelta(seconds=30)


def test_duration_keeps_its_original_text() -> None:
    spec = CCFNetworkSpec.model_validate(_minimal(recovery={"startDeadline": "90s"}))
    assert f"{copy.deepcopy(spec).recovery.start_deadline}" == "90s"
    assert CCFNetworkSpec.model_validate(spec.model_dump()) == spec
    assert spec.model_dump(mode="json", exclude_defaults=True)["recovery"] == {"start_deadline": "90s"}


@pytest.mark.parametrize("text", ["1.5s", f"{'9' * 20}h"])
def test_error_for_an_invalid_duration_names_the_field(text: str) -> None:
    with pytest.raises(ValidationError, match="startDeadline"):
        CCFNetworkSpec.model_validate(_minimal(recovery={"startDeadline": text}))


@pytest.mark.parametrize("field", ["image", "members", "constitution"])
def test_spec_without_a_required_field_is_rejected(field: str) -> None:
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
def test_only_participants_with_an_encryption_key_count_toward_the_recovery_threshold(
    fields: dict[str, Any], expected: bool
) -> None:
    member = Member.model_validate({"name": "alice", "certificate": {"value": "x"}, **fields})
    assert member.takes_part_in_recovery is expected


def test_limits_alone_leave_the_requests_at_their_default() -> None:
    spec = CCFNetworkSpec.model_validate(_minimal(pods={"resources": {"limits": {"memory": "1Gi"}}}))
    assert spec.pods.resources["requests"]["memory"] == "256Mi"
    assert spec.pods.resources["limits"] == {"memory": "1Gi"}


def test_unknown_key_in_resources_is_rejected(wording) -> None:
    with pytest.raises(ValidationError) as refused:
        CCFNetworkSpec.model_validate(_minimal(pods={"resources": {"request": {"memory": "1Gi"}}}))
    [error] = refused.value.errors()
    assert (error["loc"], str(error["ctx"]["error"])) == wording

import pytest

from ccf_operator.api.node_status import NodeRecord, StopReason

WRITTEN = {"name": "a", "volume": "v", "generation": 0, "command": "Join", "plannedAt": "2026-01-01T00:00:00Z"}


@pytest.mark.parametrize(
    ("word", "read"),
    [
        (None, None),
        ("NotNeeded", StopReason.NOT_NEEDED),
        ("RecoveryStarted", StopReason.RECOVERY_STARTED),
        ("KnownToANewerOperator", StopReason.OTHER),
        ("", StopReason.OTHER),
    ],
)
def test_known_stop_reason_is_parsed_and_an_unknown_one_becomes_other(word: str | None, read: object) -> None:
    assert NodeRecord.model_validate({**WRITTEN, "stop": word}).stop is read

from __future__ import annotations

from typing import Any

import pytest

from ccf_operator.api.node_status import StopReason
from ccf_operator.api.service_status import Participation, QuorumStatus
from ccf_operator.domain.membership.trust_objections import TrustObjection, trust_objection
from unit.domain.given import START, end, quorum_without, record, status

WELL = QuorumStatus()


@pytest.mark.parametrize(
    ("joiner", "target", "quorum", "objection"),
    [
        ({}, {}, WELL, None),
        ({}, {}, quorum_without("another"), None),
        ({"joined_at": START}, {"ended": end()}, WELL, None),
        ({"awaits_dns": True}, {}, WELL, TrustObjection.NAME_UNRESOLVED),
        ({"ended": end()}, {}, WELL, TrustObjection.ENDED),
        ({"stop": StopReason.NOT_NEEDED}, {}, WELL, TrustObjection.STOPPING),
        ({}, {"ended": end()}, WELL, TrustObjection.TARGET_GONE),
        ({}, {"stop": StopReason.RETIRED}, WELL, TrustObjection.TARGET_GONE),
        ({}, {}, quorum_without("target"), TrustObjection.TARGET_SILENT),
        ({}, {}, quorum_without("target", Participation.NOT_REPORTED), TrustObjection.TARGET_SILENT),
        ({}, {}, quorum_without("target", Participation.NO_PRIMARY), TrustObjection.TARGET_SILENT),
        ({}, {}, QuorumStatus(unseen_since=START), TrustObjection.NO_QUORUM),
    ],
)
def test_objections(
    joiner: dict[str, Any], target: dict[str, Any], quorum: QuorumStatus, objection: TrustObjection | None
) -> None:
    waiting = record("j", join_target="target", **joiner)
    assert trust_objection(status(record("target", **target), waiting, quorum=quorum), waiting) is objection

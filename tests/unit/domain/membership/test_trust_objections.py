from typing import Any

import pytest

from ccf_operator.api.node_status import StopReason
from ccf_operator.api.service_status import Participation, QuorumStatus
from ccf_operator.domain.membership.trust_objections import TrustObjection, trust_objection
from support.domain.given import START, quorum_without, record, status, terminated

HEALTHY = QuorumStatus()


@pytest.mark.parametrize(
    ("joiner", "target", "quorum", "objection"),
    [
        ({}, {}, HEALTHY, None),
        ({}, {}, quorum_without("another"), None),
        ({"joined_at": START}, {"ended": terminated()}, HEALTHY, None),
        ({"awaits_dns": True}, {}, HEALTHY, TrustObjection.NAME_UNRESOLVED),
        ({"ended": terminated()}, {}, HEALTHY, TrustObjection.ENDED),
        ({"stop": StopReason.NOT_NEEDED}, {}, HEALTHY, TrustObjection.STOPPING),
        ({}, {"ended": terminated()}, HEALTHY, TrustObjection.TARGET_GONE),
        ({}, {"stop": StopReason.RETIRED}, HEALTHY, TrustObjection.TARGET_GONE),
        ({}, {}, quorum_without("target"), TrustObjection.TARGET_SILENT),
        ({}, {}, quorum_without("target", Participation.NOT_REPORTED), TrustObjection.TARGET_SILENT),
        ({}, {}, quorum_without("target", Participation.NO_PRIMARY), TrustObjection.TARGET_SILENT),
        ({}, {}, QuorumStatus(unseen_since=START), TrustObjection.NO_QUORUM),
    ],
)
def test_trust_is_refused_if_the_joiner_its_target_or_the_quorum_is_unavailable(
    joiner: dict[str, Any], target: dict[str, Any], quorum: QuorumStatus, objection: TrustObjection | None
) -> None:
    waiting = record("j", join_target="target", **joiner)
    assert trust_objection(status(record("target", **target), waiting, quorum=quorum), waiting) is objection

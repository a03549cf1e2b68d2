import pytest

from ccf_operator.api.service_status import Participation, QuorumEvidence
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.quorum.verdict import is_same_participation

STORED = {
    "not known to the operator": Participation.NO_RECORD,
    "ended: ContainerTerminated, exit code 137": Participation.ENDED,
    "no answer": Participation.SILENT,
    "answers, takes no part yet": Participation.NOT_JOINED,
    "answers, sees no primary": Participation.NO_PRIMARY,
    "answers, leads": Participation.PRIMARY,
    "answers, follows node 01234567": Participation.BACKUP,
    "answers, follows another-primary": None,
}


@pytest.mark.parametrize(("stored", "expected"), STORED.items())
def test_evidence_of_the_first_release_matches_only_its_own_state(stored, expected):
    current = (QuorumEvidence.model_construct(state=state, primary="0123456789") for state in Participation)
    matched = [one.state for one in current if is_same_participation(NetworkStatus(), stored, one)]
    assert matched == ([expected] if expected else [])

"""Imported volumes have no high-water mark, so only the candidates show that joiners will start from a snapshot."""

import pytest

from ccf_operator.api.attempt_status import Candidate
from ccf_operator.api.volume_status import StagedDiskSpace
from ccf_operator.domain.volumes.room import lacks_room
from support.domain.given import START, attempt, context, record, status, volume


@pytest.mark.parametrize("snapshot", [None, 120_000])
def test_half_full_volume_has_room_for_a_joiner_only_with_a_snapshot(snapshot):
    room = StagedDiskSpace(at=START, generation=0, ledger_bytes=12 << 30, free_bytes=7 << 30)
    volumes = [volume("v-a", room=room), volume("v-b", room=room)]
    recovery = attempt(Candidate(volume="v-a", lineage=[0], snapshot=snapshot))
    known = status(record("a"), volumes=volumes, attempt=recovery, high_water_mark=None)
    assert lacks_room(context(known), volumes[1]) is (snapshot is None)

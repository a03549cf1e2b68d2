"""The role of a site changes only as the transition table allows."""

from typing import get_args

import pytest

from ccf_operator.api.site_status import ArchiveMemory, Promotion
from ccf_operator.domain.archive.site_changes import TRANSITIONS, PromotionBegan, Remembered, SiteChange
from ccf_operator.domain.archive.site_state import next_site
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.recovery.transitions import UnknownTransition
from model.steps.site_steps import replaced, run, sites


def context_of(site):
    return ReadOnlyContext(site.observe(), site.status)


def test_every_change_is_in_the_table():
    assert set(TRANSITIONS) == set(get_args(SiteChange))


def test_next_site_leaves_the_status_unchanged():
    _, west = sites()
    before = west.status.model_dump()
    assert next_site(context_of(west), PromotionBegan(Promotion())).role == "Promoting"
    assert west.status.model_dump() == before


def test_superseded_site_cannot_become_active_by_replacing_its_memory():
    east, _ = replaced(standby=False)
    with pytest.raises(UnknownTransition, match="from Superseded to Active"):
        next_site(context_of(run(run(east))), Remembered(ArchiveMemory()))

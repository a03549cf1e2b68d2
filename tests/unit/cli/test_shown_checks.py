"""Showing each check once must not make a service look better than it is."""

import pytest

from ccf_operator.cli.display.terminal import SHOWN, console
from ccf_operator.cli.governance.confirmation import show_checks
from ccf_operator.cli.sessions.service import Check, ServiceFinding
from ccf_operator.member.findings import CheckName


@pytest.fixture
def show(capsys):
    def output(*checks):
        show_checks(console(), checks)
        return capsys.readouterr().out

    token = SHOWN.set(set())
    yield output
    SHOWN.reset(token)


def test_check_with_a_failed_part_is_not_listed_as_passed(show):
    assert "Passed" not in show(Check(ServiceFinding.GOOD, "Right node."), Check(ServiceFinding.BAD, "Wrong service."))


def test_doubt_that_returns_is_shown_again(show):
    doubt = Check(ServiceFinding.DOUBT, "Unexpected proposal.", CheckName.PROPOSALS)
    assert doubt.what in show(doubt)
    assert show(doubt) == ""
    assert "None is open." in show(Check(ServiceFinding.GOOD, "None is open.", CheckName.PROPOSALS))
    assert doubt.what in show(doubt)

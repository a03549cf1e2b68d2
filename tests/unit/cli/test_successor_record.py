"""The plugin gives a member's share to one successor of a service, and never blocks an ordinary later recovery."""

import pytest

from ccf_operator.cli.arguments.key_files import config_directory
from ccf_operator.cli.sessions.successor_record import find_rival, note_open, note_signature, signed_keys
from ccf_operator.member.agent_state import Stage
from support.consortium import views


def offered(service, previous="old", threshold=2):
    return views.view(service, previous, governance=views.governance(recovery_threshold=threshold))


def vote(*names, despite_rival=False, **rules):
    assert note_signature(offered(*names, **rules), Stage.VOTED, despite_rival=despite_rival) is None


def share(*names, **rules):
    assert note_signature(offered(*names, **rules), Stage.SHARE_RELEASED, despite_rival=False) is None


def is_refused(*names, **rules):
    return find_rival(offered(*names, **rules)) is not None


def test_share_goes_to_one_successor_and_can_be_repeated():
    share("first")
    vote("first")
    assert (is_refused("first"), is_refused("second")) == (False, True)
    assert note_signature(offered("second"), Stage.VOTED, despite_rival=False) is not None
    assert signed_keys() == {views.identity("first").key}


def test_vote_can_move_to_the_next_attempt_but_not_back():
    vote("first")
    vote("second")
    assert (is_refused("first"), is_refused("second"), is_refused("later", "first")) == (True, False, True)


def test_vote_is_final_if_other_members_could_open_that_service_alone():
    vote("first", threshold=1)
    assert is_refused("second", threshold=2)


@pytest.mark.parametrize("sign", [vote, share])
def test_later_recoveries_continue_from_a_successor_that_was_never_seen_open(sign):
    sign("first")
    sign("second", "first")
    share("third", "second")
    assert (is_refused("fork", "old"), is_refused("fork", "first"), is_refused("fork", "second")) == (True,) * 3


def test_accepted_rival_is_given_up_and_blocks_no_later_step():
    share("failed")
    vote("second", despite_rival=True)
    share("second")
    assert (is_refused("failed"), is_refused("fork", "failed"), is_refused("fork")) == (True,) * 3
    assert not is_refused("later", "second")


@pytest.mark.parametrize("sign", [vote, share])
def test_accepted_rival_keeps_the_signature_for_the_predecessor(sign):
    sign("first")
    share("failed", "first")
    vote("second", "first", despite_rival=True)
    assert signed_keys() == {views.identity(name).key for name in ("first", "second")}
    assert not is_refused("second", "first")


def test_successor_that_was_seen_open_has_no_rival():
    note_open(views.identity("first"), views.identity("old"))
    assert (is_refused("second"), is_refused("later", "first")) == (True, False)


def test_networks_do_not_affect_each_other():
    vote("first")
    share("of another network", "another network")
    share("first")
    assert views.identity("first").key in signed_keys()


def test_damaged_record_is_a_refusal_that_names_the_file():
    share("first")
    [file] = config_directory().glob("successors/*")
    file.write_text("[]")
    assert file.name in find_rival(offered("first")).message

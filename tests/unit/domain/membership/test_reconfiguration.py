import pytest
from hypothesis import given
from hypothesis import strategies as st

from ccf_operator.domain.membership.reconfiguration import (
    Membership,
    NodeChange,
    Replacement,
    next_change,
    next_replacement,
)
from ccf_operator.domain.quorum.quorum_loss import majority


def change(
    trusted: str, *, ended: str = "", silent: str = "", joiners: str = "", surplus: str = "", wanted: int = 3
) -> tuple[str, str]:
    """Return the nodes to remove and to trust.

    The first node of `trusted` is the primary. All nodes that are not in `ended` or `silent` follow it.
    """
    now = Membership(set(trusted), set(ended), set(trusted) - set(ended) - set(silent), trusted[0])
    found = next_change(now, list(joiners), list(surplus), wanted)
    return "".join(found.remove), "".join(found.trust)


@pytest.mark.parametrize(
    ("there", "expected"),
    [
        (change("abc"), ("", "")),
        (change("abc", ended="c"), ("c", "")),
        (change("abc", ended="c", joiners="d"), ("c", "d")),
        (change("abc", joiners="d"), ("", "")),
        (change("ab", joiners="d"), ("", "d")),
        (change("abcde", ended="de", joiners="fg", wanted=5), ("de", "fg")),
    ],
)
def test_terminated_nodes_are_removed_and_joiners_replace_them(
    there: tuple[str, str], expected: tuple[str, str]
) -> None:
    assert there == expected


@pytest.mark.parametrize(
    ("there", "expected"),
    [
        (change("abc", joiners="de", wanted=5), ("", "de")),
        (change("abc", joiners="defg", wanted=7), ("", "de")),
        (change("abc", silent="c", joiners="de", wanted=5), ("", "")),
        (change("abc", ended="c", joiners="def", wanted=5), ("c", "d")),
    ],
)
def test_joiners_are_limited_so_that_existing_nodes_keep_a_quorum(
    there: tuple[str, str], expected: tuple[str, str]
) -> None:
    assert there == expected


@pytest.mark.parametrize(
    ("joiners", "wanted", "expected"), [("d", 3, ""), ("de", 3, "de"), ("defg", 9, "de"), ("d", 2, "d"), ("d", 1, "")]
)
def test_single_node_growing_to_three_or_more_trusts_two_joiners_together(
    joiners: str, wanted: int, expected: str
) -> None:
    assert change("a", joiners=joiners, wanted=wanted) == ("", expected)


@pytest.mark.parametrize(
    ("trusted", "ended", "joiners", "copying", "wanted", "expected"),
    [
        pytest.param("abc", "", "de", "de", 5, ("", "d"), id="one of two"),
        pytest.param("abc", "", "de", "e", 5, ("", "de"), id="one has a snapshot"),
        pytest.param("abc", "", "def", "de", 6, ("", "df"), id="one with a snapshot does not wait"),
        pytest.param("abcd", "", "e", "de", 5, ("", ""), id="a trusted one still copies"),
        pytest.param("abcd", "", "e", "e", 5, ("", "e"), id="it has caught up"),
        pytest.param("abcde", "de", "fg", "fg", 5, ("de", "f"), id="the dead go all the same"),
        pytest.param("a", "", "def", "def", 5, ("", "de"), id="a node that is alone needs two"),
    ],
)
def test_joiners_that_copy_a_long_ledger_are_trusted_one_at_a_time(
    trusted: str, ended: str, joiners: str, copying: str, wanted: int, expected: tuple[str, str]
) -> None:
    now = Membership(set(trusted), set(ended), set(trusted) - set(ended), "a", copying=set(copying))
    found = next_change(now, list(joiners), (), wanted)
    assert ("".join(found.remove), "".join(found.trust)) == expected


@pytest.mark.parametrize(
    ("joiners", "overdue", "copying", "expected"),
    [
        pytest.param("d", "", "", "", id="the third may come"),
        pytest.param("d", "d", "", "d", id="the third is late"),
        pytest.param("d", "d", "d", "", id="it must copy a long ledger"),
        pytest.param("", "d", "", "", id="it does not respond"),
        pytest.param("de", "d", "", "de", id="the third has come"),
    ],
)
def test_single_node_trusts_one_joiner_only_if_it_is_overdue_and_has_little_to_copy(
    joiners: str, overdue: str, copying: str, expected: str
) -> None:
    now = Membership({"a"}, set(), {"a"}, "a", copying=set(copying), overdue=set(overdue))
    assert next_change(now, list(joiners), (), 3).trust == tuple(expected)


def test_surplus_nodes_leave_one_at_a_time_and_never_the_primary() -> None:
    assert change("abcde", surplus="edcba") == ("e", "")
    assert change("abc", surplus="abc", wanted=1) == ("b", "")
    assert change("abcde", ended="e", surplus="dcb") == ("e", ""), "the dead first"
    assert change("abc", surplus="x", wanted=2) == ("", ""), "nobody who is no part of it"


def test_surplus_node_is_kept_if_the_quorum_needs_it() -> None:
    assert change("abcd", silent="d", surplus="dcb", wanted=3) == ("d", "")
    assert change("abc", silent="c", surplus="b", wanted=2) == ("", "")


NODES = "abcdefghi"
JOINERS = "rstuvwxyz"


@st.composite
def memberships(draw: st.DrawFn) -> tuple[Membership, list[str], list[str], int]:
    """A service with an agreed primary: a majority of its nodes follows."""
    trusted = NODES[: draw(st.integers(1, 9))]
    following = draw(st.sets(st.sampled_from(trusted), min_size=majority(len(trusted)))) | {"a"}
    ended = draw(st.sets(st.sampled_from(trusted))) - following
    joiners = list(JOINERS[: draw(st.integers(0, 9))])
    surplus = draw(st.permutations(trusted))
    now = Membership(set(trusted), ended, following, "a", copying=draw(st.sets(st.sampled_from(JOINERS))))
    return now, joiners, list(surplus), draw(st.integers(1, 9))


def trusted_after(now: Membership, change: NodeChange) -> set[str]:
    return (set(now.trusted) - set(change.remove)) | set(change.trust)


@given(memberships())
def test_every_membership_change_preserves_the_quorum(case: tuple[Membership, list[str], list[str], int]) -> None:
    now, joiners, surplus, wanted = case
    found = next_change(now, joiners, surplus, wanted)
    then = trusted_after(now, found)
    if then == now.trusted:
        return
    assert not then & now.ended, "whoever has ended goes before anything else is done"
    assert now.primary in then
    sure = now.following & then
    if len(now.trusted) > 1:
        assert len(sure) >= majority(len(then)), "those who are seen to be there decide, whatever becomes of the new"
    if now.ended:
        assert majority(len(then)) <= max(majority(len(now.trusted)), len(sure))
    assert len(then) <= max(len(now.trusted) - len(now.ended), wanted)
    assert len(set(found.remove) - now.ended) <= 1, "of the living one at a time"
    assert not (found.trust and set(found.remove) - now.ended)


@given(memberships())
def test_healthy_service_converges_to_the_desired_size(case: tuple[Membership, list[str], list[str], int]) -> None:
    now, joiners, _, wanted = case
    now = Membership(now.trusted, now.ended, now.trusted - now.ended, now.primary)
    for _ in range(20):
        waiting = [node for node in joiners if node not in now.trusted]
        surplus = sorted(now.trusted, reverse=True)
        then = trusted_after(now, next_change(now, waiting, surplus, wanted))
        if then == now.trusted:
            break
        now = Membership(then, now.ended, then - now.ended, now.primary)
    assert not now.trusted & now.ended
    possible = len(now.trusted | set(joiners))
    if possible >= 3 or wanted <= 2:
        assert len(now.trusted) == min(wanted, possible) or (len(now.trusted), wanted) == (1, 2)


def replaced(
    trusted: str,
    old: str,
    *,
    waits: str = "n",
    through: str = "a",
    behind: str = "",
    silent: str = "",
    late: str = "",
    disrupted: str = "",
    wanted: int = 3,
) -> tuple[str, str]:
    """Return the nodes to remove and to trust. Each letter is a node, and `a` is the primary.

    Nodes in `behind` have never caught up. Nodes in `late` caught up and then fell behind.
    """
    now = Membership(set(trusted), set(), set(trusted) - set(silent), "a", set(late), disrupted=set(disrupted))
    of = Replacement(tuple(old), set(trusted) - set(behind), dict.fromkeys(waits, through))
    change = next_replacement(now, list(waits), of, wanted)
    return "".join(change.remove), "".join(change.trust)


@pytest.mark.parametrize(
    ("change", "expected", "why"),
    [
        (replaced("abc", "bca"), ("b", "n"), "two who stay are a quorum of three"),
        (replaced("abcde", "bca", wanted=5), ("b", "n"), "four of five"),
        (replaced("abc", "bca", waits=""), ("", ""), "nobody has come yet"),
        (replaced("abc", "a"), ("", "n"), "it joins through the only one left: that goes later"),
        (replaced("abc", "ac"), ("c", "n"), "or another goes before"),
        (replaced("a", "a", wanted=1), ("", "n"), "nobody would be left who has the ledger"),
        (replaced("ab", "ba", wanted=2), ("", "n"), "one is no quorum of two"),
        (replaced("abcn", "a", waits=""), ("a", ""), "one more than wanted: the old one goes"),
        (replaced("abcn", "a", waits="", behind="n"), ("", ""), "but not before the new one has caught up"),
        (replaced("abc", "bca", behind="c"), ("", ""), "the last one that came has nothing yet"),
        (replaced("abc", "bca", silent="c"), ("", ""), "one may have died unseen"),
        (replaced("abc", "bca", late="c"), ("", ""), "one who stays has fallen behind"),
        (replaced("abc", "cba", late="c"), ("c", "n"), "the one who has fallen behind goes"),
        (replaced("abcde", "bca", late="c", wanted=5), ("b", "n"), "three others are a quorum of five"),
        (replaced("abcn", "ca", waits="", late="bn"), ("", ""), "two who stay are late"),
        (replaced("ab", "ba", late="b", wanted=2), ("", ""), "two of three would have to have all"),
        (replaced("abc", "bca", disrupted="c"), ("", ""), "one who would stay is about to end"),
        (replaced("abc", "cba", disrupted="c"), ("c", "n"), "the one who is about to end goes"),
        (replaced("abc", "a", disrupted="a"), ("", ""), "the new one might never hear of its trust"),
        (replaced("abcn", "a", waits="", disrupted="a"), ("a", ""), "a primary that is about to end may retire"),
        (replaced("abc", ""), ("", ""), "nobody is to be replaced"),
        (replaced("abcde", "bc"), ("", ""), "too many go first"),
    ],
)
def test_node_is_replaced_only_if_the_remaining_nodes_form_a_quorum(
    change: tuple[str, str], expected: tuple[str, str], why: str
) -> None:
    assert change == expected, why

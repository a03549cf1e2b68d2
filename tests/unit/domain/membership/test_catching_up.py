"""When a trusted node has caught up."""

from dataclasses import dataclass

import pytest

from ccf_operator.api.service_status import HighWaterMark
from ccf_operator.domain.membership.catching_up import has_caught_up
from ccf_operator.model.txid import TxID
from support.domain.given import NEW, OLD, answers, at, config, context, record, status, view


@dataclass(frozen=True, kw_only=True)
class Case:
    """The joiner `j` was trusted at seqno 100."""

    acknowledged: int | None
    commit: str | None = "2.200"
    mark: int | None = None
    mark_age: float = 5
    mark_of: str = OLD
    later_change: int | None = None
    """The seqno of an uncommitted configuration that adds another node."""


def is_caught_up(case: Case) -> bool:
    configs = [config("a", "b", "j", seqno=100)]
    if case.later_change is not None:
        configs.append(config("a", "b", "j", "k", seqno=case.later_change))
    acks = {} if case.acknowledged is None else {"j": case.acknowledged}
    said = {name: answers(name, configs=configs, primary="a", acks=acks, commit=case.commit) for name in "abj"}
    mark = None if case.mark is None else HighWaterMark(tx_id=TxID(2, case.mark), service=case.mark_of, seen_at=at(0))
    ctx = context(status(*map(record, "abj"), high_water_mark=mark), answers=said, after=case.mark_age)
    assert view(ctx).primary == "a"
    return has_caught_up(ctx, view(ctx), ctx.status.nodes[2])


@pytest.mark.parametrize(
    "case",
    [
        pytest.param(Case(acknowledged=200), id="level without a mark"),
        pytest.param(Case(acknowledged=150, mark=150), id="at the mark while the commit has moved on"),
        pytest.param(Case(acknowledged=100, mark=90), id="trusted after the mark"),
        pytest.param(Case(acknowledged=150, mark=150, later_change=201), id="another node is being trusted"),
        pytest.param(Case(acknowledged=200, mark=900, mark_of=NEW), id="another service had a longer ledger"),
        pytest.param(Case(acknowledged=200, mark=150, mark_age=3600), id="level after the operator was away"),
    ],
)
def test_node_has_caught_up(case: Case) -> None:
    assert is_caught_up(case)


@pytest.mark.parametrize(
    "case",
    [
        pytest.param(Case(acknowledged=199), id="behind without a mark"),
        pytest.param(Case(acknowledged=149, mark=150), id="below the mark"),
        pytest.param(Case(acknowledged=99, commit="2.90"), id="a new primary does not know the latest commit"),
        pytest.param(Case(acknowledged=150, mark=110, mark_of=NEW), id="past the mark of another service"),
        pytest.param(Case(acknowledged=150, mark=110, mark_age=3600), id="past a mark from before a long absence"),
        pytest.param(Case(acknowledged=None, mark=90), id="no acknowledgement"),
        pytest.param(Case(acknowledged=200, commit=None, mark=90), id="the commit was not read"),
    ],
)
def test_node_has_not_caught_up(case: Case) -> None:
    assert not is_caught_up(case)


def test_node_past_the_mark_also_needs_its_own_trust() -> None:
    """Its snapshot can be newer than the mark, and still lack commits from before it was trusted."""
    assert not is_caught_up(Case(acknowledged=99, mark=90))

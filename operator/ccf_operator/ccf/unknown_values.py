"""Finds enum values in a node's answers that this operator does not know.

The parsers keep such a value, because the rest of the answer is still valid. No decision may treat it as evidence.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from enum import StrEnum

from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.ccf.states import LeadershipState, MembershipState, NodeStatus, ServiceState, StartupState
from ccf_operator.ccf.unusable_answer import UnusableAnswer


def unknown_values(answers: NodeAnswers) -> Iterator[UnusableAnswer]:
    """Yield one item for each field of a poll that has an unknown value."""
    if answers.state is not None:
        yield from first_unknown("/node/state", "state", StartupState, [answers.state.state])
    if answers.network is not None:
        yield from first_unknown("/node/network", "service_status", ServiceState, [answers.network.service_status])
    if (consensus := answers.consensus) is not None:
        yield from first_unknown("/node/consensus", "membership_state", MembershipState, [consensus.membership])
        yield from first_unknown("/node/consensus", "leadership_state", LeadershipState, [consensus.leadership])
    yield from first_unknown("/node/network/nodes", "status", NodeStatus, (row.status for row in answers.nodes))


def first_unknown(path: str, field: str, known: type[StrEnum], values: Iterable[str]) -> list[UnusableAnswer]:
    """Describe the first of `values` that is not a member of the enum `known`, in a list of one item.

    Return an empty list if all values are known. `path` and `field` name the endpoint and the JSON key that the values
    came from.
    """
    unknown = [value for value in values if value not in known.__members__.values()]
    return [UnusableAnswer.unknown_value(f"GET {path}", field, value) for value in unknown[:1]]

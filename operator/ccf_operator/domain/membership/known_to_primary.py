"""What the primary of a service knows of its nodes: who follows it, who has caught up, and of which joiners nothing.

Of the last there are two kinds, by what they say of themselves. One that is `Pending` has not asked to join: it asks
the one node it joins through, by name, for ever, and says in its log alone where that name does not resolve or leads
nowhere (CCF facts §7.1). People are told.

One that says it has joined is rolled back: a primary that is being cut off can trust a joiner and send it the service's
keys, and if another is elected without that, the joiner is in no configuration and has no row. It does not ask again
(CCF's `node_state.h` asks only while `Pending`), so it would stay so for ever.
"""

from __future__ import annotations

from collections.abc import Iterable
from datetime import datetime, timedelta

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.service_status import Verdict
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.ccf.states import IN_A_SERVICE, MembershipState, ServiceState, StartupState
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.unreported import unreported_state
from ccf_operator.domain.observation import Observation, PodView, Resolution
from ccf_operator.domain.quorum.service import ServiceView

ROLLED_BACK_AFTER = timedelta(seconds=30)
"""How long a joiner must have been seen so, pass after pass: many times what an election and the answers of one pass
take, so that what was asked of its nodes one after the other cannot look like it."""

STARTS_WITHIN = timedelta(seconds=10)
"""How long a joiner may take to ask: until then nothing is noted."""
REPORTED_AFTER = timedelta(seconds=20)
"""How long after that people are told."""


def following_nodes(context: ReadOnlyContext, observed: ServiceView) -> list[NodeRecord]:
    """The nodes that are trusted, and say that they follow the primary, with no answer still on its way."""
    heard = (it for it in context.status.live_nodes() if not _is_still_heard(context.observation.answers.get(it.name)))
    return [record for record in heard if _takes_part(observed, record)]


def may_serve(context: ReadOnlyContext, observed: ServiceView, record: NodeRecord) -> bool:
    """Whether a node may serve clients: part of an agreed quorum, application open.

    A node that is silent while no quorum is seen stays as it was until the loss is proven: the doubt may be the
    operator's own, and its clients' the harm. So does one that has not had its time to answer, as after each start of
    the operator.
    """
    if observed.leader is None:
        verdict = context.status.quorum.verdict
        stops = verdict is Verdict.LOST or (verdict is Verdict.SUSPECTED and record.name in observed.answers)
        return record.serving and not stops
    if _is_still_heard(context.observation.answers.get(record.name)):
        return record.serving
    return _takes_part(observed, record) and _is_application_open(
        observed.answers[record.name], record, context.pod(record)
    )


def _is_still_heard(answers: NodeAnswers | None) -> bool:
    """Whether the answers by which a node serves may be on its way."""
    if answers is None or not answers.awaited:
        return False
    return answers.consensus is None or answers.network is None or answers.ready_app is None


def _takes_part(observed: ServiceView, record: NodeRecord) -> bool:
    """Whether a node is trusted, and says that it follows the primary."""
    answers, leader = observed.answers.get(record.name), observed.leader
    if answers is None or answers.consensus is None or leader is None or not observed.configs:
        return False
    follows = answers.consensus.primary_id == leader.node_id and answers.consensus.membership == MembershipState.ACTIVE
    return follows and record.node_id in observed.configs[-1].nodes


def _is_application_open(answers: NodeAnswers, record: NodeRecord, pod: PodView | None) -> bool:
    service_open = answers.network is not None and answers.network.service_status == ServiceState.OPEN
    reported = unreported_state(record, pod) is None  # Services leave out pods in a final phase
    return bool(answers.ready_app) and service_open and reported


def has_caught_up(record: NodeRecord, leader: NodeAnswers) -> bool:
    """Whether a node has all that its primary has committed (CCF facts §8.8: its state does not tell)."""
    if record.node_id is None or leader.consensus is None or leader.commit is None:
        return False
    if record.node_id == leader.node_id:
        return True
    ack = leader.consensus.acks.get(record.node_id)
    return ack is not None and ack.seqno >= leader.commit.seqno


def has_joined_in_vain(context: ReadOnlyContext, observed: ServiceView, record: NodeRecord) -> bool:
    """Whether it says that it has joined, and a primary that cannot be rolled back any more does not know it.

    A primary that has committed in its own view has a majority behind it that never votes for a ledger of an earlier
    view: no configuration that it does not know can be committed any more.
    """
    leader = observed.leader
    if leader is None or leader.consensus is None or leader.commit is None:
        return False
    return (
        context.startup_state(record) in IN_A_SERVICE
        and leader.commit.view == leader.consensus.view
        and _has_no_row(leader, record)
        and not any(record.node_id in config.nodes for config in observed.configs)
    )


def unregistered_since(context: ReadOnlyContext, observed: ServiceView, record: NodeRecord) -> datetime | None:
    """Return since when a pending joiner has had time to register with the primary but has not done so."""
    has_not_asked = (
        record.stop is None
        and observed.leader is not None
        and context.startup_state(record) == StartupState.PENDING
        and _has_no_row(observed.leader, record)
    )
    if not has_not_asked:
        return None
    has_had_time = record.started_at is not None and context.now - record.started_at >= STARTS_WITHIN
    return record.unregistered_since or (context.now if has_had_time else None)


def _has_no_row(leader: NodeAnswers, record: NodeRecord) -> bool:
    """Whether the primary has told its rows, its own among them, and none is of this node."""
    rows = {row.node_id for row in leader.nodes}
    return leader.node_id in rows and record.node_id not in rows


def is_rolled_back(record: NodeRecord, now: datetime) -> bool:
    """Whether it has been seen so for so long that it can be stopped; its volume stays as it is."""
    return record.rolled_back_since is not None and now - record.rolled_back_since > ROLLED_BACK_AFTER


def is_unregistered(record: NodeRecord, now: datetime) -> bool:
    """Whether it has asked for nothing for so long that people are told."""
    return record.unregistered_since is not None and now - record.unregistered_since >= REPORTED_AFTER


def unregistered_joiners(records: Iterable[NodeRecord], now: datetime) -> list[NodeRecord]:
    """Those of the joiners of which people are told."""
    return [record for record in records if record.ended is None and is_unregistered(record, now)]


def describe_unregistered(observation: Observation, record: NodeRecord) -> str:
    """`runs, and has not asked to join at bank-0.…:8080: that name does not resolve`."""
    said = {
        Resolution.UNKNOWN: "that name does not resolve",
        Resolution.NO_ANSWER: "nobody says whether that name resolves: DNS does not answer",
        Resolution.NO_IPV4: "that name has no IPv4 address, and CCF connects over IPv4 only",
    }.get(observation.names.of.get(join_host(record), Resolution.ADDRESS), "it may not reach that address")
    return f"runs, and {record.join_target} has heard nothing of it: it is to ask at {record.join_address}; {said}"


def names_to_resolve(records: Iterable[NodeRecord]) -> frozenset[str]:
    """Names at which joiners are to ask that have asked for nothing."""
    return frozenset(join_host(r) for r in records if r.unregistered_since is not None and r.join_address is not None)


def join_host(record: NodeRecord) -> str:
    """The name at which a joiner asks."""
    return (record.join_address or "").rpartition(":")[0]


def join_port(record: NodeRecord) -> str:
    """The port at which a joiner asks."""
    return (record.join_address or "").rpartition(":")[2]

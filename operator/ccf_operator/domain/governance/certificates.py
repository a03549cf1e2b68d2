"""Certificates that run out: of the service, and of the nodes that are part of it.

An expired certificate stops neither consensus nor governance nor the operator, but whoever wants to join: such a node
aborts (CCF facts §7.4, §8.8). Members renew them, while the service is being recovered as well as when it is open; the
operator's own member proposes it.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta

from ccf_operator.api.attempt_status import AttemptPhase
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.governance.actions import ActionName, certificate_time, since_yesterday
from ccf_operator.ccf.governance.messages import Action
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.records import current_configuration
from ccf_operator.domain.observation import Observation
from ccf_operator.domain.quorum.service import view_service
from ccf_operator.model.identity import BadCertificate, expires_at

LONGEST_NOTICE = timedelta(days=30)
"""How long before their end people are told of certificates at most; of short-lived ones in the last third of their
life, in which the operator's member renews all."""


@dataclass(frozen=True)
class Expiring:
    """A certificate that has run out or soon will; `of` names the service or the nodes."""

    of: str
    at: datetime
    action: ActionName
    days: int


def expiring_certificates(context: ReadOnlyContext) -> tuple[Expiring, ...]:
    """The certificates that members should renew now, the service's first; of the nodes the one that ends first."""
    return _ending_within(context, LONGEST_NOTICE)


def _ending_within(context: ReadOnlyContext, notice: timedelta) -> tuple[Expiring, ...]:
    """Those in the last third of their life that end within `notice`."""
    certificates = context.spec.certificates
    found: list[Expiring] = []
    ends = _service_ends(context)
    if ends is not None and _is_due(ends, certificates.service_validity_days, notice, context.now):
        found.append(
            Expiring(
                "the service", ends, ActionName.SET_SERVICE_CERTIFICATE_VALIDITY, certificates.service_validity_days
            )
        )
    due = sorted(
        (at, name)
        for name, at in _node_ends(context.status)
        if _is_due(at, certificates.node_validity_days, notice, context.now)
    )
    if due:
        names = ", ".join(sorted(name for _, name in due))
        found.append(
            Expiring(names, due[0][0], ActionName.SET_ALL_NODES_CERTIFICATE_VALIDITY, certificates.node_validity_days)
        )
    return tuple(found)


def certificate_ends(context: ReadOnlyContext) -> dict[str, datetime]:
    """When the certificate of the `service` runs out, and the first of those of its `nodes`, as far as it is known."""
    service, nodes = _service_ends(context), [at for _, at in _node_ends(context.status)]
    ends = {"service": service, "nodes": min(nodes, default=None)}
    return {of: at for of, at in ends.items() if at is not None}


def describe_expiry(context: ReadOnlyContext, found: tuple[Expiring, ...]) -> str:
    """What runs out when, and the proposal that renews it, as JSON (CCF facts §6.4)."""
    ends = "; ".join(
        f"the certificate of {one.of} {'ran' if one.at <= context.now else 'runs'} out at {one.at:%Y-%m-%d %H:%M} UTC"
        for one in found
    )
    proposal = json.dumps({"actions": renewals(context)})
    how = f"Members: propose and vote {proposal}"
    if operator_renews(context.status):
        how = f"The operator proposes to renew them{renewal_provisos(context.status)}"
    return f"{ends}; nodes cannot join then. {how}"


def operator_renews(status: NetworkStatus) -> bool:
    """Whether the operator's own member proposes to renew certificates, so that nobody else has to.

    In a recovery it does while that waits for the members, and for nothing else.
    """
    own, attempt = status.operator_member, status.attempt
    may_propose = attempt is None or (attempt.phase is AttemptPhase.AWAITING_MEMBERS and not attempt.reason)
    return own is not None and own.usable and may_propose


def renewal_provisos(status: NetworkStatus) -> str:
    """What the operator's renewal may wait for in a recovery, as the end of a sentence; empty outside of one."""
    if status.attempt is None:
        return ""
    proposals = status.governance.proposals if status.governance is not None else []
    is_held = any(one.opens and one.ballots for one in proposals)
    held = "; that of the service stays until the vote on its opening is over, which names it" if is_held else ""
    return f"; members vote where the constitution asks for it{held}"


def renewals(context: ReadOnlyContext) -> tuple[Action, ...]:
    """The actions that renew what members should renew now.

    They are the same all day long, but for certificates of a day or two.
    """
    return _actions(context.observation, expiring_certificates(context))


def early_renewals(context: ReadOnlyContext) -> tuple[Action, ...]:
    """The same for all that have two thirds of their life behind them: what the operator's own member proposes."""
    return _actions(context.observation, _ending_within(context, timedelta.max))


def _actions(observation: Observation, found: tuple[Expiring, ...]) -> tuple[Action, ...]:
    now = observation.now.timestamp()
    last_hour = certificate_time(now // 3600 * 3600 - 3600)
    return tuple(
        {
            "name": one.action.value,
            "args": {
                "valid_from": since_yesterday(now) if one.days > 2 else last_hour,
                "validity_period_days": one.days,
            },
        }
        for one in found
    )


def _is_due(at: datetime, days: int, notice: timedelta, now: datetime) -> bool:
    return at - now <= min(notice, timedelta(days=days) / 3)


def _service_ends(context: ReadOnlyContext) -> datetime | None:
    try:
        return expires_at(_service_certificate(context) or "")
    except BadCertificate:
        return None


def _service_certificate(context: ReadOnlyContext) -> str | None:
    """The certificate that the primary shows, else the last one known."""
    attempt, service = context.status.attempt, context.status.service
    winner = attempt.winner if attempt is not None else None
    key = winner.public_key if winner is not None else service.public_key
    leader = view_service(context, key, context.status.nodes).leader
    if leader is not None and leader.network is not None:
        return leader.network.service_certificate
    return winner.service_certificate if winner is not None else service.certificate


def _node_ends(status: NetworkStatus) -> Iterator[tuple[str, datetime]]:
    """Living nodes of the current configuration: only of trusted nodes are certificates renewed."""
    configuration = current_configuration(status)
    trusted = set(configuration.nodes) if configuration is not None else set()
    for record in status.live_nodes():
        if record.node_id in trusted and record.certificate_expires_at is not None:
            yield record.name, record.certificate_expires_at

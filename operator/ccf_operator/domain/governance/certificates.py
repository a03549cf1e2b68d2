"""Finds the service and node certificates that expire soon, and builds the proposals that renew them.

An expired certificate does not affect consensus, governance or the operator, but a node that tries to join aborts (CCF
facts §7.4, §8.8). Members can renew certificates both during a recovery and while the service is open. If there is an
operator member, it proposes the renewal.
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
"""The earliest time before expiry at which the status warns about a certificate.

For a short-lived certificate, the warning starts in the last third of its validity period. The operator member renews
every certificate in that last third.
"""


@dataclass(frozen=True)
class Expiring:
    """A certificate that has expired or expires soon. `of` is "the service" or a list of node names."""

    of: str
    at: datetime
    action: ActionName
    days: int


def expiring_certificates(context: ReadOnlyContext) -> tuple[Expiring, ...]:
    """Return the certificates that members should renew now: the service's, then one entry for all affected nodes."""
    return _expiring_within(context, LONGEST_NOTICE)


def _expiring_within(context: ReadOnlyContext, notice: timedelta) -> tuple[Expiring, ...]:
    """Return the certificates that are in the last third of their validity period and expire within `notice`."""
    certificates = context.spec.certificates
    found: list[Expiring] = []
    expiry = _service_expiry(context)
    if expiry is not None and _is_due(expiry, certificates.service_validity_days, notice, context.now):
        found.append(
            Expiring(
                "the service", expiry, ActionName.SET_SERVICE_CERTIFICATE_VALIDITY, certificates.service_validity_days
            )
        )
    due = sorted(
        (at, name)
        for name, at in _node_expiries(context.status)
        if _is_due(at, certificates.node_validity_days, notice, context.now)
    )
    if due:
        names = ", ".join(sorted(name for _, name in due))
        found.append(
            Expiring(names, due[0][0], ActionName.SET_ALL_NODES_CERTIFICATE_VALIDITY, certificates.node_validity_days)
        )
    return tuple(found)


def certificate_ends(context: ReadOnlyContext) -> dict[str, datetime]:
    """Return the known expiry times of the `service` certificate and of the earliest certificate of the `nodes`."""
    service, nodes = _service_expiry(context), [at for _, at in _node_expiries(context.status)]
    expiry = {"service": service, "nodes": min(nodes, default=None)}
    return {of: at for of, at in expiry.items() if at is not None}


def describe_expiry(context: ReadOnlyContext, found: tuple[Expiring, ...]) -> str:
    """Return a message about what expires when, and how it is renewed. It can end with a proposal (CCF facts §6.4)."""
    expiries = " ".join(
        f"{_subject(one)} {'expired' if one.at <= context.now else 'expires'} at {one.at:%Y-%m-%d %H:%M} UTC."
        for one in found
    )
    proposal = json.dumps({"actions": renewals(context)})
    how = f"The members must submit and vote for this proposal: {proposal}"
    if operator_renews(context.status):
        how = f"The operator proposes the renewal automatically. {describe_renewal_delays(context.status)}".rstrip()
    return f"{expiries} Nodes cannot join while a certificate is expired. {how}"


def _subject(expiring: Expiring) -> str:
    if expiring.action is ActionName.SET_SERVICE_CERTIFICATE_VALIDITY:
        return "The service certificate"
    return f"The earliest certificate of these nodes ({expiring.of})"


def operator_renews(status: NetworkStatus) -> bool:
    """Return whether the operator member proposes certificate renewals, so that no other member has to.

    During a recovery, it does so only while the attempt is waiting for the members and for nothing else.
    """
    own, attempt = status.operator_member, status.attempt
    may_propose = attempt is None or (attempt.phase is AttemptPhase.AWAITING_MEMBERS and not attempt.reason)
    return own is not None and own.usable and may_propose


def describe_renewal_delays(status: NetworkStatus) -> str:
    """Return sentences about what can delay the operator's renewal during a recovery, or "" if there is no recovery."""
    if status.attempt is None:
        return ""
    proposals = status.governance.proposals if status.governance is not None else []
    is_held = any(one.opens and one.ballots for one in proposals)
    held = (
        " The service certificate is renewed only after the vote to open the service, because that proposal contains "
        "the certificate."
    )
    return f"The members must vote if the constitution requires it.{held if is_held else ''}"


def renewals(context: ReadOnlyContext) -> tuple[Action, ...]:
    """Return the governance actions that renew the certificates that are due for renewal by the members.

    The start date in the actions changes only once a day, so members who propose on the same day get identical actions.
    If the validity period is two days or less, it changes every hour.
    """
    return _actions(context.observation, expiring_certificates(context))


def early_renewals(context: ReadOnlyContext) -> tuple[Action, ...]:
    """Return the actions that the operator member proposes, for certificates in the last third of their validity."""
    return _actions(context.observation, _expiring_within(context, timedelta.max))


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


def _service_expiry(context: ReadOnlyContext) -> datetime | None:
    try:
        return expires_at(_service_certificate(context) or "")
    except BadCertificate:
        return None


def _service_certificate(context: ReadOnlyContext) -> str | None:
    """Return the service certificate that the primary reports, or else the last known one."""
    attempt, service = context.status.attempt, context.status.service
    winner = attempt.winner if attempt is not None else None
    key = winner.public_key if winner is not None else service.public_key
    leader = view_service(context, key, context.status.nodes).leader
    if leader is not None and leader.network is not None:
        return leader.network.service_certificate
    return winner.service_certificate if winner is not None else service.certificate


def _node_expiries(status: NetworkStatus) -> Iterator[tuple[str, datetime]]:
    """Yield the expiry time of each live node in the configuration. CCF renews only trusted nodes' certificates."""
    configuration = current_configuration(status)
    trusted = set(configuration.nodes) if configuration is not None else set()
    for record in status.live_nodes():
        if record.node_id in trusted and record.certificate_expires_at is not None:
            yield record.name, record.certificate_expires_at

"""Runs the checks of `ccf_operator.member.checks`, which the member agent also runs, and decides what they mean here.

The agent refuses unless every check passes. A member who runs the plugin can judge, so missing knowledge is a doubt.
Evidence of a lost transaction, an unknown predecessor or a second successor in the plugin's own records is a refusal.
"""

from __future__ import annotations

from dataclasses import replace
from datetime import UTC, datetime

from ccf_operator.attestation.policy import Policy
from ccf_operator.ccf.governance.parsing import parse_service_nodes
from ccf_operator.ccf.states import ServiceState
from ccf_operator.cli.display.terminal import warn
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.sessions import catching_up, successor_record
from ccf_operator.cli.sessions.knowledge import Knowledge
from ccf_operator.cli.sessions.own_nodes import key_holders
from ccf_operator.cli.sessions.record_files import RECORD_ERRORS
from ccf_operator.cli.sessions.service import Check, ServiceFinding
from ccf_operator.cli.sessions.session import Session
from ccf_operator.member import checks, governance_checks, ledger_checks, reading
from ccf_operator.member.agent_state import Stage, State
from ccf_operator.member.connection import Incomplete, Unreachable
from ccf_operator.member.findings import POLICY_CHECKS, CheckName, Finding, Result
from ccf_operator.member.records import ServiceView
from ccf_operator.member.successor_rule import check_may_sign
from ccf_operator.model.txid import TxID

_LEDGER_CHECKS = frozenset({CheckName.LINEAGE, CheckName.NO_ROLLBACK})
_NODE_CHECKS = POLICY_CHECKS | {CheckName.CHANNEL}
_OLD_SERVICE = Finding(
    CheckName.OLD_SERVICE_DOWN, Result.UNKNOWN, "Confirm that you can no longer reach the previous service."
)
_RECORD_CHECKS = _LEDGER_CHECKS | {CheckName.GOVERNANCE, CheckName.JOIN_POLICY}
_OWN_RECORD_CHECKS = (CheckName.NO_ROLLBACK, CheckName.ONE_SUCCESSOR)
_NO_RECORD = "You have no record of the previous service's state. Compare the keys and the TxID with the other members."
_NO_POLICY = "The cluster administrator could obtain your share. To rule that out, you need SEV-SNP nodes and --policy."
_NO_FORK = "Confirm that the previous service is down, and that you gave your share to no other recovered service."


async def with_knowledge_checks(
    session: Session, *, previous: str | None, create_tx_id: TxID | None, recovery_count: int
) -> Session:
    """Add the checks that every command runs: the member's record of the identity, and --known-txid.

    The arguments are what the session's node reports about its service. Raises Failure if that node is behind.
    """
    known, key = session.known, session.expected.key
    is_recovering = session.expected.recovered_from is not None
    found = []
    if known.witnessed is not None and is_recovering:
        finding = ledger_checks.check_lineage(key, previous, known.witnessed.identity.key, known.also_previous)
        found.append(_check(finding, known))
    elif known.witnessed is not None and session.unconfirmed is None:
        found.append(_check_identity(key, known.witnessed.identity.key))
    if known.tx_id is not None:
        # A recovered ledger that ends before the transaction lacks it, whatever the node commits later.
        is_past_end = is_recovering and create_tx_id is not None and known.tx_id.seqno >= create_tx_id.seqno
        finding = ledger_checks.check_transaction(
            known.tx_id,
            None if is_past_end else await catching_up.wait_for_transaction(session, known.tx_id),
            create_tx_id=create_tx_id,
            recovery_count=recovery_count,
            before_recovery=True if is_recovering else None,
        )
        if create_tx_id is not None and known.tx_id.seqno < create_tx_id.seqno:
            finding = _unless_reused(finding, known.tx_id, session, previous, recovery_count)
        found.append(_check(finding, known))
    return replace(session, checks=(*session.checks, *found))


async def with_opening_checks(session: Session, policy: Policy | None) -> Session:
    """Add the checks that precede a vote for a recovered service or a share. Other services need none.

    Raises Failure if the service cannot be read and the result could be a refusal.
    """
    if session.expected.recovered_from is None:
        return session
    session = _with_predecessor_check(session, session.expected.recovered_from)
    session = replace(session, known=replace(session.known, has_policy=policy is not None))
    known, witnessed = session.known, session.known.witnessed
    ask = [witnessed.tx_id] if witnessed is not None and witnessed.tx_id is not None else []
    recorded = [record.tx_id for record in known.records or () if record.tx_id is not None]
    with session.explaining_errors():
        try:
            async with session.access.connected(session.expected.key) as connection:
                view = await reading.read_view(connection, ask + recorded)
        except (Incomplete, Unreachable) as error:
            problem = f"The plugin cannot read everything that the checks of a recovered service need: {error}"
            can_skip = not known.is_strict and policy is None
            if not session.bad and not (can_skip and known.accepted.issuperset(_OWN_RECORD_CHECKS)):
                if isinstance(error, Unreachable):
                    raise
                flags = " ".join(f"--accept-failed-check {name}" for name in _OWN_RECORD_CHECKS)
                skip = f" If this persists and the members have ruled out a loss and a fork, add: {flags}"
                raise Failure(Exit.REFUSED, problem, f"Retry in a moment.{skip if can_skip else ''}") from error
            return replace(session, checks=(*session.checks, Check(ServiceFinding.DOUBT, problem)))
    found = _checks_of_view(session, view, policy, ask)
    return replace(session, checks=tuple(sorted(dict.fromkeys((*session.checks, *found)), key=_position)), offered=view)


def _checks_of_view(session: Session, view: ServiceView, policy: Policy | None, ask: list[TxID]) -> list[Check]:
    """Return the checks of a recovered service that was read. `ask` has the TxID that the member witnessed, if any."""
    known, witnessed = session.known, session.known.witnessed
    refusing = _LEDGER_CHECKS | (_NODE_CHECKS if policy is not None else frozenset())
    if known.is_strict:
        refusing = frozenset(CheckName) - {CheckName.THRESHOLD}
    findings = checks.check_recovered(view, witnessed, policy, datetime.now(UTC), also_previous=known.also_previous)
    if ask:
        previous = view.previous.key if view.previous is not None else None
        findings = tuple(
            _unless_reused(one, ask[0], session, previous, view.summary.recovery_count) for one in findings
        )
    from_record = {}
    if known.record is not None:
        from_record = {own.check: own for own in checks.check_recovered(view, known.record, policy, datetime.now(UTC))}
    contradictions = _contradictions(known, view)
    decided = {one.check for one in contradictions}
    if any(one.name is CheckName.LINEAGE for one in session.checks):  # It has a result, so it is no longer a doubt.
        decided.add(CheckName.LINEAGE)
    found = [
        _fallback_check(from_record.get(one.check, one), known)
        if one.result is Result.UNKNOWN
        else _check(one, known, refuses=one.check in refusing)
        for one in (*findings, _OLD_SERVICE, _one_successor(known.agent, view))
        if one.check is not CheckName.NO_ROLLBACK or ask or known.tx_id is None  # --known-txid has its own result
        if one.result is not Result.UNKNOWN or one.check not in decided
    ]
    return found + [_check(one, known) for one in contradictions]


def _with_predecessor_check(session: Session, previous: str) -> Session:
    """Add a failed Lineage check if the member has a record, but has neither recorded nor signed for `previous`.

    That service can be a fork of the recorded one. A fork reuses TxIDs, so NoRollback does not reveal it.
    """
    known = session.known
    if known.witnessed is not None:  # `with_knowledge_checks` compares the service that the member has named.
        return session
    if not known.records:  # A refusal would block every new computer during an outage.
        return session
    recorded = [record.identity.key for record in known.records]
    also_previous = {*recorded, *successor_record.signed_keys()}
    finding = ledger_checks.check_lineage(session.expected.key, previous, recorded[0], also_previous)
    if finding.result is Result.PASSED:
        return session
    return replace(session, checks=tuple(dict.fromkeys((*session.checks, _check(finding, known)))))


def _contradictions(known: Knowledge, view: ServiceView) -> list[Finding]:
    """Return the checks that fail against the plugin's own records. An unreadable record could show a failure."""
    if known.records is None:
        message = "Your record of the service is unreadable, so a truncated ledger would go unnoticed."
        found = [Finding(CheckName.NO_ROLLBACK, Result.FAILED, message)]
    else:
        found = [ledger_checks.check_no_rollback(view, record) for record in known.records]
    rival = successor_record.find_rival(view)
    return [one for one in (*found, rival) if one is not None and one.result is Result.FAILED]


def record_choice(session: Session, stage: Stage) -> None:
    """Record a vote or a share for the `offered` service before it is sent. Raises Failure if it must not be sent."""
    if session.offered is None:
        return
    is_accepted = CheckName.ONE_SUCCESSOR in session.known.accepted
    try:
        rival = successor_record.note_signature(session.offered, stage, despite_rival=is_accepted)
    except RECORD_ERRORS as error:
        problem = f"The plugin cannot record your signature, so it could not refuse a second service later: {error}"
        if not is_accepted:
            fix = "Make the directory writable, or set XDG_CONFIG_HOME. To sign without a record, add"
            raise Failure(Exit.UNSAFE, problem, f"{fix}: --accept-failed-check {CheckName.ONE_SUCCESSOR}") from error
        warn(problem)
        return
    if rival is not None:
        replace(session, checks=(_check(rival, session.known),)).require_safe()


async def require_own_key_holders(session: Session) -> None:
    """Raise Failure unless the service has stopped trusting joiners, and no foreign node is known to have its key."""
    # The status comes first, so that the list has every node that joined before the acceptance.
    if (await session.get("/node/network"))["service_status"] == ServiceState.RECOVERING:
        fix = f"The members must accept the recovered service first:\n  {session.access.command('open')}"
        raise Failure(Exit.NOT_NOW, "The service still trusts every node that joins it.", fix)
    nodes = await session.read("/gov/service/nodes", parse_service_nodes)
    await session.access.require_own_nodes(key_holders(nodes, session.expected.certificate))


def require_reserved_share(session: Session) -> None:
    """Raise Failure if the member's agent could later give the same share to another service.

    The plugin cannot record the share itself, because --witness is usually a copy from another computer.
    """
    known = session.known
    if known.agent is None or known.agent.has_reserved_share(session.expected.key):
        return
    if CheckName.ONE_SUCCESSOR not in known.accepted:
        raise Failure(
            Exit.UNSAFE,
            f"Your agent has not reserved your share for this service (key {session.expected.key[:8]}…), so it could "
            "give the same share to another one.",
            "Save this service's certificate as recovered_cert.pem with the 'cert' command and --url. On the agent's "
            "host, run:\n  ccf-member-agent reserve-share --state-dir DIR recovered_cert.pem\nThen repeat this command "
            "with the updated state.json. If the agent is stopped and stays stopped until the service is open, you can "
            f"instead add: --accept-failed-check {CheckName.ONE_SUCCESSOR}",
        )


def require_known_share(session: Session, encrypted: bytes) -> None:
    """Raise Failure if a recovered service offers a share that the member's agent did not see on the open service."""
    known = session.known.witnessed
    if session.expected.recovered_from is not None and known is not None and known.governance is not None:
        replace(
            session, checks=(_check(governance_checks.check_encrypted_share(encrypted, known), session.known),)
        ).require_safe()


def _unless_reused(finding: Finding, tx_id: TxID, session: Session, previous: str | None, recoveries: int) -> Finding:
    """Withdraw a passed NoRollback check if a service between the member's and this one could have reused the TxID.

    The agent does not need this, because it never continues without a passed Lineage check and uses only its own TxID.
    """
    if finding.check is not CheckName.NO_ROLLBACK or finding.result is not Result.PASSED or recoveries < 2:
        return finding
    witnessed = session.known.witnessed
    if witnessed is not None:
        if previous == witnessed.identity.key:
            return finding
        # A verified successor contains the witnessed transaction, so it wrote its own transactions in later views.
        if (
            previous in session.known.also_previous
            and witnessed.tx_id is not None
            and tx_id.view <= witnessed.tx_id.view
        ):
            return finding
    message = f"TxID {tx_id} is committed, but an earlier recovery may have lost your transaction and reused its TxID."
    if session.expected.recovered_from is None:
        return Finding(finding.check, Result.UNKNOWN, f"{message} Compare its receipt with one that you kept.")
    if witnessed is None:
        advice = "Add --known-service with the certificate of the service that committed it."
        return Finding(finding.check, Result.UNKNOWN, f"{message} {advice}")
    return Finding(finding.check, Result.FAILED, f"{message} This service was not recovered directly from yours.")


def _one_successor(agent: State | None, view: ServiceView) -> Finding:
    name = CheckName.ONE_SUCCESSOR
    if agent is None:
        return Finding(name, Result.UNKNOWN, "Confirm that you gave your share to no other recovered service.")
    if agent.has_given_up(view.summary.identity.key):
        return Finding(name, Result.FAILED, "Your agent has abandoned this service, and may sign for another one.")
    return check_may_sign(agent, view, answering=frozenset())


def _position(one: Check) -> int:
    return -1 if one.name is None else list(CheckName).index(one.name)


def _check(finding: Finding, known: Knowledge, *, refuses: bool = True) -> Check:
    name, what = finding.check, f"{finding.check}: {finding.message}"
    if finding.result is Result.PASSED:
        return Check(ServiceFinding.GOOD, what, name)
    if finding.result is Result.UNKNOWN or not refuses:
        return Check(ServiceFinding.DOUBT, what, name)
    if name in known.accepted and not (known.has_policy and name in POLICY_CHECKS):
        return Check(ServiceFinding.DOUBT, f"{name} failed, and you accepted that: {finding.message}", name)
    return Check(ServiceFinding.BAD, what, name)


def _fallback_check(finding: Finding, known: Knowledge) -> Check:
    """Convert the finding of a check that the member's options leave open. It never refuses."""
    summary = ""
    if finding.result is Result.UNKNOWN:
        if finding.check in _RECORD_CHECKS:
            summary = known.record_problem or _NO_RECORD
        elif finding.check in POLICY_CHECKS:
            summary = _NO_POLICY
        elif finding.check in (CheckName.OLD_SERVICE_DOWN, CheckName.ONE_SUCCESSOR):
            summary = _NO_FORK
    elif finding.result is Result.PASSED and finding.check is CheckName.NO_ROLLBACK and known.record is not None:
        summary = f"up to {known.record.tx_id}"
    return replace(_check(finding, known, refuses=False), summary=summary)


def _check_identity(key: str, known: str) -> Check:
    if key == known:
        return Check(ServiceFinding.GOOD, f"The service matches your own record of it (key {key[:8]}…).")
    return Check(
        ServiceFinding.BAD,
        f"The service does not match your --known-service or --witness file. Your file has key {known[:8]}…, but the "
        f"service has this key: {key}",
    )

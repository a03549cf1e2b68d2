"""Decides what the agent does after one poll. The function is pure, and the loop around it must do the following.

1. Observe as `observation` describes, and call `decide`.
2. If `decision.state` differs from the stored state, store it durably. If that fails, do not act.
3. Carry out `decision.action` once, over the connection of this poll, which must stay pinned to the node that was
   checked. Do not retry a failure: a later decision repeats the action if it is still needed and still safe.
4. Keep `decision.memory` for the next call, also if the action failed. Wait for `decision.delay` seconds.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace
from datetime import datetime
from enum import StrEnum

from ccf_operator.agent import blind_time, opening_steps
from ccf_operator.agent.memory import Memory, remember
from ccf_operator.agent.observation import Observation, Problem, missed_service
from ccf_operator.agent.opening_steps import ActionKind
from ccf_operator.agent.settings import Mode, Settings
from ccf_operator.ccf.states import MemberStatus, ServiceState
from ccf_operator.member import checks, governance_checks, successor_rule
from ccf_operator.member.agent_state import Stage, State, advance_witness, commit, follow, note_opened, note_verified
from ccf_operator.member.findings import CheckName, Finding, Result
from ccf_operator.member.ledger_checks import check_bounded_loss
from ccf_operator.member.records import AWAITING_MEMBERS, ServiceView, Summary, Witnessed

# During an outage, the pause between polls is this fraction of the time since the last change. A quick recovery is
# then not delayed, and a long one costs no more than an idle agent's polls.
_DELAY_FRACTION = 0.02
_SHORTEST_DELAY = 0.1
# The share is the last message, and each poll takes CPU time from nodes that are decrypting the ledger.
_DELAY_AFTER_SHARE = 1.0


class Verdict(StrEnum):
    """Summarizes a decision. The values appear in the audit log and the status."""

    WITNESSING = "Witnessing"
    """The witnessed service is open."""
    NOT_OPEN = "NotOpen"
    """The service is not open yet, or its opening is not committed, and it needs nothing from the agent."""
    UNREACHABLE = "Unreachable"
    UNREADABLE = "Unreadable"
    """A service answers, but a response was missing or unusable."""
    WAITING_FOR_OLD_SERVICE = "WaitingForOldService"
    """Every other check passed, but an earlier service has not been unreachable for long enough."""
    ACTING = "Acting"
    WAITING_FOR_MEMBERS = "WaitingForMembers"
    """Every check passed, and the agent has nothing to send now."""
    WOULD_ACT = "WouldAct"
    """Every check passed, and the agent is in Observe mode."""
    REFUSED = "Refused"
    """A check did not pass. The member must decide."""


@dataclass(frozen=True)
class Decision:
    """The result of one poll.

    For `PROPOSE`, sign `opening_actions(observation.view)`. For `VOTE`, sign a ballot for `proposal_id`. In Observe
    mode, `action` is always `NOTHING`, and `withheld` is what the agent would have done.
    """

    state: State
    memory: Memory
    verdict: Verdict
    delay: float
    findings: tuple[Finding, ...] = ()
    action: ActionKind = ActionKind.NOTHING
    proposal_id: str | None = None
    withheld: ActionKind = ActionKind.NOTHING

    @property
    def needs_member(self) -> bool:
        """Return whether the agent must raise an alert."""
        return self.verdict is Verdict.REFUSED

    @property
    def failed_checks(self) -> tuple[CheckName, ...]:
        """Return the checks that caused a refusal. A waiting time that has not passed is not among them."""
        failed = (each for each in self.findings if each.result is not Result.PASSED and not _is_waiting(each))
        return tuple(dict.fromkeys(each.check for each in failed))


def decide(state: State, observation: Observation, settings: Settings, now: datetime, memory: Memory) -> Decision:
    """Return the next state and at most one action. `now` is the wall clock, for certificates and `blind_time`."""
    state = blind_time.forget_future_times(state, now)
    memory = remember(memory, observation)
    unchanged_for = observation.at - (observation.at if memory.situation_since is None else memory.situation_since)
    delay = min(max(unchanged_for * _DELAY_FRACTION, _SHORTEST_DELAY), settings.poll_interval)
    idle = Decision(state, memory, Verdict.UNREADABLE, delay)
    view = observation.view
    summary = observation.latest_summary

    if observation.problem is Problem.UNTRUSTED:
        return _refuse(idle, CheckName.CHANNEL, observation.detail or "The service does not endorse the TLS peer.")
    if summary is None:
        return idle if observation.problem is Problem.INCOMPLETE else replace(idle, verdict=Verdict.UNREACHABLE)
    key = summary.identity.key
    if key == state.witnessed.identity.key:
        return _witness(idle, observation, summary, settings, now)
    if summary.status == ServiceState.OPEN:
        ancestor = view.previous if view else None
        if observation.descent is not None and observation.descent.result is Result.PASSED:
            ancestor = state.witnessed.identity
        idle = replace(idle, state=note_opened(state, key, ancestor))
    if state.has_given_up(key):
        check = CheckName.ONE_SUCCESSOR if state.stage_of(key) is Stage.ABANDONED else CheckName.OLD_SERVICE_DOWN
        return _refuse(idle, check, f"The service with key {key} answers, but the agent has left or abandoned it.")
    if summary.status == ServiceState.OPENING:
        return _refuse(idle, CheckName.LINEAGE, f"The service with key {key} is new, and was not recovered.")
    if observation.problem and observation.descent is None and missed_service(state, view):
        return idle  # The proof of descent was not read, which does not show that the service has none.
    if view is not None and summary.status == ServiceState.OPEN:
        return _consider_following(idle, observation, view, settings, now)
    if view is not None and summary.status in AWAITING_MEMBERS and observation.problem is None:
        return _consider_signing(idle, observation, view, settings, now)
    return idle


def _witness(idle: Decision, observation: Observation, summary: Summary, settings: Settings, now: datetime) -> Decision:
    state, seen = idle.state, observation.witnessed
    if observation.problem is Problem.ROLLED_BACK:
        message = f"The service no longer contains the committed transaction {state.witnessed.tx_id}."
        return _refuse(idle, CheckName.NO_ROLLBACK, message)
    if summary.status != ServiceState.OPEN:
        decision = replace(idle, verdict=Verdict.NOT_OPEN)
    elif seen is None or not _is_complete(seen, summary):
        decision = idle if observation.problem else replace(idle, verdict=Verdict.NOT_OPEN)
    else:
        if state.witnessed.tx_id is None or (seen.tx_id is not None and seen.tx_id >= state.witnessed.tx_id):
            state = advance_witness(state, seen)
            # `acceptLoss`, which a member can add after an outage, could hide a change of governance that was not read.
            if not observation.is_lagging and seen.is_governance_current:
                state = blind_time.note_confirmed(state, settings.max_blind_time, now)
        decision = replace(idle, state=state, verdict=Verdict.WITNESSING, delay=settings.poll_interval)
    if released := state.current_successors(Stage.SHARE_RELEASED):
        message = f"The service answers, but your share was released to its successor {released[0].identity.key}."
        return _refuse(decision, CheckName.OLD_SERVICE_DOWN, message)
    return decision


def _consider_following(
    idle: Decision, observation: Observation, view: ServiceView, settings: Settings, now: datetime
) -> Decision:
    state, key = idle.state, view.summary.identity.key
    found = checks.check_opened(view, state.witnessed, settings.attestation, now, also_previous=state.verified_keys)
    found = _with_accepted_loss(found, state, observation, settings)
    if state.stage_of(key) is Stage.SHARE_RELEASED and key in state.verified_keys:
        # It passed every check before it got the share, and its members may have changed it since it opened.
        found = tuple(each for each in found if each.check is CheckName.NO_ROLLBACK)
    earlier = [state.witnessed.identity.key]
    if observation.descent is not None and view.previous is not None:
        found = tuple(observation.descent if each.check is CheckName.LINEAGE else each for each in found)
        earlier.append(view.previous.key)
    old_service, _ = _check_down(idle.memory, observation, earlier, required=0.0)
    decision = replace(idle, findings=(*found, old_service, successor_rule.check_may_follow(state, view)))
    if decision.failed_checks:
        return replace(decision, verdict=Verdict.REFUSED)
    seen = observation.witnessed
    if seen is None or not _is_complete(seen, view.summary) or _is_waiting(old_service):
        return replace(decision, verdict=Verdict.NOT_OPEN)
    state = blind_time.note_confirmed(follow(state, seen), settings.max_blind_time, now)
    return replace(decision, state=state, verdict=Verdict.WITNESSING, delay=settings.poll_interval)


def _consider_signing(
    idle: Decision, observation: Observation, view: ServiceView, settings: Settings, now: datetime
) -> Decision:
    idle = replace(idle, state=blind_time.note_offered(idle.state, view.summary.identity.key, now))
    state, identity = idle.state, view.summary.identity
    found = checks.check_recovered(
        view,
        state.witnessed,
        settings.attestation,
        now,
        also_previous=state.verified_keys,
        accept_minority_threshold=settings.accept_minority_threshold,
    )
    found = _with_accepted_loss(found, state, observation, settings)
    if too_blind := blind_time.find_excess(state.times, settings.max_blind_time):
        found = _with_failure(found, too_blind)
    answering = frozenset(key for key, addresses in observation.answering.items() if addresses)
    one_successor = successor_rule.check_may_sign(state, view, answering)
    ancestors = successor_rule.ancestors_of(state, view)
    earlier = [state.witnessed.identity.key] + [
        each.identity.key
        for each in state.current_successors(Stage.VERIFIED, Stage.VOTED)
        if each.identity.key != identity.key and (each.stage is Stage.VOTED or each.identity.key in ancestors)
    ]
    old_service, remaining = _check_down(idle.memory, observation, earlier, settings.old_service_down_for)
    decision = replace(
        idle, findings=(*_with_membership(found, view, state.witnessed, settings), old_service, one_successor)
    )
    if decision.failed_checks:
        return replace(decision, verdict=Verdict.REFUSED)
    decision = replace(decision, state=note_verified(state, identity, ancestors))
    if _is_waiting(old_service):
        delay = min(decision.delay, remaining) if remaining > 0 else decision.delay
        return replace(decision, verdict=Verdict.WAITING_FOR_OLD_SERVICE, delay=delay)
    return _act(decision, view, settings, observation.at)


def _act(passed: Decision, view: ServiceView, settings: Settings, at: float) -> Decision:
    steps = opening_steps.missing_steps(view, settings.member_id)
    if not steps:
        return replace(passed, verdict=Verdict.WAITING_FOR_MEMBERS)
    if settings.mode is not Mode.ACT:
        return replace(passed, verdict=Verdict.WOULD_ACT, withheld=steps[0].kind, proposal_id=steps[0].proposal_id)
    memory = passed.memory if passed.memory.ready_since is not None else replace(passed.memory, ready_since=at)
    times = {step: opening_steps.due_at(step, memory, view.governance, settings.member_id) for step in steps}
    step = next((step for step in steps if times[step] <= at), None)
    if step is None:
        delay = min(passed.delay, min(times.values()) - at)
        return replace(passed, memory=memory, verdict=Verdict.WAITING_FOR_MEMBERS, delay=delay)
    stage = Stage.SHARE_RELEASED if step.kind is ActionKind.SUBMIT_SHARE else Stage.VOTED
    return replace(
        passed,
        state=commit(passed.state, view.summary.identity.key, stage),
        memory=opening_steps.note_attempt(memory, step, at),
        verdict=Verdict.ACTING,
        action=step.kind,
        proposal_id=step.proposal_id,
        delay=min(_DELAY_AFTER_SHARE, settings.poll_interval) if step.kind is ActionKind.SUBMIT_SHARE else 0.0,
    )


def _check_down(memory: Memory, observation: Observation, keys: list[str], required: float) -> tuple[Finding, float]:
    """Check that none of the services answers. Also return how many seconds of the waiting time remain."""
    addresses = sorted({address for key in keys for address in observation.answering.get(key, ())})
    silences = [memory.silent_for(key, observation.at) for key in keys]
    if not addresses and None in silences:
        return Finding(CheckName.OLD_SERVICE_DOWN, Result.UNKNOWN, "An earlier service was not probed."), required
    silent_for = min(each or 0.0 for each in silences)
    return checks.check_old_service_down(addresses, silent_for, required), required - silent_for


def _with_membership(
    found: Iterable[Finding], view: ServiceView, known: Witnessed, settings: Settings
) -> Iterable[Finding]:
    """Fail the governance check if the service would reject this member's messages, or offers it an unknown share."""
    member_id = settings.member_id
    if member_id is None and settings.mode is Mode.OBSERVE:
        return found
    if member_id not in {each.member_id for each in view.governance.members if each.status == MemberStatus.ACTIVE}:
        own = Finding(CheckName.GOVERNANCE, Result.FAILED, f"{member_id} is not an active member.")
    elif view.summary.status == ServiceState.WAITING_FOR_RECOVERY_SHARES and member_id in view.governance.share_holders:
        own = governance_checks.check_encrypted_share(view.encrypted_share, known)
    else:
        return found
    return found if own.result is Result.PASSED else _with_failure(found, own)


def _with_accepted_loss(
    found: Iterable[Finding], state: State, observation: Observation, settings: Settings
) -> tuple[Finding, ...]:
    """Apply the policy's `acceptLoss`, which affects no check except NoRollback."""
    assert observation.view is not None
    limit = settings.max_lost_transactions
    bounded = check_bounded_loss(observation.view, state.witnessed, observation.last_common, limit, state.verified_keys)
    return tuple(bounded if each.check is CheckName.NO_ROLLBACK else each for each in found)


def _with_failure(found: Iterable[Finding], failure: Finding) -> tuple[Finding, ...]:
    return tuple(failure if each.check is failure.check and each.result is Result.PASSED else each for each in found)


def _is_complete(seen: Witnessed, summary: Summary) -> bool:
    """Return whether the service committed `seen` itself, so that its successor can be checked against it."""
    if seen.identity.key != summary.identity.key or seen.tx_id is None or seen.governance is None:
        return False
    return summary.create_tx_id is None or seen.tx_id >= summary.create_tx_id


def _is_waiting(finding: Finding) -> bool:
    return finding.check is CheckName.OLD_SERVICE_DOWN and finding.result is Result.UNKNOWN


def _refuse(decision: Decision, check: CheckName, message: str) -> Decision:
    return replace(decision, verdict=Verdict.REFUSED, findings=(Finding(check, Result.FAILED, message),))

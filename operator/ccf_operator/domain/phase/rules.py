"""Decides the phase and the reason of a network from an ordered table of rules.

Read `RULES` from top to bottom: the first rule that applies wins. Rules that share a precondition form a group. If no
rule of a group applies, the next group is tried.
"""

from collections.abc import Callable
from dataclasses import dataclass

from ccf_operator.api.attempt_status import AttemptPhase
from ccf_operator.api.reasons import Reason
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.status import Phase
from ccf_operator.domain.archive.readiness import awaits_probe, probe_failure
from ccf_operator.domain.modes import Mode
from ccf_operator.domain.nodes.image_probe import is_awaited as is_probe_awaited
from ccf_operator.domain.phase.facts import Facts
from ccf_operator.domain.protection.unopened_service import is_paused_for_foreign_nodes
from ccf_operator.domain.recovery.awaited_steps import AwaitedStep

Test = Callable[[Facts], bool]

UNCHANGED = None
"""Use this instead of a phase to keep the current phase of a network whose service is not open yet."""


def _always(_: Facts) -> bool:
    return True


@dataclass(frozen=True)
class Rule:
    """A phase and a reason, and when they apply. A rule without a test is the default of its group."""

    phase: Phase | None
    reason: Reason
    applies: Test = _always


@dataclass(frozen=True)
class PhaseState:
    """The phase and the reason of a network, and the facts from which `presentation` builds the message."""

    phase: Phase
    reason: Reason
    facts: Facts


def _when(precondition: Test, *rules: Rule) -> tuple[Test, tuple[Rule, ...]]:
    return precondition, rules


def _from_attempt(phase: Phase, reason: Reason) -> Rule:
    """Return the rule for a reason that the recovery logic has recorded in `status.attempt.reason`."""
    return Rule(phase, reason, lambda f: f.attempt.reason is reason)


def _from_hold(phase: Phase, reason: Reason) -> Rule:
    """Return the rule for a reason that `protection.opening_hold` has recorded in `status.openingHold`."""
    return Rule(phase, reason, lambda f: f.status.opening_hold == reason)


RULES = (
    _when(
        _always,
        Rule(Phase.DELETING, Reason.DELETED, lambda f: f.context.observation.deleting),
        Rule(Phase.BLOCKED, Reason.DRILL_FINISHED, lambda f: f.status.is_drill_finished),
        Rule(Phase.BLOCKED, Reason.STATUS_OUTDATED, lambda f: f.is_status_outdated),
        Rule(Phase.BLOCKED, Reason.HANDED_OVER, lambda f: f.was_handed_over),
        Rule(Phase.BLOCKED, Reason.SUPERSEDED, lambda f: f.status.is_superseded),
        Rule(Phase.BLOCKED, Reason.NAME_TAKEN, lambda f: bool(f.context.observation.name_taken) and not f.was_opened),
    ),
    # A standby has no phase of its own. Its reason identifies it.
    _when(
        lambda f: f.status.is_standby,
        Rule(Phase.RECOVERING, Reason.PROMOTING, lambda f: f.status.promotion is not None),
        Rule(Phase.CREATING, Reason.PROBING_IMAGE, lambda f: awaits_probe(f.context)),
        Rule(Phase.BLOCKED, Reason.IMAGE_REFUSED, lambda f: bool(f.image_refusal or probe_failure(f.context))),
        Rule(Phase.CREATING, Reason.FOLLOWING, lambda f: f.standby_reason is Reason.FOLLOWING),
        Rule(Phase.CREATING, Reason.NOT_FOLLOWING, lambda f: f.standby_reason is Reason.NOT_FOLLOWING),
        Rule(Phase.CREATING, Reason.AWAITING_TAKEOVER, lambda f: f.standby_reason is Reason.AWAITING_TAKEOVER),
        Rule(Phase.CREATING, Reason.AWAITING_ARCHIVE),
    ),
    _when(
        lambda f: not f.has_service,
        Rule(Phase.BLOCKED, Reason.VOLUMES_FOUND, lambda f: f.status.orphaned_volumes is not None),
        Rule(Phase.CREATING, Reason.INPUTS_MISSING, lambda f: f.lacks_inputs),
        Rule(Phase.CREATING, Reason.RESTORING, lambda f: f.mode is Mode.RESTORE),
    ),
    _when(
        lambda f: f.needs_first_node or f.needs_candidates,
        Rule(Phase.CREATING, Reason.PROBING_IMAGE, lambda f: f.needs_first_node and is_probe_awaited(f.context)),
        Rule(Phase.RECOVERING, Reason.PROBING_IMAGE, lambda f: is_probe_awaited(f.context)),
        Rule(Phase.BLOCKED, Reason.IMAGE_REFUSED, lambda f: f.image_refusal is not None),
    ),
    # A recovery, before the winner is chosen.
    _when(
        lambda f: f.is_attempt_in(AttemptPhase.AWAITING_APPROVAL),
        _from_attempt(Phase.BLOCKED, Reason.NOTHING_RECOVERED),
        _from_attempt(Phase.BLOCKED, Reason.MAY_HAVE_OPENED),
        _from_attempt(Phase.BLOCKED, Reason.LEDGER_UNDECRYPTABLE),
        _from_attempt(Phase.BLOCKED, Reason.TWO_SERVICES),
        _from_attempt(Phase.BLOCKED, Reason.ARCHIVE_UNREACHABLE),
        _from_attempt(Phase.BLOCKED, Reason.SWITCHOVER_BLOCKED),
        Rule(Phase.BLOCKED, Reason.APPROVAL_REQUIRED),
    ),
    _when(
        lambda f: f.is_attempt_in(AttemptPhase.FENCING, AttemptPhase.RECOVERING),
        _from_attempt(Phase.RECOVERING, Reason.LOSS_DOUBTED),
        _from_attempt(Phase.RECOVERING, Reason.TRYING_AGAIN),
        _from_attempt(Phase.RECOVERING, Reason.BEST_IS_SILENT),
        _from_attempt(Phase.RECOVERING, Reason.CLAIMING_ARCHIVE),
        _from_attempt(Phase.RECOVERING, Reason.FETCHING_ARCHIVE),
        _from_attempt(Phase.RECOVERING, Reason.HANDING_OVER),
        Rule(Phase.BLOCKED, Reason.VOLUME_SNAPSHOT_REQUIRED, lambda f: bool(f.overdue_volume_snapshots)),
        Rule(Phase.RECOVERING, Reason.TAKING_VOLUME_SNAPSHOTS, lambda f: f.awaits_volume_snapshots),
        Rule(Phase.RECOVERING, Reason.FENCING, lambda f: f.is_attempt_in(AttemptPhase.FENCING)),
        Rule(Phase.RECOVERING, Reason.CANDIDATES),
    ),
    # A recovery, after the winner is chosen.
    _when(
        lambda f: f.is_attempt_in(AttemptPhase.JOINING, AttemptPhase.AWAITING_MEMBERS),
        _from_attempt(Phase.RECOVERING, Reason.LOSS_DOUBTED),
        _from_attempt(Phase.BLOCKED, Reason.TWO_SERVICES),
        Rule(Phase.RECOVERING, Reason.OPERATOR_ISOLATED, lambda f: f.is_leaderless and f.is_operator_isolated),
        Rule(Phase.RECOVERING, Reason.NO_PRIMARY, lambda f: f.is_leaderless),
        _from_hold(Phase.RECOVERING, Reason.FOREIGN_NODE),
    ),
    _when(
        lambda f: f.is_attempt_in(AttemptPhase.JOINING),
        _from_hold(Phase.BLOCKED, Reason.PLATFORM_MISMATCH),
        _from_hold(Phase.BLOCKED, Reason.LEDGER_NOT_ON_VOLUME),
        _from_hold(Phase.BLOCKED, Reason.POLICY_NOT_ENFORCED),
        _from_attempt(Phase.BLOCKED, Reason.ARCHIVE_UNREACHABLE),
        Rule(Phase.RECOVERING, Reason.JOINING, lambda f: bool(f.awaited_joiners) and not f.are_losers_overdue),
        Rule(Phase.RECOVERING, Reason.LOSERS_REMAIN, lambda f: bool(f.remaining_losers)),
        _from_hold(Phase.RECOVERING, Reason.CHECKING_NODES),
        _from_attempt(Phase.RECOVERING, Reason.CLAIMING_ARCHIVE),
        Rule(Phase.RECOVERING, Reason.JOINING),
    ),
    _when(
        lambda f: f.is_attempt_in(AttemptPhase.AWAITING_MEMBERS),
        Rule(Phase.AWAITING_MEMBERS, Reason.ACCEPT_SERVICE, lambda f: f.awaited_step is AwaitedStep.ACCEPT_SERVICE),
        Rule(Phase.AWAITING_MEMBERS, Reason.RECOVERY_SHARES, lambda f: f.awaited_step is AwaitedStep.RECOVERY_SHARES),
        Rule(Phase.AWAITING_MEMBERS, Reason.DECRYPTING, lambda f: f.awaited_step is AwaitedStep.DECRYPTING),
        Rule(Phase.AWAITING_MEMBERS, Reason.OPENING, lambda f: f.awaited_step is AwaitedStep.OPENING),
        Rule(Phase.AWAITING_MEMBERS, Reason.DEAD_END_SUSPECTED, lambda f: f.awaited_step is AwaitedStep.DEAD_END),
        Rule(Phase.AWAITING_MEMBERS, Reason.ELECTING),
    ),
    # An administrator has started a recovery.
    _when(lambda f: f.status.start is not None, Rule(Phase.RECOVERING, Reason.ENDING_NODES)),
    # A new network.
    _when(
        lambda f: not f.was_opened and not f.has_service,
        Rule(Phase.CREATING, Reason.START_FAILED, lambda f: f.is_first_node_retried),
        Rule(Phase.BLOCKED, Reason.START_FAILED, lambda f: f.has_first_node_ended),
        Rule(Phase.CREATING, Reason.STARTING),
    ),
    _when(
        lambda f: not f.was_opened,
        _from_hold(Phase.BLOCKED, Reason.FOREIGN_NODE),
        Rule(Phase.BLOCKED, Reason.LOST_BEFORE_OPEN, lambda f: f.verdict is Verdict.LOST),
        Rule(UNCHANGED, Reason.OPERATOR_ISOLATED, lambda f: f.verdict is Verdict.SUSPECTED and f.is_operator_isolated),
        Rule(UNCHANGED, Reason.QUORUM_SUSPECTED, lambda f: f.verdict is Verdict.SUSPECTED),
        _from_hold(Phase.BLOCKED, Reason.PLATFORM_MISMATCH),
        _from_hold(Phase.BLOCKED, Reason.LEDGER_NOT_ON_VOLUME),
        _from_hold(Phase.BLOCKED, Reason.SYNCHRONOUS_FAILED),
        _from_hold(Phase.BLOCKED, Reason.POLICY_NOT_ENFORCED),
        Rule(Phase.CREATING, Reason.JOINING, lambda f: f.lacks_first_nodes),
        _from_hold(Phase.CREATING, Reason.CHECKING_NODES),
        Rule(Phase.AWAITING_OPEN, Reason.MEMBERS_MUST_OPEN),
    ),
    # A service that has been opened.
    _when(
        lambda f: f.verdict is Verdict.LOST,
        # This rule is first because the advice for a disabled recovery would terminate the survivors.
        Rule(Phase.BLOCKED, Reason.LEDGER_NOT_ON_VOLUME, lambda f: bool(f.kept_survivors)),
        Rule(Phase.BLOCKED, Reason.RECOVERY_DISABLED, lambda f: f.is_recovery_disabled),
        Rule(Phase.BLOCKED, Reason.FOREIGN_NODE, lambda f: is_paused_for_foreign_nodes(f.status)),
        Rule(Phase.BLOCKED, Reason.RECOVERY_PAUSED, lambda f: f.status.paused is not None),
        Rule(Phase.BLOCKED, Reason.VOLUMES_TAKEN, lambda f: f.blocking_deletion is not None),
        Rule(Phase.RECOVERING, Reason.BETWEEN_ATTEMPTS),
    ),
    _when(
        lambda f: f.verdict is Verdict.SUSPECTED,
        Rule(Phase.DEGRADED, Reason.OPERATOR_ISOLATED, lambda f: f.is_operator_isolated),
        Rule(Phase.DEGRADED, Reason.QUORUM_SUSPECTED),
    ),
    _when(
        _always,
        Rule(Phase.DEGRADED, Reason.NODES_SILENT, lambda f: f.lacks_serving_majority),
        Rule(Phase.DEGRADED, Reason.NODES_ENDED, lambda f: bool(f.ended_nodes)),
        Rule(Phase.DEGRADED, Reason.NODES_SILENT, lambda f: f.verdict is Verdict.DEGRADED),
        Rule(Phase.RUNNING, Reason.ROLLOUT_STOPPED, lambda f: f.has_rollout_failed),
        Rule(Phase.RUNNING, Reason.ROLLING_OUT, lambda f: f.is_rolling_out),
        # These follow the rollout, because a GitOps tool would abandon the change that ends the stall.
        Rule(
            Phase.RUNNING,
            Reason.COMMITS_STALLED,
            lambda f: f.stall is Reason.COMMITS_STALLED and not f.has_copying_voter,
        ),
        Rule(Phase.RUNNING, Reason.CONNECTION_LIMIT_REACHED, lambda f: f.stall is Reason.CONNECTION_LIMIT_REACHED),
        Rule(Phase.RUNNING, Reason.RUNNING),
    ),
)

OUTCOMES: frozenset[tuple[Phase, str]] = frozenset(
    (phase, rule.reason)
    for _, rules in RULES
    for rule in rules
    for phase in ((Phase.CREATING, Phase.AWAITING_OPEN) if rule.phase is None else (rule.phase,))
)
"""The pairs of phase and reason that the rules produce."""


def decide_phase(facts: Facts) -> PhaseState:
    """Return the result of the first rule that applies."""
    rule = next(rule for applies, rules in RULES if applies(facts) for rule in rules if rule.applies(facts))
    return PhaseState(rule.phase or facts.status.phase, rule.reason, facts)


def keeps_last_phase(facts: Facts) -> bool:
    """Return whether the quorum has been unseen for less than `spec.recovery.quorumLossWindow`.

    The status keeps its phase and message during that time, so that an election does not change them. That does not
    apply if most nodes have stopped serving, or if no rule produces the phase and reason of an edited status.
    """
    status = facts.status
    return (
        status.phase is not Phase.CREATING
        and (status.phase, status.reason) in OUTCOMES
        and status.service.opened_at is not None
        and status.attempt is None
        and status.start is None
        and not status.is_superseded
        and status.quorum.unseen_since is not None
        and status.quorum.verdict not in (Verdict.LOST, Verdict.SUSPECTED)
        and not facts.lacks_serving_majority
    )

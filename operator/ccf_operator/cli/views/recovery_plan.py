"""Adds to the operator's account of a recovery its reasons, the possible data loss and the user's options.

This module only reads the status. It changes nothing.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime

from rich.console import Group, RenderableType
from rich.text import Text

from ccf_operator.api.attempt_status import Attempt, AttemptPhase, LossVerdict, Start
from ccf_operator.api.decision import Action
from ccf_operator.api.reasons import Reason
from ccf_operator.api.restore_status import OrphanedVolumes
from ccf_operator.api.service_status import QuorumEvidence, Verdict
from ccf_operator.api.site_status import SiteRole, SiteStatus
from ccf_operator.api.spec import RecoveryMode
from ccf_operator.api.status import NetworkStatus
from ccf_operator.cli.cluster.decisions import why_refused
from ccf_operator.cli.cluster.network import Network
from ccf_operator.cli.display.formatting import by_number, shorten
from ccf_operator.cli.display.output import Commands, Rows, marked, titled
from ccf_operator.cli.display.status_text import paragraphs
from ccf_operator.cli.views.advice import advise_in_plan, out_of_service_commands
from ccf_operator.cli.views.attempt_view import archive_notes, describe_result, details, verdict_line
from ccf_operator.cli.views.choices import Choice, decide, fail_over, render_choices, stakes_of
from ccf_operator.cli.views.outage_view import warning_sections
from ccf_operator.domain.backup_text import describe_backups, restored_backups
from ccf_operator.domain.decisions.preconditions import why_not_cancel_start, why_not_decide, why_not_name_nodes
from ccf_operator.domain.nodes.signs_of_life import nodes_seen_alive
from ccf_operator.domain.presentation.consequences import of_taint
from ccf_operator.domain.presentation.leading_cause import is_only_obstructed
from ccf_operator.domain.quorum.quorum_loss import deciding_minority
from ccf_operator.domain.recovery.data_loss.verdict import judge_data_loss
from ccf_operator.domain.recovery.nodes_to_confirm import nodes_to_confirm
from ccf_operator.domain.recovery.older_volumes import volumes_without_candidate
from ccf_operator.domain.recovery.ranking import best_candidate, recovered_candidates
from ccf_operator.domain.recovery.undecryptable import avoiding_candidates
from ccf_operator.model import names

_ARCHIVE_REASONS = (
    Reason.CLAIMING_ARCHIVE,
    Reason.FETCHING_ARCHIVE,
    Reason.ARCHIVE_UNREACHABLE,
    Reason.HANDING_OVER,
    Reason.SWITCHOVER_BLOCKED,
)

Choices = tuple[Choice, ...]


@dataclass(frozen=True)
class RecoveryPlan:
    """Holds what the plan shows besides the operator's message and next step."""

    why: tuple[str, ...] = ()
    possible_loss: tuple[str, ...] = ()
    choices: Choices = ()


def plan(network: Network) -> RecoveryPlan:
    """Return the plan for the network's current status."""
    found = _plan_for_state(network)
    alive = [f"{record.name}: {record.alive_evidence}" for record in nodes_seen_alive(network.status)]
    return replace(found, why=(*alive, *found.why), choices=(*found.choices, *_confirmation(network)))


def _confirmation(network: Network) -> Choices:
    status = network.status
    nodes = [record.name for record in nodes_to_confirm(status)]
    if not nodes or why_not_decide(status, Action.ABORT, names_nodes=True) or why_not_name_nodes(status, nodes):
        return ()
    effect = "Only after you have stopped these nodes: lets them count as terminated."
    return (decide(network, Action.ABORT, effect, stopped_nodes=nodes),)


def _if_possible(network: Network, action: Action, *choices: Choice) -> Choices:
    """Return the choices for one action, unless the operator would refuse it."""
    return choices if why_refused(network, action) is None else ()


def _plan_for_state(network: Network) -> RecoveryPlan:
    status, found = network.status, network.status.orphaned_volumes
    if status.outdated is not None:
        why = (*(f"{one.where}: {one.what}" for one in status.outdated.evidence), *_volume_contents(found))
        return RecoveryPlan(why, choices=_orphaned_volume_choices(network, found))
    is_only_unclaimed = status.is_unclaimed and status.attempt is None
    if (site := status.archive) is not None and (site.role is not SiteRole.ACTIVE or is_only_unclaimed):
        return _site_plan(network, site)
    if status.paused is not None:
        return RecoveryPlan(choices=(decide(network, Action.RESUME, "Allows a new attempt to start."),))
    if found is not None:
        is_restored = any(volume.name == names.restored_volume(network.name, network.uid) for volume in found.volumes)
        restore = None if is_restored else network.spec.get("restore")
        return RecoveryPlan(_volume_contents(found), choices=_orphaned_volume_choices(network, found, restore))
    if status.start is not None:
        return _started(network, status.start)
    if (attempt := status.attempt) is None:
        return RecoveryPlan(_observations(status, status.quorum.evidence), choices=_choices_without_attempt(network))
    is_settled = attempt.winner is not None and attempt.reason not in (Reason.TWO_SERVICES, *_ARCHIVE_REASONS)
    loss = attempt.approved_loss if is_settled else attempt.possible_loss
    return RecoveryPlan(_reasons(status, attempt), tuple(loss), _choices_in_attempt(network, attempt))


def _site_plan(network: Network, site: SiteStatus) -> RecoveryPlan:
    status = network.status
    keeps_serving = status.is_unclaimed and status.service.opened_at is not None
    effect = "archives this ledger" if keeps_serving else "recovers the service here"
    failover = fail_over(network, site.active_site or "SITE", f"Only if that site is fenced: {effect}.")
    return RecoveryPlan((), tuple(site.possible_loss or ()), (failover,) if site.token else ())


def _volume_contents(found: OrphanedVolumes | None) -> tuple[str, ...]:
    return tuple(f"{volume.name}: {volume.shows}" for volume in found.volumes) if found is not None else ()


def _choices_in_attempt(network: Network, attempt: Attempt) -> Choices:
    abort = _if_possible(
        network, Action.ABORT, decide(network, Action.ABORT, "Aborts the attempt and keeps the ledgers.")
    )
    if attempt.reason is Reason.TWO_SERVICES and (kept := attempt.winner or best_candidate(attempt)) is not None:
        return (
            decide(network, Action.APPROVE, f"Keeps the recovered service ({kept.tx_id}) and terminates the other."),
            decide(network, Action.ABORT, "Keeps the other service and removes the recovered one."),
        )
    if attempt.reason in _ARCHIVE_REASONS or attempt.winner is not None:
        return abort
    if attempt.phase is AttemptPhase.AWAITING_APPROVAL:
        return (*_choices_of_ledger(network, attempt), *abort)
    if network.status.next_step:  # The operator names the volume to exclude, if that helps, and says what it can lose.
        return abort
    pending = [candidate.volume for candidate in attempt.candidates if candidate.result is None]
    exclusions = [decide(network, Action.EXCLUDE, f"Excludes {it} from this attempt.", volume=it) for it in pending[:1]]
    return (*_if_possible(network, Action.EXCLUDE, *exclusions), *abort)


def _choices_of_ledger(network: Network, attempt: Attempt) -> Choices:
    ranking = recovered_candidates(attempt.candidates)
    if not ranking:
        return ()
    usable = avoiding_candidates(attempt)  # Only the operator's next step offers to retry a ledger that has failed.
    if why_refused(network, Action.APPROVE) is not None:
        pins = [decide(network, Action.PIN, f"Recovers up to TxID {c.tx_id}.", volume=c.volume) for c in usable]
        return _if_possible(network, Action.PIN, *pins)
    if attempt.reason is Reason.MAY_HAVE_OPENED:
        return (decide(network, Action.APPROVE, "Accepts the loss of that service's transactions."),)
    best = next((c for c in ranking if c.volume == attempt.pinned), ranking[0])
    is_best_in_doubt = bool(attempt.forks or attempt.pinned) or best.volume in attempt.tried
    others = [
        decide(network, Action.PIN, f"Recovers up to TxID {c.tx_id} instead.", volume=c.volume)
        for c in usable
        if c is not best and (c.tx_id == best.tx_id or is_best_in_doubt)  # A shorter one otherwise only loses more.
    ]
    approval = decide(network, Action.APPROVE, f"Recovers up to TxID {best.tx_id}.")
    return (approval, *_if_possible(network, Action.PIN, *others))


def _orphaned_volume_choices(
    network: Network, found: OrphanedVolumes | None, restore: Mapping[str, object] | None = None
) -> Choices:
    if found is None or found.token is None:
        return ()
    then = "restores the backup in spec.restore" if restore is not None else "starts a new service"
    if restore is not None and restore.get("ifEmpty") == "Create":
        then += ", or starts a new service if there is none"
    chosen = [
        decide(network, Action.ADOPT, f"Recovers the service that is stored on {volume}.", volume=volume)
        for volume in found.to_choose_from
    ]
    adoptions = chosen
    if not chosen and any(volume.service is not None for volume in found.volumes):
        adoptions = [decide(network, Action.ADOPT, "Recovers the previous network from these volumes.")]
    return (
        *_if_possible(network, Action.ADOPT, *adoptions),
        decide(network, Action.IGNORE, f"Ignores these volumes permanently and {then}."),
    )


def _reasons(status: NetworkStatus, attempt: Attempt) -> tuple[str, ...]:
    count = len(attempt.configuration)
    reasons = [*_observations(status, attempt.evidence)]
    need = deciding_minority(count)
    if not status.recovers_copies:  # An intact copy can still be old.
        reasons.append(f"No committed transaction is lost if {need} of the {count} nodes' ledgers are intact.")
    if attempt.base_high_water_mark:
        reasons.append(f"TxID {attempt.base_high_water_mark} is known to have been committed before the failure.")
    if attempt.pinned:
        reasons.append(f"An administrator pinned volume {attempt.pinned}.")
    if attempt.excluded:
        reasons.append(f"An administrator excluded these volumes: {', '.join(attempt.excluded)}.")
    return tuple([*reasons, *(f"Fork: {fork}" for fork in attempt.forks)])


def _observations(status: NetworkStatus, evidence: Sequence[QuorumEvidence]) -> tuple[str, ...]:
    """Leave out the nodes that were seen alive. An attempt keeps the evidence that they had terminated."""
    alive = {record.name for record in nodes_seen_alive(status)}
    current = sorted((one for one in evidence if one.node not in alive), key=lambda one: by_number(one.node))
    return tuple(f"{one.node}: {one.detail or one.observation}" for one in current)


def _started(network: Network, start: Start) -> RecoveryPlan:
    reason = f" ({start.reason})" if start.reason else ""
    why = (f"Decision {start.decision} started this recovery{reason}.",)
    abort = decide(network, Action.ABORT, "Cancels the recovery. No node has been terminated yet.")
    return RecoveryPlan(why, choices=(abort,) if why_not_cancel_start(start) is None else ())


def _choices_without_attempt(network: Network) -> Choices:
    status = network.status
    if status.service.opened_at is None or status.reason in (Reason.LEDGER_NOT_ON_VOLUME, Reason.OPERATOR_ISOLATED):
        return ()
    stakes = stakes_of(network)
    if status.quorum.verdict is Verdict.LOST and stakes.recovery.mode is RecoveryMode.DISABLED:
        return (decide(network, Action.START, "Recovers the service once, without changing the mode."),)
    if status.quorum.verdict is not Verdict.SUSPECTED:
        return ()
    taints = (Choice(command, effect, of_taint(stakes)) for command, effect in out_of_service_commands(network))
    effect = "If you cannot wait: terminates all CCF nodes and recovers from their volumes."
    return (*taints, decide(network, Action.START, effect))


def render_start_effects(network: Network) -> RenderableType:
    """Render what a recovery that starts now means for clients and members."""
    status = network.status
    lost = status.quorum.verdict is Verdict.LOST
    running = [record.name for record in status.nodes if record.ended is None]
    ends = (
        f"The service becomes unavailable to all clients. The operator terminates these nodes: {', '.join(running)}."
        if running and not lost
        else ""
    )
    lines = (
        ends,
        "The operator recovers the service from its volumes.",
        "The members must then accept the recovered service and submit recovery shares. It stays closed until they do.",
        "Clients need the new service certificate.",
    )
    return titled("What happens when you start a recovery", *(marked("-", line) for line in lines if line))


def render(network: Network, current_plan: RecoveryPlan, now: datetime) -> RenderableType:
    """Render the plan for a terminal. The operator's next step precedes the choices that it does not offer itself."""
    advice = advise_in_plan(network)
    offered = {command for part in advice if isinstance(part, Commands) for command, _ in part.commands}
    choices = [choice for choice in current_plan.choices if choice.command not in offered]
    parts = [*_situation(network, current_plan, now), titled("Next", *advice)]
    if choices:
        parts.append(render_choices(choices))
    return Group(*(line for part in parts for line in (part, "")))


def render_situation(network: Network, now: datetime) -> RenderableType:
    """Render the plan without the steps and the choices, for the prompt of a decision."""
    return Group(*(line for part in _situation(network, plan(network), now) for line in (part, "")))


def _situation(network: Network, current_plan: RecoveryPlan, now: datetime) -> list[RenderableType]:
    parts = [
        titled("What the operator is doing", *paragraphs(network.status.message)),
        *warning_sections(network.status),
    ]
    attempt = network.status.attempt
    if backups := describe_backups(restored_backups(network.status)):
        parts.append(titled("Backup", *map(Text, backups)))
    if attempt is not None:
        candidates = [_ranking(network, attempt, now), *archive_notes(network.status, attempt)]
        if attempt.winner is None and (older := volumes_without_candidate(network.status, attempt)):
            candidates.append(Text(f"Older volumes without a candidate: {len(older)}."))
        parts.append(titled(f"Candidates of attempt {attempt.number}, best first", *candidates))
    losses = () if is_only_obstructed(network.status) else current_plan.possible_loss  # No ledger was judged yet.
    lines = [marked("✗", shorten(line), "bad") for line in losses]
    if attempt is not None and attempt.winner is not None and attempt.reason is not Reason.TWO_SERVICES:
        lines.insert(0, verdict_line(judge_data_loss(network.status, attempt)))
    if lines:
        parts.append(titled("Possible data loss", *lines))
    elif attempt is not None and _is_loss_assessed(attempt):
        parts.append(titled("Possible data loss", _without_findings(network.status, attempt)))
    if current_plan.why:
        parts.append(titled("Why", *(marked("-", shorten(line)) for line in current_plan.why)))
    return parts


def _without_findings(status: NetworkStatus, attempt: Attempt) -> RenderableType:
    """Render what can still be lost if the attempt's ledgers show no possible loss."""
    loss = judge_data_loss(status, attempt)
    if loss.handed_over or loss.verdict is not LossVerdict.RULED_OUT:
        return verdict_line(loss)
    return Text.assemble(("✓ ", "good"), "No committed transaction is missing.")


def _is_loss_assessed(attempt: Attempt) -> bool:
    """Return whether the operator has finished assessing the possible data loss of an attempt.

    Until then, an empty `possible_loss` does not mean that no data is lost.
    """
    waits = attempt.phase is AttemptPhase.AWAITING_APPROVAL and bool(recovered_candidates(attempt.candidates))
    has_choice = attempt.reason not in (*_ARCHIVE_REASONS, Reason.LEDGER_UNDECRYPTABLE)
    return attempt.winner is not None or (waits and has_choice)


def _ranking(network: Network, attempt: Attempt, now: datetime) -> RenderableType:
    ranking = recovered_candidates(attempt.candidates)
    every = [*ranking, *(c for c in attempt.candidates if c not in ranking)]
    rows = Rows("volume", "result", "TxID", "last signed", network=network.name)
    for candidate in every:
        survey = candidate.survey
        seen = "–" if survey is None else f"{survey.last_signed or 'empty'}{'' if survey.sound else ', damaged'}"
        seen += ", not compared" if candidate.awaits_comparison else ""
        rows.add(candidate.volume, describe_result(network.status, candidate, now), str(candidate.tx_id or "–"), seen)
    return Group(rows, *details(every))

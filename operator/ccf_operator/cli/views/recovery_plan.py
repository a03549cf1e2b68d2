"""Explains the operator's recovery plan: its next action, the reasons, the possible data loss and the user's options.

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
from ccf_operator.api.service_status import QuorumEvidence, QuorumStatus, Verdict
from ccf_operator.api.site_status import SiteRole, SiteStatus
from ccf_operator.api.spec import RecoveryMode
from ccf_operator.api.status import NetworkStatus
from ccf_operator.cli.cluster.decisions import why_refused
from ccf_operator.cli.cluster.network import Network
from ccf_operator.cli.display.cluster_flags import with_flags_in_text
from ccf_operator.cli.display.formatting import by_number, sentence, shorten
from ccf_operator.cli.display.output import Rows, marked, titled
from ccf_operator.cli.display.status_text import paragraphs
from ccf_operator.cli.views.advice import out_of_service_commands
from ccf_operator.cli.views.attempt_view import archive_notes, describe_result, details, verdict_line
from ccf_operator.cli.views.choices import Choice, decide, fail_over, render_choices, stakes_of
from ccf_operator.domain.backup_text import describe_backups, restored_backups
from ccf_operator.domain.decisions.preconditions import why_not_cancel_start, why_not_decide, why_not_name_nodes
from ccf_operator.domain.nodes.signs_of_life import describe_signs_of_life, nodes_seen_alive
from ccf_operator.domain.presentation.consequences import of_taint
from ccf_operator.domain.presentation.leading_cause import is_only_obstructed, leading_cause
from ccf_operator.domain.presentation.recovery_summary import EVERY_LEDGER_READ
from ccf_operator.domain.protection.unopened_service import describe_repeated_joins, is_paused_for_foreign_nodes
from ccf_operator.domain.quorum.quorum_loss import deciding_minority
from ccf_operator.domain.recovery.data_loss.coverage import has_read_every_ledger
from ccf_operator.domain.recovery.data_loss.verdict import judge_data_loss
from ccf_operator.domain.recovery.nodes_to_confirm import nodes_to_confirm
from ccf_operator.domain.recovery.older_volumes import volumes_without_candidate
from ccf_operator.domain.recovery.ranking import best_candidate, recovered_candidates
from ccf_operator.model import names

_ARCHIVE_REASONS = (
    Reason.CLAIMING_ARCHIVE,
    Reason.FETCHING_ARCHIVE,
    Reason.ARCHIVE_UNREACHABLE,
    Reason.HANDING_OVER,
    Reason.SWITCHOVER_BLOCKED,
)

_KEEP_FENCED = "Keep the original nodes fenced. To lose less, use a later copy if you have one."

Choices = tuple[Choice, ...]


@dataclass(frozen=True)
class RecoveryPlan:
    """Holds the text of a plan."""

    now: str
    why: tuple[str, ...]
    possible_loss: tuple[str, ...] = ()
    choices: Choices = ()


def plan(network: Network) -> RecoveryPlan:
    """Return the plan for the network's current status."""
    found = _plan_for_state(network)
    alive = nodes_seen_alive(network.status)
    if not alive:
        return found
    evidence = describe_signs_of_life(network.status)
    return replace(
        found,
        now=found.now if evidence in found.now else f"{found.now}\n{evidence}",
        why=(*(f"{record.name}: {record.alive_evidence}" for record in alive), *found.why),
        choices=(*found.choices, *_confirmation(network)),
    )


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
    status = network.status
    if status.outdated is not None:
        found = status.orphaned_volumes
        return RecoveryPlan(
            "The operator takes no action because the status is older than what it found in the "
            f"cluster.\n{sentence(status.next_step)}",
            (*(f"{one.where}: {one.what}" for one in status.outdated.evidence), *_volume_contents(found)),
            (),
            _orphaned_volume_choices(network, found) if found is not None and found.token is not None else (),
        )
    is_only_unclaimed = status.is_unclaimed and status.attempt is None
    if (site := status.archive) is not None and (site.role is not SiteRole.ACTIVE or is_only_unclaimed):
        return _site_plan(network, site)
    if status.paused is not None:
        reason = f" ({status.paused.reason})" if status.paused.reason else ""
        aborted = f"Decision {status.paused.decision} aborted attempt {status.paused.attempt}{reason}."
        return RecoveryPlan(
            "Recovery is paused, so the operator takes no action.",
            (describe_repeated_joins(status) if is_paused_for_foreign_nodes(status) else aborted,),
            (),
            (decide(network, Action.RESUME, "Allows a new attempt to start."),),
        )
    if status.orphaned_volumes is not None:
        return _adoption_plan(network, status.orphaned_volumes)
    if status.start is not None:
        return _started(network, status.start)
    if status.attempt is None:
        return _without_attempt(network)
    return _attempt_plan(network, status.attempt)


def _as_reported(status: NetworkStatus) -> str:
    return f"{sentence(status.message)}\n{sentence(status.next_step)}".strip()


def _site_plan(network: Network, site: SiteStatus) -> RecoveryPlan:
    status = network.status
    keeps_serving = status.is_unclaimed and status.service.opened_at is not None
    effect = "archives this ledger" if keeps_serving else "recovers the service here"
    failover = fail_over(network, site.active_site or "SITE", f"Only if that site is fenced: {effect}.")
    choices = (failover,) if site.token else ()
    return RecoveryPlan(_as_reported(status), (), tuple(site.possible_loss or ()), choices)


def _volume_contents(found: OrphanedVolumes | None) -> tuple[str, ...]:
    return tuple(f"{volume.name}: {volume.shows}" for volume in found.volumes) if found is not None else ()


def _adoption_plan(network: Network, found: OrphanedVolumes) -> RecoveryPlan:
    status = network.status
    decidable = found.token is not None
    next_step = "" if decidable else f"\n{sentence(status.next_step)}"
    restored = names.restored_volume(network.name, network.uid)
    is_restored = any(volume.name == restored for volume in found.volumes)
    situation = (
        "The operator has restored a backup and is waiting for your decision. Before you adopt it, make sure that "
        "its service does not run anywhere else. To restore another backup instead, change spec.restore."
        if is_restored
        else "The operator found volumes from a previous network with this name. It does not start a new service, "
        "because you may still need their ledgers."
    )
    restore = None if is_restored else network.spec.get("restore")
    return RecoveryPlan(
        f"{situation}{next_step}",
        _volume_contents(found),
        (),
        _orphaned_volume_choices(network, found, restore) if decidable else (),
    )


def _attempt_plan(network: Network, attempt: Attempt) -> RecoveryPlan:
    status = network.status
    abort = _if_possible(
        network, Action.ABORT, decide(network, Action.ABORT, "Aborts the attempt and keeps the ledgers.")
    )
    if attempt.reason in _ARCHIVE_REASONS:
        return RecoveryPlan(_as_reported(status), _reasons(status, attempt), tuple(attempt.possible_loss), abort)
    if (
        attempt.reason is Reason.TWO_SERVICES
        and (kept_candidate := attempt.winner or best_candidate(attempt)) is not None
    ):
        return RecoveryPlan(
            "The operator is waiting for your decision. Only one of the two services can continue, and the "
            "transactions that only the other one committed are lost. Find out which service clients have been "
            f"using.\n{sentence(attempt.message)}",
            _reasons(status, attempt),
            tuple(attempt.possible_loss),
            (
                decide(
                    network,
                    Action.APPROVE,
                    f"Keeps the recovered service ({kept_candidate.tx_id}) and terminates the other.",
                ),
                decide(network, Action.ABORT, "Keeps the other service and removes the recovered one."),
            ),
        )
    if attempt.winner is not None:
        report = _as_reported(status) if attempt.phase is AttemptPhase.JOINING else sentence(status.message)
        return RecoveryPlan(
            f"The operator selected volume {attempt.winner.volume}, recovered up to TxID "
            f"{attempt.winner.tx_id}.\n{report or 'Nodes are joining.'}",
            _reasons(status, attempt),
            tuple(attempt.approved_loss),
            abort,
        )
    if attempt.phase is AttemptPhase.AWAITING_APPROVAL:
        return _approval_plan(network, attempt, abort)
    if status.next_step:  # The operator names the volume to exclude, if that helps, and says what it can lose.
        return RecoveryPlan(_as_reported(status), _reasons(status, attempt), tuple(attempt.possible_loss), abort)
    pending = [candidate.volume for candidate in attempt.candidates if candidate.result is None]
    exclusions = [decide(network, Action.EXCLUDE, f"Excludes {it} from this attempt.", volume=it) for it in pending[:1]]
    done = sum(c.result is not None for c in attempt.candidates)
    return RecoveryPlan(
        f"Candidates with a result: {done} of {len(attempt.candidates)}. When enough of them have finished or timed "
        "out, the operator selects the highest TxID, comparing views first. It continues only if no committed "
        "transaction can be missing from that ledger.",
        _reasons(status, attempt),
        tuple(attempt.possible_loss),
        (*_if_possible(network, Action.EXCLUDE, *exclusions), *abort),
    )


def _approval_plan(network: Network, attempt: Attempt, abort: Choices) -> RecoveryPlan:
    status = network.status
    ranking = recovered_candidates(attempt.candidates)
    best = next((c for c in ranking if c.volume == attempt.pinned), ranking[0] if ranking else None)
    if best is not None and why_refused(network, Action.APPROVE) is not None:
        pins = [decide(network, Action.PIN, f"Recovers up to TxID {c.tx_id}.", volume=c.volume) for c in ranking]
        choices = (*_if_possible(network, Action.PIN, *pins), *abort)
        return RecoveryPlan(_as_reported(status), _reasons(status, attempt), tuple(attempt.possible_loss), choices)
    if best is None and leading_cause(status):
        return RecoveryPlan(_as_reported(status), _reasons(status, attempt), tuple(attempt.possible_loss), abort)
    if best is None:
        repair = _KEEP_FENCED if status.recovers_copies else "Bring back a missing volume or Kubernetes node."
        return RecoveryPlan(
            f"None of the available volumes can be recovered. {repair}",
            _reasons(status, attempt),
            tuple(attempt.possible_loss),
            abort,
        )
    if attempt.reason is Reason.MAY_HAVE_OPENED:
        return RecoveryPlan(
            "The operator is waiting for your approval. The members may have opened the service that attempt "
            f"{attempt.base_attempt} created, and the available ledgers do not show whether they did. If you "
            "approve, the operator recovers the service that preceded it. Any transactions that the newer "
            "service committed are lost.",
            _reasons(status, attempt),
            tuple(attempt.possible_loss),
            (*_approval(network, "Accepts the loss of that service's transactions."), *abort),
        )
    is_best_in_doubt = bool(attempt.forks or attempt.pinned) or best.volume in attempt.tried
    others = [
        decide(network, Action.PIN, f"Recovers up to TxID {c.tx_id} instead.", volume=c.volume)
        for c in ranking
        if c is not best and (c.tx_id == best.tx_id or is_best_in_doubt)  # A shorter one otherwise only loses more.
    ]
    return RecoveryPlan(
        f"The operator is waiting for your approval. If you approve, it recovers volume {best.volume} up to TxID "
        f"{best.tx_id}. {_without_approval(network)}",
        _reasons(status, attempt),
        tuple(attempt.possible_loss),
        (
            *_approval(network, f"Recovers up to TxID {best.tx_id}."),
            *_if_possible(network, Action.PIN, *others),
            *abort,
        ),
    )


def _approval(network: Network, effect: str) -> Choices:
    return _if_possible(network, Action.APPROVE, decide(network, Action.APPROVE, effect))


def _mode(network: Network) -> str:
    return str((network.spec.get("recovery") or {}).get("mode", RecoveryMode.AUTOMATIC))


def _without_approval(network: Network) -> str:
    if _mode(network) == RecoveryMode.MANUAL:
        return "In Manual mode, every recovery needs your approval."
    if has_read_every_ledger(network.status):
        return EVERY_LEDGER_READ
    if network.status.recovers_copies:
        return _KEEP_FENCED
    return "Otherwise, it continues automatically when enough missing volumes or Kubernetes nodes return."


def _orphaned_volume_choices(
    network: Network, found: OrphanedVolumes, restore: Mapping[str, object] | None = None
) -> Choices:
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
    if why_not_cancel_start(start) is None:
        now = (
            "The operator stops routing new clients to the service. It then terminates the nodes and starts attempt "
            f"{start.attempt}."
        )
        abort = decide(network, Action.ABORT, "Cancels the recovery. No node has been terminated yet.")
        return RecoveryPlan(now, why, (), (abort,))
    left = ", ".join(record.name for record in network.status.nodes if record.ended is None)
    return RecoveryPlan(
        f"The operator is terminating the nodes. Attempt {start.attempt} starts when so many nodes are proven to have "
        "terminated that no quorum can form again. You can abort the attempt after that. Nodes that have not "
        f"terminated yet: {left or 'none'}.",
        why,
    )


def _without_attempt(network: Network) -> RecoveryPlan:
    status = network.status
    evidence = _observations(status, status.quorum.evidence)
    mode = _mode(network)
    if status.service.opened_at is None:
        return RecoveryPlan("The service has never been open, so there is nothing to recover.", evidence)
    if status.reason == Reason.LEDGER_NOT_ON_VOLUME:
        return RecoveryPlan(f"{status.message}\n{status.next_step}", evidence)
    if status.quorum.verdict is Verdict.LOST and mode == RecoveryMode.DISABLED:
        return RecoveryPlan(
            "The operator does not start a recovery automatically because spec.recovery.mode is Disabled.",
            evidence,
            (),
            (decide(network, Action.START, "Recovers the service once, without changing the mode."),),
        )
    if status.quorum.verdict is Verdict.LOST:
        then = (
            "It then waits for your approval."
            if mode == RecoveryMode.MANUAL
            else "It then selects the best result automatically, if that is safe."
        )
        return RecoveryPlan(f"The operator starts a recovery from the surviving volumes. {then}", evidence)
    if status.quorum.verdict is Verdict.SUSPECTED:
        now = _describe_wait(status.quorum)
        if status.reason == Reason.OPERATOR_ISOLATED:
            return RecoveryPlan(now, (status.message, *evidence))
        ends = decide(
            network, Action.START, "If you cannot wait: terminates all CCF nodes and recovers from their volumes."
        )
        consequence = of_taint(stakes_of(network))
        taints = (Choice(command, effect, consequence) for command, effect in out_of_service_commands(network))
        return RecoveryPlan(now, evidence, (), (*taints, ends))
    return RecoveryPlan("The service has a quorum, so no recovery is needed.", evidence)


def _describe_wait(quorum: QuorumStatus) -> str:
    if quorum.stuck is not None:
        return (
            "The responding nodes show that no write succeeds. After spec.recovery.fenceStuckQuorumAfter, the operator "
            "stops them and recovers the service, unless data could be lost or the status names another obstacle. To "
            "prevent that, remove the field."
        )
    return (
        "The operator is waiting until the quorum returns or its loss is proven. Unresponsive nodes may still be "
        "running, so they do not prove a loss."
    )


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
    """Render the plan for a terminal."""
    parts: list[RenderableType] = [titled("What the operator is doing", *paragraphs(current_plan.now))]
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
        parts.append(titled("Why", *(marked("-", with_flags_in_text(shorten(line))) for line in current_plan.why)))
    if current_plan.choices:
        parts.append(render_choices(current_plan.choices))
    return Group(*(line for part in parts for line in (part, "")))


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
    return attempt.winner is not None or (waits and attempt.reason not in _ARCHIVE_REASONS)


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

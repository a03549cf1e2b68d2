"""This module drives a rollout from start to finish.

The operator stores no step: it derives the next one from which nodes are trusted, have caught up or have terminated.
The status keeps only what the nodes cannot report, which is the previous revision and any failure of the new nodes.
"""

from collections.abc import Sequence, Set
from dataclasses import dataclass, field, replace

from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.rollout_status import Revision, RolloutFailure, RolloutPhase, RolloutStatus
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus, RefusedAttestation
from ccf_operator.ccf.versions.upgrades import Refusal, Refused
from ccf_operator.domain.cluster.expansion import is_of_another_class
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.joiner_planning import service_joiners
from ccf_operator.domain.membership.reconfiguration import Replacement, next_replacement
from ccf_operator.domain.membership.scaling import MembershipChanges, coming_joiners, current_membership
from ccf_operator.domain.membership.trust_objections import trust_objection
from ccf_operator.domain.nodes.image_probe import is_awaited
from ccf_operator.domain.nodes.image_refusals import joiner_refusal
from ccf_operator.domain.nodes.new_pod_settings import replacements_use_new_pod_settings
from ccf_operator.domain.nodes.unexpected_answers import cannot_report_state
from ccf_operator.domain.nodes.unreported import unreported_end
from ccf_operator.domain.nodes.unresponsive import is_unresponsive
from ccf_operator.domain.observation import Observation
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.placement.departures import Outgoing, best_to_replace
from ccf_operator.domain.quorum.eviction_protection import runs_in_pending_pod
from ccf_operator.domain.quorum.node_verdict import has_failed
from ccf_operator.domain.quorum.service import ServiceView, unrecorded_nodes
from ccf_operator.domain.refused_secrets import refused_for_nodes
from ccf_operator.domain.rollout import failed_nodes
from ccf_operator.domain.rollout.cause_text import describe_causes
from ccf_operator.domain.rollout.drained_machines import describe_obstructed_drain, drained_machines
from ccf_operator.domain.rollout.failures import (
    awaits_permission,
    describe_failed_rollback,
    find_failure,
    find_storage_class_failure,
    has_way_back,
)
from ccf_operator.domain.rollout.holds import (
    Hold,
    hold_for_clients,
    hold_for_pod,
    is_expendable,
    is_unneeded_by_clients,
    pending_surge_node,
)
from ccf_operator.domain.rollout.join_policy import awaits_host_data
from ccf_operator.domain.rollout.revisions import (
    nodes_to_replace,
    outgoing_nodes,
    reprieved_nodes,
    revision_of,
    wanted_revision,
)
from ccf_operator.domain.rollout.unhealthy_nodes import is_lagging, is_unhealthy_for_long
from ccf_operator.domain.rollout.unverified_volumes import describe_unverified, unverified_new_nodes
from ccf_operator.domain.security_policy import describe_unusable_policy, has_usable_policy
from ccf_operator.domain.spec_digests import pod_spec_digest
from ccf_operator.model.allowed_secrets import describe_refused
from ccf_operator.model.plurals import counted

_RECONFIGURING = RolloutPhase.REPLACING_NODE, "The service is committing a change to its set of nodes."


@dataclass(frozen=True)
class RolloutPlan:
    """What a rollout needs from this reconcile.

    `surge` is the number of nodes allowed above `spec.nodes`. `unwanted` holds the CCF IDs of the trusted nodes to
    remove first. `in_progress` is whether nodes remain to be replaced. `replacement` holds the nodes to replace now,
    and is empty while the rollout is paused or stopped. `unhealthy` names the nodes that are replaced because they are
    unhealthy. `outgoing` tells placement which nodes will leave. `hold` is set if no old node may leave, because the
    new nodes are worse.
    """

    surge: int = 0
    unwanted: tuple[str, ...] = ()
    in_progress: bool = False
    replacement: Replacement = field(default_factory=Replacement)
    unhealthy: frozenset[str] = frozenset()
    outgoing: Outgoing = field(default_factory=Outgoing)
    hold: Hold | None = None


@dataclass(frozen=True)
class NodesLeft:
    """The nodes that remain to be replaced at the start of a reconcile, and whether a failed rollout can roll back.

    `reprieved` names the nodes that this reconcile no longer replaces as unhealthy.
    """

    old: Sequence[NodeRecord]
    goes_back: bool
    reprieved: frozenset[str] = frozenset()


def find_nodes_left(context: ReadOnlyContext, observed: ServiceView) -> NodesLeft:
    """Return the remaining work of the rollout. The service must be open and have a primary."""
    return NodesLeft(nodes_to_replace(context, observed), has_way_back(context), reprieved_nodes(context, observed))


def plan_rollout(context: ReadOnlyContext, observed: ServiceView, left: NodesLeft) -> RolloutPlan:
    """Return what the recorded rollout needs from this reconcile."""
    rollout = context.status.rollout
    if rollout is None or not (left.old or left.goes_back):
        # The proposals are read after the nodes, so a proposal that is missing may have passed in between. The
        # replacement stays until the next reconcile, which would find it trusted.
        return RolloutPlan(surge=int(bool(left.reprieved) and _has_surge_node(context, observed)))
    return _plan_for_failed_node(context, observed, left.old) or _plan_for_working_nodes(
        context, observed, rollout, left
    )


def _plan_for_failed_node(
    context: ReadOnlyContext, observed: ServiceView, old: Sequence[NodeRecord]
) -> RolloutPlan | None:
    """Return the plan that replaces one of the `old` nodes that does not work, or None if none is replaced now."""
    record = next((record for record in old if failed_nodes.is_due(context, observed, record)), None)
    if record is None or context.spec.rollout.paused:
        return None
    if not failed_nodes.may_begin_replacement(context, observed) and not _has_surge_node(context, observed):
        return None
    replacement = Replacement(
        old=_ids([record]),
        joins_through=_joins_through(context.status.nodes),
        failed=record.node_id,
        leaves_first=failed_nodes.must_leave_first(context, record),
    )
    return RolloutPlan(in_progress=True, replacement=replacement, unhealthy=frozenset({record.name}))


def _plan_for_working_nodes(
    context: ReadOnlyContext, observed: ServiceView, rollout: RolloutStatus, left: NodesLeft
) -> RolloutPlan:
    """Return the plan that continues the rollout, or that rolls it back or stops it after a failure."""
    if rollout.failure is None:
        return _plan_to_replace(context, observed, left.old)
    failed = nodes_to_replace(context, observed, rolls_back=True) if left.goes_back else []
    if failed and describe_failed_rollback(context) is None:
        return _plan_to_replace(context, observed, failed)
    new = [r for r in context.status.live_nodes() if r.node_id in observed.trusted and r not in left.old]
    return RolloutPlan(0, _ids(new), in_progress=True)


def _plan_to_replace(context: ReadOnlyContext, observed: ServiceView, old: Sequence[NodeRecord]) -> RolloutPlan:
    """Return the plan that replaces the `old` nodes, one at a time."""
    unhealthy = frozenset(record.name for record in old if is_unhealthy_for_long(context, record))
    ids = _ids([*old, *_in_pending_pods(context)])
    outgoing = outgoing_nodes(context, observed, old)
    hold = hold_for_clients(context, observed.trusted)
    may_leave = [record for record in old if hold is None or is_unneeded_by_clients(context, record)]
    may_begin = bool(may_leave) and not context.spec.rollout.paused and _blocker(context, observed) is None
    surge = int(may_begin or _has_surge_node(context, observed))
    if context.spec.rollout.paused:
        return RolloutPlan(surge, ids, in_progress=True, unhealthy=unhealthy, outgoing=outgoing)

    leaving = _preferred_by_placement(context, observed, outgoing, may_leave)
    if hold is not None and not leaving:
        leaving = may_leave  # A node without clients leaves even if placement prefers another.
    if (pending := pending_surge_node(context, observed.trusted, old)) is not None:
        leaving = [record for record in leaving if is_expendable(context, record)]
        hold = hold_for_pod(context, pending)

    unverified = _ids(unverified_new_nodes(context))
    joined = _caught_up(context).difference(unverified)
    replacement = Replacement(_ids(leaving), joined, _joins_through(context.status.nodes))
    return RolloutPlan(surge, (*unverified, *ids), True, replacement, unhealthy, outgoing, None if leaving else hold)


def _preferred_by_placement(
    context: ReadOnlyContext, observed: ServiceView, outgoing: Outgoing, records: list[NodeRecord]
) -> list[NodeRecord]:
    """Return the nodes among `records` that placement wants to leave next, or all if it has no preference."""
    best = best_to_replace(context, observed.trusted, outgoing)
    return records if best == outgoing.candidates else [record for record in records if record.name in best]


def _caught_up(context: ReadOnlyContext) -> frozenset[str]:
    return frozenset(_ids([record for record in context.status.live_nodes() if not _is_catching_up(context, record)]))


def _in_pending_pods(context: ReadOnlyContext) -> list[NodeRecord]:
    return [record for record in context.status.joined_nodes() if runs_in_pending_pod(context, record)]


def _is_catching_up(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether the rollout waits for a trusted node to catch up.

    It does not wait for a node that makes no progress, or that lags and is listed in `spec.rollout.replace`. Such a
    node would block its own replacement.
    """
    is_given_up = is_lagging(record) and record.name in context.spec.rollout.replace
    return record.joined_at is None and not (is_given_up or is_unhealthy_for_long(context, record))


def suspended_rollout(status: NetworkStatus) -> RolloutStatus | None:
    """Return the recorded rollout. If it is in progress, mark it as waiting for a recovery or an election."""
    rollout = status.rollout
    if rollout is None or rollout.phase in (RolloutPhase.COMPLETE, RolloutPhase.STOPPED):
        return rollout
    why = "A recovery must finish first." if status.attempt is not None else "The service has no primary."
    return rollout.model_copy(update={"phase": RolloutPhase.WAITING, "message": why, "remove": [], "waiting": []})


def add_replacement(
    context: ReadOnlyContext, observed: ServiceView, changes: MembershipChanges, plan: RolloutPlan
) -> MembershipChanges:
    """Return the membership changes with the next step of the rollout added."""
    if plan.replacement.failed is not None:  # No working node leaves before it.
        return _with_next_step(context, observed, replace(changes, spare=(), too_many=0, replacement=plan.replacement))
    spare = sorted(changes.spare, key=lambda node: node not in plan.unwanted)
    too_many = max(0, changes.too_many - plan.surge)
    changes = replace(
        changes,
        spare=tuple(spare) if too_many or not plan.surge else (),
        too_many=too_many,
        replacement=plan.replacement,
    )
    return _with_next_step(context, observed, changes) if plan.surge else changes


def rollout_with_progress(
    context: ReadOnlyContext, observed: ServiceView, changes: MembershipChanges, plan: RolloutPlan
) -> RolloutStatus | None:
    """Return the recorded rollout, updated with the progress of its next step."""
    if context.status.rollout is None or not plan.in_progress:
        return context.status.rollout
    rollout = context.status.rollout.model_copy()
    if plan.hold is not None and not changes.trust:
        rollout.phase, rollout.message = plan.hold.phase, plan.hold.message
    else:
        rollout.phase, rollout.message = _progress(context, observed, changes, rollout)
    rollout.remove = list(changes.replaced)
    rollout.waiting = [node for node in _ids(changes.waiting) if node not in _ids(changes.trust)]
    if not changes.ended and len(observed.trusted) >= context.spec.nodes:
        rollout.waiting += _ids(changes.may_be_waiting)  # Otherwise, the plugin would trust them without a removal.
    rollout.paused = rollout.phase in (RolloutPhase.PAUSED, RolloutPhase.STOPPED)
    return rollout


def _with_next_step(context: ReadOnlyContext, observed: ServiceView, changes: MembershipChanges) -> MembershipChanges:
    """Return `changes`, limited to the nodes that may be trusted or replaced in the rollout's next step.

    Joiners that replace missing nodes are trusted immediately. The surge node, which is the extra node above
    `spec.nodes`, is trusted only when it can safely replace an old node.
    """
    own = observed.trusted.difference(unrecorded_nodes(context, observed).foreign)
    # A service does not grow while it has a failed node, because its quorum could then depend on a joiner.
    size = context.spec.nodes if changes.replacement.failed is None else min(context.spec.nodes, len(own))
    missing = max(0, size - len(own) + len(changes.ended))
    needed = changes.trust[:missing]
    now = current_membership(context, observed)
    if needed or changes.ended or changes.too_many or now is None:
        return replace(changes, trust=needed)
    reachable = _ids([record for record in changes.waiting if _can_replace_a_node(context, record)])
    step = next_replacement(now, reachable, changes.replacement, context.spec.nodes)
    return replace(changes, trust=tuple(r for r in changes.waiting if r.node_id in step.trust), replaced=step.remove)


def _can_replace_a_node(context: ReadOnlyContext, joiner: NodeRecord) -> bool:
    if cannot_report_state(context.status, joiner.name) or is_unresponsive(joiner, context.now):
        return False
    return trust_objection(context.status, joiner) is None


def are_join_failures_obsolete(context: ReadOnlyContext, left: NodesLeft) -> bool:
    """Return whether the recorded join failures should be cleared.

    If no node remains to be replaced, they are obsolete when no node is missing or the spec has changed since. During a
    rollout, they are obsolete when an administrator resumes it after a failure.
    """
    failures = context.status.join_failures
    if failures is None or left.goes_back:
        return False
    if not left.old:
        lacks_no_node = len(context.status.joined_nodes()) >= context.spec.nodes
        return lacks_no_node or failures.spec_digest not in (None, pod_spec_digest(context.spec))
    before = _applicable_rollout(context, left.old)
    return before is not None and _is_still_current(context, before) and _is_resumed(context.spec, before)


def updated_rollout(
    context: ReadOnlyContext, observed: ServiceView, left: NodesLeft
) -> tuple[RolloutStatus | None, list[Event]]:
    """Return the updated rollout and its events. Start a new rollout if the recorded one does not cover these nodes."""
    before, old = context.status.rollout, left.old
    done = sum(record not in old for record in context.status.joined_nodes())
    numbers = {"total": context.spec.nodes, "done": max(0, min(done, context.spec.nodes - len(old)))}
    if before is not None and left.goes_back:  # This applies even if the last old node has terminated.
        return before.model_copy(
            update={**numbers, "drained_machines": drained_machines(context.status, context.observation.machines)}
        ), []
    if not old:
        return _without_old_nodes(context, observed, before, numbers)
    drained = drained_machines(context.status, context.observation.machines)
    before, events = _applicable_rollout(context, old), []
    if before is not None and _is_still_current(context, before):
        rollout = before.model_copy(deep=True)
    else:
        rollout = _new_rollout(context.observation, before, old, wanted_revision(context)).model_copy(
            update={"drained_machines": drained}
        )
        started = f"The operator is replacing {counted(len(old), 'node')}, one at a time."
        message = " ".join([started, describe_causes(context, observed, old), describe_revisions(rollout)])
        events.append(Event(EventReason.ROLLOUT_STARTED, message))
    rollout.from_storage_class = rollout.from_storage_class or _other_storage_class(context, observed.trusted)
    if _is_resumed(context.spec, rollout):
        rollout.failure, rollout.started_at = None, context.now
        events.append(
            Event(EventReason.ROLLOUT_RESUMED, "The rollout has resumed. The operator retries the new nodes.")
        )
    if rollout.failure is None and (failure := _new_failure(context, rollout, observed.trusted)) is not None:
        rollout.failure = failure
        events.append(_stopped(failure))
    return rollout.model_copy(update={**numbers, "drained_machines": drained or rollout.drained_machines}), events


def _applicable_rollout(context: ReadOnlyContext, old: Sequence[NodeRecord]) -> RolloutStatus | None:
    """Return the recorded rollout, or None if the `old` nodes are replaced for a reason unrelated to it.

    The reason is unrelated if that rollout changed the revision and all `old` nodes already have the wanted one, as in
    a drain. They then get a new rollout, so that a failure to replace them does not count against the revision.
    """
    before, to = context.status.rollout, wanted_revision(context)
    if before is not None and all((made := revision_of(r)) is not None and made.is_same(to) for r in old):
        return before if before.previous.is_same(to) else None
    return before


def _is_still_current(context: ReadOnlyContext, rollout: RolloutStatus) -> bool:
    return rollout.phase is not RolloutPhase.COMPLETE and rollout.to.is_same(wanted_revision(context))


def _is_resumed(spec: CCFNetworkSpec, rollout: RolloutStatus) -> bool:
    if (failure := rollout.failure) is None:
        return False
    is_corrected = failure.storage_class not in (None, spec.storage.storage_class_name)
    return is_corrected or failure.resumed_at != spec.rollout.resumed_at


def _other_storage_class(context: ReadOnlyContext, trusted: frozenset[str]) -> str | None:
    """Return the old storage class of a trusted node that is replaced because of its class, if there is one."""
    volumes = (r.volume for r in context.status.live_nodes() if r.node_id in trusted)
    claims = (context.claim(volume) for volume in volumes if is_of_another_class(context, volume))
    return next((claim.storage_class for claim in claims if claim is not None), None)


def _new_rollout(
    observation: Observation, before: RolloutStatus | None, old: Sequence[NodeRecord], to: Revision
) -> RolloutStatus:
    """Return a new rollout.

    If it interrupts another one, it keeps that rollout's known good revision for a rollback.
    """
    previous = next((made for made in map(revision_of, old) if made is not None and not made.is_same(to)), to)
    in_progress = before is not None and before.phase is not RolloutPhase.COMPLETE
    rollback, unhealthy = False, []
    if before is not None and in_progress:
        unhealthy = before.unhealthy_nodes  # Their removal may be proposed.
        good = before.to if before.rollback else before.previous
        rollback = good.is_same(to)
        previous = before.to if rollback else good
    return RolloutStatus(
        previous=previous,
        to=to,
        generation=observation.generation,
        total=observation.spec.nodes,
        phase=RolloutPhase.STARTING_NODE,
        rollback=rollback,
        unhealthy_nodes=[record.name for record in old if record.name in unhealthy],
        started_at=observation.now,
    )


def _new_failure(context: ReadOnlyContext, rollout: RolloutStatus, trusted: frozenset[str]) -> RolloutFailure | None:
    if not rollout.previous.is_same(rollout.to):
        return find_failure(context, rollout.started_at, trusted)
    if _other_storage_class(context, trusted) is not None:
        return find_storage_class_failure(context, rollout.started_at)
    return None  # A replacement for a drain changes nothing that could fail.


def _stopped(failure: RolloutFailure) -> Event:
    return Event(EventReason.ROLLOUT_STOPPED, failure.message, warning=True)


def _without_old_nodes(
    context: ReadOnlyContext, observed: ServiceView, before: RolloutStatus | None, numbers: dict[str, int]
) -> tuple[RolloutStatus | None, list[Event]]:
    """Return the updated rollout and its events when no old node remains to be replaced.

    The rollout is complete once the last new node has caught up and the last removal is committed. Until then, it can
    still fail.
    """
    if before is None or before.phase is RolloutPhase.COMPLETE:
        return before, []
    trusted = observed.trusted
    last = before.model_copy(update={**numbers, "remove": [], "waiting": []})
    may_fail = last.failure is None and last.to.is_same(wanted_revision(context))
    if may_fail and (failure := _new_failure(context, last, trusted)) is not None:
        return last.model_copy(update={"failure": failure}), [_stopped(failure)]
    if late := ", ".join(
        r.name for r in context.status.live_nodes() if r.node_id in trusted and _is_catching_up(context, r)
    ):
        last.phase, last.message = (
            RolloutPhase.CATCHING_UP,
            f"The rollout is waiting for {late} to catch up with the primary.",
        )
        return last, []
    if len(observed.configs) > 1:
        last.phase, last.message = _RECONFIGURING
        return last, []
    if len(trusted) < context.spec.nodes and replacements_use_new_pod_settings(context):
        # The missing node may fit only with the previous settings, to which only a rollout in progress can return.
        last.phase, last.message = _lacks_nodes(context, trusted)
        return last, []
    complete = Event(EventReason.ROLLOUT_COMPLETE, f"The rollout is complete. {describe_revisions(before)}")
    over = {"phase": RolloutPhase.COMPLETE, "message": "", "paused": False, "failure": None}
    return last.model_copy(update={**over, "to": wanted_revision(context)}), [complete]


def describe_revisions(rollout: RolloutStatus) -> str:
    """Describe the image change of a rollout and the cordoned Kubernetes nodes that it moves nodes away from."""
    cordoned = ", ".join(rollout.drained_machines)
    drained = f"The rollout moves CCF nodes off these cordoned Kubernetes nodes: {cordoned}." if cordoned else ""
    if rollout.previous.image != rollout.to.image:
        return f"The image changes from {rollout.previous.image} to {rollout.to.image}. {drained}".rstrip()
    if rollout.previous.host_data != rollout.to.host_data:
        return f"The security policy changes. {drained}".rstrip()
    return drained or f"The image remains {rollout.to.image}."


def _ids(records: Sequence[NodeRecord]) -> tuple[str, ...]:
    return tuple(record.node_id for record in records if record.node_id is not None)


def _joins_through(nodes: list[NodeRecord]) -> dict[str, str | None]:
    """Return a map from the CCF node ID of each joiner to the ID of its join target."""
    ids = {record.name: record.node_id for record in nodes}
    return {r.node_id: ids.get(r.join_target or "") for r in nodes if r.node_id is not None}


def _has_surge_node(context: ReadOnlyContext, observed: ServiceView) -> bool:
    """Return whether the live nodes and joiners exceed `spec.nodes`. The extra node is kept until its turn comes."""
    unrecorded = unrecorded_nodes(context, observed)
    own = observed.trusted.difference(unrecorded.foreign, unrecorded.unidentified)
    living = [node for node in own if (r := context.status.by_node_id(node)) is None or r.ended is None]
    return len(living) + len(coming_joiners(service_joiners(context.status), observed.trusted)) > context.spec.nodes


def _blocker(context: ReadOnlyContext, observed: ServiceView) -> tuple[RolloutPhase, str] | None:
    """Return the phase and the message for whatever must finish before the next node is replaced, or None."""
    if context.status.quorum.verdict is not Verdict.HEALTHY:
        return RolloutPhase.WAITING, f"The network must be healthy first. {context.status.quorum.message}"
    trusted = observed.configs[-1].nodes
    if len(observed.configs) != 1:
        return _RECONFIGURING
    if foreign := unrecorded_nodes(context, observed).foreign:
        titles = ", ".join(map(context.status.node_title, foreign))
        return RolloutPhase.WAITING, f"The rollout waits until the members remove the foreign {titles}."
    members = [context.status.by_node_id(node) for node in trusted]
    if any(record is None for record in members):
        return RolloutPhase.WAITING, "The service has a trusted node that matches no known pod."
    behind = [record.name for record in members if record is not None and _is_catching_up(context, record)]
    if behind:
        return RolloutPhase.CATCHING_UP, f"The rollout is waiting for {', '.join(behind)} to catch up with the primary."
    if unverified := unverified_new_nodes(context):
        return RolloutPhase.WAITING, describe_unverified(unverified)
    if ending := _awaited_terminations(context, trusted):
        return RolloutPhase.STOPPING_NODE, f"The operator is stopping {', '.join(ending)}."
    return _blocker_of_new_nodes(context, trusted)


def _awaited_terminations(context: ReadOnlyContext, trusted: Set[str]) -> list[str]:
    """Return the nodes that have left the service, except for those whose termination may never be reported."""
    leaving = [r for r in context.status.live_nodes() if r.joined_at is not None and r.node_id not in trusted]
    return [
        record.name
        for record in leaving
        if unreported_end(record, context.answers(record), context.pod(record)) is None
        if not (context.status.is_removed(record) and has_failed(record, context.now))
    ]


def _blocker_of_new_nodes(context: ReadOnlyContext, trusted: Set[str]) -> tuple[RolloutPhase, str] | None:
    if (refused := joiner_refusal(context)) is not None:
        return RolloutPhase.WAITING, _describe_refusal(context, refused)
    if is_awaited(context):
        return RolloutPhase.WAITING, f"The operator is determining the CCF version of image {context.spec.image}."
    if len(trusted) < context.spec.nodes:
        return _lacks_nodes(context, trusted)
    if has_way_back(context):  # New nodes use the previous policy.
        return None
    if secrets := refused_for_nodes(context.observation, context.spec):
        return RolloutPhase.WAITING, describe_refused(secrets)
    if not has_usable_policy(context, context.spec):
        return RolloutPhase.WAITING, describe_unusable_policy(context)
    if awaits_host_data(context):
        return RolloutPhase.WAITING, f"The members must allow the host data {context.spec.host_data}."
    return None


def _lacks_nodes(context: ReadOnlyContext, trusted: Set[str]) -> tuple[RolloutPhase, str]:
    return RolloutPhase.WAITING, f"The service has only {len(trusted)} of {context.spec.nodes} nodes."


def _describe_refusal(context: ReadOnlyContext, refused: Refused) -> str:
    written, image = context.status.service.versions, context.spec.image
    if refused.why is Refusal.OLDER_THAN_LEDGER and written is not None:
        return f"Nodes with image {image} cannot join, because the newer CCF {written.newest} has already joined."
    return f"The operator refuses to start nodes with image {image} ({refused.why})."


def _progress(
    context: ReadOnlyContext, observed: ServiceView, changes: MembershipChanges, rollout: RolloutStatus
) -> tuple[RolloutPhase, str]:
    if rollout.failure is not None and not changes.replacement.old:
        failures = rollout.failure.message, describe_failed_rollback(context)
        return RolloutPhase.STOPPED, " ".join(filter(None, failures))
    if context.spec.rollout.paused:
        return RolloutPhase.PAUSED, "The field spec.rollout.paused is set to true."
    if awaits_permission(refusal := context.status.join_failures, context.spec):
        if refusal is not None and refusal.refused is RefusedAttestation.TCB:
            return RolloutPhase.WAITING, "The members must allow the CPU model and firmware of the new nodes."
        if refusal is not None and refusal.refused is RefusedAttestation.OTHER:
            return RolloutPhase.WAITING, "The service refuses the attestation of the new nodes."
        return RolloutPhase.WAITING, f"The members must allow the code in image {rollout.to.image}."
    if changes.replacement.failed is None and (first := _blocker(context, observed)) is not None:
        return first
    return _progress_of_step(context, observed, changes)


def _progress_of_step(
    context: ReadOnlyContext, observed: ServiceView, changes: MembershipChanges
) -> tuple[RolloutPhase, str]:
    if changes.replaced or changes.trust:
        leaving = ", ".join(map(context.status.node_title, changes.replaced))
        coming = ", ".join(record.name for record in changes.trust)
        actions = [f"trust {coming}"] if coming else []
        actions += [f"remove {leaving}"] if leaving else []
        return RolloutPhase.REPLACING_NODE, f"The rollout is waiting for the members to {' and '.join(actions)}."
    now = current_membership(context, observed)
    if changes.waiting and now is not None and now.behind:
        behind = ", ".join(map(context.status.node_title, sorted(now.behind)))
        return RolloutPhase.CATCHING_UP, f"The rollout is waiting because {behind} fell behind the primary."
    if changes.waiting and now is not None and now.disrupted:
        ending = ", ".join(map(context.status.node_title, sorted(now.disrupted)))
        return RolloutPhase.WAITING, f"Kubernetes is about to terminate {ending}."
    if (why := describe_obstructed_drain(context)) is not None:
        return RolloutPhase.WAITING, why
    coming = ", ".join(r.name for r in coming_joiners(service_joiners(context.status), observed.configs[-1].nodes))
    return RolloutPhase.STARTING_NODE, f"The operator is starting {coming or 'a new node'}."

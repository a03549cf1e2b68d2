"""Computes the facts about a network that the phase rules test.

A fact is computed when a rule first needs it. The message for the chosen reason reads the same values, so it cannot
disagree with the rule.
"""

from dataclasses import dataclass, field
from functools import cached_property

from ccf_operator.api.attempt_status import Attempt, AttemptPhase
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.reasons import Reason
from ccf_operator.api.rollout_status import RolloutPhase
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.spec import RecoveryMode
from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.ccf.versions.upgrades import Refused
from ccf_operator.domain.archive.standby import standby_reason
from ccf_operator.domain.cluster.deletions import Deletion, deletion_blocking_recovery
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.first_node import first_node, is_tried_again, may_have_served
from ccf_operator.domain.membership.scaling import MembershipChanges
from ccf_operator.domain.modes import Mode, mode_of
from ccf_operator.domain.new_service import refused_settings, why_subject_is_refused
from ccf_operator.domain.nodes.image_refusals import candidate_refusal, first_node_refusal
from ccf_operator.domain.nodes.liveness import is_running_unheard
from ccf_operator.domain.nodes.operator_isolation import is_isolated
from ccf_operator.domain.nodes.records import receives_traffic
from ccf_operator.domain.quorum.rekey_stall import find_refused_entries
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.quorum.stalls import reported_stall
from ccf_operator.domain.recovery.awaited_joiners import awaited_joiners
from ccf_operator.domain.recovery.awaited_steps import AwaitedStep, awaited_step
from ccf_operator.domain.recovery.next_attempt import survivors_to_keep, unfinished_start
from ccf_operator.domain.recovery.recovered_network import JOINER_WAIT_LIMIT, losers
from ccf_operator.domain.recovery.volume_snapshots import awaited_volume_snapshots, is_overdue

_NO_SERVICE = ServiceView(key="", answers={}, primary=None)


@dataclass(frozen=True)
class Facts:
    """The results of one reconcile. A reconcile that stops early leaves the later results at their defaults."""

    context: ReadOnlyContext
    deletion: Deletion | None = None
    is_status_outdated: bool = False
    """Whether this reconcile began with an outdated status, even if a decision has since resolved that."""
    service: ServiceView = _NO_SERVICE
    recovered_service: ServiceView | None = None
    membership: MembershipChanges = field(default_factory=MembershipChanges)

    @property
    def status(self) -> NetworkStatus:
        return self.context.status

    @property
    def attempt(self) -> Attempt:
        return self.context.attempt

    @property
    def verdict(self) -> Verdict:
        return self.status.quorum.verdict

    @property
    def lacks_serving_majority(self) -> bool:
        """Whether the operator sees no quorum, and Kubernetes routes clients to at most half of the nodes."""
        status = self.status
        if status.quorum.unseen_since is None or status.configuration is None:
            return False
        return 2 * sum(receives_traffic(self.context, record) for record in status.nodes) <= len(
            status.configuration.nodes
        )

    @property
    def has_service(self) -> bool:
        return self.status.service.public_key is not None

    @property
    def was_opened(self) -> bool:
        return self.status.service.opened_at is not None

    @property
    def is_operator_isolated(self) -> bool:
        """Whether the operator reaches no node of any network, although a node of this network is running."""
        context = self.context
        return is_isolated(context.observation.operator, context.now) and any(
            is_running_unheard(context, record) for record in context.status.current_nodes()
        )

    @property
    def was_handed_over(self) -> bool:
        return self.status.is_superseded and self.status.archive is not None and bool(self.status.archive.handed_over)

    # Creation

    @cached_property
    def mode(self) -> Mode | None:
        return mode_of(self.context)

    @cached_property
    def standby_reason(self) -> Reason:
        return standby_reason(self.context)

    @cached_property
    def first_node(self) -> NodeRecord | None:
        return first_node(self.context.status.nodes)

    @property
    def input_problems(self) -> list[str]:
        """What is missing or unusable among the inputs of a first node."""
        spec, first = self.context.spec, self.first_node
        version = self.context.version_of(spec)
        refused = refused_settings(spec, version) if self.mode is Mode.CREATE else []
        if first is not None and not may_have_served(first) and (why := why_subject_is_refused(spec, version)):
            refused.append(why)
        return [*self.context.observation.inputs.problems, *refused]

    @property
    def lacks_inputs(self) -> bool:
        """Whether the first node still needs the spec's inputs, and they are unusable.

        A restore does not need them, because the backup contains the members and the constitution.
        """
        first = self.first_node
        needs_inputs = first is None or first.pod_uid is None or first.ended is not None
        return bool(self.input_problems) and needs_inputs and self.mode is not Mode.RESTORE

    @property
    def is_first_node_retried(self) -> bool:
        first = self.first_node
        return first is not None and is_tried_again(first) and not may_have_served(first)

    @property
    def has_first_node_ended(self) -> bool:
        return self.first_node is not None and self.first_node.ended is not None

    @property
    def joined_nodes(self) -> int:
        return sum(record.joined_at is not None for record in self.context.status.live_nodes())

    @property
    def lacks_first_nodes(self) -> bool:
        """Whether a new service waits for more nodes. A higher `spec.nodes` does not withdraw its offer."""
        keeps_offer = self.status.phase is Phase.AWAITING_OPEN and not self.ended_nodes
        return self.joined_nodes < self.context.spec.nodes and not keeps_offer

    # The image

    @property
    def needs_first_node(self) -> bool:
        return not self.has_service and all(record.stop is not None for record in self.context.status.live_nodes())

    @property
    def needs_candidates(self) -> bool:
        """Whether an attempt still has to start candidates from `spec.image`."""
        attempt = self.status.attempt
        if not self.has_service or attempt is None or attempt.winner is not None:
            return False
        return self.context.status.active_fallback is None and not all(
            one.node or one.result for one in attempt.candidates
        )

    @cached_property
    def image_refusal(self) -> Refused | None:
        """Why the first node or the candidates cannot use `spec.image`."""
        recovers = self.has_service or self.status.is_standby
        return candidate_refusal(self.context) if recovers else first_node_refusal(self.context)

    # Recovery

    def is_attempt_in(self, *phases: AttemptPhase) -> bool:
        return self.status.attempt is not None and self.status.attempt.phase in phases

    @property
    def awaits_volume_snapshots(self) -> bool:
        attempt = self.attempt
        is_fencing = attempt.phase is AttemptPhase.FENCING and attempt.reason is None
        return is_fencing and bool(awaited_volume_snapshots(attempt))

    @cached_property
    def overdue_volume_snapshots(self) -> list[str]:
        awaited = awaited_volume_snapshots(self.attempt) if self.awaits_volume_snapshots else ()
        return [one.name for one in awaited if is_overdue(self.context, one)]

    @property
    def is_leaderless(self) -> bool:
        """Whether the recovered service has had no primary for `spec.recovery.quorumLossWindow`."""
        since = self.attempt.leaderless_since
        return since is not None and self.context.now - since >= self.context.spec.recovery.quorum_loss_window

    @cached_property
    def awaited_joiners(self) -> list[str]:
        return [record.name for record in awaited_joiners(self.context)]

    @cached_property
    def remaining_losers(self) -> list[str]:
        return [
            record.name
            for record in losers(self.context.status, self.context.attempt, self.context.winner)
            if record.ended is None
        ]

    @property
    def are_losers_overdue(self) -> bool:
        """Whether a loser is so slow to terminate that it may be what delays the joiners."""
        return bool(self.remaining_losers) and self.context.now - self.context.winner.chosen_at > JOINER_WAIT_LIMIT

    @cached_property
    def awaited_step(self) -> AwaitedStep | None:
        """What the recovered service needs next in order to open, or None if it has no primary."""
        service = self.recovered_service
        if service is None or service.primary is None:
            return None
        return awaited_step(service) or AwaitedStep.ACCEPT_SERVICE

    # An open service

    @property
    def is_recovery_disabled(self) -> bool:
        return (
            self.context.spec.recovery.mode is RecoveryMode.DISABLED and unfinished_start(self.context.status) is None
        )

    @cached_property
    def kept_survivors(self) -> list[NodeRecord]:
        """The nodes that prevent the next attempt, because fencing them would destroy their ledgers."""
        return survivors_to_keep(self.context) if unfinished_start(self.status) is None else []

    @cached_property
    def blocking_deletion(self) -> Deletion | None:
        """The deletion that leaves no volume to recover from."""
        return deletion_blocking_recovery(self.context, [one.name for one in self.status.volumes if one.lineage])

    @cached_property
    def ended_nodes(self) -> list[str]:
        """The nodes of the committed configuration that have terminated."""
        configuration = self.status.configuration
        records = map(self.context.status.by_node_id, configuration.nodes if configuration else ())
        return [record.name for record in records if record is not None and record.ended is not None]

    @property
    def is_rolling_out(self) -> bool:
        rollout = self.status.rollout
        return rollout is not None and rollout.phase not in (RolloutPhase.COMPLETE, RolloutPhase.PAUSED)

    @property
    def stall(self) -> Reason | None:
        return reported_stall(self.status)

    @property
    def has_copying_voter(self) -> bool:
        """Whether an uncommitted configuration has a node that is catching up. Commits may have to wait for it."""
        refused = find_refused_entries(self.context, self.service)
        if refused is not None and refused.is_logged:
            return False  # No node gets past an entry that it cannot decrypt.
        is_pending = len(self.service.configs) > 1
        voters = (record for record in self.status.live_nodes() if record.node_id in self.service.trusted)
        return is_pending and any(record.joined_at is None for record in voters)

    @property
    def has_rollout_failed(self) -> bool:
        rollout = self.status.rollout if self.is_rolling_out else None
        return rollout is not None and (rollout.failure is not None or rollout.phase is RolloutPhase.STOPPED)

"""The conditions of a network, derived from what has been decided.

They are written so that whoever waits for them is right in every phase: kstatus (Flux, `kubectl apply --prune`) takes
Reconciling for "in progress" and Stalled for "failed", `kubectl wait` takes Ready, and the health rule for Argo CD that
the chart brings takes all three. At most one of Reconciling and Stalled is True.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum

from ccf_operator.api.attempt_status import AttemptPhase
from ccf_operator.api.deletion_status import DeletionReason
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.reasons import MemberReason, Reason
from ccf_operator.api.required_action import Actor
from ccf_operator.api.service_status import QuorumStatus, ServiceStatus, Verdict
from ccf_operator.api.status import Condition, NetworkStatus, Phase, transition_time
from ccf_operator.ccf.versions.advisories import OLDEST_RECOMMENDED, Advisory
from ccf_operator.domain.cluster.deletions import Deletion
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.governance.certificates import describe_expiry, expiring_certificates, operator_renews
from ccf_operator.domain.governance.operator_member import member_standing
from ccf_operator.domain.nodes.records import receives_traffic
from ccf_operator.domain.nodes.scrubbing import (
    damaged_spare_volumes,
    damaged_volumes,
    is_at_rest,
    is_scrubbed,
    present_check,
    spare_checks,
)
from ccf_operator.domain.observation import Observation
from ccf_operator.domain.presentation.image_summary import oldest_version
from ccf_operator.domain.presentation.message import (
    ConditionState,
    Message,
    Step,
    commands_for,
)
from ccf_operator.domain.presentation.obstacles import add_obstacles
from ccf_operator.domain.presentation.reasons import Health, health_of
from ccf_operator.domain.presentation.version_summary import VersionReason, summarize_version
from ccf_operator.domain.presentation.volume_summary import (
    ExpansionReason,
    FillingReason,
    describe_backfills,
    describe_no_scrubbing,
    summarize_expansion,
    summarize_filling,
)
from ccf_operator.domain.quorum.quorum_loss import majority
from ccf_operator.domain.recovery.data_loss.assessment import incomplete_volumes
from ccf_operator.model.command_lines import kubectl_command

_ABOUT_SECRET = (MemberReason.SECRET_FORBIDDEN, MemberReason.SECRET_MISSING, MemberReason.SECRET_UNUSABLE)
"""Reasons that are about the Secret of the operator's member."""


class ConditionType(StrEnum):
    """The conditions of a network; OperatorMemberUsable is there only where the spec names such a member."""

    READY = "Ready"
    RECONCILING = "Reconciling"
    STALLED = "Stalled"
    PROGRESSING = "Progressing"
    QUORUM_HEALTHY = "QuorumHealthy"
    RECOVERABLE = "Recoverable"
    LEDGERS_INTACT = "LedgersIntact"
    RECOVERY_IN_PROGRESS = "RecoveryInProgress"
    GOVERNANCE_REQUIRED = "GovernanceRequired"
    SERVICE_IDENTITY_CHANGED = "ServiceIdentityChanged"
    CERTIFICATES_EXPIRING = "CertificatesExpiring"
    VOLUME_FILLING = "VolumeFilling"
    VOLUMES_EXPANDING = "VolumesExpanding"
    VERSION_OUTDATED = "VersionOutdated"
    OPERATOR_MEMBER_USABLE = "OperatorMemberUsable"


@dataclass(frozen=True)
class ConditionMeaning:
    """What a condition says, for the reference page."""

    type: ConditionType
    true_when: str
    reasons: str


def _these(*reasons: str) -> str:
    return ", ".join(f"`{reason}`" for reason in reasons)


CONDITIONS: tuple[ConditionMeaning, ...] = (
    ConditionMeaning(
        ConditionType.READY,
        "the service is open on every node that the spec wants",
        "the reasons above",
    ),
    ConditionMeaning(
        ConditionType.RECONCILING,
        "something is on its way, by the operator or the members (kstatus: in progress)",
        "the reasons above; `None`",
    ),
    ConditionMeaning(
        ConditionType.STALLED,
        "nothing goes on until a person acts (kstatus: failed)",
        "the reasons above; `None`",
    ),
    ConditionMeaning(
        ConditionType.PROGRESSING,
        "something is on its way without the members",
        "the reasons above; `None`",
    ),
    ConditionMeaning(
        ConditionType.QUORUM_HEALTHY,
        "a quorum is seen; False: it is lost for good; Unknown: it is not seen, and no loss is proven",
        _these(*Verdict),
    ),
    ConditionMeaning(
        ConditionType.RECOVERABLE,
        "every member of the committed configuration has its volume. `VolumesDieWithClaims` warns that their reclaim "
        "policy is Delete; the other reasons tell of what [is being taken away](../recovery.md#claims-volumes-and-"
        "namespaces-that-go)",
        _these(
            "VolumesPresent",
            "VolumesDieWithClaims",
            "LedgersDamaged",
            "LedgersIncomplete",
            *(reason for reason in DeletionReason if reason is not DeletionReason.OTHER),
            "NotOpenYet",
        ),
    ),
    ConditionMeaning(
        ConditionType.LEDGERS_INTACT,
        "no ledger was found damaged when it was [read last](../explanation/ledgers-and-snapshots.md#what-rots); "
        "Unknown: not all those of nodes have been read yet, one cannot be, or none ever is (`ReadWriteOncePod`, "
        "`scrubInterval: 0s`). False: the message says what to do",
        _these("Verified", "Damaged", "SpareVolumeDamaged", "NotVerifiedYet", "NotReadable", "NotScrubbed"),
    ),
    ConditionMeaning(
        ConditionType.RECOVERY_IN_PROGRESS,
        "an attempt to recover is under way; the reason is the step it is in ([recovery](../recovery.md))",
        _these(Reason.ENDING_NODES, *AttemptPhase, "None"),
    ),
    ConditionMeaning(
        ConditionType.GOVERNANCE_REQUIRED,
        "the members are asked for something; the message says what",
        "the reasons above; `None`",
    ),
    ConditionMeaning(
        ConditionType.SERVICE_IDENTITY_CHANGED,
        "the service was recovered, so that clients need its new certificate ([where it is](../how-to/gitops.md))",
        _these("Recovered", "Original"),
    ),
    ConditionMeaning(
        ConditionType.CERTIFICATES_EXPIRING,
        "certificates of the service or its nodes have run out or soon will; the message has the renewal's proposal",
        _these("RunOutSoon", "Expired", "Valid"),
    ),
    ConditionMeaning(
        ConditionType.VOLUME_FILLING,
        "less than a fifth is free of the volume of a node that serves; the message says what to do "
        "([grow disks](../how-to/grow-disks.md)). Unknown: not all have been measured, which is done when their "
        "ledgers are read",
        _these(*FillingReason),
    ),
    ConditionMeaning(
        ConditionType.VOLUMES_EXPANDING,
        "volumes are growing to `spec.storage.size`. `Refused`: they do not, for Kubernetes has refused it",
        _these(*ExpansionReason),
    ),
    ConditionMeaning(
        ConditionType.VERSION_OUTDATED,
        f"a node runs a [release of CCF](versions.md#which-release) that is out of support or older than "
        f"{OLDEST_RECOMMENDED}. This is only a warning: it does not affect `Ready`, kstatus or Argo CD health",
        _these(*Advisory, *VersionReason),
    ),
    ConditionMeaning(
        ConditionType.OPERATOR_MEMBER_USABLE,
        "the operator can propose in the name of `spec.governance.operatorMember`; Unknown: it is not known yet. Only "
        "networks with such a member have it; what else it does goes on without",
        _these(*MemberReason),
    ),
)

_INACTIVE = ConditionState(False, "None")
"""The state of a condition that is False because nothing of its kind is happening."""


def updated_conditions(context: ReadOnlyContext, deletion: Deletion | None) -> list[Condition]:
    """Return the conditions. A transition time changes only when the status of its condition changes."""
    before = {condition.type: condition for condition in context.status.conditions}
    states = {
        **_progress(context),
        ConditionType.QUORUM_HEALTHY: _quorum(context.status.quorum),
        ConditionType.RECOVERABLE: _recoverable(context, deletion),
        ConditionType.LEDGERS_INTACT: _ledgers(context),
        ConditionType.RECOVERY_IN_PROGRESS: _recovery(context.status),
        ConditionType.GOVERNANCE_REQUIRED: _governance(context.status),
        ConditionType.SERVICE_IDENTITY_CHANGED: _identity(context.status.service),
        ConditionType.CERTIFICATES_EXPIRING: _certificates(context),
        ConditionType.VOLUME_FILLING: summarize_filling(context),
        ConditionType.VOLUMES_EXPANDING: summarize_expansion(context),
        ConditionType.VERSION_OUTDATED: summarize_version(oldest_version(context)),
    }
    found = [_condition(context.observation, kind, before.get(kind), state) for kind, state in states.items()]
    member = _operator_member(context, before.get(ConditionType.OPERATOR_MEMBER_USABLE))
    return [*found, member] if member is not None else found


def _condition(
    observation: Observation, kind: ConditionType, before: Condition | None, state: ConditionState
) -> Condition:
    status = {True: "True", False: "False", None: "Unknown"}[state.status]
    return Condition(
        type=kind.value,
        status=status,
        reason=state.reason,
        message=state.message,
        last_transition_time=transition_time(before, status, observation.now),
        observed_generation=observation.generation,
    )


def _progress(context: ReadOnlyContext) -> dict[ConditionType, ConditionState]:
    """Return the conditions that `kubectl wait`, kstatus and Argo CD read."""
    status = context.status
    serving, wanted = sum(receives_traffic(context, record) for record in status.nodes), context.spec.nodes
    running = status.phase is Phase.RUNNING
    missing = running and serving < wanted
    reason = Reason.NODES_MISSING.value if missing else status.reason or status.phase.value
    message = add_obstacles(f"{serving} of {wanted} nodes serve clients", status.obstacles)
    message = "; ".join(filter(None, (message, describe_backfills(status))))
    served = message if running else status.message
    health = _health(status, missing=missing)
    waiting = ConditionState(True, reason, f"{served}; {status.next_step}" if status.next_step else served)
    return {
        ConditionType.READY: ConditionState(running and not missing, reason, served),
        ConditionType.RECONCILING: waiting if health in (Health.WORKS, Health.MEMBERS) else _INACTIVE,
        ConditionType.STALLED: waiting if health is Health.PERSON else _INACTIVE,
        ConditionType.PROGRESSING: waiting if health is Health.WORKS else _INACTIVE,
    }


def _health(status: NetworkStatus, *, missing: bool) -> Health:
    health = health_of(status.phase, status.reason)
    if health is Health.PERSON:
        return health
    if _members_are_asked(status):
        return Health.MEMBERS
    return Health.WORKS if missing else health


def _members_are_asked(status: NetworkStatus) -> bool:
    required = status.required_action
    return required is not None and required.actor is Actor.MEMBERS


def _governance(status: NetworkStatus) -> ConditionState:
    if not _members_are_asked(status):
        return _INACTIVE
    return ConditionState(True, status.reason or status.phase.value, status.next_step)


def _identity(service: ServiceStatus) -> ConditionState:
    if service.previous_certificate is None:
        return ConditionState(False, "Original")
    return ConditionState(True, "Recovered", "clients need the certificate in the service identity ConfigMap")


def _recovery(status: NetworkStatus) -> ConditionState:
    attempt, start = status.attempt, status.start
    if attempt is not None:
        return ConditionState(True, attempt.phase.value, f"attempt {attempt.number}")
    if start is not None:
        return ConditionState(True, Reason.ENDING_NODES.value, f"attempt {start.attempt}")
    return _INACTIVE


def _certificates(context: ReadOnlyContext) -> ConditionState:
    found = expiring_certificates(context)
    if not found:
        return ConditionState(False, "Valid", "")
    expired = any(one.at <= context.now for one in found)
    command = "" if operator_renews(context.status) else f", each with {commands_for(context).plugin('renew')}"
    return ConditionState(
        True,
        "Expired" if expired else "RunOutSoon",
        describe_expiry(context, found) + command,
    )


def _operator_member(context: ReadOnlyContext, before: Condition | None) -> Condition | None:
    """Whether the operator's member can be used; what was found out stays while the service is not asked."""
    how = member_standing(context)
    if how is None:
        return None
    if how.reason is MemberReason.NOT_ASKED and before is not None and before.reason not in _ABOUT_SECRET:
        return before
    usable = {MemberReason.USABLE: True, MemberReason.NOT_ASKED: None}.get(how.reason, False)
    wanted = ConditionState(usable, how.reason.value, how.message)
    return _condition(context.observation, ConditionType.OPERATOR_MEMBER_USABLE, before, wanted)


def _quorum(quorum: QuorumStatus) -> ConditionState:
    status = {Verdict.HEALTHY: True, Verdict.DEGRADED: True, Verdict.LOST: False}.get(quorum.verdict)
    return ConditionState(status, quorum.verdict.value, quorum.message)


def _ledgers(context: ReadOnlyContext) -> ConditionState:
    damaged = damaged_volumes(context.status)
    if damaged:
        volume, what = min(damaged.items())
        node = next(record for record in context.status.live_nodes() if record.volume == volume)
        others = f" (and {len(damaged) - 1} more)" if len(damaged) > 1 else ""
        message = Message(f"{volume}{others}: {what}", (_replace(context, node),))
        return ConditionState(False, "Damaged", str(message))
    if spare := damaged_spare_volumes(context):
        volume, what = min(spare.items())
        others = f" (and {len(spare) - 1} more)" if len(spare) > 1 else ""
        message = Message(f"{volume}{others}: {what}. No node runs on it", (_discard(context, volume),))
        return ConditionState(False, "SpareVolumeDamaged", str(message))
    if not is_scrubbed(context.spec.storage):
        return ConditionState(None, "NotScrubbed", describe_no_scrubbing(context.spec.storage))
    checks = {
        record.volume: present_check(context.status, record) for record in context.status.live_nodes() if record.serving
    }
    for volume, check in sorted(checks.items()):
        if check is not None and check.problem is not None:
            return ConditionState(None, "NotReadable", f"{volume}: {check.problem}")
    if not checks or any(check is None or check.up_to is None for check in checks.values()):
        return ConditionState(None, "NotVerifiedYet")
    unread = sorted(volume for volume, check in spare_checks(context).items() if check.problem is not None)
    said = f"no node runs on {', '.join(unread)}, which could not be read" if unread else ""
    return ConditionState(True, "Verified", said)


def _discard(context: ReadOnlyContext, volume: str) -> Step:
    """What to do about a spare volume with a damaged ledger: it goes only where the nodes' ledgers do without it."""
    checks = [present_check(context.status, record) for record in context.status.live_nodes()]
    known, claim = context.status.configuration, context.claim(volume)
    counts = known is None or any(record.node_id in known.nodes for record in context.status.nodes_on_volume(volume))
    are_whole = checks and all(it is not None and it.up_to is not None and it.problem is None for it in checks)
    if claim is None or counts or not are_whole or not is_at_rest(context.status):
        return Step("Keep it until the network is well, and the ledgers of all nodes are verified")
    command = commands_for(context).kubectl("delete", "pvc", volume)
    if claim.reclaim_policy != "Delete":  # the claim of a volume that stays would be made again
        command = f"{kubectl_command('delete', 'pv', str(claim.volume_name), '--wait=false')} && {command}"
    return Step("The nodes have whole ledgers, so remove it", command)


def _replace(context: ReadOnlyContext, node: NodeRecord) -> Step:
    """What to do about a node with a damaged ledger: it is ended only where the others can do without."""
    others = [record for record in context.status.live_nodes() if record.serving and record is not node]
    whole = [
        r for r in others if (it := present_check(context.status, r)) is not None and it.damage is None and it.up_to
    ]
    known, ids = context.status.configuration, {record.node_id for record in others}
    configurations = [known.nodes, *known.pending] if known is not None else []
    enough = configurations and all(len(ids & set(nodes)) >= majority(len(nodes)) for nodes in configurations)
    if enough and whole:
        return Step("Have it replaced by a node with a whole copy", commands_for(context).delete_pods([node.name]))
    return Step(
        "Do not end its node: the others cannot do without it, or are not known to have whole ledgers; add nodes first"
    )


def _recoverable(context: ReadOnlyContext, deletion: Deletion | None) -> ConditionState:
    status = context.status
    if deletion is not None:
        return ConditionState(False, deletion.reason.value, deletion.message)
    if status.service.opened_at is None:
        return ConditionState(False, "NotOpenYet", "the service has never been open")
    nodes = status.configuration.nodes if status.configuration is not None else []
    volumes = [r.volume for node in nodes if (r := status.by_node_id(node)) is not None]
    claims = {volume: context.claim(volume) for volume in volumes}
    lost = sorted(volume for volume, claim in claims.items() if claim is None)
    if lost or len(volumes) < len(nodes):
        return ConditionState(
            False,
            DeletionReason.VOLUMES_MISSING.value,
            f"no claim for {', '.join(lost) or 'unknown nodes'}",
        )
    if damaged := sorted(set(volumes) & damaged_volumes(status).keys()):
        return ConditionState(False, "LedgersDamaged", f"damaged, see LedgersIntact: {', '.join(damaged)}")
    if incomplete := sorted(set(volumes) & incomplete_volumes(status)):
        said = describe_backfills(status) or f"{', '.join(incomplete)} lacks the beginning of the ledger"
        return ConditionState(False, "LedgersIncomplete", said)
    dying = sorted(volume for volume, claim in claims.items() if claim and claim.reclaim_policy == "Delete")
    if dying:
        return ConditionState(
            True,
            "VolumesDieWithClaims",
            f"the reclaim policy of {', '.join(dying)} is Delete: a deleted claim takes its ledger along",
        )
    return ConditionState(True, "VolumesPresent", f"{len(volumes)} volumes hold the ledger")

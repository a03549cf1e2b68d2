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
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.status import Condition, Phase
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
from ccf_operator.domain.presentation.image_summary import oldest_version
from ccf_operator.domain.presentation.obstacles import add_obstacles
from ccf_operator.domain.presentation.reasons import Health, health_of
from ccf_operator.domain.presentation.summary import plugin_of
from ccf_operator.domain.presentation.version_summary import VersionReason, summarize_version
from ccf_operator.domain.presentation.volume_summary import (
    ExpansionReason,
    FillingReason,
    describe_backfills,
    describe_no_scrubbing,
    summarize_expansion,
    summarize_filling,
)
from ccf_operator.domain.quorum.loss import majority
from ccf_operator.domain.recovery.data_loss import incomplete_volumes
from ccf_operator.domain.transition_times import transition_time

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

NONE = "None"
"""The reason of a condition that is False because there is nothing of the kind."""


@dataclass(frozen=True)
class _Desired:
    type: ConditionType
    status: bool | None
    reason: str
    message: str = ""


def updated_conditions(context: ReadOnlyContext, deletion: Deletion | None) -> list[Condition]:
    """The conditions; a transition time moves only when a condition's status changes."""
    before = {condition.type: condition for condition in context.status.conditions}
    member = _operator_member(context, before.get(ConditionType.OPERATOR_MEMBER_USABLE))
    found = [_condition(context, before.get(wanted.type), wanted) for wanted in _desired(context, deletion)]
    return [*found, member] if member is not None else found


def _condition(context: ReadOnlyContext, before: Condition | None, wanted: _Desired) -> Condition:
    status = {True: "True", False: "False", None: "Unknown"}[wanted.status]
    return Condition(
        type=wanted.type.value,
        status=status,
        reason=wanted.reason,
        message=wanted.message,
        last_transition_time=transition_time(before, status, context.now),
        observed_generation=context.generation,
    )


def _desired(context: ReadOnlyContext, deletion: Deletion | None) -> list[_Desired]:
    return [
        *_for_whoever_waits(context),
        _quorum(context),
        _recoverable(context, deletion),
        _ledgers(context),
        *_for_whoever_acts(context),
        _Desired(ConditionType.VOLUME_FILLING, *summarize_filling(context)),
        _Desired(ConditionType.VOLUMES_EXPANDING, *summarize_expansion(context)),
        _Desired(ConditionType.VERSION_OUTDATED, *summarize_version(oldest_version(context))),
    ]


def _for_whoever_waits(context: ReadOnlyContext) -> list[_Desired]:
    status = context.status
    serving, wanted = sum(receives_traffic(context, record) for record in status.nodes), context.spec.nodes
    running = status.phase is Phase.RUNNING
    missing = running and serving < wanted
    reason = Reason.NODES_MISSING.value if missing else status.reason or status.phase.value
    message = add_obstacles(f"{serving} of {wanted} nodes serve clients", status.obstacles)
    message = "; ".join(filter(None, (message, describe_backfills(context))))
    served = message if running else status.message
    health = _health(context, missing=missing)
    done = f"{served}; {status.next_step}" if status.next_step else served
    return [
        _Desired(ConditionType.READY, running and not missing, reason, served),
        _waits_for(ConditionType.RECONCILING, health in (Health.WORKS, Health.MEMBERS), reason, done),
        _waits_for(ConditionType.STALLED, health is Health.PERSON, reason, done),
        _waits_for(ConditionType.PROGRESSING, health is Health.WORKS, reason, done),
    ]


def _waits_for(kind: ConditionType, so: bool, reason: str, message: str) -> _Desired:
    return _Desired(kind, True, reason, message) if so else _Desired(kind, False, NONE)


def _health(context: ReadOnlyContext, *, missing: bool) -> Health:
    status = context.status
    health = health_of(status.phase, status.reason)
    if health is Health.PERSON:
        return health
    if _members_are_asked(context):
        return Health.MEMBERS
    return Health.WORKS if missing else health


def _members_are_asked(context: ReadOnlyContext) -> bool:
    required = context.status.required_action
    return required is not None and required.actor is Actor.MEMBERS


def _for_whoever_acts(context: ReadOnlyContext) -> list[_Desired]:
    service = context.status.service
    return [
        _recovery(context),
        _waits_for(
            ConditionType.GOVERNANCE_REQUIRED,
            _members_are_asked(context),
            context.status.reason or context.status.phase.value,
            context.status.next_step,
        ),
        _Desired(
            ConditionType.SERVICE_IDENTITY_CHANGED,
            True,
            "Recovered",
            "clients need the certificate in the service identity ConfigMap",
        )
        if service.previous_certificate is not None
        else _Desired(ConditionType.SERVICE_IDENTITY_CHANGED, False, "Original"),
        _certificates(context),
    ]


def _recovery(context: ReadOnlyContext) -> _Desired:
    attempt, start = context.status.attempt, context.status.start
    if attempt is not None:
        return _Desired(ConditionType.RECOVERY_IN_PROGRESS, True, attempt.phase.value, f"attempt {attempt.number}")
    if start is not None:
        return _Desired(ConditionType.RECOVERY_IN_PROGRESS, True, Reason.ENDING_NODES.value, f"attempt {start.attempt}")
    return _Desired(ConditionType.RECOVERY_IN_PROGRESS, False, NONE)


def _certificates(context: ReadOnlyContext) -> _Desired:
    found = expiring_certificates(context)
    if not found:
        return _Desired(ConditionType.CERTIFICATES_EXPIRING, False, "Valid", "")
    expired = any(one.at <= context.now for one in found)
    command = "" if operator_renews(context.status) else f", each with {plugin_of(context).does('renew')}"
    return _Desired(
        ConditionType.CERTIFICATES_EXPIRING,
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
    wanted = _Desired(ConditionType.OPERATOR_MEMBER_USABLE, usable, how.reason.value, how.message)
    return _condition(context, before, wanted)


def _quorum(context: ReadOnlyContext) -> _Desired:
    quorum = context.status.quorum
    status = {Verdict.HEALTHY: True, Verdict.DEGRADED: True, Verdict.LOST: False}.get(quorum.verdict)
    return _Desired(ConditionType.QUORUM_HEALTHY, status, quorum.verdict.value, quorum.message)


def _ledgers(context: ReadOnlyContext) -> _Desired:
    damaged = damaged_volumes(context)
    if damaged:
        volume, what = min(damaged.items())
        node = next(record for record in context.live_nodes() if record.volume == volume)
        others = f" (and {len(damaged) - 1} more)" if len(damaged) > 1 else ""
        return _Desired(
            ConditionType.LEDGERS_INTACT, False, "Damaged", f"{volume}{others}: {what}. {_replace(context, node)}"
        )
    if spare := damaged_spare_volumes(context):
        volume, what = min(spare.items())
        others = f" (and {len(spare) - 1} more)" if len(spare) > 1 else ""
        said = f"{volume}{others}: {what}. No node runs on it. {_discard(context, volume)}"
        return _Desired(ConditionType.LEDGERS_INTACT, False, "SpareVolumeDamaged", said)
    if not is_scrubbed(context.spec.storage):
        return _Desired(ConditionType.LEDGERS_INTACT, None, "NotScrubbed", describe_no_scrubbing(context.spec.storage))
    checks = {record.volume: present_check(context, record) for record in context.live_nodes() if record.serving}
    for volume, check in sorted(checks.items()):
        if check is not None and check.problem is not None:
            return _Desired(ConditionType.LEDGERS_INTACT, None, "NotReadable", f"{volume}: {check.problem}")
    if not checks or any(check is None or check.up_to is None for check in checks.values()):
        return _Desired(ConditionType.LEDGERS_INTACT, None, "NotVerifiedYet")
    unread = sorted(volume for volume, check in spare_checks(context).items() if check.problem is not None)
    said = f"no node runs on {', '.join(unread)}, which could not be read" if unread else ""
    return _Desired(ConditionType.LEDGERS_INTACT, True, "Verified", said)


def _discard(context: ReadOnlyContext, volume: str) -> str:
    """What to do about a spare volume with a damaged ledger: it goes only where the nodes' ledgers do without it."""
    checks = [present_check(context, record) for record in context.live_nodes()]
    known, claim = context.status.configuration, context.claim(volume)
    counts = known is None or any(record.node_id in known.nodes for record in context.nodes_on_volume(volume))
    are_whole = checks and all(it is not None and it.up_to is not None and it.problem is None for it in checks)
    if claim is None or counts or not are_whole or not is_at_rest(context):
        return "Keep it until the network is well, and the ledgers of all nodes are verified"
    command = f"kubectl -n {context.namespace} delete pvc {volume}"
    if claim.reclaim_policy != "Delete":  # the claim of a volume that stays would be made again
        command = f"kubectl delete pv {claim.volume_name} --wait=false && {command}"
    return f"The nodes have whole ledgers, so remove it: {command}"


def _replace(context: ReadOnlyContext, node: NodeRecord) -> str:
    """What to do about a node with a damaged ledger: it is ended only where the others can do without."""
    others = [record for record in context.live_nodes() if record.serving and record is not node]
    whole = [r for r in others if (it := present_check(context, r)) is not None and it.damage is None and it.up_to]
    known, ids = context.status.configuration, {record.node_id for record in others}
    configurations = [known.nodes, *known.pending] if known is not None else []
    enough = configurations and all(len(ids & set(nodes)) >= majority(len(nodes)) for nodes in configurations)
    if enough and whole:
        return f"Have it replaced by a node with a whole copy: kubectl -n {context.namespace} delete pod {node.name}"
    return (
        "Do not end its node: the others cannot do without it, or are not known to have whole ledgers; add nodes first"
    )


def _recoverable(context: ReadOnlyContext, deletion: Deletion | None) -> _Desired:
    status = context.status
    if deletion is not None:
        return _Desired(ConditionType.RECOVERABLE, False, deletion.reason.value, deletion.message)
    if status.service.opened_at is None:
        return _Desired(ConditionType.RECOVERABLE, False, "NotOpenYet", "the service has never been open")
    nodes = status.configuration.nodes if status.configuration is not None else []
    volumes = [r.volume for node in nodes if (r := context.by_node_id(node)) is not None]
    claims = {volume: context.claim(volume) for volume in volumes}
    lost = sorted(volume for volume, claim in claims.items() if claim is None)
    if lost or len(volumes) < len(nodes):
        return _Desired(
            ConditionType.RECOVERABLE,
            False,
            DeletionReason.VOLUMES_MISSING.value,
            f"no claim for {', '.join(lost) or 'unknown nodes'}",
        )
    if damaged := sorted(set(volumes) & damaged_volumes(context).keys()):
        return _Desired(
            ConditionType.RECOVERABLE, False, "LedgersDamaged", f"damaged, see LedgersIntact: {', '.join(damaged)}"
        )
    if incomplete := sorted(set(volumes) & incomplete_volumes(context)):
        said = describe_backfills(context) or f"{', '.join(incomplete)} lacks the beginning of the ledger"
        return _Desired(ConditionType.RECOVERABLE, False, "LedgersIncomplete", said)
    dying = sorted(volume for volume, claim in claims.items() if claim and claim.reclaim_policy == "Delete")
    if dying:
        return _Desired(
            ConditionType.RECOVERABLE,
            True,
            "VolumesDieWithClaims",
            f"the reclaim policy of {', '.join(dying)} is Delete: a deleted claim takes its ledger along",
        )
    return _Desired(ConditionType.RECOVERABLE, True, "VolumesPresent", f"{len(volumes)} volumes hold the ledger")

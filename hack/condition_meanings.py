"""Describes each condition of a network for the reference page."""

from dataclasses import dataclass

from ccf_operator.api.attempt_status import AttemptPhase
from ccf_operator.api.condition_types import ConditionType
from ccf_operator.api.deletion_status import DeletionReason
from ccf_operator.api.obstacle_status import ObstacleReason
from ccf_operator.api.reasons import MemberReason, Reason
from ccf_operator.api.service_status import Verdict
from ccf_operator.ccf.versions.advisories import (
    OLDEST_RECOMMENDED,
    Advisory,
)
from ccf_operator.ccf.versions.subject_names import SubjectFault
from ccf_operator.domain.governance.operator_member import MEMBERS_CANNOT_OPEN
from ccf_operator.domain.presentation.durability_summary import DurabilityReason
from ccf_operator.domain.presentation.join_port_summary import JoinReason
from ccf_operator.domain.presentation.placement_summary import PlacementReason
from ccf_operator.domain.presentation.platform_summary import PlatformReason
from ccf_operator.domain.presentation.version_summary import VersionReason
from ccf_operator.domain.presentation.volume_summary import (
    ExpansionReason,
    FillingReason,
)
from ccf_operator.domain.presentation.write_check_summary import (
    LEDGER_UNCHECKED,
)
from ccf_operator.domain.quorum.eviction_protection import EvictionRisk


@dataclass(frozen=True)
class ConditionMeaning:
    """The description of a condition on the reference page."""

    type: ConditionType
    true_when: str
    reasons: str


def _code_list(*reasons: str) -> str:
    return ", ".join(f"`{reason}`" for reason in reasons)


CONDITIONS: tuple[ConditionMeaning, ...] = (
    ConditionMeaning(
        ConditionType.READY,
        "The service is open, as many nodes serve clients as `spec.nodes` requests, and the needed Services work. "
        "It is False after a minute of [stalled commits or refused connections](../runbooks/clients-failing.md). "
        "A standby is ready while it follows the archive, unless its promotion needs a refused Secret.",
        "the reasons above, or `SecretNotAllowed`",
    ),
    ConditionMeaning(
        ConditionType.RECONCILING,
        "The operator is working, or it is waiting for the members. kstatus reports this as in progress.",
        "the reasons above; `None`",
    ),
    ConditionMeaning(
        ConditionType.STALLED,
        "The operator cannot continue until an administrator acts. kstatus reports this as failed.",
        "the reasons above; `None`",
    ),
    ConditionMeaning(
        ConditionType.PROGRESSING,
        "The operator is working and does not need the members.",
        "the reasons above; `None`",
    ),
    ConditionMeaning(
        ConditionType.QUORUM_HEALTHY,
        "The operator sees a quorum. False means that the quorum is permanently lost. Unknown means that the "
        "operator sees no quorum but has no proof that it is lost.",
        _code_list(*Verdict),
    ),
    ConditionMeaning(
        ConditionType.RECOVERABLE,
        "Every node in the committed configuration has its volume. `VolumesDieWithClaims` warns that the reclaim "
        "policy is Delete, and `ArchiveUnreachable` that a site's next recovery would wait for its archive. "
        "`MembersCannotOpen` means that the constitution would not let the members "
        "[open a recovered service](../operate/operator-member.md#keep-recovery-possible). "
        "`SecretNotAllowed` means that a recovery needs a [refused Secret](../concepts/security.md#restrict-secrets). "
        "`SubjectUnrecoverable` and the warning `SubjectChanges` concern the "
        "[subject of the service certificate](../runbooks/volumes-at-risk.md). "
        "The other reasons report damaged or incomplete ledgers, or "
        "[objects that are being deleted](../runbooks/volumes-at-risk.md). Unknown means that the operator has not "
        "confirmed that the writes of a node with a RuntimeClass "
        "[reach its volume](../runbooks/protection-missing.md). Before the service first opens, the condition is "
        "always False, and `LedgerUnchecked` means that this check could not run.",
        _code_list(
            "VolumesPresent",
            "VolumesDieWithClaims",
            Reason.ARCHIVE_UNREACHABLE,
            "LedgersDamaged",
            "LedgersIncomplete",
            MEMBERS_CANNOT_OPEN,
            ObstacleReason.SECRET_NOT_ALLOWED,
            *SubjectFault,
            Reason.LEDGER_NOT_ON_VOLUME,
            LEDGER_UNCHECKED,
            *(reason for reason in DeletionReason if reason is not DeletionReason.OTHER),
            "NotOpenYet",
        ),
    ),
    ConditionMeaning(
        ConditionType.LEDGERS_INTACT,
        "The [last verification](../concepts/storage.md#verification) found no damaged ledger. Unknown "
        "means that a node's ledger has not been verified yet or cannot be read, or that verification is off "
        "(`ReadWriteOncePod` or `scrubInterval: 0s`). If the condition is False, its message explains what to do.",
        _code_list("Verified", "Damaged", "SpareVolumeDamaged", "NotVerifiedYet", "NotReadable", "NotScrubbed"),
    ),
    ConditionMeaning(
        ConditionType.RECOVERY_IN_PROGRESS,
        "A [recovery](../runbooks/recovery-in-progress.md) attempt is in progress. The reason is its current phase.",
        _code_list(Reason.ENDING_NODES, *AttemptPhase, "None"),
    ),
    ConditionMeaning(
        ConditionType.GOVERNANCE_REQUIRED,
        "The members must act. The message explains what they must do.",
        "the reasons above; `None`",
    ),
    ConditionMeaning(
        ConditionType.SERVICE_IDENTITY_CHANGED,
        "The service was recovered, so clients need its [new certificate](../operate/service-certificate.md).",
        _code_list("Recovered", "Original"),
    ),
    ConditionMeaning(
        ConditionType.CERTIFICATES_EXPIRING,
        "The service certificate or a node certificate has expired, expires soon or is not valid yet. The message "
        "says how to renew it. After a renewal, the condition is False with the reason `Renewed`, and says when the "
        "[copies that clients saved](../operate/renew-certificates.md#update-clients-after-a-renewal) expire.",
        _code_list("RunOutSoon", "Expired", "NotYetValid", "Renewed", "Valid"),
    ),
    ConditionMeaning(
        ConditionType.VOLUME_FILLING,
        "The volume of a serving node has less than 20% free space, or no space for two more snapshots. "
        "`SizeTooSmall` means that a new volume of `spec.storage.size` would have less than 20%. The operator measures "
        "a volume when it verifies its ledger. Unknown means that a volume has not been measured yet, that its scrubs "
        "fail or are overdue, or that it may have begun to fill since the last one. See the "
        "[runbook](../runbooks/volume-filling.md).",
        _code_list(*FillingReason),
    ),
    ConditionMeaning(
        ConditionType.VOLUMES_EXPANDING,
        "Volumes are expanding to `spec.storage.size`. If Kubernetes refuses the expansion, the condition is False "
        "with the reason `Refused`. `RemountRequired` means that the expansion finishes only if you "
        "[replace the nodes](../operate/expand-volumes.md#if-the-expansion-does-not-finish). `Stalled` means that a "
        "disk has not grown within ten minutes. `Oversized` means that PVCs request more than that size.",
        _code_list(*ExpansionReason),
    ),
    ConditionMeaning(
        ConditionType.VERSION_OUTDATED,
        f"A node runs a [release of CCF](versions.md#which-release) that is out of support or older than "
        f"{OLDEST_RECOMMENDED}. This is only a warning: it does not affect `Ready`, kstatus or Argo CD health.",
        _code_list(*Advisory, *VersionReason),
    ),
    ConditionMeaning(
        ConditionType.FAILURE_TOLERANT,
        "A quorum remains after the loss of any one Kubernetes node, and of any one zone. Unknown means that the "
        "service is not running, or that the operator does not know the zones. If the condition is False, see the "
        "[runbook](../runbooks/placement-at-risk.md). It does not affect `Ready`, kstatus or Argo CD health.",
        _code_list(*PlacementReason),
    ),
    ConditionMeaning(
        ConditionType.SEV_SNP_REPORTED,
        "Every running node names SEV-SNP in its attestation report. The operator does not verify the reports. "
        "`PlatformMismatch` means that the spec asks for SEV-SNP, but "
        "[a node lacks it](../runbooks/protection-missing.md). For an open service, this is only a warning.",
        _code_list(*PlatformReason),
    ),
    ConditionMeaning(
        ConditionType.DURABLE,
        "Every committed transaction is on a majority of the disks, so a power failure loses nothing. This requires "
        "the [durability](../concepts/durability.md) Synchronous. For `SlowDisk`, `Unsupported`, `SyncFailing` and "
        "`SingleNode`, see the [runbook](../runbooks/ledger-not-synced.md). `SingleTestNode` is the single node of a "
        "drill or a development network, which needs no action. "
        "It does not affect `Ready`, kstatus or Argo CD health.",
        _code_list(*DurabilityReason),
    ),
    ConditionMeaning(
        ConditionType.EVICTION_PROTECTED,
        "A PodDisruptionBudget protects every serving pod. Otherwise, see the "
        "[runbook](../runbooks/pods-unprotected.md). It does not affect `Ready`, kstatus or Argo CD health.",
        _code_list("Protected", *EvictionRisk, "NotServing"),
    ),
    ConditionMeaning(
        ConditionType.JOIN_PROTECTED,
        "The NetworkPolicy closed the nodes' join ports at the last probe. With `PolicyNotEnforced`, a recovery "
        "[waits for you](../runbooks/protection-missing.md#the-reason-is-policynotenforced). `PrivateDataExposed` "
        "means that the service [opened with a foreign node](../runbooks/foreign-node.md#if-the-service-has-opened). "
        "The condition does not affect `Ready`, kstatus or Argo CD health.",
        _code_list(*JoinReason),
    ),
    ConditionMeaning(
        ConditionType.SERVICES_READY,
        "The Kubernetes Services are usable. The primary Service can be missing if the spec does not use it. If the "
        "condition is False, see the [runbook](../runbooks/service-unavailable.md).",
        "`Usable`, `NotChecked`, or the reason of an obstacle",
    ),
    ConditionMeaning(
        ConditionType.OPERATOR_MEMBER_USABLE,
        "The operator can submit proposals as `spec.governance.operatorMember`. Unknown means that it has not found "
        "out yet. Only networks with an operator member have this condition. The operator's other work does not "
        "depend on it.",
        _code_list(*MemberReason),
    ),
)


@dataclass(frozen=True)
class MemberMeaning:
    """The meaning of a reason of the OperatorMemberUsable condition, and what to do about it."""

    reason: MemberReason
    means: str
    do: str = ""


MEMBER_MEANINGS: tuple[MemberMeaning, ...] = (
    MemberMeaning(
        MemberReason.USABLE,
        "The operator submits proposals when they are needed. The members vote if the constitution requires it.",
    ),
    MemberMeaning(
        MemberReason.NOT_ASKED,
        "The service has not confirmed yet that it knows the member. The operator sees no primary, or a recovery is "
        "in progress.",
        "No action is needed.",
    ),
    MemberMeaning(
        MemberReason.NOT_ACTIVE,
        "The member belongs to the consortium but has not acknowledged the state digest yet. The operator does that "
        "for it after it has evaluated the constitution.",
        "No action is needed.",
    ),
    MemberMeaning(
        MemberReason.SECRET_FORBIDDEN,
        "The operator has no RBAC permission to read the Secret.",
        "[Allow the operator to read the key](../operate/operator-member.md#allow-the-operator-to-read-the-key).",
    ),
    MemberMeaning(
        MemberReason.SECRET_MISSING,
        "The Secret does not exist.",
        "Create it with `kubectl create secret tls NAME --cert FILE --key FILE`.",
    ),
    MemberMeaning(
        MemberReason.SECRET_UNUSABLE,
        "The Secret does not contain a certificate with a matching key. The message gives the details.",
        "Correct the Secret.",
    ),
    MemberMeaning(
        MemberReason.NOT_A_MEMBER,
        "The service has no member with this certificate.",
        "The members propose and vote for `set_member` with this certificate and no encryption key.",
    ),
    MemberMeaning(
        MemberReason.RECOVERY_MEMBER,
        "The member has an encryption key, so it takes part in recoveries. The operator never signs as a member that "
        "holds a recovery share.",
        "Give the operator its own member, without an encryption key.",
    ),
    MemberMeaning(
        MemberReason.REFUSED,
        "CCF refused a message that the operator signed, usually because of the constitution. The condition's message "
        "quotes CCF. The operator retries with a growing delay, and asks the members to act in the meantime.",
        "[Change the constitution](../operate/operator-member.md), or remove `operatorMember` from the spec.",
    ),
    MemberMeaning(
        MemberReason.WOULD_BLOCK_RECOVERY,
        "The operator does not activate the member, because the other members could then not open a recovered service.",
        "Apply the fix in the message. The operator then activates the member.",
    ),
    MemberMeaning(
        MemberReason.CONSTITUTION_UNCHECKED,
        "The operator does not activate the member, because it could not evaluate the constitution.",
        "Resolve the error, or [activate the member yourself](../operate/operator-member.md#keep-recovery-possible).",
    ),
)

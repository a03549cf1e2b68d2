"""Lists every reason that a network can report, with its health, its meaning, what to do and its runbook.

`docs/reference/conditions.md` is generated from these tables. Reasons are part of the API and users write alerts for
them, so never rename one.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum

from ccf_operator.api.reasons import Reason
from ccf_operator.api.status import Phase


class Health(StrEnum):
    """Whether a network is serving, is making progress, waits for its members, or waits for an administrator."""

    SERVES = "serves"
    WORKS = "works"
    MEMBERS = "members"
    PERSON = "person"


class Runbook(StrEnum):
    """The pages in `docs/runbooks` that the status or an alert refers to. Each value is a file name."""

    APPROVAL_REQUIRED = "approval-required.md"
    ARCHIVE_AND_FAILOVER = "archive-and-failover.md"
    AWAITING_MEMBERS = "awaiting-members.md"
    BACKUP_FAILING = "backup-failing.md"
    BACKUP_OVERDUE = "backup-overdue.md"
    CERTIFICATES_EXPIRING = "certificates-expiring.md"
    CLIENTS_FAILING = "clients-failing.md"
    CLUSTER_LOST = "cluster-lost.md"
    DRILL_LEFT_BEHIND = "drill-left-behind.md"
    FOREIGN_NODE = "foreign-node.md"
    LEDGER_DAMAGED = "ledger-damaged.md"
    LEDGER_NOT_SYNCED = "ledger-not-synced.md"
    LEDGER_UNDECRYPTABLE = "ledger-undecryptable.md"
    OPERATOR_MEMBER_UNUSABLE = "operator-member-unusable.md"
    PODS_UNPROTECTED = "pods-unprotected.md"
    NETWORK_BLOCKED = "network-blocked.md"
    NETWORK_DOWN = "network-down.md"
    NETWORK_UNSTABLE = "network-unstable.md"
    NODES_NOT_STARTING = "nodes-not-starting.md"
    NODES_UNREACHABLE = "nodes-unreachable.md"
    OPERATOR_NOT_WORKING = "operator-not-working.md"
    PLACEMENT_AT_RISK = "placement-at-risk.md"
    PROTECTION_MISSING = "protection-missing.md"
    QUORUM_SUSPECTED = "quorum-suspected.md"
    RECOVERY_IN_PROGRESS = "recovery-in-progress.md"
    SERVICE_UNAVAILABLE = "service-unavailable.md"
    STATUS_OUTDATED = "status-outdated.md"
    SUPERSEDED = "superseded.md"
    TWO_SERVICES = "two-services.md"
    VOLUME_FILLING = "volume-filling.md"
    VOLUMES_AT_RISK = "volumes-at-risk.md"
    VOLUMES_FOUND = "volumes-found.md"

    @property
    def path(self) -> str:
        """The path of the page in the repository."""
        return f"docs/runbooks/{self.value}"


@dataclass(frozen=True)
class Meaning:
    """The meaning of a reason in the given phases, and what to do about it.

    While the members must act, the conditions use MEMBERS instead of `health`, unless `health` is PERSON.
    """

    reason: Reason
    phases: tuple[Phase, ...]
    health: Health
    means: str
    do: str = ""
    runbook: Runbook | None = None
    """None if the reason needs no attention."""


_NO_ACTION = "No action is needed."

MEANINGS: tuple[Meaning, ...] = (
    Meaning(
        Reason.INPUTS_MISSING,
        (Phase.CREATING,),
        Health.WORKS,
        "The spec refers to an object that does not exist or cannot be used. The message names it.",
        "Create or correct the object. The operator checks again automatically.",
        runbook=Runbook.NODES_NOT_STARTING,
    ),
    Meaning(
        Reason.PROBING_IMAGE,
        (Phase.CREATING, Phase.RECOVERING),
        Health.WORKS,
        "No node has run `spec.image` yet, so a short-lived pod detects its CCF version. The operator needs the "
        "version to configure the nodes.",
        "No action is needed, unless the message reports that the image cannot be pulled. To skip the detection, set "
        "`spec.ccfVersion`.",
    ),
    Meaning(
        Reason.IMAGE_REFUSED,
        (Phase.BLOCKED,),
        Health.PERSON,
        "The operator does not start nodes with `spec.image`. Its CCF version is unknown, or that version cannot use "
        "the existing ledger. A standby also reports an image that cannot be pulled or started.",
        "If the version is unknown, set `spec.ccfVersion`. Otherwise, use the version that `nextStep` names. To "
        "downgrade on purpose, set `spec.rollout.allowDowngrade`.",
        runbook=Runbook.NODES_NOT_STARTING,
    ),
    Meaning(
        Reason.RESTORING,
        (Phase.CREATING,),
        Health.WORKS,
        "The operator is restoring the backup that the spec names to a volume. The message shows the progress.",
        "If the message reports a failure, fix its cause. The operator retries automatically.",
    ),
    Meaning(
        Reason.AWAITING_ARCHIVE,
        (Phase.CREATING,),
        Health.WORKS,
        "The standby has no CCFArchive, the archive is empty, or the first download is in progress.",
        "If this lasts, check that both sites use the same destination and prefix.",
        runbook=Runbook.ARCHIVE_AND_FAILOVER,
    ),
    Meaning(
        Reason.FOLLOWING,
        (Phase.CREATING,),
        Health.SERVES,
        "At least one volume follows the archive. The CCFArchive shows the TxID and the lag.",
    ),
    Meaning(
        Reason.NOT_FOLLOWING,
        (Phase.CREATING,),
        Health.PERSON,
        "No volume can follow the archive, for example because it is unreachable, damaged or no longer written.",
        "Resolve the problem that the message reports.",
        runbook=Runbook.ARCHIVE_AND_FAILOVER,
    ),
    Meaning(
        Reason.AWAITING_TAKEOVER,
        (Phase.CREATING,),
        Health.WORKS,
        "The service is down, because the destination of a switchover has not taken over yet.",
        "If this lasts, check that site. If it does not exist, fail over.",
        runbook=Runbook.ARCHIVE_AND_FAILOVER,
    ),
    Meaning(
        Reason.PROMOTING,
        (Phase.RECOVERING,),
        Health.WORKS,
        "The standby claims the archive and downloads its last transactions. An ordinary recovery follows.",
        "If the claim fails or no follower can finish, `Stalled` is True. Follow `nextStep`.",
        runbook=Runbook.ARCHIVE_AND_FAILOVER,
    ),
    Meaning(
        Reason.STARTING,
        (Phase.CREATING,),
        Health.WORKS,
        "The first node is starting. The message shows what it is waiting for.",
        "No action is needed, unless the message reports that the image cannot be pulled or the pod cannot be "
        "scheduled.",
    ),
    Meaning(
        Reason.START_FAILED,
        (Phase.CREATING,),
        Health.WORKS,
        "The first node never started, so the operator replaces it.",
        "If it keeps failing, correct the spec or the objects that it refers to.",
        runbook=Runbook.NODES_NOT_STARTING,
    ),
    Meaning(
        Reason.JOINING,
        (Phase.CREATING,),
        Health.WORKS,
        "Nodes are joining the new service. The message shows the progress and any failures.",
        "No action is needed, unless the message says that the operator waits for a second node.",
    ),
    Meaning(
        Reason.CHECKING_NODES,
        (Phase.CREATING, Phase.RECOVERING),
        Health.WORKS,
        "The operator is checking that it started every trusted node, that the nodes report SEV-SNP if the spec asks "
        "for it, and that the writes of nodes with a RuntimeClass reach their volumes. It also checks that the "
        "cluster enforces the NetworkPolicy.",
        _NO_ACTION,
    ),
    Meaning(
        Reason.MEMBERS_MUST_OPEN,
        (Phase.AWAITING_OPEN,),
        Health.MEMBERS,
        "The service is running but has never been opened.",
        "The members acknowledge the state digest with `kubectl ccf ack`, and then open the service with `kubectl ccf "
        "open`.",
        runbook=Runbook.AWAITING_MEMBERS,
    ),
    Meaning(
        Reason.RUNNING,
        (Phase.RUNNING,),
        Health.SERVES,
        "The service is open, and as many nodes serve clients as `spec.nodes` requests.",
    ),
    Meaning(
        Reason.ROLLING_OUT,
        (Phase.RUNNING,),
        Health.WORKS,
        "The service is open, and the operator is replacing its nodes one at a time. `status.rollout` shows the "
        "progress.",
        "If `nextStep` asks for it, the members trust the new node and remove the old one with `kubectl ccf trust`.",
    ),
    Meaning(
        Reason.ROLLOUT_STOPPED,
        (Phase.RUNNING,),
        Health.PERSON,
        "The service is open, but the rollout has stopped because its new nodes fail. If a node terminates, its "
        "replacement uses the previous image.",
        "Correct the spec, roll back with `kubectl ccf rollout abort`, or retry with `kubectl ccf rollout resume`. "
        "If a sidecar cannot start, the rollout continues as soon as it does.",
        runbook=Runbook.NODES_NOT_STARTING,
    ),
    Meaning(
        Reason.COMMITS_STALLED,
        (Phase.RUNNING,),
        Health.PERSON,
        "The service has a primary, but its signed entries have not committed for a minute. In a one-node network, "
        "its ledger has not reached the disk for that long.",
        "Check the disks of the nodes, and the network between the nodes.",
        runbook=Runbook.CLIENTS_FAILING,
    ),
    Meaning(
        Reason.CONNECTION_LIMIT_REACHED,
        (Phase.RUNNING,),
        Health.PERSON,
        "Every serving node has been at its connection limit for a minute.",
        "Stop the client that holds the connections, or raise the limit.",
        runbook=Runbook.CLIENTS_FAILING,
    ),
    Meaning(
        Reason.NODES_MISSING,
        (Phase.RUNNING,),
        Health.WORKS,
        "The service is open, but fewer nodes serve clients than `spec.nodes` requests. Only conditions use this "
        "reason. `status.reason` stays `Running`.",
        "No action is needed, unless `nextStep` asks the members to trust a node.",
        runbook=Runbook.NODES_NOT_STARTING,
    ),
    Meaning(
        Reason.SERVICE_UNAVAILABLE,
        (Phase.RUNNING,),
        Health.WORKS,
        "A Kubernetes Service that the network needs is missing or unusable. Only conditions use this reason. The "
        "network becomes `Stalled` after 10 minutes, or immediately if the API server refuses the Service.",
        "See the `ServicesReady` condition.",
        runbook=Runbook.SERVICE_UNAVAILABLE,
    ),
    Meaning(
        Reason.NODES_ENDED,
        (Phase.DEGRADED,),
        Health.WORKS,
        "Some nodes have terminated, but the service still has a quorum. The operator starts replacements.",
        "When `nextStep` lists the nodes, the members run `kubectl ccf trust`. It trusts the new nodes and removes "
        "the terminated ones in one proposal. An [operator member](../operate/operator-member.md) does this "
        "automatically.",
        runbook=Runbook.AWAITING_MEMBERS,
    ),
    Meaning(
        Reason.NODES_SILENT,
        (Phase.DEGRADED,),
        Health.WORKS,
        "A minority of the nodes does not answer or takes no part, but the service still has a quorum. The operator "
        "replaces a node that has taken no part for `spec.rollout.replaceUnresponsiveAfter`. This reason also "
        "precedes `QuorumSuspected` if half of the nodes stop serving.",
        "Follow `nextStep`, which names the likely cause and has the commands.",
        runbook=Runbook.NODES_UNREACHABLE,
    ),
    Meaning(
        Reason.QUORUM_SUSPECTED,
        (Phase.CREATING, Phase.AWAITING_OPEN, Phase.DEGRADED),
        Health.PERSON,
        "The operator has seen no quorum for `spec.recovery.quorumLossWindow`, but it has no proof that the quorum is "
        "lost.",
        "If the kubelets report the nodes as running, check the network first. Otherwise, check their Kubernetes "
        "nodes. Wait for those that will return with their disks, and taint only those that are permanently down. A "
        "taint or a recovery that you start can lose the transactions that only an unread disk has. `nextStep` has the "
        "commands.",
        runbook=Runbook.QUORUM_SUSPECTED,
    ),
    Meaning(
        Reason.OPERATOR_ISOLATED,
        (Phase.CREATING, Phase.AWAITING_OPEN, Phase.DEGRADED, Phase.RECOVERING),
        Health.PERSON,
        "The operator cannot reach any node of any network that it watches. The operator itself is cut off, and the "
        "services may be healthy.",
        "Check the NetworkPolicies and the Kubernetes node of the operator's pod. Leave the CCF nodes alone.",
        runbook=Runbook.NODES_UNREACHABLE,
    ),
    Meaning(
        Reason.ENDING_NODES,
        (Phase.RECOVERING,),
        Health.WORKS,
        "An administrator started a recovery although the quorum is not permanently lost. The operator terminates the "
        "nodes, and begins the attempt when it has proof that they have stopped.",
        "If a node does not terminate because its Kubernetes node is permanently down, taint that Kubernetes node as "
        "`nextStep` shows.",
        runbook=Runbook.RECOVERY_IN_PROGRESS,
    ),
    Meaning(
        Reason.BETWEEN_ATTEMPTS,
        (Phase.RECOVERING,),
        Health.WORKS,
        "The quorum is permanently lost. A recovery attempt begins shortly.",
        _NO_ACTION,
        runbook=Runbook.RECOVERY_IN_PROGRESS,
    ),
    Meaning(
        Reason.FENCING,
        (Phase.RECOVERING,),
        Health.WORKS,
        "Before a candidate starts on a volume, the operator needs proof that every node that wrote to the volume has "
        "terminated.",
        _NO_ACTION,
        runbook=Runbook.RECOVERY_IN_PROGRESS,
    ),
    Meaning(
        Reason.TAKING_VOLUME_SNAPSHOTS,
        (Phase.RECOVERING,),
        Health.WORKS,
        "The candidates are waiting for the VolumeSnapshots that `spec.recovery.snapshotBefore` requests.",
        _NO_ACTION,
        runbook=Runbook.RECOVERY_IN_PROGRESS,
    ),
    Meaning(
        Reason.VOLUME_SNAPSHOT_REQUIRED,
        (Phase.BLOCKED,),
        Health.PERSON,
        "A VolumeSnapshot that `spec.recovery.snapshotBefore` requires is not ready after its deadline.",
        "Fix the problem that the message reports, or set the policy to `BestEffort`. The recovery then continues "
        "immediately.",
        runbook=Runbook.NETWORK_BLOCKED,
    ),
    Meaning(
        Reason.CANDIDATES,
        (Phase.RECOVERING,),
        Health.WORKS,
        "The candidates are recovering the ledgers on the surviving volumes.",
        _NO_ACTION,
        runbook=Runbook.RECOVERY_IN_PROGRESS,
    ),
    Meaning(
        Reason.TRYING_AGAIN,
        (Phase.RECOVERING,),
        Health.WORKS,
        "A candidate terminated for a reason unrelated to its ledger. The operator starts another candidate on that "
        "volume before it chooses a winner.",
        _NO_ACTION,
        runbook=Runbook.RECOVERY_IN_PROGRESS,
    ),
    Meaning(
        Reason.BEST_IS_SILENT,
        (Phase.RECOVERING,),
        Health.WORKS,
        "The candidate with the highest TxID has not answered recently. It must answer before the operator can choose "
        "it.",
        _NO_ACTION,
        runbook=Runbook.RECOVERY_IN_PROGRESS,
    ),
    Meaning(
        Reason.LOSS_DOUBTED,
        (Phase.RECOVERING,),
        Health.WORKS,
        "New observations contradict the proof that the quorum is lost. While they do, the operator destroys nothing "
        "and offers no service to the members.",
        "If this state lasts, abort the attempt with `kubectl ccf recovery abort`. Read `nextStep` first.",
        runbook=Runbook.TWO_SERVICES,
    ),
    Meaning(
        Reason.TWO_SERVICES,
        (Phase.BLOCKED,),
        Health.PERSON,
        "The old service has come back, although its Kubernetes nodes were declared permanently lost. The members may "
        "already have accepted the recovered service.",
        "Decide which service to keep. `kubectl ccf recovery approve` keeps the recovered service, and `kubectl ccf "
        "recovery abort` keeps the old one.",
        runbook=Runbook.TWO_SERVICES,
    ),
    Meaning(
        Reason.JOINING,
        (Phase.RECOVERING,),
        Health.WORKS,
        "Nodes are joining the recovered service. The message shows the progress and any failures.",
        "No action is needed, unless the message says that the operator waits for a second node.",
        runbook=Runbook.RECOVERY_IN_PROGRESS,
    ),
    Meaning(
        Reason.LOSERS_REMAIN,
        (Phase.RECOVERING,),
        Health.WORKS,
        "The winner is chosen. The operator asks the members to accept it only when it has proof that all other "
        "candidates have terminated.",
        "If a candidate does not terminate because its Kubernetes node is permanently down, taint that Kubernetes "
        "node as `nextStep` shows.",
        runbook=Runbook.RECOVERY_IN_PROGRESS,
    ),
    Meaning(
        Reason.NO_PRIMARY,
        (Phase.RECOVERING,),
        Health.PERSON,
        "The recovered service has had no primary for `spec.recovery.quorumLossWindow`.",
        "Terminate the nodes that hang, as `nextStep` shows. The operator then starts a new attempt.",
        runbook=Runbook.RECOVERY_IN_PROGRESS,
    ),
    Meaning(
        Reason.ELECTING,
        (Phase.AWAITING_MEMBERS,),
        Health.WORKS,
        "The nodes of the recovered service are electing a primary. The members can continue after the election.",
        _NO_ACTION,
        runbook=Runbook.AWAITING_MEMBERS,
    ),
    Meaning(
        Reason.ACCEPT_SERVICE,
        (Phase.AWAITING_MEMBERS,),
        Health.MEMBERS,
        "The ledger is recovered, and the members must accept the recovered service. There is no time limit.",
        "The members check and accept the service with `kubectl ccf open`. Then they submit their recovery shares.",
        runbook=Runbook.AWAITING_MEMBERS,
    ),
    Meaning(
        Reason.RECOVERY_SHARES,
        (Phase.AWAITING_MEMBERS,),
        Health.MEMBERS,
        "The members have accepted the service. It needs recovery shares to decrypt its ledger.",
        "The recovery members submit their shares with `kubectl ccf submit-share`. If the primary changes, they must "
        "submit them again.",
        runbook=Runbook.AWAITING_MEMBERS,
    ),
    Meaning(
        Reason.DECRYPTING,
        (Phase.AWAITING_MEMBERS,),
        Health.WORKS,
        "The members have submitted enough recovery shares, and CCF is decrypting the ledger.",
        _NO_ACTION,
        runbook=Runbook.AWAITING_MEMBERS,
    ),
    Meaning(
        Reason.OPENING,
        (Phase.AWAITING_MEMBERS,),
        Health.WORKS,
        "The ledger is decrypted. The service is open when the transaction that opens it has committed and a quorum "
        "reports that.",
        _NO_ACTION,
        runbook=Runbook.AWAITING_MEMBERS,
    ),
    Meaning(
        Reason.DEAD_END_SUSPECTED,
        (Phase.AWAITING_MEMBERS,),
        Health.WORKS,
        "The node that had to open the service terminated at a point from which CCF cannot continue.",
        "No action is needed yet. If this state lasts, the operator starts a new attempt, and the members must vote "
        "and submit their shares again.",
        runbook=Runbook.AWAITING_MEMBERS,
    ),
    Meaning(
        Reason.NAME_TAKEN,
        (Phase.BLOCKED,),
        Health.PERSON,
        "The network needs the names of objects that already exist and do not belong to it.",
        "Delete or rename those objects, or give the network another name.",
        runbook=Runbook.NETWORK_BLOCKED,
    ),
    Meaning(
        Reason.VOLUMES_FOUND,
        (Phase.BLOCKED,),
        Health.PERSON,
        "Volumes of an earlier network with this name exist, or clients still know a service whose volumes are gone. "
        "The operator does not start a new service, because you may need the old ledgers.",
        "Recover from the volumes with `kubectl ccf recovery adopt`, or start a new service with `kubectl ccf "
        "recovery ignore`.",
        runbook=Runbook.VOLUMES_FOUND,
    ),
    Meaning(
        Reason.STATUS_OUTDATED,
        (Phase.BLOCKED,),
        Health.PERSON,
        "Volumes, PVCs or running pods show that the status is out of date. An older copy was restored, or the status "
        "was edited. The operator does not act on it. The message lists the evidence.",
        "Restore the newest copy of the status. If nodes still serve, the operator rebuilds the status from them. "
        "Otherwise, recover from the volumes with `kubectl ccf recovery adopt`.",
        runbook=Runbook.STATUS_OUTDATED,
    ),
    Meaning(
        Reason.START_FAILED,
        (Phase.BLOCKED,),
        Health.PERSON,
        "The first node terminated before it created a service. The message gives the cause.",
        "Correct the spec or the objects that it refers to. The operator then starts a new first node. If the node "
        "may have served clients without the operator seeing it, recreate the CCFNetwork as `nextStep` shows, so that "
        "the operator reads its volume.",
        runbook=Runbook.NODES_NOT_STARTING,
    ),
    Meaning(
        Reason.LOST_BEFORE_OPEN,
        (Phase.BLOCKED,),
        Health.PERSON,
        "A majority of the nodes terminated before the operator saw the service open. If the service was never "
        "opened, there is nothing to recover.",
        "Delete the CCFNetwork and create it again. The operator then reads the volumes, and you decide whether to "
        "recover from them.",
        runbook=Runbook.NETWORK_BLOCKED,
    ),
    Meaning(
        Reason.RECOVERY_DISABLED,
        (Phase.BLOCKED,),
        Health.PERSON,
        "The quorum is permanently lost, and `spec.recovery.mode` is `Disabled`.",
        "Set the mode to `Automatic` or `Manual`, or start one recovery with `kubectl ccf recovery start`.",
        runbook=Runbook.NETWORK_BLOCKED,
    ),
    Meaning(
        Reason.RECOVERY_PAUSED,
        (Phase.BLOCKED,),
        Health.PERSON,
        "An administrator aborted the last attempt, so the operator does not start another.",
        "Resume recovery with `kubectl ccf recovery resume`.",
        runbook=Runbook.NETWORK_BLOCKED,
    ),
    Meaning(
        Reason.DRILL_FINISHED,
        (Phase.BLOCKED,),
        Health.PERSON,
        "The network is a restore drill, and `status.restoreDrill` has its result. The operator stops all its pods.",
        "Delete the CCFNetwork and its PVC.",
        runbook=Runbook.NETWORK_BLOCKED,
    ),
    Meaning(
        Reason.CLAIMING_ARCHIVE,
        (Phase.RECOVERING,),
        Health.WORKS,
        "The recovery reads the end of the archive, and checks that no other site has taken over.",
        _NO_ACTION,
        runbook=Runbook.ARCHIVE_AND_FAILOVER,
    ),
    Meaning(
        Reason.FETCHING_ARCHIVE,
        (Phase.RECOVERING,),
        Health.WORKS,
        "The archive reaches further than every volume, so the operator copies it to a new volume.",
        _NO_ACTION,
        runbook=Runbook.ARCHIVE_AND_FAILOVER,
    ),
    Meaning(
        Reason.HANDING_OVER,
        (Phase.RECOVERING,),
        Health.WORKS,
        "A switchover has found nothing missing, and archives the end of the ledger.",
        _NO_ACTION,
        runbook=Runbook.ARCHIVE_AND_FAILOVER,
    ),
    Meaning(
        Reason.ARCHIVE_UNREACHABLE,
        (Phase.BLOCKED,),
        Health.PERSON,
        "The recovery cannot claim the archive, so it cannot check that no other site has taken over.",
        "Restore access to the archive. If no other site was promoted, you can approve the recovery instead, which "
        "loses the transactions that only the archive has.",
        runbook=Runbook.ARCHIVE_AND_FAILOVER,
    ),
    Meaning(
        Reason.SWITCHOVER_BLOCKED,
        (Phase.BLOCKED,),
        Health.PERSON,
        "A switchover has stopped the nodes, but it cannot rule out data loss or cannot write to the archive.",
        "Fix the cause, or recover the service on this site with `kubectl ccf recovery abort`.",
        runbook=Runbook.ARCHIVE_AND_FAILOVER,
    ),
    Meaning(
        Reason.HANDED_OVER,
        (Phase.BLOCKED,),
        Health.PERSON,
        "A switchover has handed the service over to another site.",
        "Set `spec.standby` to follow that site.",
        runbook=Runbook.SUPERSEDED,
    ),
    Meaning(
        Reason.SUPERSEDED,
        (Phase.BLOCKED,),
        Health.PERSON,
        "Another network owns the archive. This network stops its nodes, does not recover, and keeps its volumes.",
        "If this network replaces a lost one, fail over. Otherwise, set `spec.standby` to follow the owner, or retire "
        "this network. Keep its PVCs, which may hold the only copy of lost transactions.",
        runbook=Runbook.SUPERSEDED,
    ),
    Meaning(
        Reason.VOLUMES_TAKEN,
        (Phase.BLOCKED,),
        Health.PERSON,
        "The quorum is lost, and no PVC can be used for a recovery. Each one is being deleted, is gone, or is waiting "
        "for its volume. The operator does not begin an attempt that could start no candidate.",
        "Follow `nextStep` to set the reclaim policy of the volumes to `Retain` and to bind them to their PVCs again.",
        runbook=Runbook.VOLUMES_AT_RISK,
    ),
    Meaning(
        Reason.NOTHING_RECOVERED,
        (Phase.BLOCKED,),
        Health.PERSON,
        "No candidate has recovered a ledger that the operator can choose.",
        "Bring back a volume or a Kubernetes node, or abort the attempt with `kubectl ccf recovery abort`.",
        runbook=Runbook.APPROVAL_REQUIRED,
    ),
    Meaning(
        Reason.APPROVAL_REQUIRED,
        (Phase.BLOCKED,),
        Health.PERSON,
        "Committed transactions may be missing from the recovered ledger, or `spec.recovery.mode` is `Manual`. "
        "`status.attempt.possibleLoss` lists what may be missing.",
        "Bring back the missing volumes, or accept the possible loss with `kubectl ccf recovery approve`.",
        runbook=Runbook.APPROVAL_REQUIRED,
    ),
    Meaning(
        Reason.MAY_HAVE_OPENED,
        (Phase.BLOCKED,),
        Health.PERSON,
        "A service that an earlier attempt recovered may have been opened and used, and its ledger is unavailable.",
        "Bring back its volumes, or accept the loss of that service with `kubectl ccf recovery approve`.",
        runbook=Runbook.APPROVAL_REQUIRED,
    ),
    Meaning(
        Reason.LEDGER_UNDECRYPTABLE,
        (Phase.BLOCKED,),
        Health.PERSON,
        "In an earlier attempt, CCF failed to decrypt an entry of the winner's ledger. The operator chooses no other "
        "winner automatically, and no standing approval applies.",
        "Select the ledger that `nextStep` names with `kubectl ccf recovery pin`. If the entry has committed, restore "
        "a backup.",
        runbook=Runbook.LEDGER_UNDECRYPTABLE,
    ),
    Meaning(
        Reason.PLATFORM_MISMATCH,
        (Phase.BLOCKED,),
        Health.PERSON,
        "The spec asks for SEV-SNP, but a node of the new or recovered service reports another platform or none. The "
        "operator does not ask the members to open the service.",
        "Give the pods the SEV-SNP device and replace the service, as `nextStep` shows. To continue without "
        "protection, set `spec.confidential.allowVirtual`, or remove the SEV-SNP settings.",
        runbook=Runbook.PROTECTION_MISSING,
    ),
    Meaning(
        Reason.LEDGER_NOT_ON_VOLUME,
        (Phase.BLOCKED,),
        Health.PERSON,
        "A node has a RuntimeClass, and its writes do not reach its volume. The operator does not ask the members to "
        "open a new or recovered service. If an open service has lost its quorum, the operator does not start a "
        "recovery while that node runs.",
        "Remove or change `spec.pods.runtimeClassName` and replace the service, as `nextStep` shows. To accept the "
        "risk, set `spec.recovery.allowUnverifiedVolumes`. After a quorum loss, copy the ledger out of the node's pod "
        "instead, and then delete the pod.",
        runbook=Runbook.PROTECTION_MISSING,
    ),
    Meaning(
        Reason.FOREIGN_NODE,
        (Phase.RECOVERING,),
        Health.WORKS,
        "The recovered service trusts a node that the operator did not start. The operator stops its own nodes of that "
        "service, and then starts a new attempt.",
        "Stop the node at the address in the message, so that it does not join again.",
        runbook=Runbook.FOREIGN_NODE,
    ),
    Meaning(
        Reason.FOREIGN_NODE,
        (Phase.BLOCKED,),
        Health.PERSON,
        "A node that the operator did not start has joined a new service, or three recovered services.",
        "Stop the node at the address in the message. Then create the new network again, or resume recovery with "
        "`kubectl ccf recovery resume`.",
        runbook=Runbook.FOREIGN_NODE,
    ),
    Meaning(
        Reason.POLICY_NOT_ENFORCED,
        (Phase.BLOCKED,),
        Health.PERSON,
        "The NetworkPolicy is missing or is not enforced, so any pod could join the new or recovered service. The "
        "operator does not ask the members to open it.",
        "Enable NetworkPolicies in the cluster. To accept the risk, set `spec.networkPolicy.allowUnenforced`.",
        runbook=Runbook.PROTECTION_MISSING,
    ),
    Meaning(
        Reason.SYNCHRONOUS_FAILED,
        (Phase.BLOCKED,),
        Health.PERSON,
        "The durability Synchronous does not work on the volumes of a new service. The operator does not ask the "
        "members to open it.",
        "Create the network again with a StorageClass that has ext4 or XFS, or set `spec.storage.durability` to "
        "Periodic.",
        runbook=Runbook.PROTECTION_MISSING,
    ),
    Meaning(
        Reason.DELETED,
        (Phase.DELETING,),
        Health.WORKS,
        "The network is being deleted. The operator terminates its nodes and keeps its volumes.",
        _NO_ACTION,
    ),
)


def health_of(phase: Phase, reason: str) -> Health:
    """Return the health for a phase and a reason. If the table lacks the pair, the phase alone decides."""
    meaning = _meaning_of(phase, reason)
    return meaning.health if meaning is not None else _BY_PHASE.get(phase, Health.WORKS)


def runbook_of(phase: Phase, reason: str) -> Runbook | None:
    """Return the runbook for a phase and a reason. The result is None if they need no attention or are unknown."""
    meaning = _meaning_of(phase, reason)
    return meaning.runbook if meaning is not None else None


def _meaning_of(phase: Phase, reason: str) -> Meaning | None:
    return next((one for one in MEANINGS if one.reason.value == reason and phase in one.phases), None)


_BY_PHASE = {
    Phase.AWAITING_OPEN: Health.MEMBERS,
    Phase.RUNNING: Health.SERVES,
    Phase.BLOCKED: Health.PERSON,
}

"""Defines the input and the output of the decision for one CCFBackup."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime

from ccf_operator.api.backup import CCFBackupSpec, CCFBackupStatus
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.backups.origin import Origin
from ccf_operator.domain.helper_pods.lifecycle import WantedPod, plan_pods
from ccf_operator.domain.observation import PodView, VolumeSnapshotView


@dataclass(frozen=True)
class BackupView:
    """The observed state of a backup: its network (None if missing), its pods, and the VolumeSnapshot with its name."""

    spec: CCFBackupSpec
    status: CCFBackupStatus
    uid: str
    network_spec: CCFNetworkSpec | None
    network: NetworkStatus | None
    pods: tuple[PodView, ...]
    now: datetime
    network_uid: str = ""
    name: str = ""
    namespace: str = ""
    origin: Origin = Origin.NEW
    volume_snapshot: VolumeSnapshotView | None = None
    is_snapshot_unknown: bool = False
    """Whether the API server does not serve VolumeSnapshots, which does not show that this one is gone."""
    verify_request: str | None = None
    """The value of the annotation that requests a verification."""
    another_is_being_verified: bool = False
    """Whether a pod is currently verifying another backup of the same network."""


SNAPSHOTS_NOT_SERVED = "The cluster does not serve VolumeSnapshots. Install their CRDs and their controller."


@dataclass(frozen=True)
class StartCopier:
    """Create the pod that copies the ledger of this node."""

    node: NodeRecord


@dataclass(frozen=True)
class TakeSnapshot:
    """Create the backup's VolumeSnapshot of this volume."""

    volume: str


@dataclass(frozen=True)
class StartVerifier:
    """Create a pod with this name to verify the backup."""

    pod: str


@dataclass(frozen=True)
class StartFinder:
    """Create a pod with this name to look up the stored copy that has the backup's name."""

    pod: str


BackupEffect = StartCopier | TakeSnapshot | StartVerifier | StartFinder


@dataclass(frozen=True)
class BackupPlan:
    """The status to write first, followed by the pods to delete and the object to create."""

    status: CCFBackupStatus
    delete: tuple[PodView, ...] = ()
    create: BackupEffect | None = None


def plan_backup_pod(view: BackupView, status: CCFBackupStatus, wanted: WantedPod[BackupEffect] | None) -> BackupPlan:
    """Return the plan that writes `status` and leaves the backup with only the wanted pod."""
    delete, create = plan_pods([wanted] if wanted is not None else [], view.pods, view.now)
    return BackupPlan(status, delete, next(iter(create), None))

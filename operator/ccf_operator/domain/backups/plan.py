"""What is decided on for one backup, and what comes of it."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime

from ccf_operator.api.backup import CCFBackupSpec, CCFBackupStatus
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.helper_pods.lifecycle import WantedPod, plan_pods
from ccf_operator.domain.observation import PodView, VolumeSnapshotView


@dataclass(frozen=True)
class BackupView:
    """A backup, its network (None: there is none), its pods, and the VolumeSnapshot of its name if it is to be one."""

    spec: CCFBackupSpec
    status: CCFBackupStatus
    uid: str
    network_spec: CCFNetworkSpec | None
    network: NetworkStatus | None
    pods: tuple[PodView, ...]
    now: datetime
    network_uid: str = ""
    volume_snapshot: VolumeSnapshotView | None = None
    verify_request: str | None = None
    """The annotation by which people have it read back."""
    another_is_verified: bool = False
    """Whether a pod reads another backup of the network just now."""


@dataclass(frozen=True)
class StartCopier:
    """Create the pod that copies the ledger beside a node."""

    node: NodeRecord


@dataclass(frozen=True)
class TakeSnapshot:
    """Create the backup's VolumeSnapshot of this volume."""

    volume: str


@dataclass(frozen=True)
class StartVerifier:
    """Create the pod of this name, which reads the backup back."""

    pod: str


BackupEffect = StartCopier | TakeSnapshot | StartVerifier


@dataclass(frozen=True)
class BackupPlan:
    """The status to write, and then what to do: pods to delete, and what to create."""

    status: CCFBackupStatus
    delete: tuple[PodView, ...] = ()
    create: BackupEffect | None = None


def plan_backup_pod(view: BackupView, status: CCFBackupStatus, wanted: WantedPod[BackupEffect] | None) -> BackupPlan:
    """Return the plan that writes `status` and leaves the backup with only the wanted pod."""
    delete, create = plan_pods([wanted] if wanted is not None else [], view.pods, view.now)
    return BackupPlan(status, delete, next(iter(create), None))

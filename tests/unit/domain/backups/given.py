"""Builds a network, a backup of it and the backup's pods."""

from typing import Any

from ccf_operator.api.backup import BackupCondition, CCFBackupSpec, CCFBackupStatus
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.service_status import Participation, QuorumEvidence
from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.domain.backups.lifecycle import decide_backup
from ccf_operator.domain.backups.plan import BackupPlan, BackupView
from ccf_operator.domain.observation import ContainerView, PodView
from support.domain.given import START, at, ended_container, pod, record, spec, volume

NAMES = ("n0", "n1", "n2")
WANTED = CCFBackupSpec.model_validate(
    {"network": "bank", "destination": {"persistentVolumeClaim": {"claimName": "kept"}}}
)


def serving(name: str) -> NodeRecord:
    return record(name, serving=True)


def network(primary: str = "n0", **other: Any) -> NetworkStatus:
    status = NetworkStatus(phase=Phase.RUNNING, nodes=[serving(name) for name in NAMES])
    status.volumes = [volume(f"v-{name}") for name in NAMES]
    status.quorum.evidence = [
        QuorumEvidence(node=name, state=Participation.PRIMARY if name == primary else Participation.BACKUP, at=START)
        for name in NAMES
    ]
    return status.model_copy(update=other)


def decide(status: CCFBackupStatus | None = None, *pods: PodView, now: float = 0, **fields: Any) -> BackupPlan:
    known: dict[str, Any] = {"spec": WANTED, "uid": "uid", "network_spec": spec(), "network": network(), **fields}
    return decide_backup(BackupView(status=status or CCFBackupStatus(), pods=pods, now=at(now), **known))


def condition(plan: BackupPlan, kind: BackupCondition = BackupCondition.COMPLETE) -> tuple[str, str]:
    found = plan.status.condition(kind)
    return (found.status, found.reason) if found is not None else ("", "")


def backup_pod(message: str | None = None, code: int = 0, name: str = "backup-1", **fields: Any) -> PodView:
    """Return a running backup pod or, if `message` is set, one that terminated with that message."""
    running = ContainerView(running=True, started_at=START)
    ended = {"phase": "Succeeded" if code == 0 else "Failed", "scanner": ended_container(code, message=message or "")}
    return pod(name, **{**({"scanner": running} if message is None else ended), **fields})

"""A model of the logs from which the operator learns that a rekey has stalled the commits."""

from dataclasses import dataclass, field

from ccf_operator.api.ccf_settings import LogLevel
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.observation import Observation, StallLog
from ccf_operator.domain.quorum.rekey_stall import logs_to_read
from model.kubernetes_model import Kubernetes


@dataclass
class StallLogs:
    """Reads the logs as the operator does: in the background, so that only a later reconcile has the result."""

    are_readable: bool = True
    requested: set[str] = field(default_factory=set)

    def latest(self, cluster: Kubernetes, observation: Observation) -> dict[str, StallLog]:
        wanted, level = logs_to_read(ReadOnlyContext(observation, observation.status)), observation.spec.log_level
        logs = {name: self._read(cluster, name, level) for name in wanted.backups if name in self.requested}
        was_primary_requested, self.requested = wanted.primary in self.requested, set(wanted.backups)
        if wanted.primary is not None and any(log.has_refusal for log in logs.values()):
            self.requested.add(wanted.primary)
            if was_primary_requested:
                logs[wanted.primary] = self._read(cluster, wanted.primary, level)
        return logs

    def _read(self, cluster: Kubernetes, name: str, level: LogLevel) -> StallLog:
        pod = cluster.pods.get(name)
        machine = cluster.machines.get(pod.machine) if pod is not None else None
        if not self.are_readable or machine is None or not (machine.works and machine.exists):
            return StallLog(is_unreadable=True)
        process = pod.process
        return StallLog(
            has_refusal=process.logs_refusals and level is not LogLevel.FATAL,
            new_secrets=process.logged_secrets if level not in (LogLevel.FAIL, LogLevel.FATAL) else frozenset(),
        )

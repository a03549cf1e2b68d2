"""A model of the logs from which the operator learns the IDs and the errors of joiners, and why nodes abort."""

from dataclasses import dataclass, field

from ccf_operator.api.ccf_settings import LogLevel
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.known_to_primary import unregistered_joiners
from ccf_operator.domain.nodes.unidentified_joiners import joiners_to_read
from ccf_operator.domain.observation import Observation, ProbeOutput, is_abort_unexplained
from model.kubernetes_model import Kubernetes, Pod

TIMED_OUT = "Timeout was reached (28)"


@dataclass
class JoinerLogs:
    """Reads the logs as the operator does: in the background, so that only a later reconcile has the result."""

    are_readable: bool = True
    """False if the API server cannot reach the kubelets, or if the operator lacks the permission."""
    requested: set[str] = field(default_factory=set)

    def latest(self, cluster: Kubernetes, observation: Observation) -> dict[str, ProbeOutput]:
        wanted = {record.name for record in joiners_to_read(ReadOnlyContext(observation, observation.status))}
        wanted |= {pod.name for pod in observation.pods.values() if is_abort_unexplained(pod)}
        finished, self.requested = wanted & self.requested, wanted
        pods = (cluster.pods[name] for name in finished if name in cluster.pods)
        starts = {pod.uid: self._read(cluster, pod, observation.spec.log_level) for pod in pods}
        return self._ends(cluster, observation) | starts

    def _ends(self, cluster: Kubernetes, observation: Observation) -> dict[str, ProbeOutput]:
        stuck = (cluster.pods.get(one.name) for one in unregistered_joiners(observation.status.nodes, observation.now))
        failing = (pod for pod in stuck if pod is not None and pod.process is not None and pod.process.never_arrives)
        return {pod.uid: ProbeOutput(join_error=TIMED_OUT) for pod in failing if self.are_readable}

    def _read(self, cluster: Kubernetes, pod: Pod, level: LogLevel) -> ProbeOutput:
        machine = cluster.machines.get(pod.machine)
        is_removed = pod.deleting and pod.seen.terminated is not None  # The kubelet removes a deleted pod's containers.
        if not self.are_readable or machine is None or not (machine.works and machine.exists) or is_removed:
            return ProbeOutput(problem="the log is unavailable")
        if pod.process is not None and pod.process.failed_task is not None:
            return ProbeOutput(task_failure=f"Ledger operations task failed with exception: {pod.process.failed_task}")
        if pod.process is None or level in (LogLevel.FAIL, LogLevel.FATAL):
            return ProbeOutput("")
        line = f"2026-01-01T00:00:00.000000Z 0 [info ] node_state.h:616 | Created join node n[{pod.process.node_id}]"
        return ProbeOutput(line)

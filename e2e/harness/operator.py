"""Kills, scales and observes the operator under test."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass

from e2e.harness.faults import Faults
from e2e.harness.kubectl import Kubectl, KubectlFailed
from e2e.harness.waiting import eventually

DEPLOYMENT = "ccf-operator"


@dataclass(frozen=True)
class Operator:
    """The operator's Deployment. `kubectl` is in its namespace."""

    kubectl: Kubectl
    faults: Faults

    def kill(self) -> None:
        """Kill every operator process with SIGKILL. Also delete the pods, so that new ones start immediately."""
        self.faults.require_alone("an operator that is killed")
        pods = self._pods()
        for pod in pods:
            with suppress(RuntimeError, KubectlFailed):  # The process has exited or has not started yet.
                self.faults.kill_process(self.kubectl, pod, container="operator")
        self.kubectl.delete("pod", pods, "--grace-period=0", "--force", "--wait=false")

    def scale(self, replicas: int) -> None:
        """Set the number of replicas, and wait until they are ready."""
        self.request_replicas(replicas)
        eventually(f"{replicas} operators run", lambda: self._counts() == (replicas, replicas), within=90)

    def request_replicas(self, replicas: int) -> None:
        """Set the number of replicas without waiting."""
        self.faults.require_alone("scaling the operator")
        self.kubectl.run("scale", f"deployment/{DEPLOYMENT}", f"--replicas={replicas}")

    def restart(self) -> None:
        """Replace the pods with one new pod, and wait until it is ready."""
        self.scale(0)
        self.scale(1)

    @contextmanager
    def stopped(self) -> Iterator[None]:
        """Stop the operator during the block, so that it sees the changes only afterwards."""
        self.scale(0)
        yield
        self.scale(1)

    def cut_off_from(self, kubectl: Kubectl, pods: Sequence[str]) -> None:
        """Drop all packets between the operator and these pods. The operator can still reach the API server."""
        self.faults.require_alone("an operator that is cut off")
        ours = [f"{self.kubectl.namespace}/{pod}" for pod in sorted(self._pods())]
        self.faults.partition(kubectl, ours, pods)

    def machines(self) -> set[str]:
        """Return the Kubernetes nodes on which the operator runs."""
        return {self._machine_of(pod) for pod in self._pods()}

    def leader(self) -> str:
        """Return the name of the pod that holds the Lease."""
        return str(self.kubectl.get("lease", f"{DEPLOYMENT}-leader")["spec"]["holderIdentity"])

    def move_to(self, machine: str) -> None:
        """Place every replica on this Kubernetes node."""
        for pod in self._pods():
            if self._machine_of(pod) != machine:
                self._replace(pod, *self.kubectl.names("nodes") - {machine})

    def move_leader_to(self, machine: str) -> str:
        """Place the leader on this Kubernetes node and the passive replica on another. Return the leader's pod."""
        leader = eventually("one of the pods leads", self._leading_pod, within=30)
        [passive] = self._pods() - {leader}
        if self._machine_of(leader) == machine:
            if self._machine_of(passive) == machine:
                self._replace(passive, machine)
            return leader
        if self._machine_of(passive) != machine:
            passive = self._replace(passive, *self.kubectl.names("nodes") - {machine})
        self._replace(leader, machine)
        eventually("the passive replica becomes the leader", lambda: self.leader() == passive, within=30)
        return passive

    @contextmanager
    def frozen(self, pod: str) -> Iterator[None]:
        """Suspend one operator process during the block."""
        self.faults.require_alone("a frozen operator")
        self.faults.freeze(self.kubectl, pod, container="operator")
        yield
        self.faults.thaw(self.kubectl, pod)

    def count_ready_without_restarts(self) -> int:
        """How many operators are ready and have never been restarted."""
        pods = self.kubectl.list("pods", "app.kubernetes.io/name=ccf-operator")
        containers = [c for pod in pods for c in pod["status"].get("containerStatuses", [])]
        return sum(c["ready"] and c["restartCount"] == 0 for c in containers)

    def _leading_pod(self) -> str | None:
        """Return the leader, or None unless there are exactly two pods and the Lease names one of them."""
        leader, pods = self.leader(), self._pods()
        return leader if leader in pods and len(pods) == 2 else None

    def _machine_of(self, pod: str) -> str:
        return str(self.kubectl.get("pod", pod)["spec"]["nodeName"])

    def _replace(self, pod: str, *avoided: str) -> str:
        """Delete an operator pod gracefully. Return its ready replacement, on a Kubernetes node not in `avoided`."""
        before = self._pods()
        with self.faults.no_new_pods(self.kubectl, *avoided):
            self.kubectl.delete("pod", [pod])
            eventually("another operator is ready", lambda: self._counts() == (len(before), len(before)), within=90)
        [new] = self._pods() - before
        return new

    def _pods(self) -> set[str]:
        return self.kubectl.names("pods", "app.kubernetes.io/name=ccf-operator")

    def _counts(self) -> tuple[int, int]:
        """Return the number of pods, including terminating ones, and the number of ready pods."""
        pods = self.kubectl.list("pods", "app.kubernetes.io/name=ccf-operator")
        ready = [c for pod in pods for c in pod["status"].get("conditions", []) if c["type"] == "Ready"]
        return len(pods), sum(c["status"] == "True" for c in ready)

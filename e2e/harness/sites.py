"""Controls one of the sites that share a network's archive."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from e2e.harness.kubectl import Object
from e2e.harness.network import Network
from e2e.harness.operator import Operator
from e2e.harness.shared_bucket import READ, SharedBucket
from e2e.harness.tx_ids import tx_id
from e2e.harness.waiting import eventually

ARCHIVE_CONTAINER = "scanner"


@dataclass(frozen=True)
class Site:
    """A CCFNetwork and its CCFArchive. The site's name is also its account in the bucket."""

    name: str
    network: Network
    bucket: SharedBucket

    @property
    def operator(self) -> Operator:
        """The operator that `install_own_operator` started for this site."""
        return Operator(self.network.kubectl, self.network.setting.faults)

    def create_archive(self, actions: tuple[str, ...], *, named: bool = True) -> None:
        """Create the CCFArchive, with credentials that allow only these actions. It has a `site` if `named`."""
        kubectl, name = self.network.kubectl, self.network.name
        self.bucket.allow(self.name, actions)
        spec = {"network": name, "destination": self.bucket.destination(kubectl, self.name)}
        if named:
            spec["site"] = self.name
        kubectl.apply(
            {"apiVersion": "ccf.dev/v1alpha1", "kind": "CCFArchive", "metadata": {"name": name}, "spec": spec}
        )

    def stand_by(self, actions: tuple[str, ...] = READ) -> None:
        """Create the network as a standby, or change it into one. By default, it can only read the bucket."""
        self.create_archive(actions)
        self.network.spec["standby"] = True
        self.network.create()

    def wait_for_archive(self, what: str, check: Callable[[dict[str, Any]], object], within: float = 120) -> None:
        """Wait until `check` is true for the status of the CCFArchive."""

        def checked() -> bool:
            status = self.network.kubectl.get("ccfarchive", self.network.name)["status"]
            assert check(status), status
            return True

        eventually(f"{self.name}: {what}", checked, within=within, every=0.5)

    def wait_until_caught_up(self, active: Site, within: float = 120) -> None:
        """Wait until this site has archived or applied an entry that the active site commits now."""
        active.network.write(1)
        last = active.network.client.committed[-1].tx_id
        self.wait_for_archive(
            f"the archive reaches {last}",
            lambda it: is_ready(it) and it["activeSite"] == active.name and tx_id(it["txID"]) >= tx_id(last),
            within,
        )

    def wait_until_following(self, active: Site) -> None:
        """Wait until this site is a healthy standby that has caught up."""
        self.network.wait_for(f"{self.name} is a standby", lambda it: it["reason"] == "Following" and is_ready(it))
        self.wait_until_caught_up(active)
        assert self.network.running_pod_uids() == set()

    def crash(self) -> None:
        """Stop the site's own operator, and kill the archiver and the nodes."""
        network = self.network
        self.operator.scale(0)
        [archiver] = self.pods("archive")
        network.setting.faults.kill_process(network.kubectl, archiver["metadata"]["name"], container=ARCHIVE_CONTAINER)
        network.kill(*network.trusted())

    def pods(self, task: str) -> list[Object]:
        """Return the running pods of a task, such as `archive` or `follow`."""
        pods = self.network.kubectl.list("pods", f"ccf.dev/archive-task={task}")
        return [pod for pod in pods if pod["status"]["phase"] == "Running"]


def is_ready(status: dict[str, Any]) -> bool:
    """Return whether a status has the condition `Ready`."""
    return any(one["type"] == "Ready" and one["status"] == "True" for one in status["conditions"])

"""Controls a network under test as a user does: with manifests, kubectl and the CCF API."""

import errno
import json
import os
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any

from ccf_operator.ccf.failure_log import suggests_full_disk
from ccf_operator.model import names
from e2e.harness.client import Client, Written, missing
from e2e.harness.connectivity import Connectivity
from e2e.harness.consortium import Consortium, NodeInterface, retry
from e2e.harness.faults import Faults
from e2e.harness.kubectl import Kubectl, Object
from e2e.harness.tx_ids import tx_id
from e2e.harness.waiting import NeverHappened, eventually
from e2e.harness.writer import Writer
from support.required_actions import node_ids_to_remove, nodes_to_trust, required

CURRENT_STATE_FIELDS = (
    "phase",
    "reason",
    "message",
    "nextStep",
    "conditions",
    "obstacles",
    "quorum",
    "attempt",
    "orphanedVolumes",
)
"""The status fields that describe the current state. The other fields hold history."""


@dataclass(frozen=True)
class Setting:
    """The cluster, the CCF image and the fault injector for a network."""

    kubectl: Kubectl
    connectivity: Connectivity
    faults: Faults
    image: str
    command: Sequence[str] = ()
    cluster_domain: str = "cluster.local"
    enforces_policies: bool = False
    """Whether NetworkPolicies are known to be enforced in the namespace."""


def command_with_prelude(setting: Setting, script: str) -> list[str]:
    """Return a node command that runs a shell script before CCF."""
    command = [*setting.command] or ["/opt/ccf/bin/js_generic"]  # the API's default
    return ["/bin/sh", "-c", f'{script}; exec "$@"', *command[:1], *command]


def reports_full_disk(text: str) -> bool:
    """Return whether a part of the status, as text, shows a full disk by a field, the errno or CCF's last output."""
    return any(sign in text for sign in ("missingBytes", "ENOSPC", os.strerror(errno.ENOSPC))) or suggests_full_disk(
        text
    )


def _status_error(status: dict[str, Any]) -> NeverHappened:
    """Return an error that summarises the status. `eventually` retries, and reports the last error on timeout."""
    return NeverHappened(f"{status.get('phase')}, {status.get('reason')}: {status.get('message')}")


INTACT_RESULTS = frozenset({"Recovered", "Surpassed"})
"""The results of candidates with intact ledgers. Among equal ledgers, only the first needs to recover."""


@dataclass
class Network:
    """One CCFNetwork in a namespace of its own."""

    setting: Setting
    name: str = "bank"
    nodes: int = 3
    consortium: Consortium = field(default_factory=Consortium)
    client: Client = field(default_factory=Client)
    spec: dict[str, Any] = field(default_factory=dict)
    allows_unenforced_policy: bool = True
    """Whether the manifest sets `networkPolicy.allowUnenforced`, unless the cluster enforces the policy."""
    is_disposable: bool = True
    """Whether the manifest turns off deletion protection, unless `spec` has that field."""
    writer: Writer = field(init=False)

    def __post_init__(self) -> None:
        self.writer = Writer(self.interfaces, f"steady-{self.name}")

    @property
    def kubectl(self) -> Kubectl:
        return self.setting.kubectl

    def manifest(self, **changes: Any) -> Object:
        """The manifest; `changes` override parts of the spec."""
        spec: dict[str, Any] = {"nodes": self.nodes, "image": self.setting.image}
        if self.setting.command:
            spec["command"] = list(self.setting.command)
        spec |= {**self.consortium.references(self.name), **self.spec, **changes}
        if self.allows_unenforced_policy and not self.setting.enforces_policies:
            spec["networkPolicy"] = {"allowUnenforced": True, **spec.get("networkPolicy", {})}
        if self.is_disposable:
            spec.setdefault("deletionProtection", False)
        return {"apiVersion": "ccf.dev/v1alpha1", "kind": "CCFNetwork", "metadata": {"name": self.name}, "spec": spec}

    def create(self) -> None:
        """Apply the ConfigMaps and the CCFNetwork."""
        self.kubectl.apply(*self.consortium.config_maps(self.name), self.manifest())

    def delete(self) -> None:
        """Delete the CCFNetwork, and wait until its node pods are gone. Its volumes remain."""
        self.kubectl.delete_networks([self.name])
        eventually("its pods are gone", lambda: not self.pods(), within=60)

    def object(self) -> Object:
        return self.kubectl.get("ccfnetwork", self.name)

    def status(self) -> dict[str, Any]:
        return self.object().get("status") or {}

    def replace_status(self, status: dict[str, Any]) -> None:
        """Replace the status, for example with an earlier one."""
        found = self.object()
        found["metadata"].pop("resourceVersion")
        self.kubectl.run("replace", "--subresource=status", "-f", "-", stdin=json.dumps({**found, "status": status}))

    def patch_status(self, **fields: Any) -> None:
        """Patch fields of the status."""
        patch = json.dumps({"status": fields})
        self.kubectl.run("patch", "ccfnetwork", self.name, "--subresource=status", "--type=merge", "-p", patch)

    def wait_for_phase(self, *phases: str, within: float = 120) -> dict[str, Any]:
        """Wait until the network is in one of these phases, and return the status."""
        what = f"phase {' or '.join(phases)} of {self.name}"
        return self.wait_for(what, lambda status: status.get("phase") in phases, within)

    def wait_for(self, what: str, check: Any, within: float = 120) -> dict[str, Any]:
        """Wait until `check(status)` is true, and return the status. Raises NeverHappened with the last message."""
        poll = self.kubectl.poller("ccfnetwork", self.name)

        def checked() -> dict[str, Any]:
            status = poll().get("status") or {}
            if not check(status):
                raise _status_error(status)
            return status

        return eventually(what, checked, within=within)

    def pods(self) -> list[Object]:
        """Return the pods of the network's nodes."""
        return self.kubectl.list("pods", f"ccf.dev/network={self.name},ccf.dev/node")

    def volumes(self) -> set[str]:
        return self.kubectl.names("pvc", f"ccf.dev/network={self.name}")

    def records(self) -> list[dict[str, Any]]:
        return list(self.status().get("nodes") or [])

    def serving(self) -> list[str]:
        """Nodes that serve clients."""
        return sorted(record["name"] for record in self.records() if record.get("serving") and "backfill" not in record)

    def endpoints(self) -> set[str]:
        """Return the pods that get new connections from the client Service."""
        slices = self.kubectl.list("endpointslices", f"kubernetes.io/service-name={names.client_service(self.name)}")
        endpoints = [endpoint for one in slices for endpoint in one["endpoints"] or ()]
        return {endpoint["targetRef"]["name"] for endpoint in endpoints if endpoint["conditions"]["ready"]}

    def trusted(self) -> list[str]:
        """Return the nodes that have joined the service and have not terminated."""
        return sorted(
            r["name"] for r in self.records() if r.get("joinedAt") and not r.get("ended") and not r.get("stop")
        )

    def record(self, node: str) -> dict[str, Any]:
        """The record of a node."""
        return next(record for record in self.records() if record["name"] == node)

    def volume_of(self, node: str) -> str:
        """The volume that a node writes."""
        return str(self.record(node)["volume"])

    def machine_of(self, node: str) -> str:
        """Return the Kubernetes node on which a CCF node runs."""
        return str(self.kubectl.get("pod", node)["spec"]["nodeName"])

    def uids(self) -> set[str]:
        """UIDs of the network's pods."""
        return {pod["metadata"]["uid"] for pod in self.pods()}

    def wait_for_winner(self, within: float = 90) -> dict[str, Any]:
        """Wait until a winner is chosen, and return the attempt."""
        status = self.wait_for("a winner is chosen", lambda s: (s.get("attempt") or {}).get("winner"), within)
        attempt: dict[str, Any] = status["attempt"]
        return attempt

    def choose_after_all_results(self) -> dict[str, dict[str, Any]]:
        """Wait for every candidate's result, and then let the operator choose. Return the candidates by volume.

        The recovery mode must be Manual. Otherwise, the operator skips the slower candidates once loss is ruled out.
        """
        blocked = self.wait_for("every candidate has a result", lambda status: status["reason"] == "ApprovalRequired")
        self.spec["recovery"]["mode"] = "Automatic"
        self.kubectl.apply(self.manifest())
        return {candidate["volume"]: candidate for candidate in blocked["attempt"]["candidates"]}

    def kill(self, *nodes: str) -> None:
        """Kill the CCF processes of these nodes simultaneously."""
        self.setting.faults.kill_process(self.kubectl, *nodes)

    def freeze(self, *nodes: str) -> None:
        """Suspend the CCF processes of these nodes."""
        for node in nodes:
            self.setting.faults.freeze(self.kubectl, node)

    def isolate(self, *nodes: str) -> None:
        """Cut each of these nodes off from its current peers. Clients and the operator can still reach it."""
        for node in nodes:
            self.setting.faults.partition(self.kubectl, [node], [peer for peer in self.trusted() if peer != node])

    def lose_all_volumes_but(self, left: str) -> None:
        """Kill all nodes, and wipe all volumes except one. Stop the operator first, or it acts before the wipe."""
        self.kill(*self.trusted())
        for volume in self.volumes() - {left}:
            self.setting.faults.wipe(self.kubectl, volume)

    def approve_if_required(self, within: float = 180) -> None:
        """Wait until the recovery chooses a winner or requires approval. Approve it in the second case."""
        status = self.wait_for(
            "the recovery has a winner or requires approval",
            lambda s: (s.get("attempt") or {}).get("winner") or s.get("reason") == "ApprovalRequired",
            within=within,
        )
        if status.get("reason") == "ApprovalRequired":
            eventually("the approval is applied", self._approve_by_token, within=30)

    def _approve_by_token(self) -> bool:
        return bool(self.decide("Approve", self.status()["attempt"]["token"])["status"]["state"] == "Applied")

    def run_approval_command(self) -> dict[str, Any]:
        """Run the approval command from the status, and return the attempt as it was shown for approval."""
        attempts: list[dict[str, Any]] = []

        def approved() -> bool:
            status = self.status()
            attempts.append(status["attempt"])
            assert required(status, "decision") == "Approve", status.get("requiredAction")
            created = self.kubectl.shell(required(status, "command"))
            name = created.split()[0].partition("/")[2]
            return self._applied(name)

        eventually("the approval is applied", approved, within=30)
        return attempts[-1]

    def decide(self, action: str, token: str, volume: str | None = None, **fields: str) -> Object:
        """Create a CCFRecoveryDecision, and return it after the operator has processed it."""
        spec = {"network": self.name, "token": token, "action": action, **({"volume": volume} if volume else {})}
        metadata = {"generateName": f"{self.name}-{action.lower()}-"}
        kind = {"apiVersion": "ccf.dev/v1alpha1", "kind": "CCFRecoveryDecision"}
        created = self.kubectl.run(
            "create", "-f", "-", "-o", "name", stdin=json.dumps(kind | {"metadata": metadata, "spec": spec | fields})
        )
        return self._answered(created.strip().partition("/")[2])

    def adopt(self, within: float = 120) -> None:
        """Wait until the operator has scanned the orphaned volumes, and adopt them."""
        offered = self.wait_for("adoption is offered", lambda s: (s.get("orphanedVolumes") or {}).get("token"), within)
        answer = self.decide("Adopt", str(offered["orphanedVolumes"]["token"]))
        assert answer["status"]["state"] == "Applied", answer["status"]["message"]

    def condition(self, kind: str) -> dict[str, Any]:
        """A condition of the status; empty if it is not there."""
        found = [c for c in self.status().get("conditions") or [] if c["type"] == kind]
        return dict(found[0]) if found else {}

    def status_text(self) -> str:
        """Return the status of the network, its nodes and the current attempt as text, without the history."""
        status = self.status()
        now = {key: status.get(key) for key in CURRENT_STATE_FIELDS}
        notes = [{key: record.get(key) for key in ("name", "note", "ended")} for record in status.get("nodes") or []]
        return json.dumps({**now, "nodes": notes}, ensure_ascii=False)

    def events(self) -> list[Object]:
        """Events about the network object."""
        everything = self.kubectl.list("events")
        return [e for e in everything if e["involvedObject"]["name"] == self.name]

    def claims(self) -> list[Object]:
        return self.kubectl.list("pvc", f"ccf.dev/network={self.name}")

    def running_pod_uids(self) -> set[str]:
        """Return the UIDs of the pods that run a CCF process and are not being deleted."""
        pods = [pod for pod in self.pods() if not pod["metadata"].get("deletionTimestamp")]
        return {pod["metadata"]["uid"] for pod in pods if _runs(pod)}

    def _applied(self, decision: str) -> bool:
        return bool(self._answered(decision)["status"]["state"] == "Applied")

    def _answered(self, decision: str) -> Object:
        def answered() -> Object | None:
            found = self.kubectl.get("ccfrecoverydecision", decision)
            return found if (found.get("status") or {}).get("state") else None

        return eventually(f"decision {decision} is answered", answered, within=30)

    def identity(self) -> dict[str, str]:
        """Return the service identity ConfigMap that clients mount. It is published just after the status."""
        return eventually("the service's identity is published", self._identity, within=30)

    def _identity(self) -> dict[str, str]:
        data: dict[str, str] = self.kubectl.get("configmap", f"{self.name}-service-identity")["data"]
        return data

    def interface(self, pod: str | None = None, certificate: str | None = None) -> NodeInterface:
        """The client interface of a node: by default, one that serves, under the published certificate."""
        if pod is None and "redirections" in self.spec.get("clientInterface", {}):  # only the primary accepts writes
            pod = min(self.kubectl.names("pods", f"ccf.dev/network={self.name},ccf.dev/governance"), default=None)
        chosen = pod or (self.serving() or self.trusted())[0]
        host = f"{chosen}.{self.name}-nodes.{self.kubectl.namespace}.svc.{self.setting.cluster_domain}"
        known = certificate or self.identity()["service_cert.pem"]
        return NodeInterface(self.kubectl, self.setting.connectivity, chosen, host, known)

    def interfaces(self) -> list[NodeInterface]:
        """The client interfaces of all nodes that may serve, under the published certificate."""
        certificate = self._identity()["service_cert.pem"]
        return [self.interface(pod, certificate) for pod in self.serving() or self.trusted()]

    def primary(self) -> str:
        """Return the primary, as reported by a serving node."""

        def leading() -> str | None:
            primary = self.interface().ask(lambda c: c.get("/node/network"))["primary_id"]
            return next((str(r["name"]) for r in self.records() if primary and r.get("nodeId") == primary), None)

        return eventually("the primary is known", leading, within=30)

    def backups(self) -> list[str]:
        """Return the trusted nodes other than the primary."""
        primary = self.primary()
        return [node for node in self.trusted() if node != primary]

    def majority(self) -> list[str]:
        """Return the smallest majority that includes the primary."""
        return [self.primary(), *self.backups()[: self.nodes // 2]]

    def open(self, *, within: float = 120) -> Network:
        """Create the network, open it as its members, install the journal, and wait until it serves on every node."""
        self.create()
        self.wait_for_phase("AwaitingOpen", within=within)
        retry("the members open it", lambda: self.consortium.open(self.interface()))
        self.wait_for_phase("Running", within=60)
        self.wait_for("every node serves", lambda s: s["readyNodes"] == f"{self.nodes}/{self.nodes}", within=60)
        retry("the journal is installed", lambda: self.consortium.install_app(self.interface()))
        return self

    def open_with_writer(self) -> Network:
        """Open the network, and let a client write from now on until the scenario ends."""
        self.open()
        self.writer.start()
        return self

    def stop(self) -> None:
        """Stop the background writer."""
        self.writer.stop()

    def committed(self) -> list[Written]:
        """Return every entry that a client of this network saw committed."""
        return [*self.client.committed, *self.writer.committed]

    def check_nothing_is_missing(self) -> None:
        """Wait for more commits, stop the writer, and assert that no committed entry is lost."""
        self.writer.wait_for_more()
        self.stop()
        assert self.missing() == []

    def assert_only_approved_loss(self, before: list[Written], recovered: str) -> list[Written]:
        """Assert that the only lost entries are those in `before` after the recovered TxID, and return them."""
        approved_loss = [entry for entry in before if tx_id(entry.tx_id) > tx_id(recovered)]
        self.writer.wait_for_more()
        self.stop()
        assert self.missing() == approved_loss
        return approved_loss

    def missing(self) -> list[Written]:
        """Return the committed entries that cannot be read. This retries briefly, because a backup can lag."""
        entries = self.committed()
        lost: list[list[Written]] = []

        def reads_back() -> bool:
            lost.append(missing(self.interface(), entries))
            return not lost[-1]

        try:
            eventually("all committed entries are readable", reads_back, within=10, every=1)
        except AssertionError:
            if not lost:
                raise
        return lost[-1]

    def check_every_node_gives_receipts(self) -> None:
        """Check receipts for the first, middle and last entries that `write` committed, and for a new entry.

        A node that lacks old ledger files cannot serve receipts for new transactions either (CCF facts §14.3).
        """
        self.write(1)
        written = self.client.committed
        half = tx_id(written[-1].tx_id)[1] // 2
        middle = min(written, key=lambda entry: abs(tx_id(entry.tx_id)[1] - half))
        nodes = eventually(
            "all nodes serve", lambda: it if len(it := self.serving()) >= self.nodes else None, within=30
        )
        for node in nodes:
            for entry in (written[0], middle, *written[-2:]):
                self.client.wait_for_receipt(self.interface(node), entry.tx_id)

    def write(self, number: int = 3) -> None:
        """Write entries and wait until they are committed."""
        retry("the client's entries are committed", lambda: self.client.write(self.interface(), number))

    def accept_recovery(self) -> dict[str, Any]:
        """Accept the recovered service and submit the shares as the members. Return the winner."""
        winner: dict[str, Any] = self.wait_for_phase("AwaitingMembers")["attempt"]["winner"]
        interface = self.interface(winner["node"], winner["serviceCertificate"])
        retry("the members accept", lambda: self.consortium.accept_recovery(interface))
        retry("the members submit shares", lambda: self.consortium.submit_shares(interface))
        return winner

    def let_members_recover(self, recoveries: int = 1, within: float = 120) -> dict[str, Any]:
        """Perform every member action that the status requires, until all nodes of the network are ready."""
        return self.let_members_act_until(f"{self.name} runs again", lambda s: self._runs(s, recoveries), within)

    def let_members_act_until(
        self, what: str, check: Callable[[dict[str, Any]], bool], within: float = 120
    ) -> dict[str, Any]:
        """Perform every member action that the status requires until `check(status)` is true. Return that status."""

        def act() -> dict[str, Any]:
            status = self.status()
            if check(status):
                return status
            self._perform_required_action(status)
            raise _status_error(status)

        return eventually(what, act, within=within, every=0.5)

    def _perform_required_action(self, status: dict[str, Any]) -> None:
        trust, remove = [record["nodeId"] for record in nodes_to_trust(status)], node_ids_to_remove(status)
        if status.get("reason") == "AcceptService":
            self.consortium.accept_recovery(self._recovering_primary(status))
        elif status.get("reason") == "RecoveryShares":
            self.consortium.submit_shares(self._recovering_primary(status))
        elif not status.get("attempt") and (trust or remove):
            self.consortium.trust(self.interface(), trust, remove=remove)

    def _recovering_primary(self, status: dict[str, Any]) -> NodeInterface:
        """Return the interface of the recovering service's primary, which is the winner unless that has exited."""
        attempt = status["attempt"]
        winner, certificate = attempt["winner"]["node"], attempt["winner"]["serviceCertificate"]
        running = [
            record
            for record in status["nodes"]
            if record.get("attempt") == attempt["number"]
            and (record["name"] == winner or record["command"] == "Join")
            and record.get("nodeId")
            and not (record.get("ended") or record.get("stop"))
        ]
        for record in sorted(running, key=lambda one: (one["name"] != winner, not one.get("joinedAt"))):
            interface = self.interface(record["name"], certificate)
            if interface.ask(lambda client: client.get("/node/network"))["primary_id"] == record["nodeId"]:
                return interface
        raise NeverHappened(f"attempt {attempt['number']} has no primary")

    def _runs(self, status: dict[str, Any], recoveries: int) -> bool:
        ready = status.get("readyNodes") == f"{self.nodes}/{self.nodes}"
        # While clients write, a new node can serve before the operator has seen it catch up.
        joined = all(record.get("joinedAt") for record in status.get("nodes", ()) if record.get("serving"))
        return status.get("phase") == "Running" and status.get("recoveries") == recoveries and ready and joined

    def open_after(self, moment: datetime) -> str:
        """Return the time from `moment` until the last recovery opened the service, for the list of measurements."""
        opened = datetime.fromisoformat(self.status()["history"][0]["timeline"]["openAt"])
        return f"{(opened - moment).total_seconds():.1f} s"

    def wait_for_unattended_recovery(self, recoveries: int = 1) -> dict[str, Any]:
        """Wait until the agents have opened the service. Then trust any joiner that the vote did not wait for."""
        self.wait_for("the service opens", lambda s: s["recoveries"] == recoveries and not s.get("attempt"), within=180)
        return self.let_members_recover(recoveries)

    def wait_for_recovered(self, recoveries: int = 1, within: float = 120) -> dict[str, Any]:
        """Wait until all nodes are ready after the given number of recoveries, and return the status."""
        return self.wait_for(
            f"{self.name} runs again",
            lambda s: self._runs(s, recoveries),
            within=within,
        )


def _runs(pod: Object) -> bool:
    statuses = pod["status"].get("containerStatuses") or []
    return any(one["name"] == "ccf" and "running" in one["state"] for one in statuses)

"""Small builders for the inputs of the operator's decisions. Times are seconds after `START`."""

import json
from collections.abc import Iterable, Mapping
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Any

from ccf_operator.api.attempt_status import (
    Attempt,
    AttemptPhase,
    Candidate,
    CandidateResult,
    Opening,
    PriorNetwork,
    Start,
    Survey,
    Winner,
)
from ccf_operator.api.decision import DecisionState
from ccf_operator.api.node_status import (
    Command,
    Ended,
    Machine,
    NodeRecord,
    TerminationEvidence,
    WriteCheck,
    WriteCheckResult,
)
from ccf_operator.api.service_status import (
    Configuration,
    Participation,
    QuorumEvidence,
    QuorumStatus,
    ServiceStatus,
    Verdict,
)
from ccf_operator.api.status import Counters, DecisionRecord, NetworkStatus
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.ccf.node_responses import (
    Ack,
    ConsensusConfig,
    ConsensusDetails,
    NetworkInfo,
    NodeAnswers,
    NodeRow,
    NodeState,
)
from ccf_operator.domain.default_durability import EffectiveSpec
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.nodes.machines import machines_to_read
from ccf_operator.domain.observation import (
    ClaimView,
    ContainerView,
    MachineView,
    MemberFiles,
    Observation,
    PodView,
    SpecReferences,
    Terminated,
)
from ccf_operator.domain.quorum.service import ServiceView, view_service
from ccf_operator.domain.spec_digests import revision_digest
from ccf_operator.kube.parsing.pods import pod_labels
from ccf_operator.model import labels
from ccf_operator.model.names import NetworkRef
from ccf_operator.model.txid import TxID
from support.specs.effective import effective_spec

UID = "0f1e2d3c-0000-0000-0000-000000000000"
START = datetime(2026, 1, 1, tzinfo=UTC)
OLD, NEW = "0" * 64, "1" * 64
"""The public keys of two services."""


def at(seconds: float) -> datetime:
    return START + timedelta(seconds=seconds)


def node_id(name: str) -> str:
    """Return a CCF node ID that is derived from `name`."""
    return name.encode().hex().ljust(64, "f")


def spec(**fields: object) -> EffectiveSpec:
    return effective_spec(
        {
            "nodes": 3,
            "image": "ccf:7",
            "ccfVersion": "7.0.0",
            "members": [{"name": "alice", "certificate": {"value": "PEM"}, "encryptionPublicKey": {"value": "PEM"}}],
            "constitution": {"configMapRef": {"name": "constitution"}},
            **fields,
        }
    )


def inputs(*problems: str) -> SpecReferences:
    member = MemberFiles("alice", "PEM", "PEM", None, None)
    return SpecReferences(constitution=(("actions.js", "//"),), members=(member,), problems=problems)


def pod(name: str, **fields: Any) -> PodView:
    """Return a pod whose CCF container is running. Pass `ccf` or `stage` to replace a container."""
    known: dict[str, Any] = {
        "name": name,
        "uid": f"uid-{name}",
        "finalizers": (labels.POD_FINALIZER,),
        "deleting": False,
        "created_at": START,
        "phase": "Running",
        "ready": True,
        "ip": "10.0.0.1",
        "machine": "m1",
        "owner_uid": UID,
        "stage": ContainerView(terminated=Terminated(0)),
        "ccf": ContainerView(running=True, started_at=START),
    }
    fields["labels"] = pod_labels(name, fields.get("labels", {}))
    return PodView(**{**known, **fields})


def ended_container(code: int = 137, reason: str = "Error", message: str = "") -> ContainerView:
    return ContainerView(started_at=START, terminated=Terminated(code, reason, message))


def machine(name: str = "m1", **fields: Any) -> MachineView:
    known: dict[str, Any] = {
        "name": name,
        "uid": f"uid-{name}",
        "ready": True,
        "boot_id": f"boot-{name}",
        "out_of_service": False,
    }
    return MachineView(**{**known, **fields})


def host_record(name: str = "m1", boot_id: str | None = "boot-m1") -> Machine:
    """Return the status record of the Kubernetes node that a CCF node runs on."""
    return Machine(name=name, uid=f"uid-{name}", boot_id=boot_id)


def terminated(
    evidence: TerminationEvidence = TerminationEvidence.CONTAINER_TERMINATED, *, kept: bool = True, after: float = 0
) -> Ended:
    return Ended(evidence=evidence, at=at(after), exit_code=137, disk_kept=kept)


def record(name: str, **fields: Any) -> NodeRecord:
    """Return the record of a running node, on generation 0 of its own volume `v-<name>`."""
    known: dict[str, Any] = {
        "name": name,
        "volume": f"v-{name}",
        "generation": 0,
        "command": Command.JOIN,
        "planned_at": START,
        "pod_uid": f"uid-{name}",
        "node_id": node_id(name),
        "machine": host_record(),
    }
    return NodeRecord(**{**known, **fields})


def record_with_image(name: str, image: str = "ccf:7", **fields: Any) -> NodeRecord:
    """Return the record of a node that was created from a spec with this image."""
    known = {"image": image, "entrypoint": spec().command, "revision": revision_digest(spec(image=image))}
    return record(name, **{**known, **fields})


def volume(name: str, lineage: Iterable[int] = (0,), **fields: Any) -> VolumeRecord:
    known: dict[str, Any] = {
        "name": name,
        "uid": f"uid-{name}",
        "lineage": list(lineage),
        "service": OLD,
        "next_generation": max(lineage, default=-1) + 1,
    }
    return VolumeRecord(**{**known, **fields})


def claim(name: str, **fields: Any) -> ClaimView:
    known: dict[str, Any] = {
        "name": name,
        "uid": f"uid-{name}",
        "phase": "Bound",
        "volume_name": f"pv-{name}",
        "labels": {labels.NETWORK_UID: UID},
        "annotations": {},
    }
    return ClaimView(**{**known, **fields})


def service(**fields: Any) -> ServiceStatus:
    """Return the status of an open service."""
    known: dict[str, Any] = {"status": "Open", "certificate": f"PEM {OLD}", "public_key": OLD, "opened_at": START}
    return ServiceStatus(**{**known, **fields})


def configuration(*names: str, seqno: int = 10, pending: Iterable[Iterable[str]] = ()) -> Configuration:
    """Return a committed configuration of the named nodes."""
    return Configuration(
        seqno=seqno,
        nodes=sorted(map(node_id, names)),
        pending=[sorted(map(node_id, p)) for p in pending],
        service=OLD,
        seen_at=START,
    )


def config(*names: str, seqno: int = 10) -> ConsensusConfig:
    """Return a configuration as a node reports it."""
    return ConsensusConfig(seqno, seqno, frozenset(map(node_id, names)))


def answers(
    name: str,
    *,
    configs: Iterable[ConsensusConfig] | None = (),
    primary: str | None = None,
    key: str = OLD,
    status: str = "Open",
    state: str = "PartOfNetwork",
    view: int = 2,
    commit: str | None = "2.20",
    recovery_count: int = 0,
    created: str = "2.1",
    ready_app: bool | None = None,
    acks: Mapping[str, int] | None = None,
    rows: Mapping[str, str] | None = None,
    removable: Iterable[str] = (),
    previous: str | None = None,
    last_signed: int = 20,
    version: str | None = None,
) -> NodeAnswers:
    """Return the responses of a node in a service.

    Arguments identify nodes by name. `configs=None` means that the node has no consensus yet.
    """
    reported = (
        None
        if configs is None
        else ConsensusDetails(
            configs=tuple(configs),
            acks={node_id(n): Ack(seqno, 10) for n, seqno in (acks or {}).items()},
            membership="Active",
            leadership="Leader" if primary == name else "Follower",
            primary_id=node_id(primary) if primary else None,
            view=view,
        )
    )
    return NodeAnswers(
        reached=True,
        node_id=node_id(name),
        state=NodeState(node_id(name), state, last_signed, 0, False),
        network=NetworkInfo(
            status,
            f"PEM {key}",
            key,
            view,
            node_id(primary) if primary else None,
            recovery_count,
            TxID.parse(created),
        ),
        nodes=tuple(
            NodeRow(node_id(n), s, n == primary, {"client": f"{n}.bank-nodes:8080"}) for n, s in (rows or {}).items()
        ),
        consensus=reported,
        commit=TxID.parse(commit) if commit else None,
        ready_app=status == "Open" if ready_app is None else ready_app,
        ready_gov=True,
        removable=frozenset(map(node_id, removable)),
        previous_identity=f"PEM {previous}" if previous else None,
        previous_identity_key=previous,
        version=version,
    )


def pending(name: str) -> NodeAnswers:
    """Return the responses of a joiner that is not trusted yet, on CCF 7.0.11 and later."""
    return NodeAnswers(
        reached=True, node_id=node_id(name), store_not_ready=True, has_no_consensus=True, ready_app=False
    )


def quorum(*names: str, members: Iterable[str] | None = None, **fields: Any) -> dict[str, NodeAnswers]:
    """Return the responses of the named nodes, with the first as the primary.

    The configuration consists of `members`, or by default of all the named nodes.
    """
    configs = (config(*(names if members is None else members)),)
    acks = {name: 20 for name in names}
    return {name: answers(name, configs=configs, primary=names[0], acks=acks, **fields) for name in names}


def survey(last_signed: str | None = "2.20", *, configurations: Mapping[int, Iterable[str]] | None = None) -> Survey:
    found = {10: ("a", "b", "c")} if configurations is None else configurations
    return Survey(
        last_signed=last_signed,
        sound=True,
        configurations=[sorted(map(node_id, names)) for names in found.values()],
        configuration_seqnos=list(found),
    )


def stage_message(last_signed: str | None = "2.20", *, committed_end: int = 0, **fields: Any) -> str:
    """The termination message of `stage`."""
    found = {
        "lastSigned": last_signed,
        "committedEnd": committed_end,
        "sound": True,
        "problems": [],
        "configurations": [[node_id("a"), node_id("b"), node_id("c")]],
        "configurationSeqnos": [10],
        "recoveryCount": 0,
        "serviceKey": OLD,
        "opened": True,
        **fields,
    }
    return json.dumps({"version": 1, "generation": 1, "outcome": "Staged", "survey": found})


def candidate(name: str, **fields: Any) -> Candidate:
    """A candidate on volume `v-<name>`, whose node is `r-<name>`."""
    known: dict[str, Any] = {
        "volume": f"v-{name}",
        "claim_uid": f"uid-v-{name}",
        "lineage": [0],
        "generation": 1,
        "node": f"r-{name}",
        "created_at": START,
        "stage": "Unscheduled",
    }
    return Candidate(**{**known, **fields})


def recovered(name: str, tx_id: str, **fields: Any) -> Candidate:
    """A candidate that has recovered its ledger up to `tx_id`."""
    found = TxID.parse(tx_id)
    known: dict[str, Any] = {
        "result": CandidateResult.RECOVERED,
        "tx_id": tx_id,
        "create_tx_id": str(TxID(found.view + 2, found.seqno + 1)),
        "service_certificate": f"PEM of r-{name}",
        "stage": "Done",
        "survey": survey(tx_id),
    }
    return candidate(name, **{**known, **fields})


def chosen_node(node: str, **fields: Any) -> Winner:
    """Return the record of a winner on volume `v-a` that recovered up to 2.20."""
    return Winner(
        **{
            "node": node,
            "volume": "v-a",
            "tx_id": "2.20",
            "create_tx_id": "4.21",
            "recovery_count": 1,
            "service_certificate": "PEM",
            "public_key": NEW,
            "chosen_at": START,
            **fields,
        }
    )


def attempt(*candidates: Candidate, members: Iterable[str] = ("a", "b", "c"), **fields: Any) -> Attempt:
    """Return an attempt to recover the service OLD, whose nodes were a, b and c by default."""
    known: dict[str, Any] = {
        "number": 1,
        "phase": AttemptPhase.RECOVERING,
        "base_service": OLD,
        "base_certificate": f"PEM {OLD}",
        "base_recovery_count": 0,
        "configuration": sorted(map(node_id, members)),
        "configuration_seqno": 10,
        "node_volumes": {node_id(name): f"v-{name}" for name in members},
        "candidates": list(candidates),
    }
    return Attempt(**{**known, **fields})


def status(*nodes: NodeRecord, **fields: Any) -> NetworkStatus:
    """The status of a network whose service is open and whose nodes have these records."""
    written = {name: max(r.generation for r in nodes if r.volume == name) for name in {r.volume for r in nodes}}
    volumes = {r.volume: volume(r.volume, next_generation=written[r.volume] + 1) for r in nodes}
    known: dict[str, Any] = {
        "service": service(),
        "nodes": list(nodes),
        "volumes": list(volumes.values()),
        "counters": Counters(next_node=100, next_volume=100),
        "decisions": [decision_to_start(fields["start"])] if fields.get("start") is not None else [],
    }
    return NetworkStatus(**{**known, **fields})


def decision_to_start(start: Start) -> DecisionRecord:
    """Return the record of the decision with which an administrator started a recovery."""
    return DecisionRecord(
        name=start.decision, uid=f"uid-of-{start.decision}", action="Start", state=DecisionState.APPLIED, at=start.at
    )


def labels_of(record: NodeRecord) -> dict[str, str]:
    """Return the labels that the operator sets on a node's pod, except for the trust label."""
    network = NetworkRef("bank", "default", UID)
    role = labels.Role.CANDIDATE if record.command is Command.RECOVER else labels.Role.NODE
    made = labels.node_labels(network, record.name, record.volume, record.generation, record.command.value)
    return {**made, labels.ROLE: role.value, **({labels.TRAFFIC: "true"} if record.serving else {})}


def observation(of: NetworkStatus, *, after: float = 0, **fields: Any) -> Observation:
    """Return an observation with this status, a pod for each live node, and a PVC for each volume."""
    known: dict[str, Any] = {
        "now": at(after),
        "namespace": "default",
        "name": "bank",
        "uid": UID,
        "generation": 1,
        "deleting": False,
        "spec": spec(),
        "status": of,
        "inputs": inputs(),
        "pods": {r.name: pod(r.name, labels=labels_of(r)) for r in of.nodes if r.ended is None},
        "claims": {v.name: claim(v.name) for v in of.volumes},
        "config_maps": frozenset(),
        "machines": {"m1": machine("m1")},
        "answers": {},
    }
    seen = Observation(**{**known, **fields})
    if seen.machines is None:
        return seen
    return replace(seen, deleted_machines=machines_to_read(seen).difference(seen.machines))


def context(of: NetworkStatus, *, after: float = 0, **fields: Any) -> Draft:
    """Return the draft for a reconcile of `observation(of, ...)`."""
    return Draft.of(observation(of, after=after, **fields))


def view(of: Draft, key: str = OLD) -> ServiceView:
    """Return the combined view of a service from its nodes' responses in this reconcile."""
    return view_service(of, key, of.status.nodes)


def quorum_without(node: str, state: Participation = Participation.SILENT) -> QuorumStatus:
    """Return the quorum status of a service that has a primary, and one node that does not follow it."""
    return QuorumStatus(verdict=Verdict.DEGRADED, evidence=[QuorumEvidence(node=node, state=state, at=START)])


def prior_network() -> PriorNetwork:
    """Return the service NEW of an earlier attempt, which the members may have opened."""
    return PriorNetwork(
        opening=Opening.POSSIBLE,
        attempt=1,
        public_key=NEW,
        certificate="PEM",
        recovery_count=1,
        configuration=configuration("a", "b", "c"),
    )


def failed_write_check() -> WriteCheck:
    """Return the finding that a node's writes do not reach its volume."""
    return WriteCheck(result=WriteCheckResult.MISSING, at=START, runtime_class="kata")

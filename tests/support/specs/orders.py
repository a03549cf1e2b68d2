"""Builds the node orders that the rendering tests start from."""

from dataclasses import replace
from datetime import UTC, datetime
from typing import Any

from ccf_operator.api.attempt_status import Attempt, AttemptPhase, Candidate
from ccf_operator.api.node_status import Command, NodeRecord
from ccf_operator.api.service_status import ServiceStatus
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.default_durability import EffectiveSpec
from ccf_operator.domain.nodes.durability import planned_durability
from ccf_operator.domain.nodes.workers import gets_one_worker
from ccf_operator.domain.observation import MemberFiles, PolicyInputs, SpecReferences
from ccf_operator.inputs.security_policy import host_data_of
from ccf_operator.model import names
from ccf_operator.model.durations import milliseconds
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.node_spec import NodeOrder, Platform, order
from support.specs.effective import effective_spec

NOW = datetime(2026, 1, 1, tzinfo=UTC)
NETWORK = NetworkRef("bank", "money", "0a1b2c3d-0000-0000-0000-000000000000")
PLATFORM = Platform(stage_image="registry.example/operator:1", cluster_domain="cluster.example")
NODE = "bank-0a1b2-4"
VOLUME = "bank-ledger-0a1b2-2"
CERTIFICATE = "-----BEGIN CERTIFICATE-----\nAA==\n-----END CERTIFICATE-----\n"

INPUTS = SpecReferences(
    constitution=(("actions.js", "actions"), ("resolve.js", "resolve")),
    members=(
        MemberFiles("alice", "alice's certificate", "alice's key", {"office": 3}, "Owner"),
        MemberFiles("bob", "bob's certificate", None, None, None),
    ),
)

POLICY = 'package policy\n\napi_version := "0.10.0"'


def confidential(policy: str | None = POLICY) -> dict[str, Any]:
    """Return `spec.confidential` with the digest of this policy, as the observer fills it in."""
    digest = {"hostData": host_data_of(policy)} if policy is not None else {}
    source = {"configMapKeyRef": {"name": "policy", "key": "policy.rego"}, **digest}
    return {"platform": "AKSVirtualNodes", "securityPolicy": source}


def spec(**changes: Any) -> EffectiveSpec:
    """Return a minimal spec. `changes` use the field names of the manifest."""
    return effective_spec(
        {
            "image": "registry.example/app:7",
            "members": [{"name": "alice", "certificate": {"value": "x"}}],
            "constitution": {"configMapRef": {"name": "constitution"}},
            **changes,
        }
    )


def status(command: Command) -> NetworkStatus:
    """Return a status that plans one node with this command."""
    record = NodeRecord(
        name=NODE,
        volume=VOLUME,
        generation=5,
        command=command,
        attempt=None if command is Command.START else 1,
        join_address="bank-0a1b2-1.bank-nodes.money.svc.cluster.example:8444" if command is Command.JOIN else None,
        join_port=names.JOIN_PORT,
        service_certificate=None if command is Command.START else CERTIFICATE,
        planned_at=NOW,
    )
    attempt = Attempt(
        number=1,
        phase=AttemptPhase.RECOVERING,
        base_service="k",
        base_certificate=CERTIFICATE,
        base_recovery_count=2,
        configuration=["n1", "n2", "n3"],
        candidates=[Candidate(volume=VOLUME, lineage=[0, 3], generation=5, node=NODE)],
    )
    return NetworkStatus(
        nodes=[record],
        attempt=attempt if command is Command.RECOVER else None,
        service=ServiceStatus(recovery_count=2, certificate=CERTIFICATE),
    )


def order_of(command: Command, /, **changes: Any) -> NodeOrder:
    """Return the order for one node with this command. `changes` apply to the spec."""
    wanted, planned = spec(**changes), status(command)
    planned.nodes[0].durability = planned_durability(wanted)
    planned.nodes[0].has_one_worker = gets_one_worker(wanted) or None
    if (interval := wanted.snapshots.time_interval) is not None:
        planned.nodes[0].snapshot_interval_ms = milliseconds(interval)
    inputs = replace(INPUTS, policy=PolicyInputs({host_data_of(POLICY): POLICY})) if wanted.is_confidential else INPUTS
    return order(PLATFORM, NETWORK, wanted, planned, inputs, NODE)

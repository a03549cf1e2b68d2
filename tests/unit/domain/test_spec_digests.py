from typing import Any

import pytest

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.domain.observation import SpecReferences
from ccf_operator.domain.spec_digests import (
    first_node_digest,
    node_digest,
    pod_spec_digest,
    revision_digest,
    spec_of_node,
    storage_digest,
)
from ccf_operator.domain.steps.first_node import plan_first_node
from support.domain.given import at, context, inputs, record, spec, status


@pytest.mark.parametrize(
    "fields",
    [
        {"image": "ccf:8"},
        {"imagePullPolicy": "Always"},
        {"imagePullSecrets": [{"name": "registry"}]},
        {"command": ["/bin/app"]},
        {"logLevel": "Debug"},
        {"consensus": {"electionTimeout": "9s"}},
        {"ledger": {"chunkSize": "1MB"}},
        {"ledgerSignatures": {"txCount": 10}},
        {"certificates": {"nodeValidityDays": 9}},
        {"pods": {"nodeSelector": {"disk": "fast"}}},
        {"pods": {"tolerations": [{"operator": "Exists"}]}},
        {"pods": {"resources": {"limits": {"memory": "9Gi"}}}},
        {"pods": {"priorityClassName": "high"}},
        {"pods": {"serviceAccountName": "ccf"}},
        {"pods": {"runAsUser": 2000}},
        {"snapshots": {"txCount": 500}},
        {"pods": {"hostSpread": "Preferred"}},
    ],
)
def test_pod_settings_change_the_pod_spec_digest(fields: dict[str, Any]) -> None:
    assert pod_spec_digest(spec(**fields)) != pod_spec_digest(spec())


@pytest.mark.parametrize(
    "fields",
    [
        {"nodes": 5},
        {"recovery": {"mode": "Manual"}},
        {"storage": {"size": "99Gi"}},
        {"serviceIdentity": {"overlap": "1h"}},
        {"networkPolicy": {"clients": []}},
        {"logLevel": "Info"},
        {"recoveryThreshold": 1},
        {"snapshots": {"keep": 9, "timeInterval": "1h"}},
        {"storage": {"retention": "KeepLineages", "scrubInterval": "1h"}},
    ],
)
def test_other_settings_do_not_change_the_pod_spec_digest(fields: dict[str, Any]) -> None:
    assert pod_spec_digest(spec(**fields)) == pod_spec_digest(spec())


@pytest.mark.parametrize(
    ("fields", "replaced"),
    [
        ({"image": "ccf:8"}, True),
        ({"command": ["/bin/app"]}, True),
        ({"logLevel": "Debug"}, True),
        ({"consensus": {"electionTimeout": "9s"}}, True),
        ({"ledger": {"chunkSize": "1MB"}}, True),
        ({"snapshots": {"txCount": 500}}, True),
        ({"pods": {"resources": {"limits": {"memory": "9Gi"}}}}, True),
        ({"pods": {"nodeSelector": {"disk": "fast"}}}, True),
        ({"pods": {"tolerations": [{"operator": "Exists"}]}}, True),
        ({"nodes": 5}, False),
        ({"env": [{"name": "A", "value": "b"}]}, True),
        ({"ccfVersion": "7.0.22"}, False),
        ({"imagePullPolicy": "Always"}, False),
        ({"imagePullSecrets": [{"name": "registry"}]}, False),
        ({"certificates": {"nodeValidityDays": 9}}, False),
        ({"pods": {"hostSpread": "Preferred", "zoneSpread": "Required", "priorityClassName": "high"}}, False),
        ({"snapshots": {"keep": 9}}, False),
        ({"storage": {"size": "99Gi"}}, False),
        ({"recovery": {"mode": "Manual"}}, False),
        ({"recovery": {"standingApproval": {"allVolumesVerified": True, "outOfService": {"rpo": "5m"}}}}, False),
        ({"rollout": {"paused": True}}, False),
        ({"networkPolicy": {"clients": []}}, False),
    ],
    ids=str,
)
def test_revision_digest_changes_only_for_settings_that_replace_nodes(fields: dict[str, Any], replaced: bool) -> None:
    assert (revision_digest(spec(**fields)) != revision_digest(spec())) is replaced


def test_revision_digest_is_stable_so_that_operator_upgrades_replace_no_node() -> None:
    rich = spec(
        logLevel="Debug", snapshots={"txCount": 500, "keep": 2}, pods={"runAsUser": 7, "hostSpread": "Preferred"}
    )
    assert revision_digest(rich) == "92643d93c64fd9e1"


def test_digests_match_those_of_the_first_release() -> None:
    """If these digests changed, an operator upgrade during a recovery would restart the recovery."""
    rich = spec(ccfVersion=None, logLevel="Debug", snapshots={"txCount": 500}, pods={"runAsUser": 7})
    planned = record("a", generation=2, join_address="b.bank-nodes:8080", planned_at=at(0.5))
    assert pod_spec_digest(rich) == "92643d93c64fd9e1"
    assert first_node_digest(rich, inputs()) == "aec086a9bcb4beb0"
    assert node_digest(planned) == "5861b2b6dbfc3f06"
    assert storage_digest(spec(storage={"size": "20Gi"})) == "570550ef389b3454"


def test_storage_digest_depends_on_the_storage_class_and_not_on_the_image() -> None:
    assert storage_digest(spec(storage={"storageClassName": "fast"})) != storage_digest(spec())
    assert storage_digest(spec(image="ccf:8")) == storage_digest(spec(storage={"size": "10Gi"}))


def first_node() -> NodeRecord:
    """Return the record of a first node that was just planned."""
    ctx = context(status())
    plan_first_node(ctx)
    return ctx.status.nodes[0]


def test_planned_first_node_is_invalid_after_the_constitution_or_threshold_changes() -> None:
    of, others = first_node(), SpecReferences(constitution=(("actions.js", "// others"),), members=inputs().members)
    assert spec_of_node(spec(image="ccf:8"), inputs(), of) == spec()
    assert spec_of_node(spec(), others, of) is None
    assert spec_of_node(spec(recoveryThreshold=1), inputs(), of) is None


def test_node_digest_depends_on_the_generation_and_not_on_runtime_state() -> None:
    of = record("a", planned_at=at(0.123456))
    assert node_digest(of) != node_digest(of.model_copy(update={"generation": of.generation + 1}))
    became = NodeRecord.model_validate_json(of.model_dump_json()).model_copy(update={"serving": True, "attempt": 3})
    assert node_digest(of) == node_digest(became)

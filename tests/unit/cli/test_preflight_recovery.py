"""`kubectl ccf check` reports the settings that keep a recovery from starting."""

from datetime import UTC, datetime
from unittest.mock import create_autospec

import pytest

from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.preflight.checklist import Checklist
from ccf_operator.cli.preflight.findings import Refused, Result
from ccf_operator.cli.preflight.manifest import Manifest
from ccf_operator.cli.preflight.reads import Cluster
from support.cli.phases import observe, running

PASS, WARNING, FAILURE, SKIPPED = Result
NOW = datetime(2026, 5, 1, tzinfo=UTC)
FORBIDDEN = Refused("forbidden", forbidden=True)
NO_CRD = Refused('error: the server doesn\'t have a resource type "volumesnapshotclasses"')
NAMED = {"metadata": {"name": "disks"}}
DEFAULT = {"metadata": {"name": "usual", "annotations": {"snapshot.storage.kubernetes.io/is-default-class": "true"}}}


async def checked(check, recovery, classes=(), *, status=None, labels=None, pods=(), **fields):
    members = [{"name": "a", "certificate": {"value": "x"}, "encryptionPublicKey": {"value": "x"}}]
    spec = {"image": "app:1", "members": members, "constitution": {"configMapRef": {"name": "c"}}, "recovery": recovery}
    metadata = {"name": "bank", "namespace": "prod", "labels": labels or {}}
    network = {"kind": "CCFNetwork", "metadata": metadata, "spec": spec | fields}
    cluster = create_autospec(Cluster, instance=True)
    for request in (cluster.schemas, cluster.operator, cluster.get, cluster.try_apply, cluster.try_create):
        request.return_value = FORBIDDEN
    if status is not None:
        stored = {"metadata": metadata | {"uid": "1"}, "spec": spec, "status": status}
        cluster.get.side_effect = lambda kind, *_: stored if kind.startswith("ccfnetworks") else FORBIDDEN
    cluster.consortium.side_effect = Failure(Exit.CLUSTER, "No node responds.", "")
    lists = {"volumesnapshotclasses": classes, "pods": pods}
    cluster.items.side_effect = lambda kind, *_: lists.get(kind.partition(".")[0], [])
    _, section = await Checklist(cluster, Manifest([network]), NOW).run("prod", None)
    return [one.result for one in section.findings if one.id == check]


@pytest.mark.parametrize(("mode", "expected"), [("Automatic", []), ("Manual", []), ("Disabled", [WARNING])])
async def test_a_disabled_recovery_is_reported(mode, expected):
    assert await checked("recovery.mode", {"mode": mode}) == expected


@pytest.mark.parametrize(
    ("wanted", "classes", "expected"),
    [
        (None, NO_CRD, []),
        ({}, NO_CRD, [WARNING]),
        ({"policy": "Required"}, NO_CRD, [FAILURE]),
        ({"policy": "Required"}, FORBIDDEN, [SKIPPED]),
        ({"policy": "Required"}, [NAMED], [FAILURE]),
        ({"policy": "Required"}, [NAMED, DEFAULT], [PASS]),
        ({"policy": "Required", "className": "disks"}, [DEFAULT], [FAILURE]),
        ({"policy": "Required", "className": "disks"}, [NAMED], [PASS]),
    ],
)
async def test_snapshots_before_a_recovery_need_their_class(wanted, classes, expected):
    assert await checked("recovery.snapshots", {"snapshotBefore": wanted}, classes) == expected


@pytest.mark.parametrize(
    ("open_ports", "manifest", "expected"),
    [
        (["bank-0"], {}, [FAILURE]),
        ([], {}, [PASS]),
        (None, {}, []),
        (["bank-0"], {"networkPolicy": {"allowUnenforced": True}}, [WARNING]),
        (["bank-0"], {"labels": {"ccf.dev/development": "true"}}, [WARNING]),
    ],
)
async def test_open_join_port_fails_unless_the_manifest_accepts_it(open_ports, manifest, expected):
    is_open = {
        "type": "JoinProtected",
        "status": "False",
        "reason": "PolicyNotEnforced",
        "lastTransitionTime": "2027-01-01T00:00:00Z",
    }
    status = {"openJoinPorts": open_ports, "conditions": [is_open] if open_ports else []}
    assert await checked("recovery.join-ports", {}, status=status, **manifest) == expected


@pytest.mark.parametrize(
    ("recovery", "fields", "count"),
    [
        ({}, {}, 0),
        ({"standingApproval": {"allVolumesVerified": True}}, {}, 1),
        ({"standingApproval": {"allVolumesVerified": True}, "mode": "Manual"}, {}, 0),
        ({"allowUnverifiedVolumes": True}, {"networkPolicy": {"allowUnenforced": True}}, 2),
        ({}, {"rollout": {"allowDowngrade": True}}, 1),
    ],
)
async def test_each_accepted_risk_is_a_warning(recovery, fields, count):
    assert await checked("settings.risk", recovery, **fields) == [WARNING] * count


@pytest.mark.parametrize(
    ("recovery", "expected"),
    [
        ({"trustMachineDisks": True}, [WARNING]),
        ({"fenceStuckQuorumAfter": "2m", "mode": "Manual"}, [WARNING]),
        ({"fenceStuckQuorumAfter": "2m"}, []),
    ],
)
async def test_a_setting_without_an_effect_is_a_warning(recovery, expected):
    assert await checked("settings.unused", recovery) == expected


@pytest.mark.parametrize(
    ("check", "condition"),
    [
        ("settings.risk", {"type": "SevSnpReported", "status": "False", "reason": "Virtual"}),
        ("network.version", {"type": "VersionOutdated", "status": "True", "reason": "RecoveryBugs"}),
        ("network.status", {"type": "Stalled", "status": "True", "reason": "RolloutStopped"}),
    ],
)
async def test_what_the_operator_reports_does_not_fail_a_manifest_that_may_correct_it(check, condition):
    status = {"conditions": [condition | {"lastTransitionTime": "2027-01-01T00:00:00Z"}]}
    assert await checked(check, {}, status=status) == [WARNING]


@pytest.mark.parametrize(("pods", "status_results", "recoverable"), [([], [WARNING], []), (FORBIDDEN, [], [PASS])])
async def test_a_status_that_the_pods_contradict_passes_nothing(pods, status_results, recoverable):
    status = observe(running()).network.status.model_dump(mode="json", by_alias=True, exclude_none=True)
    assert await checked("network.status", {}, status=status, pods=pods) == status_results
    assert await checked("network.recoverable", {}, status=status, pods=pods) == recoverable

"""`kubectl ccf check` reports the settings that keep a recovery from starting."""

from __future__ import annotations

from datetime import UTC, datetime
from unittest.mock import create_autospec

import pytest

from ccf_operator.cli.preflight.checklist import Checklist
from ccf_operator.cli.preflight.findings import Refused, Result
from ccf_operator.cli.preflight.manifest import Manifest
from ccf_operator.cli.preflight.reads import Cluster

PASS, WARNING, FAILURE, SKIPPED = Result
NOW = datetime(2026, 5, 1, tzinfo=UTC)
FORBIDDEN = Refused("forbidden", forbidden=True)
NO_CRD = Refused('error: the server doesn\'t have a resource type "volumesnapshotclasses"')
NAMED = {"metadata": {"name": "disks"}}
DEFAULT = {"metadata": {"name": "usual", "annotations": {"snapshot.storage.kubernetes.io/is-default-class": "true"}}}


async def checked(check, recovery, classes=()):
    members = [{"name": "a", "certificate": {"value": "x"}, "encryptionPublicKey": {"value": "x"}}]
    spec = {"image": "app:1", "members": members, "constitution": {"configMapRef": {"name": "c"}}, "recovery": recovery}
    network = {"kind": "CCFNetwork", "metadata": {"name": "bank", "namespace": "prod"}, "spec": spec}
    cluster = create_autospec(Cluster, instance=True)
    for request in (cluster.schemas, cluster.operator, cluster.get, cluster.try_apply, cluster.try_create):
        request.return_value = FORBIDDEN
    cluster.items.side_effect = lambda kind, *_: classes if kind.startswith("volumesnapshotclasses") else []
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

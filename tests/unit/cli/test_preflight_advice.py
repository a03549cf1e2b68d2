"""The advice of `kubectl ccf check` for common first mistakes."""

import asyncio
from datetime import UTC, datetime
from unittest.mock import create_autospec

import pytest

from ccf_operator.api.spec import Storage
from ccf_operator.cli.preflight import installation, storage
from ccf_operator.cli.preflight.admission import DryRunContext, judge_dry_run
from ccf_operator.cli.preflight.checklist import NETWORK, Checklist
from ccf_operator.cli.preflight.findings import Refused, Result
from ccf_operator.cli.preflight.manifest import Manifest
from ccf_operator.cli.preflight.reads import Cluster


def test_a_namespace_without_networks_is_reported_as_skipped():
    cluster = create_autospec(Cluster, instance=True)
    cluster.schemas.return_value = cluster.operator.return_value = Refused("forbidden")
    cluster.items.return_value = []
    [section] = asyncio.run(Checklist(cluster, Manifest(), datetime(2026, 5, 1, tzinfo=UTC)).run("prod", None))
    assert [one.result for one in section.findings if one.id == NETWORK] == [Result.SKIPPED]


@pytest.mark.parametrize(
    ("error", "setting"),
    [
        ("(Forbidden): unable to validate against any security context constraint", "spec.pods.userAssignment"),
        ("(Forbidden): exceeded quota: q, requested: limits.cpu=1", "spec.pods.helperResources"),
        ('(BadRequest): strict decoding error: unknown field "spec.node"', "kubectl explain"),
    ],
)
def test_fix_for_a_refused_dry_run_names_the_setting_or_command(error, setting):
    assert setting in (judge_dry_run("pod.copier", "the pod", Refused(error), DryRunContext()).fix or "")


def test_fix_for_a_missing_operator_mentions_name_override():
    assert "nameOverride" in (installation.judge_operator([], "prod").fix or "")


def test_checks_that_need_a_missing_storage_class_refer_to_its_finding():
    failure, *skipped = storage.judge_class(Storage(), [])
    assert [failure.id in (one.fix or "") for one in skipped] == [True, True]

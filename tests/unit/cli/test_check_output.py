"""`kubectl ccf check` shows what needs attention first, and counts the passes."""

import json
import re
from unittest.mock import AsyncMock

import pytest

from ccf_operator.cli.app import run
from ccf_operator.cli.commands import check
from ccf_operator.cli.errors import Exit
from ccf_operator.cli.preflight.checklist import Checklist, Section
from ccf_operator.cli.preflight.findings import Finding, Result

INSTALLATION = [Finding("crds.installed", Result.PASS, "It works.")]
BANK = [
    Finding("pod.probe", Result.PASS, "It works."),
    Finding("backup.verified", Result.SKIPPED, "No backup exists.", "Create a backup."),
    Finding("members.shares", Result.WARNING, "No share is spare.", "Add a member."),
    Finding("storage.class", Result.PASS, "It works."),
    Finding("quota.recovery", Result.FAILURE, "The quota is full.", "Raise the quota."),
    Finding("network.status", Result.WARNING, "The recovery needs approval.", "Approve the recovery."),
]
NEED_ATTENTION = ["network.status", "quota.recovery", "members.shares", "backup.verified"]
PASSED = ["pod.probe", "storage.class", "crds.installed"]


@pytest.fixture
def printed(monkeypatch, capsys):
    sections = [Section("prod", None, INSTALLATION), Section("prod", "bank", BANK)]
    monkeypatch.setattr(check, "current_namespace", AsyncMock(return_value="prod"))
    monkeypatch.setattr(Checklist, "run", AsyncMock(return_value=sections))

    def output(*options):
        assert run(["check", *options]) == Exit.CHECK_FAILED
        return capsys.readouterr().out

    return output


def listed(text):
    return re.findall(r"^\w+ +(\w+\.\w+):", text, re.MULTILINE)


def test_text_starts_with_the_next_step_and_counts_the_passes(printed):
    text = printed()
    assert listed(text) == NEED_ATTENTION
    assert re.findall(r"(\d+) checks? passed", text) == ["2", "1"]
    assert "--verbose" in text


def test_verbose_text_also_lists_the_passes(printed):
    text = printed("--verbose")
    assert listed(text) == NEED_ATTENTION + PASSED
    assert "--verbose" not in text


@pytest.mark.parametrize("options", [[], ["--verbose"]])
def test_json_lists_every_finding_in_the_order_of_the_checks(printed, options):
    findings = json.loads(printed("-o", "json", *options))["findings"]
    assert [one["id"] for one in findings] == [one.id for one in INSTALLATION + BANK]

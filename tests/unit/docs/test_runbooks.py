"""Checks that the runbooks, their triage tables, the reasons and the alerts agree."""

import re

import pytest
import yaml

from ccf_operator.api.reasons import Reason
from ccf_operator.api.status import Phase
from ccf_operator.domain.presentation.reasons import MEANINGS, Health, Runbook, runbook_of
from ccf_operator.member.findings import CheckName
from support.docs.pages import ROOT, commands

RUNBOOKS = ROOT / "docs/runbooks"
TRIAGE = (RUNBOOKS / "README.md").read_text()
PAGES = sorted(page.name for page in RUNBOOKS.glob("*.md") if page.name != "README.md")
FIRST_SCREEN = 24
"""The number of lines in a standard terminal."""


def rules_of(chart: str) -> list[dict]:
    files = (ROOT / "charts" / chart).glob("*alerts.yaml")
    return [rule for file in files for group in yaml.safe_load(file.read_text())["groups"] for rule in group["rules"]]


def alerts_of(chart: str) -> dict[str, str]:
    """Return the path of each alert's runbook."""
    return {rule["alert"]: rule["annotations"]["runbook_url"] for rule in rules_of(chart)}


def fires_for_many_reasons(rule: dict) -> bool:
    """Return whether the first metric of an alert describes the state of the whole network, as a reason does."""
    metric = re.findall(r"ccf_\w+|container_\w+", rule["expr"])[0]
    return metric.removeprefix("ccf_network_") in ("phase", "quorum", "required_action", "outage", "nodes_missing")


ALERTS, AGENT_ALERTS = alerts_of("ccf-operator"), alerts_of("ccf-member-agent")
BROAD_ALERTS = [rule["alert"] for rule in rules_of("ccf-operator") if fires_for_many_reasons(rule)]
RUNBOOK_OF_REASON = {meaning.reason.value: meaning.runbook for meaning in MEANINGS if meaning.runbook}


def triage_table(heading: str) -> set[tuple[str, str]]:
    """Return each name in the table under the heading, with the path of the page that its row links to."""
    section = TRIAGE.partition(f"## {heading}\n")[2].partition("\n## ")[0]
    rows = re.findall(r"^\| (.+) \| \[.+\]\((.+)\) \|$", section, re.MULTILINE)
    return {(name, f"docs/runbooks/{page}") for names, page in rows for name in re.findall(r"`(\w+)`", names)}


def test_every_reason_that_needs_attention_has_a_runbook() -> None:
    outage = {Phase.DEGRADED, Phase.AWAITING_MEMBERS, Phase.BLOCKED}
    for meaning in MEANINGS:
        if meaning.health in (Health.PERSON, Health.MEMBERS) or outage & set(meaning.phases):
            assert meaning.runbook is not None, meaning.reason


def test_the_runbook_depends_on_the_phase_and_the_reason() -> None:
    assert runbook_of(Phase.RECOVERING, Reason.JOINING) is Runbook.RECOVERY_IN_PROGRESS
    assert runbook_of(Phase.CREATING, Reason.JOINING) is None
    assert runbook_of(Phase.BLOCKED, "ReasonOfANewerOperator") is None


def test_the_triage_table_matches_the_reasons() -> None:
    assert triage_table("Runbooks by reason") == {(m.reason.value, m.runbook.path) for m in MEANINGS if m.runbook}


def test_the_triage_table_matches_the_alerts() -> None:
    assert triage_table("Runbooks by alert") == set(ALERTS.items())
    assert triage_table("Alerts of a member agent") == set(AGENT_ALERTS.items())


def test_a_reason_has_the_same_runbook_in_every_phase() -> None:
    assert {(m.reason.value, m.runbook) for m in MEANINGS if m.runbook} == set(RUNBOOK_OF_REASON.items())


def test_an_alert_that_is_named_after_a_reason_has_the_runbook_of_that_reason() -> None:
    named = {f"CCF{reason}": page.path for reason, page in RUNBOOK_OF_REASON.items() if f"CCF{reason}" in ALERTS}
    assert named
    assert named == {alert: ALERTS[alert] for alert in named}


@pytest.mark.parametrize("alert", BROAD_ALERTS)
def test_an_alert_for_many_reasons_leads_to_the_triage_table(alert: str) -> None:
    assert "](README.md#runbooks-by-reason)" in (ROOT / ALERTS[alert]).read_text()


@pytest.mark.parametrize("path", sorted({ALERTS[alert] for alert in (*BROAD_ALERTS, "CCFArchiveFailing")}))
def test_the_runbook_of_an_alert_sends_each_reason_to_the_runbook_that_the_status_names(path: str) -> None:
    rows = re.findall(r"^ *\| (`.+?) \| (.+) \|$", (ROOT / path).read_text(), re.MULTILINE)
    misdirected = [
        reason
        for names, action in rows
        for reason in re.findall(r"`(\w+)`", names)
        if (runbook := RUNBOOK_OF_REASON.get(reason)) and runbook.path != path and f"]({runbook.value}" not in action
    ]
    assert misdirected == []


def test_a_replaced_site_has_one_runbook_after_a_failover_and_after_a_switchover() -> None:
    assert runbook_of(Phase.BLOCKED, Reason.SUPERSEDED) is runbook_of(Phase.BLOCKED, Reason.HANDED_OVER)


def test_the_triage_page_links_to_every_runbook() -> None:
    assert [page for page in PAGES if f"]({page})" not in TRIAGE] == []


def test_the_agents_runbook_has_one_row_for_each_check() -> None:
    text = (RUNBOOKS / "agent-refused.md").read_text()
    table = text.partition("\n| Check |")[2].partition("\n\n")[0]
    assert re.findall(r"^\| `(\w+)` \| .+ \|$", table, re.MULTILINE) == list(CheckName)


def test_the_agents_runbook_mentions_its_alerts() -> None:
    assert [alert for alert, path in AGENT_ALERTS.items() if f"`{alert}`" not in (ROOT / path).read_text()] == []


def test_the_triage_page_has_the_anchors_that_the_chart_value_runbook_url_needs() -> None:
    assert re.findall(r'<a id="(\w+)">', TRIAGE) == [alert.lower() for alert in ALERTS]


def test_runbook_enum_matches_the_pages_alerts_and_reasons() -> None:
    without_reason = {"recover-by-hand.md", "agent-refused.md", "failover.md", "find-out-what-was-lost.md"}
    without_reason.add("shares-fail.md")  # Only a member sees the error.
    assert {*Runbook, *without_reason} == set(PAGES)
    linked = {*ALERTS.values(), *(runbook.path for runbook in RUNBOOK_OF_REASON.values())}
    assert {one.path for one in Runbook} == {*linked, Runbook.CLUSTER_LOST.path}  # for an unclaimed archive


@pytest.mark.parametrize("runbook", Runbook)
def test_a_runbook_mentions_its_reasons_and_alerts(runbook: Runbook) -> None:
    names = [meaning.reason.value for meaning in MEANINGS if meaning.runbook is runbook]
    names += [alert for alert, path in ALERTS.items() if path == runbook.path]
    text = (ROOT / runbook.path).read_text()
    assert [name for name in names if f"`{name}`" not in text] == []


@pytest.mark.parametrize("page", PAGES)
def test_a_runbook_has_the_standard_sections(page: str) -> None:
    headings = re.findall(r"^## (.+)$", (RUNBOOKS / page).read_text(), re.MULTILINE)
    assert headings[:4] == ["Symptom", "Impact", "Steps", "Check"]


def test_the_approval_command_is_on_the_first_screen() -> None:
    approvals = [block for block in commands("runbooks/approval-required.md") if "recovery approve" in block.text]
    assert approvals[0].line < FIRST_SCREEN

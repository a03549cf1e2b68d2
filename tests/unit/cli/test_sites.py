"""Runs `failover`, `switchover` and `status` against two simulated sites, whose operators judge the decisions."""

import json
from copy import deepcopy
from functools import cache
from types import SimpleNamespace

import pytest
import yaml

from ccf_operator.api.decision import Action, CCFRecoveryDecisionSpec
from ccf_operator.cli.app import run
from ccf_operator.cli.cluster import waiting
from ccf_operator.cli.cluster.kubectl import Kubectl, KubectlFailed
from ccf_operator.cli.cluster.network import archive_of
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.preflight.archive import judge_archive, judge_standby
from ccf_operator.cli.preflight.findings import Refused
from ccf_operator.cli.sessions.service import expected_service
from ccf_operator.contract.archive import Task
from ccf_operator.domain.observation import DecisionView
from model.site_history import Site, active_site
from model.steps import site_steps
from support.cli.phases import network_object
from support.cli.pod_objects import pod_object

FAILOVER, SWITCHOVER = ["failover", "bank", "--fenced-site"], ["switchover", "bank", "--to-site"]


def archive(site="west", **conditions):
    since = "2026-01-01T00:00:00Z"
    shared = {"reason": "AccessDenied", "message": "The key has expired.", "lastTransitionTime": since}
    listed = [{"type": kind, "status": str(value), **shared} for kind, value in conditions.items()]
    return {
        "metadata": {"name": "copy", "creationTimestamp": since},
        "spec": {"network": "bank", "site": site, "destination": {"s3": {"bucket": "ledgers"}}},
        "status": {"txID": "2.777", "lagSeconds": 41, "archivedAt": since, "conditions": listed},
    }


def advance(site, rounds):
    for _ in range(rounds):
        site.reconcile()
        site.pass_time(1)


@cache
def _sites():
    east = active_site()
    advance(east, 5)
    east.spec = east.spec.model_copy(update={"standby": True})
    advance(west := Site(east.bucket, "west", standby=True), 8)
    return {"east": east, "west": west}


@pytest.fixture
def sites(monkeypatch):
    """The sites by context. After a decision, a site advances at each read. Only west can list CCFArchives."""
    found = deepcopy(_sites())

    async def respond(kubectl, verb, kind, *_, stdin=None):
        site, kind = found[kubectl.context], kind.partition(".")[0]
        if verb == "create":
            spec = CCFRecoveryDecisionSpec.model_validate(json.loads(stdin)["spec"])
            site.decisions.append(DecisionView("move", "uid-move", site.now, spec))
            site.reconcile()
            return json.dumps({"metadata": {"name": "move"}})
        if kind == "ccfrecoverydecisions":
            return json.dumps({"status": site.status.decision("move").model_dump(mode="json")})
        if kind == "ccfnetworks":
            before = network_object(site)
            advance(site, 15 if site.decisions else 0)
            return json.dumps(before)
        if kind == "ccfarchives" and site.name == "east":
            raise KubectlFailed("Forbidden")
        if kind == "pods":
            return json.dumps({"items": [pod_object(pod, site.now) for pod in site.observe().pods.values()]})
        return json.dumps({"items": [archive(Ready=False)] if kind == "ccfarchives" else []})

    monkeypatch.setattr(Kubectl, "run", respond)
    monkeypatch.setattr(waiting, "POLL_SECONDS", 0)
    return found


def test_failover_states_the_loss_and_prints_the_claimed_end(sites, capsys):
    losses = sites["west"].status.archive.possible_loss
    assert run([*FAILOVER, "east", "--context=west", "--yes", "-o", "json"]) == Exit.DONE
    output = capsys.readouterr()
    assert json.loads(output.out)["txID"] == str(sites["west"].status.archive.tx_id)
    shown = " ".join(output.err.partition("Created")[0].split())
    assert [loss in shown for loss in losses] == [True, True]


def test_failover_does_not_present_the_lag_of_the_standby_as_the_loss(sites, capsys):
    assert run([*FAILOVER, "east", "--context=west", "--dry-run"]) == Exit.DONE
    assert "lag unknown" in capsys.readouterr().err


@pytest.mark.parametrize("is_silent", [False, True])
def test_standby_names_the_failover_runbook_before_and_after_it_misses_the_heartbeat(sites, capsys, is_silent):
    west = sites["west"]
    if is_silent:
        site_steps.fence(sites["east"])
        site_steps.run(site_steps.run(west), after=180)
    assert west.status.reason == ("NotFollowing" if is_silent else "Following")
    assert run(["status", "bank", "--context=west", "--offline"]) == Exit.DONE
    said = capsys.readouterr().out
    assert "docs/runbooks/failover.md" in said
    assert "No action is required" not in said
    assert ("lag unknown" in said) is is_silent


def test_failover_and_check_warn_of_a_standby_whose_image_is_not_proven(sites, capsys):
    west = sites["west"]
    assert judge_standby(west.status) == []
    west.correct_image("ccf:missing")
    advance(west, 4)
    assert len(judge_standby(west.status)) == 1
    assert run([*FAILOVER, "east", "--context=west", "--dry-run"]) == Exit.DONE
    assert "ccf:missing" in capsys.readouterr().err


def test_failover_fails_if_the_other_site_has_claimed_the_archive(sites, capsys):
    sites["west"].paused_tasks.add(Task.FOLLOW)
    sites["east"].switch_over_unchecked("north")
    advance(sites["east"], 40)
    assert run([*FAILOVER, "east", "--context=west", "--yes"]) == Exit.REFUSED
    assert "did not complete" in capsys.readouterr().err


def test_switchover_prints_the_end_from_which_the_standby_continues(sites, capsys):
    sites["east"].given_up.add(sites["east"].status.service.public_key)  # permits stopping a healthy service
    assert run([*SWITCHOVER, "west", "--context=east", "--yes"]) == Exit.DONE
    advance(sites["west"], 8)
    assert f"Final TxID: {sites['west'].status.archive.tx_id}\n" in capsys.readouterr().out


def test_plan_of_a_blocked_switchover_neither_offers_an_approval_nor_rules_out_a_loss(sites, capsys):
    east = sites["east"]
    east.paused_tasks.add(Task.CLAIM)
    east.switch_over("west")
    advance(east, 5)
    east.pass_time(60)
    advance(east, 2)
    assert east.status.reason == "SwitchoverBlocked"
    assert run(["recovery", "plan", "bank", "--context=east"]) == Exit.DONE
    text = capsys.readouterr().out
    assert [words in text for words in ("recovery abort", "recovery approve", "✓")] == [True, False, False]


def test_member_at_a_standby_is_sent_to_the_active_site(sites):
    with pytest.raises(Failure, match="active site is east"):
        expected_service(SimpleNamespace(name="bank", status=sites["west"].status))


def test_dry_run_prints_only_a_named_decision(sites, capsys):
    assert run([*FAILOVER, "east", "--context=west", "--dry-run"]) == Exit.DONE
    manifest = yaml.safe_load(capsys.readouterr().out)
    assert manifest["metadata"].keys() == {"name", "namespace"}
    assert (manifest["spec"]["action"], sites["west"].decisions) == (Action.FAILOVER, [])


@pytest.mark.parametrize(
    ("words", "code"),
    [
        ([*FAILOVER, "east", "--context=west"], Exit.DECLINED),
        ([*FAILOVER, "west", "--context=west", "--yes"], Exit.USAGE),
        ([*FAILOVER, "east", "--context=east", "--yes"], Exit.NOT_NOW),
        ([*SWITCHOVER, "east", "--context=west", "--yes"], Exit.NOT_NOW),
        ([*SWITCHOVER, "east", "--context=east", "--yes"], Exit.USAGE),
        ([*SWITCHOVER, "West", "--context=east", "--yes"], Exit.USAGE),
    ],
)
def test_unconfirmed_or_misdirected_command_creates_no_decision(sites, words, code):
    assert run(words) == code
    assert [site.decisions for site in sites.values()] == [[], []]


@pytest.mark.usefixtures("sites")
def test_status_and_plan_of_a_standby_show_its_archive(capsys, wording):
    assert run(["status", "bank", "--context=west", "--offline", "-o", "json"]) == Exit.DONE
    assert json.loads(capsys.readouterr().out)["archive"]["status"]["lagSeconds"] == 41
    assert run(["status", "bank", "--context=west", "--offline"]) == Exit.DONE
    assert run(["recovery", "plan", "bank", "--context=west"]) == Exit.DONE
    heading, _, body = capsys.readouterr().out.partition("\n")
    assert heading.startswith("bank  Standby/Following")
    assert body == wording


@pytest.mark.parametrize(
    ("standby", "found", "results"),
    [
        (False, [], []),
        (False, Refused("", forbidden=True), []),
        (True, Refused("", forbidden=True), ["skipped"]),
        (True, [], ["failure"]),
        (True, [archive(site=None, Ready=True)], ["failure"]),
        (True, [archive(Ready=True)], ["pass"]),
        (False, [archive(Ready=False)], ["warning"]),
        (False, [archive(Ready=False, Stalled=True)], ["failure"]),
    ],
)
def test_check_judges_an_archive_only_if_the_network_has_or_needs_one(standby, found, results):
    spec = _sites()["west"].spec.model_copy(update={"standby": standby})
    found = found if isinstance(found, Refused) else archive_of("bank", found)
    assert [one.result for one in judge_archive(spec, found, has_site=False)] == results


def test_standby_whose_followers_are_gone_is_not_shown_as_following(sites, capsys):
    sites["west"].archive_pods.clear()
    assert run(["status", "bank", "--context=west", "--offline"]) == Exit.DONE
    said = capsys.readouterr().out
    assert "operator-not-working.md" in said
    assert "This standby follows" not in said
    assert "lag unknown" in said

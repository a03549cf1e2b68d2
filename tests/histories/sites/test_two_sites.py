"""Random histories of two sites, and mutations that show that their invariants can fail."""

from functools import partial

import pytest
from hypothesis import Phase, given, settings
from hypothesis import strategies as st

from ccf_operator.api.reasons import Reason
from ccf_operator.backup.archive.records import Claim
from ccf_operator.backup.archive.rules import advance
from histories.search import SEARCH
from histories.service.events import event_sequence
from histories.sites.site_events import EAST, WEST, Source, apply_events
from histories.sites.site_excuses import Excuse, ExcusedFork
from histories.sites.site_search import Script, play, play_to_end, replay, script_of, start_of
from histories.sites.two_sites import Layout
from model.kubernetes_model import Violation

_SEEDS = st.integers(0, 10**9)


def _one_in(share: int) -> settings:
    return settings(SEARCH, max_examples=max(SEARCH.max_examples // share, 1), phases=[Phase.generate])


@_one_in(10)
@given(seed=_SEEDS)
def test_sites_end_with_one_network_that_serves_and_archives(seed) -> None:
    assert replay(script_of(seed))


@_one_in(30)
@given(seed=_SEEDS)
def test_site_that_was_not_fenced_gives_way(seed) -> None:
    assert replay(script_of(seed, is_truthful=False))


def _script(start: str, *steps: str | tuple[str, int, int], layout: Layout = Layout.STANDBY) -> Script:
    return Script(start, event_sequence(*steps), layout=layout)


_named = partial(_script, "east is alone", layout=Layout.NAMED)
_unnamed = partial(_script, "east is alone", layout=Layout.UNNAMED)
_REBUILT = ("replace cluster", "runbook")
_WAIVED = ("replace cluster", "no access yet", "runbook")
_RETURNS = ("original returns", "run", "run", "advice")


@pytest.mark.parametrize(
    ("script", "excuse"),
    [
        (_named(*_WAIVED, *_RETURNS), Excuse.UNMARKED),
        (_named(*_WAIVED, "grant access", "runbook", *_RETURNS), None),
        (_unnamed(*_REBUILT, "original returns", "store outage", "run", "run", "advice"), Excuse.UNREAD),
        (_unnamed(*_REBUILT, "delete archive", *_RETURNS), Excuse.LEFT),
        (_unnamed(*_REBUILT, *_RETURNS), None),
    ],
)
def test_fork_with_a_returning_cluster_is_excused_only_for_its_cause(script, excuse) -> None:
    sites, error = play(script)
    assert error is None
    assert sites.invariants.excuses.find() is excuse
    assert sites.counts[f"excused fork: {excuse}"] == (excuse is not None)


def test_standby_can_be_deleted_while_its_claim_fails() -> None:
    assert replay(_script("west follows", ("store outage", WEST, 0), "failover", "run", ("recreate network", WEST, 0)))


def test_switchover_needs_an_acknowledgement_after_the_bucket_was_emptied() -> None:
    script = _script("west follows a copy", "empty bucket", "pause", "run", "switchover", "run")
    sites = start_of(script)
    apply_events(sites, script.events)
    assert [decision.state for decision in sites.sites[EAST].decisions] == ["Refused"]


def test_status_from_the_middle_of_a_failover_does_not_stop_its_service() -> None:
    assert replay(_script("west has replaced east", ("restore status", 3, 3)))


def test_status_from_the_middle_of_a_failover_does_not_hide_its_lost_service() -> None:
    assert replay(_script("east follows", ("write", 13, 1), ("crash nodes", 10, 4), ("restore status", 3, 3)))


def test_superseded_site_says_how_to_prove_that_its_nodes_have_terminated() -> None:
    steps = ("restore cluster", 4, 6), ("advice", 10, 2), ("restore cluster", 5, 2)
    assert replay(_script("east follows", *steps))


def test_takeover_ranks_the_volumes_of_a_restored_standby() -> None:
    steps = ("any location", 9, 5), ("advice", 7, 2), ("restore cluster", 1, 2), ("failover", 6, 5)
    assert replay(_script("east is switching over", *steps))


def test_old_status_in_a_new_network_does_not_hide_a_later_service() -> None:
    steps = ("switchover", 10, 0), ("run", 6, 6), ("recreate network", 2, 5), ("run", 5, 7), ("restore status", 2, 5)
    assert replay(_script("east has waived its claim", *steps))


def test_unnamed_cluster_that_returns_during_its_takeover_reads_the_archive_again() -> None:
    rebuilt = ("replace cluster", EAST, Source.GIT), ("runbook", WEST, 7)
    assert replay(_script("east has a spare volume", *rebuilt, "original returns", layout=Layout.UNNAMED))


def test_site_that_ignores_its_lost_service_publishes_a_new_one() -> None:
    failed_back = ("run with members", 14, 7), ("failover", 13, 4)
    forgotten = ("delete volumes", 1, 4), ("lose status", 3, 2), ("toggle standby", 5, 7)
    assert replay(_script("west has claimed", *failed_back, *forgotten))


def test_failover_after_ignoring_a_lost_service_is_no_silent_loss() -> None:
    restored = ("toggle standby", 10, 3), ("crash nodes", 11, 1), ("run", 0, 6)
    forgotten = ("lose status", 6, 3), ("advice", 4, 1), ("delete volumes", 4, 2)
    assert replay(_script("east has waived its claim", *restored, *forgotten))


def test_members_learn_of_a_service_that_an_earlier_attempt_discarded() -> None:
    steps = ("crash nodes", 1, 4), "run", ("members", WEST, 0), ("lose site", WEST, 5), "repair", ("advice", WEST, 5)
    sites = start_of(script := _script("east follows", *steps))
    apply_events(sites, script.events)
    assert sites.counts["reason MayHaveOpened"]
    assert sites.sites[WEST].status.service.approved_loss is not None


def test_members_learn_of_a_failover_whose_status_was_lost() -> None:
    steps = ("run", WEST, 7), ("failover", EAST, 5), ("run", WEST, 5), ("restore status", EAST, 1)
    sites = start_of(script := _script("east is switching over", *steps))
    apply_events(sites, script.events)
    sites.finish()
    assert "A failover was recovering this ledger." in str(sites.sites[EAST].status.history)


def _fence_any_epoch(head, order, change, now):
    if isinstance(change, Claim) and change.fenced_epoch is not None:
        change = Claim(fenced_epoch=head.ownership.epoch)
    return advance(head, order, change, now)


def _volumes_of_live_nodes(context):
    return {record.volume for record in context.status.live_nodes()}


_RULES = "ccf_operator.backup.archive.rules"
_DOMAIN = "ccf_operator.domain"
_MUTATIONS = {
    "an empty location grants a claim": (
        _script("west has replaced east", ("store outage", WEST, 0), "empty bucket", "repair", "advice"),
        {f"{_RULES}.check_known": lambda *_: None},
        "fork",
    ),
    "an older location supersedes a site": (
        _script("west has replaced east", ("any location", WEST, 1), "run"),
        {f"{_RULES}.check_known": lambda *_: None, f"{_RULES}._is_unrelated": lambda *_: False},
        "healthy service stopped",
    ),
    "volumes forget their archive": (
        _script("west has replaced east", ("recreate network", EAST, 3), "advice", "advice"),
        {f"{_DOMAIN}.archive.memory.memory_on": lambda _: None},
        "fork",
    ),
    "a takeover ignores local volumes": (
        _script("west awaits members", "repair", "run", "failover", "run"),
        {f"{_DOMAIN}.archive.takeover._ledger_of_service_to_recover": lambda *_: None},
        "better ledger in the volumes",
    ),
    "a failover token never expires": (
        _script("west follows", ("pause", EAST, 1), "run", "store outage", "merge late", "run", "run"),
        {f"{_DOMAIN}.decisions.failover.digest": lambda *_, length: "constant"},
        "archive taken without a failover",
    ),
    "a standby ignores that no site serves": (
        _script("west follows", "switchover", ("stop operator", WEST, 0), "run", "repair", "run"),
        {
            f"{_DOMAIN}.steps.standby.automatic_promotion": lambda *_: None,
            f"{_DOMAIN}.phase.facts.standby_reason": lambda _: Reason.FOLLOWING,
        },
        "neither serves",
    ),
    "a returning site may claim": (
        _script("west awaits members", "repair", ("stop operator", WEST, 0), "advice"),
        {f"{_RULES}.check_owner": lambda *_: None},
        "archive taken without a failover",
    ),
    "a site that is cut off recovers without its claim": (
        _script("west has replaced east", "repair", "store outage", "advice"),
        {f"{_DOMAIN}.steps.active_site.updated_archive_claim": lambda _: None},
        "fork",
    ),
    "a failover overrides a recovery that it has not seen": (
        _script(
            "west follows",
            *(("store outage", WEST, 0), "crash nodes", "run", "unfenced failover"),
            *(("repair", WEST, 0), "stop operator", "run", "run"),
        ),
        {f"{_RULES}.advance": _fence_any_epoch},
        "fork",
    ),
    "a failover does not announce its loss": (
        _script("west follows", ("pause", EAST, 1), "run", "lose site", "failover", "run"),
        {f"{_DOMAIN}.steps.promotion.possible_loss": lambda *_: ["The service moves."]},
        "silent loss",
    ),
    "a failover counts as a switchover": (
        _script("west follows", "lose site", "failover", "run"),
        {f"{_RULES}._check_claim": lambda *_: True},
        "unreported loss",
    ),
    "an index replaces segments that it does not cover": (
        _script("west follows", *[*["write"] * 5, ("run", EAST, 2)] * 2),
        {"ccf_operator.backup.archive.log_writer.bisect_right": lambda numbers, *_, key: len(numbers)},
        "the archive's ledger ends at",
    ),
    "a clone counts as the owner": (
        _named("clone cluster", "runbook"),
        {f"{_RULES}.is_owner": lambda *_: True},
        "archive taken without a failover",
    ),
    "a clone does not warn of its original": (
        _unnamed("clone cluster", "new prefix", "runbook"),
        {f"{_DOMAIN}.recovery.data_loss.assessment.find_unstopped_original": lambda *_: ()},
        "fork: the clone",
    ),
    "a restore to a new prefix does not warn of its original": (
        _unnamed("replace cluster", "new prefix", "runbook", *_RETURNS),
        {f"{_DOMAIN}.recovery.data_loss.assessment.find_unstopped_original": lambda *_: ()},
        "fork: east",
    ),
    "a restored cluster ignores the end of its archive": (
        _unnamed(*_REBUILT),
        {f"{_DOMAIN}.steps.active_site.is_archive_better": lambda _: False},
        "better ledger in the archive",
    ),
    "a lost original counts as a rival": (
        _named(*_WAIVED, "grant access", ("pause", EAST, 1), "run"),
        {f"{_DOMAIN}.archive.unclaimed.is_dormant_original": lambda *_: False},
        "healthy service stopped",
    ),
    "a returning original does not count as a rival": (
        _named(*_WAIVED, *_RETURNS),
        {f"{_DOMAIN}.archive.unclaimed.is_dormant_original": lambda *_: True},
        "lasting fork",
    ),
    "a failover does not name the archived branch": (
        _named(*_WAIVED, "grant access"),
        {f"{_DOMAIN}.archive.failover_loss._archived_branch": lambda *_, kept: "The ledger is kept."},
        "unnamed branch",
    ),
    "a failover does not name the local branch": (
        _script(
            "east has recovered",
            *_WAIVED,
            ("pause", EAST, 1),
            "original returns",
            "run",
            "grant access",
            ("pause", EAST, 1),
            "runbook",
            layout=Layout.NAMED,
        ),
        {f"{_DOMAIN}.archive.failover_loss._local_branches": lambda *_, kept: ()},
        "silent loss",
    ),
    "an unnamed network keeps its role": (
        _unnamed(*_REBUILT),
        {f"{_DOMAIN}.steps.site_role.memory_changes": lambda _: [True]},
        "unnamed network has a role",
    ),
    "a spare volume remembers a stopped archive": (
        _named("stop archiving"),
        {f"{_DOMAIN}.archive.memory._volumes_to_annotate": _volumes_of_live_nodes},
        "stopped archive is remembered",
    ),
    "a cluster from Git is offered no failover": (
        _unnamed(("replace cluster", EAST, Source.GIT)),
        {f"{_DOMAIN}.archive.claim._first_check_pod": lambda _: None},
        "the sites stay",
    ),
}


@pytest.mark.parametrize("name", _MUTATIONS)
def test_history_fails_only_with_its_mutation(name, monkeypatch) -> None:
    script, patches, violation = _MUTATIONS[name]
    assert play(script)[1] is None
    for target, replacement in patches.items():
        monkeypatch.setattr(target, replacement)
    with pytest.raises(Violation, match=violation):
        play_to_end(start_of(script), script)


def test_site_that_has_moved_forks_only_if_it_leaves_its_former_location_open(monkeypatch) -> None:
    script = _script("west follows", "move", "run", "failover", "run with members", "repair", "advice")
    apply_events(start_of(script), script.events)
    monkeypatch.setattr(f"{_DOMAIN}.archive.locations.after_leaving", lambda _, memory: memory)
    with pytest.raises(ExcusedFork, match=Excuse.LEFT):
        apply_events(start_of(script), script.events)

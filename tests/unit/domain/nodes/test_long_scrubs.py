"""A long or interrupted scrub leaves the volumes with recent snapshots that a recovery can use."""

import pytest

from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.volume_status import ScrubFailure
from ccf_operator.domain.effects import ScrubVolume
from ccf_operator.domain.observation import ContainerView, PodView, Terminated
from ccf_operator.domain.presentation.conditions import updated_conditions
from ccf_operator.domain.recovery.fencing import history_for_candidate
from ccf_operator.domain.steps.service import update_ledger_checks
from ccf_operator.model.labels import WHOLE_SCRUB
from ccf_operator.render.helper_pods import scrubber_pod
from support.domain.given import at, attempt, candidate, spec, terminated
from support.specs import orders
from unit.domain.nodes.scrubbed_network import HOUR, NODES, changes, check, context_with, network, scrubber

LOG = '"event": "surveying", "file": "ledger_7-9.committed", "done": 5, "total": 90}\n'


def exited(code: int, reason: str = "Error", message: str = LOG) -> PodView:
    return scrubber(phase="Failed", scanner=ContainerView(terminated=Terminated(code, reason, message, at(50))))


def volumes_with_snapshots(status, members="ab") -> list[str]:
    recovery = attempt(candidate("a"), candidate("b"), members=members)
    return [
        it.volume for it in recovery.candidates if history_for_candidate(status, recovery, spec(), it).least_snapshot
    ]


INTERRUPTED = {
    "power cut": exited(255, "Unknown"),
    "evicted": exited(143),
    "container lost": exited(137, "ContainerStatusUnknown"),
    "report lost": exited(0, "Completed", ""),
    "rejected": scrubber(phase="Failed", scanner=ContainerView()),
}


@pytest.mark.parametrize("fault", INTERRUPTED)
def test_interrupted_scrub_keeps_the_earlier_result(fault):
    earlier = check(newest_snapshot=40)
    ctx = context_with(network(earlier, None), INTERRUPTED[fault])
    update_ledger_checks(ctx)
    update_ledger_checks(ctx)
    assert volumes_with_snapshots(ctx.status) == ["v-a", "v-b"]
    found = ctx.status.volumes[0].check
    assert found == earlier.model_copy(update={"at": found.at, "interruptions": 1})
    assert found.at <= ctx.now


@pytest.mark.parametrize(
    ("interruptions", "code", "expected"),
    [
        pytest.param(None, 143, "Verified", id="first interruption"),
        pytest.param(1, 143, "NotVerifiedYet", id="second interruption"),
        pytest.param(None, 139, "NotReadable", id="crash that leaves only the log"),
    ],
)
def test_scrubs_without_a_report_show_in_the_condition(interruptions, code, expected):
    update_ledger_checks(ctx := context_with(network(check(interruptions=interruptions), check()), exited(code)))
    stored = NetworkStatus.model_validate_json(ctx.status.model_dump_json(by_alias=True, exclude_none=True))
    reasons = {condition.type: condition.reason for condition in updated_conditions(context_with(stored), None)}
    assert reasons["LedgersIntact"] == expected


def test_scrub_that_times_out_on_a_lost_host_is_no_evidence():
    status = network()
    status.nodes[0].ended = terminated()
    update_ledger_checks(ctx := context_with(status, scrubber(), after=9 * HOUR))
    assert volumes_with_snapshots(ctx.status) == ["v-a", "v-b"]


def test_interruption_does_not_erase_an_earlier_problem():
    ctx = context_with(network(check(problem="PermissionError: gen-0"), None), INTERRUPTED["power cut"])
    update_ledger_checks(ctx)
    assert ctx.status.volumes[0].check.problem == "PermissionError: gen-0"


def test_scrubber_without_enough_memory_is_reported_without_its_log():
    update_ledger_checks(ctx := context_with(network(), exited(137, "OOMKilled")))
    assert "memory limit" in ctx.status.volumes[0].check.problem


@pytest.mark.parametrize(
    ("problem", "failure", "members", "expected"),
    [
        pytest.param("PermissionError: gen-0", ScrubFailure.OTHER, "ab", [], id="helpers are denied access"),
        pytest.param("PermissionError: gen-0", ScrubFailure.OTHER, "b", ["v-b"], id="its node had left"),
        pytest.param("OSError: Input/output error", ScrubFailure.DISK_ERROR, "ab", ["v-b"], id="one disk failed"),
    ],
)
def test_stored_problem_disables_snapshots_only_where_it_is_evidence(problem, failure, members, expected):
    assert volumes_with_snapshots(network(check(problem=problem, failure=failure), None), members) == expected


@pytest.mark.parametrize(
    ("whole", "committed", "expected"), [(True, 500, [ScrubVolume("b")]), (True, 50, []), (False, 500, [])]
)
def test_only_incremental_scrubs_start_during_a_full_scrub(whole, committed, expected):
    labels = scrubber_pod(orders.spec(), orders.NETWORK, "operator:1", NODES[0], whole, ())["metadata"]["labels"]
    assert changes(network(check(), check(), committed=committed), scrubber(labels=labels), after=HOUR) == expected


def test_growth_during_a_full_scrub_is_verified_immediately():
    finished = check(up_to="2.1000", committed="2.1064", ledger_bytes=1000 << 20)
    assert changes(network(finished, finished, committed=1064), after=1) == [ScrubVolume("a")]


@pytest.mark.parametrize(("megabytes", "expected"), [(255, []), (256, [ScrubVolume("a")])])
def test_scrubs_of_a_huge_ledger_are_further_apart(megabytes, expected):
    end = 1 << 20
    last = check(up_to=f"2.{end}", committed=f"2.{end}", ledger_bytes=end << 20)
    assert changes(network(last, last, committed=end + megabytes), after=1) == expected


def test_incremental_scrubs_do_not_postpone_the_oldest_full_scrub():
    status = network(check(), check(at=at(600), whole_at=at(-HOUR)))
    assert changes(status, after=HOUR) == [ScrubVolume("b", whole=True)]


def test_deferred_volume_is_scrubbed_incrementally_until_its_full_scrub_can_start():
    status = network(check(), check(whole_at=None, up_to="2.50", ledger_bytes=1000), committed=500)
    status.volumes[1].deferred_generation = 0
    full_scrub = scrubber(labels={**scrubber().labels, WHOLE_SCRUB: "true"})
    assert changes(status, full_scrub, after=600) == [ScrubVolume("b")]
    assert changes(status, after=1) == [ScrubVolume("b", whole=True)]

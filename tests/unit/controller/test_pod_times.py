"""A wait that counts from a pod's future timestamp begins when the operator first sees it."""

from ccf_operator.contract.archive import ArchiveReport, Result
from ccf_operator.controller.observe.pod_times import PodTimes
from ccf_operator.domain.helper_pods.policy import SHARED_ROLES, Kind
from ccf_operator.domain.observation import ContainerView, Terminated
from ccf_operator.model import labels
from support.domain.given import at, pod


def helper(kind, message=""):
    ended = ContainerView(started_at=at(901), terminated=Terminated(0, message=message, finished_at=at(902)))
    return pod(
        "helper",
        labels={labels.HELPER: kind.value, labels.ROLE: SHARED_ROLES.get(kind, kind)},
        created_at=at(900),
        scanner=ended,
    )


def test_wait_restarts_only_once():
    times = PodTimes()
    for second in (0, 100, 1000):
        [seen] = times.corrected([helper(Kind.COPIER)], at(second))
        assert {seen.created_at, seen.scanner.started_at, seen.scanner.terminated.finished_at} == {at(0)}


def test_scrubber_still_shows_the_clock_of_its_kubelet():
    [seen] = PodTimes().corrected([helper(Kind.SCRUBBER)], at(0))
    assert (seen.created_at, seen.scanner.terminated.finished_at) == (at(0), at(902))


def test_archive_claim_from_the_future_does_not_look_recent():
    claimer = helper(Kind.ARCHIVE_CLAIMER, ArchiveReport(result=Result.DONE).model_dump_json(by_alias=True))
    assert PodTimes().corrected([claimer], at(0)) == (claimer,)

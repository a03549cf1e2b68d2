"""Restarts the waits that count from a pod's timestamps, if those lie in the future.

The operator cannot change these timestamps, so it remembers when it first saw each. A restart begins the wait again.
"""

from collections.abc import Iterable
from dataclasses import replace
from datetime import datetime

from ccf_operator.contract.archive import Result
from ccf_operator.domain.archive.pods import final_report
from ccf_operator.domain.helper_pods.policy import Kind, kind_of
from ccf_operator.domain.observation import ContainerView, PodView
from ccf_operator.model.clock_skew import is_in_future


class PodTimes:
    """The future timestamps in the pods of one network or one backup."""

    def __init__(self) -> None:
        self._first_seen: dict[str, dict[datetime, datetime]] = {}

    def corrected(self, pods: Iterable[PodView], now: datetime) -> tuple[PodView, ...]:
        """Return the pods with each future time replaced by the time when it was first seen. Forget all other pods."""
        known, self._first_seen = self._first_seen, {}
        result = []
        for pod in pods:
            seen = known.get(pod.uid, {})
            seen |= {at: now for at in _times(pod) if is_in_future(seen.get(at, at), now)}
            self._first_seen[pod.uid] = seen
            result.append(_redated(pod, seen) if seen and not _confirms_archive_claim(pod) else pod)
        return tuple(result)


def _times(pod: PodView) -> list[datetime]:
    containers = (pod.stage, pod.ccf, pod.scanner, pod.sender)
    times = [pod.created_at, *(one.started_at for one in containers)]
    if kind_of(pod) not in (Kind.SCRUBBER, Kind.SPARE_SCRUBBER):  # Their end measures the skew of the kubelet's clock.
        times += [one.terminated.finished_at for one in containers if one.terminated is not None]
    return [at for at in times if at is not None]


def _confirms_archive_claim(pod: PodView) -> bool:
    """Return whether the pod's times are evidence, which must not look recent (rule 33)."""
    report = final_report(pod) if kind_of(pod) is Kind.ARCHIVE_CLAIMER else None
    return report is not None and report.result is Result.DONE


def _redated(pod: PodView, seen: dict[datetime, datetime]) -> PodView:
    return replace(
        pod,
        created_at=seen.get(pod.created_at, pod.created_at),
        stage=_redated_container(pod.stage, seen),
        ccf=_redated_container(pod.ccf, seen),
        scanner=_redated_container(pod.scanner, seen),
        sender=_redated_container(pod.sender, seen),
    )


def _redated_container(container: ContainerView, seen: dict[datetime, datetime]) -> ContainerView:
    if container.started_at in seen:
        container = replace(container, started_at=seen[container.started_at])
    if (ended := container.terminated) is not None and ended.finished_at in seen:
        container = replace(container, terminated=replace(ended, finished_at=seen[ended.finished_at]))
    return container

"""How far the pod of a node has come, since when, and when it is not waited for any longer.

A pod can be stuck in each of its states: unplaced, with a volume that does not come, an image that cannot be pulled, a
sandbox that was lost after its init container had ended (under `restartPolicy: Never` such a pod is Pending for ever).
Each state has a deadline of its own that begins with it. While `stage` reads, what it says of its progress moves it.
"""

from __future__ import annotations

from datetime import datetime, timedelta

from ccf_operator.api.node_status import (
    NodeRecord,
    PodState,
    StageProgress,
)
from ccf_operator.api.spec import Recovery
from ccf_operator.domain.observation import FINAL_PHASES, ContainerView, PodView, ReadProgress
from ccf_operator.model.backoff import Backoff

UNHEARD = 6
"""`stage` that cannot be asked how far it has come gets so many times the longest of the deadlines."""

LONGEST = timedelta(hours=1)
"""The longest that a pod is waited for in one state, after doublings for the tries before it."""

PROGRESS_INTERVAL = timedelta(seconds=5)
"""Least time between two notes of progress: what grows all the time is not written at every pass."""

UNTIL_IT_RUNS = frozenset({PodState.ATTACHING, PodState.PULLING, PodState.CREATING, PodState.STAGING, PodState.STAGED})
"""States of a pod that has its machine and whose node has not started: what keeps it there is on that machine."""

WITH_DEADLINE = UNTIL_IT_RUNS | {PodState.UNSCHEDULED}
"""States in which a pod is not waited for for ever. One that is not created is asked for again at every pass."""

_IN_WORDS = {
    PodState.NOT_CREATED: "its pod is not created",
    PodState.UNSCHEDULED: "its pod has no machine",
    PodState.ATTACHING: "its volumes or its network are not ready",
    PodState.PULLING: "an image is not there",
    PodState.CREATING: "a container is not created",
    PodState.STAGING: "stage reads, and comes no further",
    PodState.STAGED: "stage has ended well, and CCF is not started",
    PodState.RUNNING: "it runs",
    PodState.ENDED: "it has ended",
    PodState.REJECTED: "its pod was rejected",
}

_PULLING = frozenset(
    {
        "ErrImagePull",
        "ErrImageNeverPull",
        "ImageInspectError",
        "ImagePullBackOff",
        "InvalidImageName",
        "RegistryUnavailable",
        "SignatureValidationFailed",
    }
)
"""The kubelet's reasons for a container that waits for its image."""

_UNINFORMATIVE_REASONS = frozenset({None, "", "PodInitializing", "ContainerCreating"})
"""Reasons that say no more than that a container does not run yet."""

_RAN = frozenset({PodState.RUNNING, PodState.ENDED})


def pod_state(pod: PodView | None) -> PodState:
    """The state of a node's pod; None: it was not created yet."""
    if pod is None:
        return PodState.NOT_CREATED
    if pod.ccf.running:
        return PodState.RUNNING
    if pod.ccf.terminated is not None:
        return PodState.ENDED
    if pod.stage.terminated is not None and pod.stage.terminated.exit_code != 0:
        return PodState.ENDED
    if pod.phase in FINAL_PHASES:
        return PodState.REJECTED
    if pod.machine is None:
        return PodState.UNSCHEDULED
    if pod.stage.running:
        return PodState.STAGING
    if pod.stage.terminated is not None:
        return _waiting(pod.ccf) or PodState.STAGED
    if pod.is_held_by_others:
        return PodState.CREATING
    # The address is the sandbox's, which is made once the volumes are there.
    return _waiting(pod.stage) or (PodState.ATTACHING if pod.ip is None else PodState.PULLING)


def _waiting(container: ContainerView) -> PodState | None:
    if container.waiting_reason in _UNINFORMATIVE_REASONS:
        return None
    return PodState.PULLING if container.waiting_reason in _PULLING else PodState.CREATING


def awaits_ccf_image(pod: PodView | None) -> bool:
    """Whether the kubelet says that it cannot have the image of a pod's node."""
    return pod is not None and pod.ccf.waiting_reason in _PULLING


def describe_state(state: PodState | None) -> str:
    """What a state says of a node."""
    return _IN_WORDS[state or PodState.NOT_CREATED]


def update_read_progress(
    known: StageProgress | None, read: ReadProgress | None, recovery: Recovery, now: datetime
) -> StageProgress | None:
    """The progress of a reading, from what was known of it and what it says now (None: it was not heard)."""
    interval = min(PROGRESS_INTERVAL, recovery.candidate_deadline / 4)
    if read is None or (known is not None and (read.done <= known.done or now - known.at < interval)):
        return known
    return StageProgress(done=read.done, total=max(read.total, read.done), at=now)


def update_reader_progress(
    known: StageProgress | None, pod: PodView, read: ReadProgress | None, recovery: Recovery, now: datetime
) -> StageProgress | None:
    """The same of a pod beside a node. After one that was deleted, the next of its name counts from nothing."""
    of_this_pod = known if known is not None and known.at >= pod.created_at else None
    return update_read_progress(of_this_pod, read, recovery, now)


def has_stalled(
    known: StageProgress | None, pod: PodView, read: ReadProgress | None, recovery: Recovery, now: datetime
) -> bool:
    """Whether such a pod is not waited for any longer.

    One that is not heard at present may have come further: an operator that was away has not asked it yet.
    """
    since = known.at if known is not None else pod.created_at
    return reads_no_further(since, known if read is not None else None, recovery, now)


def has_waited_too_long(record: NodeRecord, recovery: Recovery, now: datetime) -> bool:
    """Whether a node that has not started is not waited for any longer in the state it is in."""
    if record.state not in WITH_DEADLINE or record.state_since is None:
        return False
    since, limit = record.state_since, recovery.start_deadline
    if record.state is PodState.STAGING:
        return reads_no_further(since, record.staged, recovery, now)
    return now - since > Backoff(limit, max(limit, LONGEST)).delay(record.tries + 1)


def reads_no_further(since: datetime, read: StageProgress | None, recovery: Recovery, now: datetime) -> bool:
    """Whether a reading that began at `since` is not waited for any longer; `read` None: it was never heard of."""
    progress = recovery.candidate_deadline
    begun, limit = (
        (read.at, progress) if read is not None else (since, UNHEARD * max(recovery.start_deadline, progress))
    )
    return now - begun > limit


def may_have_started(record: NodeRecord, pod: PodView | None) -> bool:
    """Whether the process of a node may have run: it was seen, or its pod is gone and with it what would tell."""
    if record.node_id is not None or record.started_at is not None or record.state in _RAN:
        return True
    if pod is None:
        return record.pod_uid is not None
    return pod.ccf.running or pod.ccf.terminated is not None or pod.ccf.started_at is not None

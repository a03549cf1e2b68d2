"""This module lists the kinds of helper pod and the differences between their lifecycles."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import timedelta
from enum import Enum, StrEnum, auto
from typing import Literal

from ccf_operator.api.spec import Recovery
from ccf_operator.contract.archive import Task
from ccf_operator.domain.observation import PodView
from ccf_operator.model.backoff import Backoff
from ccf_operator.model.labels import HELPER, Role


class Kind(StrEnum):
    """A kind of helper pod, and the value of its `HELPER` label."""

    SCANNER = "scanner"
    IMAGE_PROBE = "probe"
    SEARCHER = "searcher"
    RESTORER = "restorer"
    HISTORY_SENDER = "sender"
    BACKFILL = "backfill"
    COMPARER = "comparer"
    SCRUBBER = "scrubber"
    SPARE_SCRUBBER = "spare-scrubber"
    WRITE_CHECKER = "write-checker"
    COPIER = "copier"
    VERIFIER = "verifier"
    ARCHIVER = "archiver"
    HANDOVER = "handover"
    ARCHIVE_CLAIMER = "archive-claimer"
    FOLLOWER = "follower"


class FromSpec(Enum):
    """A duration that the network's spec sets."""

    START_DEADLINE = auto()
    """`spec.recovery.startDeadline`."""


class Hold(Enum):
    """When an unwanted pod stays, so that Kubernetes does not delete a terminating PVC together with its ledger."""

    NEVER = auto()
    IF_SCHEDULED = auto()
    ALWAYS = auto()


@dataclass(frozen=True)
class Policy:
    """How the operator treats one kind of helper pod. Deadlines count from the pod's creation, and None means none."""

    container: Literal["scanner", "ccf"] | None = "scanner"
    """The container that shows the result. With None, the sender container or the pod's phase shows it."""
    start_deadline: timedelta | FromSpec | None = FromSpec.START_DEADLINE
    """How long the container may take to start."""
    unschedulable_deadline: timedelta | None = None
    """A shorter start deadline for a pod that the scheduler cannot place."""
    waits_for_scheduler: bool = False
    """Whether an unschedulable pod has no deadline, because a replacement would be unschedulable too."""
    run_deadline: timedelta | None = None
    """How long the container may run, in addition to the start deadline and the time to read the ledger."""
    fails_when_deleted: bool = False
    """Whether the pod counts as failed as soon as it is being deleted.

    This avoids waiting for a deleted pod on an unreachable Kubernetes node, where it never terminates.
    """
    retry_after: timedelta | FromSpec | None = None
    """How long a pod that finished without a result stays before it is replaced. With None, the lifecycle does not
    replace it: the feature records the outcome in the status and stops wanting the pod."""
    holds_pvc: Hold = Hold.NEVER
    grace_seconds: int | None = None
    """The grace period for deletion. With None, the pod's own applies."""


CONTINUOUS = (Kind.ARCHIVER, Kind.FOLLOWER)
"""The kinds that keep running while their network is idle."""

ARCHIVE_RETRY = timedelta(seconds=10)
RETRY_AFTER_INTERRUPTION = timedelta(minutes=1)

POLICIES: Mapping[Kind, Policy] = {
    Kind.SCANNER: Policy(waits_for_scheduler=True, retry_after=FromSpec.START_DEADLINE, holds_pvc=Hold.ALWAYS),
    # A probe has no start deadline, because it can still succeed after a slow image pull.
    Kind.IMAGE_PROBE: Policy(container="ccf", start_deadline=None, retry_after=timedelta(seconds=10)),
    Kind.SEARCHER: Policy(run_deadline=timedelta(minutes=10), retry_after=timedelta(minutes=1)),
    Kind.RESTORER: Policy(retry_after=timedelta(minutes=1)),
    # The deadlines of the receiving pod cover the sender.
    Kind.HISTORY_SENDER: Policy(container=None, start_deadline=None, retry_after=timedelta()),
    Kind.BACKFILL: Policy(),
    # A recovery waits for the comparer and can do without it.
    Kind.COMPARER: Policy(unschedulable_deadline=timedelta(seconds=10), fails_when_deleted=True),
    Kind.SCRUBBER: Policy(run_deadline=timedelta(hours=1), holds_pvc=Hold.IF_SCHEDULED),
    # The volume may be bound to a lost Kubernetes node, and a CCF node may need the volume at any time.
    Kind.SPARE_SCRUBBER: Policy(
        unschedulable_deadline=timedelta(minutes=1), run_deadline=timedelta(hours=1), grace_seconds=0
    ),
    # The opening of a service and a rollout wait for this pod.
    Kind.WRITE_CHECKER: Policy(
        unschedulable_deadline=timedelta(minutes=1), run_deadline=timedelta(minutes=5), fails_when_deleted=True
    ),
    Kind.COPIER: Policy(start_deadline=timedelta(minutes=10)),
    Kind.VERIFIER: Policy(start_deadline=timedelta(minutes=10), fails_when_deleted=True),
    # These three write no volume, and the archive rejects late writes, so nothing waits for them to terminate.
    Kind.ARCHIVER: Policy(retry_after=ARCHIVE_RETRY, holds_pvc=Hold.IF_SCHEDULED, grace_seconds=0),
    Kind.HANDOVER: Policy(retry_after=ARCHIVE_RETRY, holds_pvc=Hold.IF_SCHEDULED, grace_seconds=0),
    Kind.ARCHIVE_CLAIMER: Policy(run_deadline=timedelta(minutes=5), retry_after=ARCHIVE_RETRY, grace_seconds=0),
    Kind.FOLLOWER: Policy(waits_for_scheduler=True, retry_after=timedelta(seconds=30)),
}

BACKFILL_BACKOFF = Backoff(timedelta(seconds=5), timedelta(minutes=5))
"""The delay before the next backfill pod, by the number of failures in the status."""

BACKUP_BACKOFF = Backoff(timedelta(seconds=30), timedelta(hours=6))
"""The delay before the next attempt to copy or verify a backup, by the number of failures in the status."""

SEARCH_BACKOFF = Backoff(timedelta(seconds=30), timedelta(minutes=10))
"""The delay before the next search for the stored copy of a recreated CCFBackup."""

MIN_BYTES_PER_HOUR = 10 << 30
"""The slowest read rate that a run deadline allows for, which is about 3 MB/s."""

KIND_BY_TASK: Mapping[str, Kind] = {
    Task.ARCHIVE: Kind.ARCHIVER,
    Task.HANDOVER: Kind.HANDOVER,
    Task.CLAIM: Kind.ARCHIVE_CLAIMER,
    Task.FOLLOW: Kind.FOLLOWER,
}

SHARED_ROLES: Mapping[str, Role] = {
    Kind.SEARCHER: Role.VERIFIER,
    Kind.SPARE_SCRUBBER: Role.SCRUBBER,
    Kind.WRITE_CHECKER: Role.SCRUBBER,
    **dict.fromkeys((Kind.ARCHIVER, Kind.HANDOVER, Kind.ARCHIVE_CLAIMER), Role.COPIER),
    Kind.FOLLOWER: Role.RESTORER,
}
"""The kinds without a role of the same name. They use one that egress policies know."""


def kind_of(pod: PodView) -> Kind | None:
    """Return the kind of a helper pod, or None for any other pod."""
    return Kind(pod.labels[HELPER]) if HELPER in pod.labels else None


def resolve(duration: timedelta | FromSpec, recovery: Recovery | None) -> timedelta:
    """Return a duration of a policy. `recovery` is required only if the policy refers to the spec."""
    if isinstance(duration, timedelta):
        return duration
    assert recovery is not None, "this kind of pod takes a duration from the network's spec"
    return recovery.start_deadline

"""What proves that a node has ended.

A node that ever ran has provably ended if the kubelet reported its container `ccf` terminated, or if a person or the
cloud says that its machine is gone. The phase of its pod, a rejection by its kubelet, absence and silence prove nothing
(`domain.nodes.unreported` says what was seen instead). One that was never seen to run has ended, too, if it
can never start.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from datetime import datetime

from ccf_operator.api.node_status import Ended, EndEvidence, Machine, NeverRan, NodeRecord, StopReason
from ccf_operator.ccf.failure_log import failure_in
from ccf_operator.contract.stage_report import ExitCode, parse_report
from ccf_operator.domain.nodes.pod_progress import UNTIL_IT_RUNS
from ccf_operator.domain.observation import FINAL_PHASES, MachineView, PodView, Terminated

MESSAGE_LIMIT = 500

MACHINE_EVIDENCE = frozenset({EndEvidence.OUT_OF_SERVICE, EndEvidence.MACHINE_DELETED})
"""Evidence that is somebody's word about a machine, where a report of the kubelet cannot be had."""

OUT_OF_MEMORY = "OOMKilled"
"""The kubelet's reason for a container that was killed, for it needed more memory than its limit."""

_COULD_NOT_START = frozenset({"StartError", "ContainerCannotRun"})
"""Reasons that runtimes give for a container whose process they could not start, as where there is no such command."""

_CLAIMED = frozenset({ExitCode.CLAIMED, ExitCode.OUTDATED})
"""Exit codes of `stage` for a generation that has its claim, or that newer ones have followed: of a pod that was
started anew, its own from before."""
_STOPPED_WAITING = frozenset({StopReason.NOT_STARTED, StopReason.REPLACED})
"""Why only such nodes are stopped as have not started."""
_NOT_SEEN_BY_THE_RUNTIME = frozenset({"Unknown", "ContainerStatusUnknown"})
"""Reasons given for a container that was found gone, as after a crash of its machine."""


def has_run(record: NodeRecord) -> bool:
    """Whether a node is known to have run: it has proven its id, or its service names it, or the kubelet has said so.

    An operator that was away has seen neither; see `may_have_run_unseen`.
    """
    return record.node_id is not None or record.started_at is not None


def prove_pod_termination(
    machine: Machine | None, pod: PodView | None, machines: Mapping[str, MachineView] | None, now: datetime
) -> Ended | None:
    """The proof that the process of a pod of which nothing is on record has ended, or None.

    `machine` is where it is known to have run, `pod` the pod (None: it is not there, which proves nothing); `machines`
    the Kubernetes Nodes that exist, None where they could not be read. Whether it ran is not known: that its kubelet
    rejects it proves nothing.
    """
    return (
        _reported(machine, pod, machines, now)
        or (_staging_failed(pod, now) or _never_bound(pod, now) if pod is not None else None)
        or _machine_is_gone(_where(machine, pod), machines, now)
    )


def prove_node_termination(
    record: NodeRecord,
    pod: PodView | None,
    machines: Mapping[str, MachineView] | None,
    now: datetime,
    watched_since: datetime | None,
) -> Ended | None:
    """The proof that a node on record has ended, or None.

    `pod` is its own pod (None: it is not there, which proves nothing), `machines` as above. `watched_since`: since when
    this operator has looked without a gap, None where that is not known. One that started while nobody looked was never
    seen to run: where there was a gap since it was planned, the proof says so (`unseen`).
    """
    word = _machine_is_gone(_where(record.machine, pod), machines, now)
    ended = _reported(record.machine, pod, machines, now)
    if ended is not None and ended.evidence is EndEvidence.NEVER_STARTED and has_run(record):
        # It has run before, and the container runtime failed to start it again.
        ended = ended.model_copy(update={"evidence": EndEvidence.CONTAINER_TERMINATED})
    if pod is None and _went_without_a_machine(record):
        return Ended(evidence=EndEvidence.NEVER_STARTED, at=now, never_ran=NeverRan.NEVER_BOUND, unseen=True)
    if ended is not None or pod is None or has_run(record):
        return ended or word
    ended = _staging_failed(pod, now) or _never_bound(pod, now) or _rejected(pod, now)
    if ended is None:
        return word
    away = watched_since is None or watched_since > record.planned_at
    waited = word is None and _was_stopped_waiting(record) and _is_reported_waiting(pod)
    ended = ended.model_copy(update={"unseen": away and _may_hide_a_start(ended) and not waited})
    return word if ended.unseen and word is not None else ended


def _went_without_a_machine(record: NodeRecord) -> bool:
    """Whether the pod of a node that was told to stop is gone, and no pass has shown a machine for it: there is none of
    which anybody could tell whether it runs there."""
    return record.stop is not None and record.pod_uid is not None and record.machine is None and not has_run(record)


def may_have_run_unseen(ended: Ended) -> bool:
    """Whether a node that is on record as never started may have run, and may run still, for nobody looked.

    It counts as one that may live wherever a loss is to be proven, and as one that may have served; what it wrote stays
    on its volume. If it is part of a service, a primary's rows tell its id, and the record is mended.
    """
    return ended.evidence is EndEvidence.NEVER_STARTED and ended.unseen


def may_be_running(record: NodeRecord) -> bool:
    """Whether a node's end is not proven, or it may have run while nobody looked, and may do so still."""
    return record.ended is None or may_have_run_unseen(record.ended)


def is_disproved(record: NodeRecord) -> bool:
    """Whether a node is on record as never started which has run, as has been learned since."""
    ended = record.ended
    if ended is None or ended.evidence is not EndEvidence.NEVER_STARTED or ended.never_ran is NeverRan.NEVER_CREATED:
        return False  # one that was never created is there again when its pod turns up
    return has_run(record)


def describe_termination(ended: Ended) -> str:
    """What proves an end, shortly: the evidence, and what was seen."""
    said = [ended.evidence.value]
    if ended.out_of_memory:
        said.append(OUT_OF_MEMORY)
    elif ended.exit_code is not None:
        of_stage = ended.message if ended.never_ran is NeverRan.STAGE_FAILED else None
        said.append(f"exit code {ended.exit_code}{describe_last_message(of_stage)}")
    elif ended.reason is not None:
        said.append(ended.reason + describe_last_message(ended.message))
    if ended.disruption is not None:
        said.append(ended.disruption)
    return ", ".join(said)


def found_no_room(ended: Ended) -> bool:
    """Whether `stage` ended because the volume had no room for what it was to write."""
    return ended.never_ran is NeverRan.STAGE_FAILED and ended.exit_code == ExitCode.NO_ROOM


def found_no_snapshot(ended: Ended) -> bool:
    """Whether `stage` ended because its joiner may start only from a snapshot, and has got none."""
    return ended.never_ran is NeverRan.STAGE_FAILED and ended.exit_code == ExitCode.NO_SNAPSHOT


def missing_bytes(ended: Ended) -> int | None:
    """How much more of its volume would have had to be free for a node to start; None: that is not what ended it."""
    if not found_no_room(ended) or not ended.message:
        return None
    report = parse_report(ended.message)
    return report.missing_bytes if report is not None else None


def _where(machine: Machine | None, pod: PodView | None) -> Machine | None:
    if machine is None and pod is not None and pod.machine is not None:
        return Machine(name=pod.machine)
    return machine


def _reported(
    machine: Machine | None, pod: PodView | None, machines: Mapping[str, MachineView] | None, now: datetime
) -> Ended | None:
    if pod is None or (ended := pod.ccf.terminated) is None:
        return None
    if ended.reason in _COULD_NOT_START:
        return _by_report(EndEvidence.NEVER_STARTED, ended, now)
    kept = ended.reason not in _NOT_SEEN_BY_THE_RUNTIME and has_run_on(machine, machines)
    said = replace(ended, message=failure_in(ended.message))
    return _by_report(EndEvidence.CONTAINER_TERMINATED, said, now, disk_kept=kept)


def _staging_failed(pod: PodView, now: datetime) -> Ended | None:
    staged = pod.stage.terminated
    if staged is None or staged.exit_code == 0:
        return None
    return _by_report(EndEvidence.NEVER_STARTED, staged, now, never_ran=NeverRan.STAGE_FAILED)


def _by_report(
    evidence: EndEvidence,
    report: Terminated,
    now: datetime,
    *,
    never_ran: NeverRan | None = None,
    disk_kept: bool = False,
) -> Ended:
    return Ended(
        evidence=evidence,
        at=now,
        exit_code=report.exit_code,
        reason=never_ran or report.reason or None,
        never_ran=never_ran,
        message=report.message[-MESSAGE_LIMIT:] or None,
        disk_kept=disk_kept,
        out_of_memory=report.reason == OUT_OF_MEMORY,
    )


def _never_bound(pod: PodView, now: datetime) -> Ended | None:
    """A pod that is being deleted is not given a machine any more."""
    if not pod.deleting or pod.machine is not None or _may_be_running(pod):
        return None
    return Ended(evidence=EndEvidence.NEVER_STARTED, at=now, never_ran=NeverRan.NEVER_BOUND)


def _rejected(pod: PodView, now: datetime) -> Ended | None:
    """A kubelet that was never seen to start a pod, and that has given it up, does not start it any more."""
    if pod.phase not in FINAL_PHASES or _may_be_running(pod):
        return None
    return Ended(
        evidence=EndEvidence.NEVER_STARTED,
        at=now,
        reason=pod.reason or pod.phase,
        message=(pod.message or _failure_of_others(pod))[-MESSAGE_LIMIT:] or None,
    )


def _failure_of_others(pod: PodView) -> str:
    """What became of containers that others have put into a pod, and that have failed."""
    failed = ((name, one.terminated) for name, one in pod.others.items() if one.terminated is not None)
    return "; ".join(
        f"container {name} ended with exit code {end.exit_code}{describe_last_message(end.message)}"
        for name, end in failed
        if end.exit_code != 0
    )


def _may_be_running(pod: PodView) -> bool:
    return pod.ccf.running or pod.ccf.started_at is not None or pod.stage.running


def _may_hide_a_start(ended: Ended) -> bool:
    """Whether its pod would look the same if it had run: rejected since, or started anew on what it had claimed."""
    if ended.never_ran is NeverRan.STAGE_FAILED:
        return ended.exit_code in _CLAIMED
    return ended.never_ran is not NeverRan.NEVER_BOUND


def _was_stopped_waiting(record: NodeRecord) -> bool:
    """Whether a node was seen not to have started, on a machine that works, when it was told to stop."""
    hopeless = record.stop is StopReason.TARGET_GONE and record.state in UNTIL_IT_RUNS
    return hopeless or record.stop in _STOPPED_WAITING


def _is_reported_waiting(pod: PodView) -> bool:
    """Whether the kubelet reports of a pod that is over that its node still waits to be started: so it does where it
    ends a pod by itself, and never starts it afterwards. Of one that it rejects it reports no container at all."""
    return pod.deleting and pod.ccf.waiting_reason is not None


def has_run_on(machine: Machine | None, machines: Mapping[str, MachineView] | None) -> bool:
    """Whether a machine is seen to have run on, with the same boot id, since it was last noted."""
    if machine is None or machine.boot_id is None or machines is None:
        return False
    current = machines.get(machine.name)
    return current is not None and current.uid == machine.uid and current.boot_id == machine.boot_id


def _machine_is_gone(
    machine: Machine | None, machines: Mapping[str, MachineView] | None, now: datetime
) -> Ended | None:
    if machine is None or machines is None:
        return None
    current = machines.get(machine.name)
    if current is None or (machine.uid is not None and current.uid != machine.uid):
        return Ended(evidence=EndEvidence.MACHINE_DELETED, at=now, reason=f"Node {machine.name} is gone")
    if current.out_of_service:
        return Ended(evidence=EndEvidence.OUT_OF_SERVICE, at=now, reason=f"Node {machine.name} is out of service")
    return None


_ENDED_FROM_OUTSIDE = frozenset({0, 130, 137, 143, 255})
"""Exit codes of a node that was asked to end, was killed, or went down with its machine (CCF facts §10)."""


def describe_last_message(message: str | None) -> str:
    """What a container said of its end: of the report of `stage` the error alone."""
    if not message:
        return ""
    report = parse_report(message)
    return f": {report.error if report is not None and report.error is not None else message[-200:]}"


def describe_ccf_failure(ended: Ended) -> str | None:
    """What a CCF process said that ended by itself; None of one that was ended from outside, or of which no more is
    known than that it has ended."""
    seen = ended.evidence is EndEvidence.CONTAINER_TERMINATED and ended.exit_code is not None
    if not seen or ended.exit_code in _ENDED_FROM_OUTSIDE:
        return None
    return f"CCF gave up with exit code {ended.exit_code}{describe_last_message(ended.message)}"

"""This module defines what proves that a node has terminated.

A node that has run is proven terminated if the kubelet reports that its `ccf` container terminated, or if an
administrator or the cloud provider declares its Kubernetes node lost. A pod phase, a rejection by the kubelet, a
missing pod and a lack of response prove nothing (`domain.nodes.unreported` describes those cases). A node that was
never seen running also counts as terminated once it can no longer start.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from datetime import datetime

from ccf_operator.api.node_status import Ended, Machine, NeverRan, NodeRecord, StopReason, TerminationEvidence
from ccf_operator.ccf.failure_log import ends_with_unreadable_file, failure_in, is_disk_error
from ccf_operator.contract.stage_report import ExitCode, parse_report
from ccf_operator.domain.nodes.pod_progress import UNTIL_IT_RUNS
from ccf_operator.domain.observation import FINAL_PHASES, MachineView, PodView, Terminated
from ccf_operator.model.text import quoted

MESSAGE_LIMIT = 500

_QUOTED_LIMIT = 200
"""How many characters from the end of a termination message other messages quote."""

MACHINE_EVIDENCE = frozenset({TerminationEvidence.OUT_OF_SERVICE, TerminationEvidence.MACHINE_DELETED})
"""The evidence that rests on a declaration about a Kubernetes node, used when the kubelet cannot report."""

OUT_OF_MEMORY = "OOMKilled"
"""The kubelet's reason for a container that was killed because it exceeded its memory limit."""

_COULD_NOT_START = frozenset({"StartError", "ContainerCannotRun"})
"""The reasons that container runtimes report when they cannot start the process, for example for a missing command."""

_CLAIMED = frozenset({ExitCode.CLAIMED, ExitCode.OUTDATED})
"""The exit codes of `stage` for a generation that a node has already used, or that is not the newest on the volume.

If the pod was restarted, the node that used the generation may be this same node in its previous run.
"""
_STOPPED_WAITING = frozenset({StopReason.NOT_STARTED, StopReason.REPLACED})
"""The stop reasons that apply only to nodes that have not started."""
_NOT_SEEN_BY_THE_RUNTIME = frozenset({"Unknown", "ContainerStatusUnknown"})
"""The reasons reported for a container that has disappeared, for example after its Kubernetes node crashed."""


def has_run(record: NodeRecord) -> bool:
    """Return whether a node is known to have run: it proved its ID, its service lists it, or the kubelet reported it.

    The operator can miss all of these while it is down. See `may_have_run_unseen`.
    """
    return record.node_id is not None or record.started_at is not None


def prove_pod_termination(
    machine: Machine | None, pod: PodView | None, machines: Mapping[str, MachineView] | None, now: datetime
) -> Ended | None:
    """Return proof that the process in a pod without a node record has terminated, or None.

    `machine` is the Kubernetes node where it is known to have run. `pod` is None if the pod is missing, which proves
    nothing. `machines` holds the existing Node objects, or is None if they could not be read. A rejection by the
    kubelet proves nothing here, because the process may have run before. A staging pod never runs CCF, so it has
    terminated once it has finished in any way.
    """
    return (
        _reported(machine, pod, machines, now)
        or (_staging_pod_finished(pod, now) if pod is not None else None)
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
    """Return proof that a recorded node has terminated, or None.

    `pod` and `machines` are as in `prove_pod_termination`. `watched_since` is the time since which this operator has
    observed the network without a gap, or None if that is unknown. A node can start unobserved during a gap, so the
    proof is marked `unseen` if there was a gap after the node was planned.
    """
    if pod is None and _was_removed_unscheduled(record):
        return Ended(evidence=TerminationEvidence.NEVER_STARTED, at=now, never_ran=NeverRan.NEVER_BOUND, unseen=True)
    if (reported := _reported(record.machine, pod, machines, now)) is not None:
        return _corrected_by_record(reported, record)
    machine_proof = _machine_is_gone(_where(record.machine, pod), machines, now)
    if pod is None or has_run(record):
        return machine_proof

    never_started = _staging_failed(pod, now) or _never_bound(pod, now) or _rejected(pod, now)
    if never_started is None:
        return machine_proof
    if is_watched_throughout(record, watched_since) or not _may_hide_a_start(never_started, pod):
        return never_started
    if machine_proof is not None:
        return machine_proof  # This proof holds even if the node ran during the gap.
    if _was_stopped_waiting(record) and _is_reported_waiting(pod):
        return never_started
    return never_started.model_copy(update={"unseen": True})


def _corrected_by_record(reported: Ended, record: NodeRecord) -> Ended:
    """Return the kubelet's report of a termination, corrected by what the operator knows about the node."""
    if record.own_vm:
        reported = reported.model_copy(update={"disk_kept": False})  # The write cache was in the pod's VM.
    if reported.evidence is TerminationEvidence.NEVER_STARTED and has_run(record):
        # It has run before, and the container runtime failed to start it again.
        reported = reported.model_copy(update={"evidence": TerminationEvidence.CONTAINER_TERMINATED})
    return reported


def is_watched_throughout(record: NodeRecord, watched_since: datetime | None) -> bool:
    """Return whether the watch began before the node was planned. That is unknown after a clock was set back."""
    return watched_since is not None and record.first_planned_at is None and watched_since <= record.planned_at


def _was_removed_unscheduled(record: NodeRecord) -> bool:
    """Return whether the pod of a stopped node is gone and was never seen on a Kubernetes node.

    In that case, there is no Kubernetes node on which an administrator could check whether it is running.

    The node therefore counts as terminated.
    """
    return record.stop is not None and record.pod_uid is not None and record.machine is None and not has_run(record)


def may_have_run_unseen(ended: Ended) -> bool:
    """Return whether a node that is recorded as never started may have run unobserved, and may still be running.

    Such a node counts as possibly alive when the operator proves a quorum loss, and as having possibly served clients.
    Its data stays on its volume. If it is part of a service, the primary's node list reveals its ID and the operator
    corrects the record.
    """
    return ended.evidence is TerminationEvidence.NEVER_STARTED and ended.unseen


def may_be_running(record: NodeRecord) -> bool:
    """Return whether a node is not proven terminated, or may have started unobserved and may still be running."""
    return record.ended is None or may_have_run_unseen(record.ended)


def was_lost_with_its_host(record: NodeRecord) -> bool:
    """Return whether a node counts as terminated because its Kubernetes node was tainted or deleted."""
    return record.ended is not None and record.ended.evidence in MACHINE_EVIDENCE


def is_disproved(record: NodeRecord) -> bool:
    """Return whether a node that is recorded as never started has since turned out to have run."""
    ended = record.ended
    if (
        ended is None
        or ended.evidence is not TerminationEvidence.NEVER_STARTED
        or ended.never_ran is NeverRan.NEVER_CREATED
    ):
        return False  # `end_of_never_created` handles a pod that appears after all.
    return has_run(record)


def describe_termination(ended: Ended) -> str:
    """Return the evidence of a termination as a comma-separated list, such as `ContainerTerminated, exit code 1`."""
    parts = [ended.evidence.value]
    if ended.out_of_memory:
        parts.append(OUT_OF_MEMORY)
    elif ended.exit_code is not None:
        of_stage = ended.message if ended.never_ran is NeverRan.STAGE_FAILED else None
        parts.append(f"exit code {ended.exit_code}{describe_last_message(of_stage)}")
    elif ended.reason is not None:
        parts.append(ended.reason + describe_last_message(ended.message))
    if ended.disruption is not None:
        parts.append(ended.disruption)
    return ", ".join(parts)


def found_no_room(ended: Ended) -> bool:
    """Return whether the `stage` container failed because the volume had too little disk space."""
    return ended.never_ran is NeverRan.STAGE_FAILED and ended.exit_code == ExitCode.NO_ROOM


def found_broken_disk(ended: Ended) -> bool:
    """Return whether the `stage` container failed because the volume is read-only, or its disk has failed."""
    if ended.never_ran is not NeverRan.STAGE_FAILED:
        return False
    if ended.exit_code == ExitCode.FAILED:  # Pods of releases up to 0.5.0 report this only as text.
        return is_disk_error(ended.message or "")
    return ended.exit_code == ExitCode.DISK_ERROR


def found_unwritable_volume(ended: Ended) -> bool:
    """Return whether the `stage` container failed because its user may not write to the volume."""
    report = parse_report(ended.message) if ended.never_ran is NeverRan.STAGE_FAILED and ended.message else None
    return report is not None and report.unwritable


def found_no_snapshot(ended: Ended) -> bool:
    """Return whether the `stage` container failed because its joiner needs a snapshot and received none."""
    return ended.never_ran is NeverRan.STAGE_FAILED and ended.exit_code == ExitCode.NO_SNAPSHOT


def missing_bytes(ended: Ended) -> int | None:
    """Return how many more free bytes the node needed to start, or None if disk space was not the cause."""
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
        return _by_report(TerminationEvidence.NEVER_STARTED, ended, now)
    kept = ended.reason not in _NOT_SEEN_BY_THE_RUNTIME and has_run_on(machine, machines)
    report = replace(ended, message=failure_in(ended.message))
    return _by_report(TerminationEvidence.CONTAINER_TERMINATED, report, now, disk_kept=kept)


def _staging_failed(pod: PodView, now: datetime) -> Ended | None:
    staged = pod.stage.terminated
    if staged is None or staged.exit_code == 0:
        return None
    return _by_report(TerminationEvidence.NEVER_STARTED, staged, now, never_ran=NeverRan.STAGE_FAILED)


def _staging_pod_finished(pod: PodView, now: datetime) -> Ended | None:
    if pod.has_finished_staging:
        return Ended(evidence=TerminationEvidence.NEVER_STARTED, at=now)
    return _staging_failed(pod, now) or _rejected(pod, now) if pod.is_staging else None


def _by_report(
    evidence: TerminationEvidence,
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
        out_of_memory=report.is_out_of_memory,
    )


def _never_bound(pod: PodView, now: datetime) -> Ended | None:
    """Return proof of termination for a pod that is being deleted before it was scheduled, or None for any other pod.

    The scheduler ignores such a pod, so it can never start.
    """
    if not pod.deleting or pod.machine is not None or _may_be_running(pod):
        return None
    return Ended(evidence=TerminationEvidence.NEVER_STARTED, at=now, never_ran=NeverRan.NEVER_BOUND)


def _rejected(pod: PodView, now: datetime) -> Ended | None:
    """Return proof of termination for a pod in a final phase that was never seen to start, or None for any other pod.

    The kubelet will not start such a pod later.
    """
    if pod.phase not in FINAL_PHASES or _may_be_running(pod):
        return None
    return Ended(
        evidence=TerminationEvidence.NEVER_STARTED,
        at=now,
        reason=pod.reason or ("StagingPodDeleted" if pod.has_finished_staging else pod.phase),
        message=(pod.message or describe_injected_failure(pod))[-MESSAGE_LIMIT:] or None,
    )


def failed_injected_container(pod: PodView) -> tuple[str, Terminated] | None:
    """Return the injected container that failed. The kubelet then stops the native sidecars, so those come last."""
    exits = ((name, one.terminated) for name, one in pod.others.items() if one.terminated is not None)
    failed = [(name, end) for name, end in exits if end.exit_code != 0]
    return min(failed, key=lambda item: _was_stopped(item[1]), default=None)


def _was_stopped(end: Terminated) -> bool:
    return end.exit_code in _EXTERNAL_STOP_EXIT_CODES and not end.is_out_of_memory


def describe_injected_failure(pod: PodView) -> str:
    """Describe the injected container that failed, or return "". The text is short enough to be quoted in full."""
    if (failed := failed_injected_container(pod)) is None:
        return ""
    name, end = failed
    exited = f"The injected container {name} exited with code {end.exit_code}"
    output = quoted(end.message[-MESSAGE_LIMIT:])[len(exited) + len(": ") - _QUOTED_LIMIT :]
    return f"{exited}: {output}" if output else f"{exited}."


def _may_be_running(pod: PodView) -> bool:
    return pod.ccf.running or pod.ccf.started_at is not None or pod.stage.running


def _may_hide_a_start(ended: Ended, pod: PodView) -> bool:
    """Return whether this evidence that a node never started could also come from a node that ran unobserved.

    A pod that ran and was later rejected by the kubelet looks like a pod that was rejected from the start. A pod that
    ran and was restarted fails in `stage`, because its generation is already used.
    """
    if ended.never_ran is NeverRan.STAGE_FAILED:
        return ended.exit_code in _CLAIMED
    if pod.is_staging:
        return False  # A staging pod never runs CCF.
    return ended.never_ran is not NeverRan.NEVER_BOUND


def _was_stopped_waiting(record: NodeRecord) -> bool:
    """Return whether a node was seen waiting to start on a working Kubernetes node when the operator stopped it."""
    hopeless = record.stop is StopReason.TARGET_GONE and record.state in UNTIL_IT_RUNS
    return hopeless or record.stop in _STOPPED_WAITING


def _is_reported_waiting(pod: PodView) -> bool:
    """Return whether the kubelet reports that the `ccf` container of a deleted pod is still waiting to start.

    The kubelet reports this when it terminates the pod itself, and it never starts the container afterward. For a pod
    that it rejects, it reports no container status.
    """
    return pod.deleting and pod.ccf.waiting_reason is not None


def has_run_on(machine: Machine | None, machines: Mapping[str, MachineView] | None) -> bool:
    """Return whether a Kubernetes node still has its recorded UID and boot ID, which shows that it has not rebooted."""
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
        return Ended(evidence=TerminationEvidence.MACHINE_DELETED, at=now, reason=f"Node {machine.name} is gone")
    if current.out_of_service:
        return Ended(
            evidence=TerminationEvidence.OUT_OF_SERVICE, at=now, reason=f"Node {machine.name} is out of service"
        )
    return None


AMBIGUOUS_EXIT_CODE = 255
"""CCF exits with this code if it cannot read a file. Container runtimes also report it after a reboot."""

_EXTERNAL_STOP_EXIT_CODES = frozenset({0, 130, 137, 143, AMBIGUOUS_EXIT_CODE})
"""The exit codes of a node that was stopped, was killed or went down with its Kubernetes node (CCF facts §10)."""


def _was_stopped_externally(ended: Ended) -> bool:
    if ended.exit_code == AMBIGUOUS_EXIT_CODE and ended.reason not in _NOT_SEEN_BY_THE_RUNTIME:
        # Some runtimes report the reason Error after a reboot too, so only CCF's last line tells the two apart.
        return not ends_with_unreadable_file(ended.message or "")
    return ended.exit_code in _EXTERNAL_STOP_EXIT_CODES


def describe_last_message(message: str | None) -> str:
    """Return a container's termination message as a suffix that starts with a colon, or "" if there is none.

    For a report of the `stage` container, the suffix contains only the error.
    """
    if not message:
        return ""
    report = parse_report(message)
    error = report.error if report is not None else None
    return f": {error if error is not None else quoted(message[-_QUOTED_LIMIT:])}"


def describe_ccf_failure(ended: Ended) -> str | None:
    """Describe the failure of a CCF process that exited on its own.

    Return None if the process was stopped externally, or if its exit code is unknown.
    """
    seen = ended.evidence is TerminationEvidence.CONTAINER_TERMINATED and ended.exit_code is not None
    if not seen or _was_stopped_externally(ended):
        return None
    return f"CCF exited with code {ended.exit_code}{describe_last_message(ended.message) or '.'}"

"""This module finds nodes that are recorded as terminated but are still writing to their volume.

The evidence comes from `stage`, the init container that prepares the volume of a recovery candidate. It overrides any
declaration that the writer's Kubernetes node is lost. The operator does not use the candidate that found the writer,
and the quorum loss no longer counts as proven.
"""

from collections.abc import Container

from ccf_operator.api.node_status import Ended, NeverRan, NodeRecord, TerminationEvidence
from ccf_operator.api.status import NetworkStatus
from ccf_operator.contract.stage_report import ExitCode, Report, parse_report
from ccf_operator.domain.nodes.signs_of_life import nodes_seen_alive
from ccf_operator.domain.nodes.termination import has_run, was_lost_with_its_host


def found_active_writer(record: NodeRecord) -> bool:
    """Return whether a candidate's `stage` container exited because another process is writing to the volume."""
    ended = record.ended
    return ended is not None and ended.never_ran is NeverRan.STAGE_FAILED and ended.exit_code == ExitCode.WRITTEN


def active_writers(nodes: list[NodeRecord], candidate: NodeRecord) -> list[NodeRecord]:
    """Return the nodes that a candidate's `stage` container found writing although they are recorded as terminated.

    A termination that a kubelet reported is never overridden. If the report names no writer, every node that used the
    volume is a possible writer.
    """
    report = _report_of(candidate.ended)
    names = set(report.alive) if report is not None else set[str]()
    return [
        record
        for record in nodes
        if record.name != candidate.name
        and (record.name in names or (not names and record.volume == candidate.volume))
        and record.ended is not None
        and record.ended.evidence is not TerminationEvidence.CONTAINER_TERMINATED
    ]


def nodes_to_recheck(status: NetworkStatus, pods: Container[str]) -> list[NodeRecord]:
    """Return the nodes without pods whose last addresses the operator tries.

    These include the nodes that were seen alive, so that an administrator cannot name one that still responds.
    """
    suspects = (*_declared_lost(status), *nodes_seen_alive(status))
    return [one for one in suspects if one.node_id and one.name not in pods]


def _declared_lost(status: NetworkStatus) -> list[NodeRecord]:
    """Return the nodes that were only declared lost, once a candidate has passed the check in `stage`.

    A service mesh can block every connection of `stage`, so that check is not enough.
    """
    attempt = status.attempt
    if attempt is None or not any(one.attempt == attempt.number and has_run(one) for one in status.nodes):
        return []
    declared = (one for one in status.nodes if was_lost_with_its_host(one))
    return [one for one in declared if one.attempt != attempt.number]


def describe_writer(candidate: NodeRecord) -> str:
    """Return the evidence from a candidate's `stage` container that a writer is still alive."""
    report = _report_of(candidate.ended)
    found = f"The stage container on volume {candidate.volume} found that a node is still writing to the volume"
    return f"{found}: {report.error[:300]}" if report is not None and report.error else f"{found}."


def _report_of(ended: Ended | None) -> Report | None:
    return parse_report(ended.message) if ended is not None and ended.message else None

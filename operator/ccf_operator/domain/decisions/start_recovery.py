"""A recovery that a person starts: at once where the loss is proven, else by ending all nodes of the service first.

Ending nodes of a service that has its quorum, or may have it, is licensed by that person's one decision and by nothing
else. What follows is the ordinary attempt: it begins when the ends of these nodes have proven the loss.
"""

from __future__ import annotations

from ccf_operator.api.attempt_status import Start
from ccf_operator.api.decision import RefusedDecision
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.decisions.rulings import Ruling, StartRecovery
from ccf_operator.domain.nodes.liveness import evidence_of_life, is_reported_running, is_selected_by_service
from ccf_operator.domain.observation import DecisionView
from ccf_operator.domain.quorum.quorum_loss import deciding_minority, majority
from ccf_operator.domain.quorum.service import view_recorded_service
from ccf_operator.domain.quorum.verdict import judge_service_loss
from ccf_operator.domain.recovery.next_attempt import volumes_of
from ccf_operator.domain.recovery.tokens import numbered_token, recovery_token


def start(context: ReadOnlyContext, decision: DecisionView) -> tuple[Ruling, str]:
    """A person wants the service recovered now; its nodes, if any run, are ended from the next pass on."""
    status = context.status
    if status.attempt is not None:
        raise RefusedDecision(f"attempt {status.attempt.number} is in progress")
    if status.start is not None:
        raise RefusedDecision(f"{status.start.decision} has started attempt {status.start.attempt} already")
    token = _token(status, context.uid)
    if token is None or status.service.public_key is None:
        raise RefusedDecision("the service has never been open: there is nothing to recover")
    if decision.spec.token != token:
        raise RefusedDecision(f"this token does not stand for the next recovery of this service; that is {token}")
    lost = judge_service_loss(context, view_recorded_service(context)).permits_fencing
    if not lost and (problem := obstacle(context)):
        raise RefusedDecision(f"{problem}; no node was ended")
    number = status.counters.next_attempt
    begun = Start(
        token=numbered_token(context.uid, number, status.service.public_key),
        attempt=number,
        decision=decision.name,
        at=context.now,
        reason=decision.spec.reason or "",
    )
    if lost:
        return StartRecovery(begun), f"attempt {number} begins"
    asks = "" if _disks_will_be_proof(context) else "; it will ask for approval, for too few disks prove what they hold"
    against = _against(context)
    return StartRecovery(begun), (
        f"all nodes of the service are ended; attempt {number} begins when that has proven the loss of quorum{asks}"
        f"{against}"
    )


def _against(context: ReadOnlyContext) -> str:
    """What speaks against it where nodes run that the operator does not hear; it is done all the same."""
    unheard = [
        r for r in context.status.service_nodes() if is_reported_running(context, r) and context.answers(r) is None
    ]
    return f". Against it speaks that {evidence_of_life(context, unheard)}" if unheard else ""


def obstacle(context: ReadOnlyContext) -> str | None:
    """Why a service whose nodes were ended could not be recovered for sure, as far as can be known; None: nothing."""
    status, observation = context.status, context.observation
    known = status.configuration
    if observation.name_taken:
        return f"objects of its names belong to someone else: {', '.join(observation.name_taken)}"
    if known is None or known.service != status.service.public_key:
        return "the committed configuration of the service is not known"
    unbound = sorted(
        volume.name for volume in status.volumes if (c := context.claim(volume.name)) is not None and c.phase != "Bound"
    )
    if unbound:
        return f"{', '.join(unbound)} are not bound"
    return next((short for nodes in (known.nodes, *known.pending) if (short := _too_few(context, nodes))), None)


def _too_few(context: ReadOnlyContext, nodes: list[str]) -> str | None:
    volumes = volumes_of(context, set(nodes)).values()
    there = [name for name in volumes if (claim := context.claim(name)) is not None and not claim.deleting]
    need = majority(len(nodes))
    if len(there) >= need:
        return None
    return f"{len(there)} of the {len(nodes)} nodes' volumes are there, and {need} are needed"


def _disks_will_be_proof(context: ReadOnlyContext) -> bool:
    """Whether the ends of the nodes can show that all they wrote is on so many volumes that nothing can be missing."""
    if context.spec.recovery.trust_machine_disks or context.status.configuration is None:
        return True
    nodes = context.status.configuration.nodes
    known = [record for node in nodes if (record := context.status.by_node_id(node)) is not None]
    sure = [r for r in known if (r.ended.disk_kept if r.ended else r.machine is not None and r.machine.boot_id)]
    return len(sure) >= deciding_minority(len(nodes))


def next_recovery_token(status: NetworkStatus, network_uid: str) -> str | None:
    """What a decision must name that starts a recovery now; None where none can be started."""
    idle = status.attempt is None and status.start is None
    return _token(status, network_uid) if idle else None


def _token(status: NetworkStatus, network_uid: str) -> str | None:
    service = status.service
    if service.opened_at is None or service.public_key is None or service.certificate is None:
        return None
    return recovery_token(network_uid, status.counters.next_attempt, service.public_key)


def may_end_nodes(context: ReadOnlyContext) -> bool:
    """Whether the start was on record before this pass, and no node gets new clients any more."""
    pods = (context.pod(record) for record in context.status.service_nodes() if record.ended is None)
    have_clients = any(pod is not None and is_selected_by_service(pod) for pod in pods)
    return context.observation.status.start is not None and not have_clients

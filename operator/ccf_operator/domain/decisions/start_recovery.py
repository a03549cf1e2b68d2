"""Rules for a recovery that an administrator starts manually.

If the quorum loss is proven, the attempt begins immediately. Otherwise, the operator first stops all nodes, and an
ordinary attempt begins when their termination proves the loss. Only this decision lets the operator stop a service that
may still have a quorum.
"""

from ccf_operator.api.attempt_status import Start
from ccf_operator.api.decision import Action, RefusedDecision
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.archive.acknowledgements import standby_warning
from ccf_operator.domain.archive.switchover import switchover_obstacle
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.decisions.preconditions import refuse_if, why_not_start
from ccf_operator.domain.decisions.rulings import Ruling, StartRecovery
from ccf_operator.domain.nodes.durability import is_synchronous
from ccf_operator.domain.nodes.liveness import evidence_of_life, is_reported_running, is_selected_by_service
from ccf_operator.domain.nodes.refused_labels import has_refused_labels
from ccf_operator.domain.observation import DecisionView
from ccf_operator.domain.protection.policy_check import open_port_obstacle
from ccf_operator.domain.protection.write_check import lacks_ledger
from ccf_operator.domain.quorum.quorum_loss import deciding_minority, majority
from ccf_operator.domain.quorum.service import view_recorded_service
from ccf_operator.domain.quorum.verdict import judge_service_loss
from ccf_operator.domain.recovery.data_loss.assessment import doubt_about_runtime
from ccf_operator.domain.recovery.next_attempt import volumes_of
from ccf_operator.domain.recovery.tokens import numbered_token, recovery_token
from ccf_operator.domain.sentences import join_sentences


def start(context: ReadOnlyContext, decision: DecisionView) -> tuple[Ruling, str]:
    """Return the ruling that starts a recovery or a switchover, and a message. Raise RefusedDecision if it cannot.

    The operator stops any running nodes in later reconciles.
    """
    status, to_site = context.status, decision.spec.to_site
    is_switchover = decision.spec.action is Action.SWITCHOVER
    names_site = to_site is not None
    if is_switchover != names_site:
        raise RefusedDecision("The action Switchover requires toSite, and no other action accepts it.")
    refuse_if(why_not_start(status))
    token = next_recovery_token(status, context.uid)
    assert status.service.public_key is not None
    if decision.spec.token != token:
        raise RefusedDecision(
            f"The token does not match the next recovery of this service. The current token is {token}."
        )
    lost = judge_service_loss(context, view_recorded_service(context)).permits_fencing
    # The check keeps a running service from being stopped in vain. A switchover is always checked.
    needs_check = is_switchover or not lost
    if needs_check and (problem := obstacle(context, to_site)):
        raise RefusedDecision(f"{problem} No node was stopped.")
    number = status.counters.next_attempt
    begun = Start(
        token=numbered_token(context.uid, number, status.service.public_key),
        attempt=number,
        decision=decision.name,
        at=context.now,
        reason=decision.spec.reason or "",
        to_site=to_site,
    )
    if to_site is not None:
        plan = f"The operator stops all nodes, and then hands the service over to site {to_site}."
        return StartRecovery(begun), join_sentences(plan, standby_warning(context, to_site))
    if lost:
        return StartRecovery(begun), f"Recovery attempt {number} begins."
    return StartRecovery(begun), _describe_stop(context, number)


def _describe_stop(context: ReadOnlyContext, number: int) -> str:
    """Return the message for a recovery that must first stop a service that may have a quorum."""
    approval_notice = "The attempt will require approval, because too few volumes can be proven to hold all writes."
    if context.spec.recovery.standing_approval is not None:
        approval_notice += " The standing approval may give it."
    return join_sentences(
        f"The operator stops all nodes of the service. Recovery attempt {number} begins when their termination "
        "proves the quorum loss.",
        "" if _can_rule_out_loss(context) else approval_notice,
        _warn_of_running_nodes(context),
    )


def _warn_of_running_nodes(context: ReadOnlyContext) -> str:
    """Return a warning if nodes are running that the operator cannot reach. The recovery starts regardless."""
    unreachable = [
        r for r in context.status.service_nodes() if is_reported_running(context, r) and context.answers(r) is None
    ]
    return f"The service may still be working: {evidence_of_life(context, unreachable)}" if unreachable else ""


def obstacle(context: ReadOnlyContext, to_site: str | None = None) -> str | None:
    """Return why the service might not be recoverable after its nodes are stopped, or None if no reason is known."""
    status, observation = context.status, context.observation
    known = status.configuration
    if to_site is not None and (problem := switchover_obstacle(context, to_site)):
        return problem
    if to_site is not None and not _can_rule_out_loss(context):
        return "Too few volumes can be proven to hold all writes, so a switchover cannot rule out data loss."
    if observation.name_taken:
        return (
            f"These objects have names that the network needs, but another owner: {', '.join(observation.name_taken)}."
        )
    if known is None or known.service != status.service.public_key:
        return "The operator does not know the committed configuration of the service."
    writers = [record for record in status.nodes if record.node_id in known.nodes]
    if writers and all(map(lacks_ledger, writers)):
        return (
            "Stopping the nodes would destroy the ledger, because their writes do not reach the volumes. "
            "See the Recoverable condition."
        )
    if unbound := _unbound_ledgers(context):
        return f"These PVCs are not bound: {', '.join(unbound)}."
    for nodes in (known.nodes, *known.pending):
        if shortage := _describe_missing_volumes(context, nodes):
            return shortage
    # A switchover opens elsewhere. Without a primary there is no service to keep, and no probe to end the refusal.
    would_stop_service = to_site is None and view_recorded_service(context).primary is not None
    return open_port_obstacle(context) if would_stop_service else None


def _unbound_ledgers(context: ReadOnlyContext) -> list[str]:
    """Return the unbound PVCs that have held a ledger. That of an unschedulable joiner never has."""
    claims = (context.claim(volume.name) for volume in context.status.volumes if volume.lineage)
    return sorted(claim.name for claim in claims if claim is not None and claim.phase != "Bound")


def _describe_missing_volumes(context: ReadOnlyContext, nodes: list[str]) -> str | None:
    volumes = volumes_of(context, set(nodes)).values()
    available = [name for name in volumes if (claim := context.claim(name)) is not None and not claim.deleting]
    need = majority(len(nodes))
    if len(available) >= need:
        return None
    return f"The volumes of only {len(available)} of {len(nodes)} nodes are available, and the recovery needs {need}."


def _can_rule_out_loss(context: ReadOnlyContext) -> bool:
    """Return whether the recovery is expected to prove that no committed data is lost, so that it needs no approval.

    The proof needs enough nodes to overlap every quorum, and all writes of those nodes must provably be on their
    volumes. A running node counts if the boot ID of its Kubernetes node is known, because that ID can later show that
    no reboot discarded writes. A node with its own VM never counts, and neither does one that failed the write check.
    """
    if context.status.configuration is None:
        return True
    nodes = context.status.configuration.nodes
    provable = [node for node in nodes if doubt_about_runtime(context.status, node) is None]
    known = [record for node in provable if (record := context.status.by_node_id(node)) is not None]
    return sum(map(will_have_all_writes, known)) >= deciding_minority(len(nodes))


def will_have_all_writes(record: NodeRecord) -> bool:
    """Return whether the operator can prove, once a node has terminated, that its host has kept all of its writes."""
    if record.ended is not None:
        return record.ended.has_all_writes
    return is_synchronous(record) or (record.machine is not None and record.machine.boot_id is not None)


def next_recovery_token(status: NetworkStatus, network_uid: str) -> str | None:
    """Return the token that starts a recovery now, or None if no recovery can be started."""
    key = status.service.public_key
    if key is None or why_not_start(status) is not None:
        return None
    return recovery_token(network_uid, status.counters.next_attempt, key)


def may_stop_service(context: ReadOnlyContext) -> bool:
    """Return whether the operator may now stop the nodes for a manually started recovery.

    An earlier reconcile must have stored the request in the status, and the client Service must no longer select any
    node. A node that cannot lose its label keeps its clients until it stops.
    """
    running = (record for record in context.status.service_nodes() if record.ended is None)
    pods = (context.pod(record) for record in running if not has_refused_labels(context.status, record.name))
    have_clients = any(pod is not None and is_selected_by_service(pod) for pod in pods)
    is_request_stored = context.observation.status.start is not None
    return is_request_stored and not have_clients

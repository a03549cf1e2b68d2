"""Explains why a service still has only one node, and what ends that wait (rules 27 and 48)."""

from collections.abc import Iterator, Sequence

from ccf_operator.api.node_status import NodeRecord, PodState
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.known_to_primary import is_unregistered
from ccf_operator.domain.membership.scaling import MembershipChanges, current_membership
from ccf_operator.domain.nodes.pod_progress import describe_state
from ccf_operator.domain.nodes.records import voting_node_ids
from ccf_operator.domain.nodes.uncreated_pods import unadmitted_nodes
from ccf_operator.domain.presentation import offers
from ccf_operator.domain.presentation.admission_advice import check_admission
from ccf_operator.domain.presentation.message import Message, Step, last_resorts, listed, optional
from ccf_operator.domain.presentation.offers import commands_for
from ccf_operator.domain.protection.second_node import awaits_second_node, wanted_joiners
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.recovery.fencing import is_machine_down
from ccf_operator.domain.recovery.recovered_network import JOINER_WAIT_LIMIT
from ccf_operator.model import labels

_RULE = (
    "The operator asks the members to open the service only after a second node has joined, so that no commit depends "
    "on one disk. There is no time limit."
)


def add_wait_for_second_node(context: ReadOnlyContext, message: Message) -> Message:
    """Say what delays the joiners of an unopened service and how to end the wait, once it is no longer ordinary."""
    if not awaits_second_node(context) or not _has_waited_long(context):
        return message
    joiners, voters = wanted_joiners(context.status), voting_node_ids(context.status)
    if trusted := [record for record in joiners if record.node_id in voters]:
        return _add_trusted_joiners(context, message, trusted)
    attempt = context.status.attempt
    if attempt is not None and attempt.timeline.accepted_at is not None:
        early = "The members accepted the service before they were asked, so CCF admits no joiner until it is open."
        return message.with_details(early).followed_by(optional(_open_alone(context)))
    # The status screen hides a last resort, so an ordinary step must say that there is one.
    alternative = Step(
        "If no second node can join, set spec.nodes to 1. The service then opens alone, and one failure can lose "
        "committed transactions."
    )
    return (
        message.with_details(*_describe_delays(context, joiners), _RULE)
        .with_advice(optional(*_look_for_cause(context, joiners)))
        .followed_by(optional(alternative, *last_resorts(_open_alone(context))))
    )


def add_wait_for_third_node(
    context: ReadOnlyContext, message: Message, service: ServiceView, changes: MembershipChanges
) -> Message:
    """Explain why the operator member does not trust the only joiner of an open service with one node."""
    member, now = context.status.operator_member, current_membership(context, service)
    if member is None or not member.usable or now is None or len(now.trusted) != 1 or context.spec.nodes < 3:
        return message
    if len(changes.trust) != 1 or changes.trust[0].node_id not in now.overdue & now.copying:
        return message
    name = changes.trust[0].name
    cause = (
        f"The service has one node. The operator member trusts node {name} only together with a third node, because "
        "it must copy a long ledger."
    )
    step = Step(
        f"If no third node can start, set spec.nodes to 2 until node {name} has joined. The service commits nothing "
        "while that node copies the ledger."
    )
    return message.with_details(cause).followed_by(optional(step))


def _has_waited_long(context: ReadOnlyContext) -> bool:
    status = context.status
    since = context.winner.chosen_at if status.attempt is not None else status.phase_since
    return since is not None and context.now - since > JOINER_WAIT_LIMIT


def _add_trusted_joiners(context: ReadOnlyContext, message: Message, trusted: Sequence[NodeRecord]) -> Message:
    """Advise on joiners that copy the ledger. The service commits nothing without them, so it cannot open alone."""
    nodes = listed("node", [record.name for record in trusted])
    cause = f"The service trusts {nodes}, and commits nothing until a majority has copied the ledger."
    check = Step(
        "A large ledger needs no action. Otherwise, check the disks, and that the nodes reach each other. To read the "
        "log, run:",
        commands_for(context).kubectl("logs", "--tail=20", trusted[0].name, "-c", "ccf"),
    )
    steps = [check]
    if (attempt := context.status.attempt) is not None and attempt.timeline.accepted_at is None:
        steps += last_resorts(Step("If the copy does not advance, start a new attempt:", offers.new_attempt(context)))
    return message.with_details(cause, _RULE).followed_by(optional(*steps))


def _describe_delays(context: ReadOnlyContext, joiners: Sequence[NodeRecord]) -> Iterator[str]:
    """Describe what each joiner waits for. Those with the same cause share a description."""
    names_by_cause = dict[str, list[str]]()
    for record in joiners:
        if not is_unregistered(record, context.now):  # The message already has the cause of that.
            names_by_cause.setdefault(_describe_delay(context, record), []).append(record.name)
    for cause, names in names_by_cause.items():
        yield f"{listed('Node', names)} cannot join yet. {cause}"
    if not joiners:
        yield "No joiner exists at the moment."


def _describe_delay(context: ReadOnlyContext, record: NodeRecord) -> str:
    if is_machine_down(context.observation.machines, record):
        return "The Kubernetes node is unavailable."
    match record.state:
        case PodState.RUNNING:
            return "CCF has started, but is not part of the service."
        case PodState.STAGING:
            return "The stage container still reads or copies the ledger, which takes long for a large one."
        case PodState.STAGED:
            return "CCF has not started. The kubelet may be pulling its image."
        case state:
            return describe_state(state)


def _look_for_cause(context: ReadOnlyContext, joiners: Sequence[NodeRecord]) -> list[Step]:
    kubectl = commands_for(context).kubectl
    if not joiners:
        pods = kubectl("get", "pods", "-l", f"{labels.NETWORK}={context.name}", "-o", "wide")
        return [
            Step("The operator retries automatically. Check that new nodes can start. To list the pods, run:", pods)
        ]
    unadmitted = unadmitted_nodes(context, joiners)
    steps = check_admission(context, unadmitted)
    if admitted := [record.pod_name for record in joiners if record not in unadmitted]:
        text = (
            "Wait for a pull or a copy that advances. Otherwise, repair the registry, the storage or the Kubernetes "
            "node. To look for the cause, run:"
        )
        steps.append(Step(text, kubectl("describe", "pod", *admitted)))
    return steps


def _open_alone(context: ReadOnlyContext) -> Step:
    text = (
        f"To open the service alone, run this command. Set spec.nodes back to {context.spec.nodes} as soon as the "
        "status asks the members to open it:"
    )
    return Step(text, offers.open_alone(context))

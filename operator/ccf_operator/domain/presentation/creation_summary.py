"""Builds the messages for a new network, until its members open the service."""

from collections.abc import Iterable

from ccf_operator.api.node_status import NeverRan, NodeRecord
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.restore_status import SearchResult
from ccf_operator.domain.cluster.pod_release import hinders_recreation
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.deleted_claims import claims_to_recreate
from ccf_operator.domain.membership.first_node import may_have_served
from ccf_operator.domain.nodes.liveness import is_reported_running
from ccf_operator.domain.nodes.termination import describe_last_message, found_unwritable_volume
from ccf_operator.domain.nodes.unreported import unreported_end
from ccf_operator.domain.observation import Observation
from ccf_operator.domain.presentation import offers
from ccf_operator.domain.presentation.machine_advice import release_machines
from ccf_operator.domain.presentation.member_instructions import how_to_open, proposals_so_far
from ccf_operator.domain.presentation.message import (
    Message,
    Step,
    for_members,
    for_person,
    listed,
    optional,
)
from ccf_operator.domain.presentation.network_advice import check_node_network
from ccf_operator.domain.presentation.obstacles import advise_on_obstacles
from ccf_operator.domain.presentation.silent_nodes_advice import (
    advise_on_silent_nodes,
    check_network_before_ending,
    describe_join_failures,
    describe_problems,
    silent_nodes,
)
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.quorum.unheard_by_primary import nodes_unheard_by_primary
from ccf_operator.domain.restore.from_backup import describe_restore
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.model import names


def name_taken(observation: Observation) -> Message:
    """Return the message for existing objects that have names that the network needs but do not belong to it.

    The advice includes a command that assigns the objects to this network. The operator cannot do that automatically,
    because it cannot tell an earlier network's objects from unrelated ones if they carry no network UID.
    """
    objects = observation.name_taken
    taken = ", ".join(objects)
    paths = (one.lower().replace(" ", "/") for one in objects)
    hand_over = offers.hand_over_objects(observation.namespace, observation.uid, paths)
    advice = for_person(
        ActionKind.FREE_NAMES,
        Step(f"Delete or rename {taken}, or give the network another name."),
        Step("If the operator created the objects for an earlier network with this name, hand them over:", hand_over),
        targets=objects,
        command=hand_over.command,
    )
    problem = f"The network needs the names of these objects, which already exist and do not belong to it: {taken}."
    return Message(problem).with_advice(advice)


def inputs_missing(problems: Iterable[str]) -> Message:
    step = Step(
        "Correct the spec, or the objects that it refers to. The operator checks again automatically. If you have no "
        "constitution or member files yet, the plugin's init command writes them with their ConfigMaps."
    )
    return Message(join_sentences(*problems)).with_advice(for_person(ActionKind.FIX_INPUTS, step))


def restoring(context: ReadOnlyContext) -> Message:
    if other := next((one.ledger_used_by for one in context.observation.refusals if one.ledger_used_by), None):
        return _restore_refused(context, other)
    progress, has_failed = describe_restore(context.observation)
    if search := next((one for one in context.status.backup_searches or () if not one.is_finished), None):
        waits = "The operator restores or creates the service once it knows whether spec.restore.source has a backup."
        progress, has_failed = join_sentences(waits, search.message), search.result is SearchResult.FAILED
    step = Step("Fix the problem that status.message reports. The operator retries the restore automatically.")
    return Message(progress).with_advice(for_person(ActionKind.FIX_INPUTS, step) if has_failed else None)


def _restore_refused(context: ReadOnlyContext, other: names.NetworkRef) -> Message:
    step = Step(
        f"Unless you want to replace the other network, delete CCFNetwork {context.namespace}/{context.name}, which "
        "has no service. To test the backups, run:",
        offers.drill_from_backup(other),
    )
    return Message("The operator refuses the restore.").with_advice(for_person(ActionKind.FIX_INPUTS, step))


def drill_finished(context: ReadOnlyContext) -> Message:
    drill = context.status.restore_drill
    assert drill is not None
    result = drill.message or f"CCF recovered the public ledger up to TxID {drill.tx_id}."
    step = Step("Delete the drill and its copy of the ledger:", offers.delete_drill(context))
    return Message(f"The restore drill has finished. {result}").with_advice(
        for_person(ActionKind.RECREATE_NETWORK, step)
    )


def first_node_retried(first: NodeRecord) -> Message:
    message = Message(f"The first node, {first.name}, never started, so the operator replaces it.")
    message = message.with_details(_describe_exit(first))
    if first.ended is not None and found_unwritable_volume(first.ended):
        return message  # The obstacle has the advice.
    step = Step("If the first node keeps failing, correct the spec or the objects that it refers to.")
    return message.with_advice(for_person(ActionKind.FIX_INPUTS, step))


def first_node_ended(context: ReadOnlyContext, first: NodeRecord) -> Message:
    problem = f"The first node, {first.name}, terminated before it created a service."
    message = Message(problem).with_details(_describe_exit(first))
    if may_have_served(first):
        out_of_memory = first.ended is not None and first.ended.out_of_memory
        return message.with_advice(_recreate_network(context, out_of_memory=out_of_memory))
    return message.with_advice(
        for_person(
            ActionKind.FIX_INPUTS,
            Step("Correct the spec or the objects that it refers to. The operator then starts a new first node."),
            *_recreate_network(context, "If they are correct, delete the CCFNetwork:").steps,
        )
    )


def starting(context: ReadOnlyContext, service: ServiceView, first: NodeRecord | None) -> Message:
    advice = advise_on_silent_nodes(context)
    if (
        advice is None
        and first is not None
        and unreported_end(first, context.answers(first), context.pod(first)) is not None
    ):
        advice = release_machines(context, [first])
    return Message(_describe_wait(context, service, first)).with_advice(advice)


def lost_before_open(context: ReadOnlyContext) -> Message:
    return Message(
        "A majority of the nodes terminated before the operator saw the members open the service. If the service was "
        "never opened, there are no recovery shares and there is nothing to recover."
    ).with_advice(_recreate_network(context))


def quorum_suspected(context: ReadOnlyContext, service: ServiceView) -> Message:
    running = [record for record in silent_nodes(context, service) if is_reported_running(context, record)]
    advice = _recreate_network(context)
    if running:
        last_resort = "Only if these checks do not help and the service was never opened, delete the CCFNetwork:"
        advice = for_person(
            ActionKind.FIX_NETWORK,
            *check_network_before_ending(context, running),
            *_recreate_network(context, last_resort).steps,
            targets=[record.name for record in running],
        )
    return Message(context.status.quorum.message).with_advice(advice)


def joining(context: ReadOnlyContext, service: ServiceView, joined: int) -> Message:
    waiting = next((r for r in context.status.live_nodes() if r.joined_at is None and r.stop is None), None)
    return (
        Message(f"{joined} of {context.spec.nodes} nodes have joined.")
        .with_details(_describe_wait(context, service, waiting), describe_join_failures(context.status))
        .with_advice(advise_on_silent_nodes(context) or _advise_on_unheard(context, service))
    )


def members_must_open(context: ReadOnlyContext) -> Message:
    governance, open_service = context.status.governance, offers.open_service(context, "open")
    identity = f"next_service_identity set to service_cert.pem from ConfigMap {names.identity_config_map(context.name)}"
    steps = how_to_open(context, governance, identity)
    return (
        Message("The service is running and waits for its members to open it.")
        .with_details(proposals_so_far(governance))
        .with_advice(for_members(ActionKind.OPEN_SERVICE, *steps, command=open_service.command))
    )


def _advise_on_unheard(context: ReadOnlyContext, service: ServiceView) -> Message | None:
    """Advise on nodes that answer the operator but do not answer the primary."""
    unheard = [record.name for record in nodes_unheard_by_primary(context, service, context.status.live_nodes())]
    return (
        for_person(ActionKind.FIX_NETWORK, *check_node_network(context.observation), targets=unheard)
        if unheard
        else None
    )


def _recreate_network(
    context: ReadOnlyContext, instruction: str = "Delete the CCFNetwork:", *, out_of_memory: bool = False
) -> Message:
    """Advise recreating the network without deleting its volumes.

    The volumes may hold committed transactions, because the members may have opened the service, and clients may have
    used it, while the operator was not running. A new network finds them only by their PVCs, so deleted PVCs must be
    recreated first.
    """
    if deleted := [volume.name for volume, _ in claims_to_recreate(context)]:
        return _wait_for_claims(context, deleted)
    delete = offers.delete_network(context)
    corrected = " with a higher spec.pods.resources.limits.memory" if out_of_memory else ""
    create = Step(
        f"Then create it again{corrected}. The volumes are kept, and the operator reads them. You then decide whether "
        "to recover the service, if it had been opened, or to start a new one."
    )
    return for_person(ActionKind.RECREATE_NETWORK, Step(instruction, delete), create, command=delete.command)


def _wait_for_claims(context: ReadOnlyContext, volumes: list[str]) -> Message:
    """Advise keeping the network until the operator has recreated these PVCs, and removing what prevents that."""
    keep = Step(
        f"Do not delete the CCFNetwork until the operator has recreated {listed('PVC', volumes)}. A new network cannot "
        "find a ledger that has no PVC, and would start an empty service."
    )
    pods = [
        (record, pod)
        for record in context.status.live_nodes()
        if (pod := context.pod(record)) is not None and hinders_recreation(context.observation, pod)
    ]
    if in_use := [pod.name for _, pod in pods if not pod.deleting]:
        delete = offers.delete_pods(context, in_use)
        text = "Kubernetes removes a PVC only after its pod is gone. Only if the service cannot continue, run:"
        return for_person(ActionKind.END_NODES, keep, Step(text, delete), targets=in_use, command=delete.command)
    if pods:
        return release_machines(context, [record for record, _ in pods]).preceded_by(keep)
    return (advise_on_obstacles(context.status.obstacles, context.namespace) or optional()).preceded_by(keep)


def _describe_wait(context: ReadOnlyContext, service: ServiceView, record: NodeRecord | None) -> str:
    if record is None:
        return "The operator is preparing the next node."
    pod = context.pod(record)
    if pod is None:
        return f"Node {record.name} is being created."
    if pod.unschedulable:
        return f"Pod {pod.name} cannot be scheduled: {pod.unschedulable}"
    container = pod.ccf if pod.stage.terminated is not None else pod.stage
    if container.waiting_reason not in (None, "PodInitializing", "ContainerCreating"):
        detail = f": {container.waiting_message}" if container.waiting_message else "."
        return f"Pod {pod.name} cannot start ({container.waiting_reason}){detail}"
    return describe_problems(context, [record], service) or f"Node {record.name} is starting."


def _describe_exit(record: NodeRecord) -> str:
    ended = record.ended
    if ended is None:
        return ""
    if ended.exit_code is not None:
        cause = f"Its container stopped with exit code {ended.exit_code}"
    elif ended.reason:
        cause = f"The reason is {ended.reason}"
    else:
        return f"The node's last message was: {ended.message}" if ended.message else ""
    if ended.never_ran is NeverRan.STAGE_FAILED and ended.message:
        return cause + describe_last_message(ended.message)
    return f"{cause}: {ended.message}" if ended.message else f"{cause}."

"""The messages for a new network, until its members open the service."""

from __future__ import annotations

from collections.abc import Iterable

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.required_action import ActionKind
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.first_node import may_have_served
from ccf_operator.domain.nodes.liveness import is_reported_running
from ccf_operator.domain.nodes.unreported import unreported_end
from ccf_operator.domain.observation import Observation
from ccf_operator.domain.presentation.machine_advice import release_machines
from ccf_operator.domain.presentation.member_instructions import how_to_open, proposals_so_far
from ccf_operator.domain.presentation.message import Message, Step, commands_for, for_members, for_person
from ccf_operator.domain.presentation.network_advice import check_node_network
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
from ccf_operator.model import labels, names
from ccf_operator.model.command_lines import kubectl_command


def name_taken(observation: Observation) -> Message:
    """Offer to hand the objects over, because those of an earlier network without a UID look like anyone else's."""
    objects = observation.name_taken
    taken = ", ".join(objects)
    paths = (one.lower().replace(" ", "/") for one in objects)
    owner = f"{labels.NETWORK_UID}={observation.uid}"
    hand_over = kubectl_command("annotate", *paths, owner, "--overwrite", "--namespace", observation.namespace)
    step = Step(
        f"delete or rename {taken}, or give the network another name; what the operator has made for an earlier "
        "network of this name can be handed over",
        hand_over,
    )
    advice = for_person(ActionKind.FREE_NAMES, step, targets=objects, command=hand_over)
    return Message(f"objects of these names exist and belong to someone else: {taken}").with_advice(advice)


def inputs_missing(problems: Iterable[str]) -> Message:
    step = Step("create or correct what the spec refers to; the operator checks again by itself")
    return Message("; ".join(problems)).with_advice(for_person(ActionKind.FIX_INPUTS, step))


def restoring(observation: Observation) -> Message:
    progress, has_failed = describe_restore(observation)
    step = Step("correct what the message names; it is tried again by itself")
    return Message(progress).with_advice(for_person(ActionKind.FIX_INPUTS, step) if has_failed else None)


def first_node_retried(first: NodeRecord) -> Message:
    message = Message(f"{first.name} never started{_describe_exit(first)}; another takes its place")
    step = Step("if it keeps failing, correct the spec or what it refers to")
    return message.with_advice(for_person(ActionKind.FIX_INPUTS, step))


def first_node_ended(context: ReadOnlyContext, first: NodeRecord) -> Message:
    message = Message(f"{first.name} ended before it had made a service{_describe_exit(first)}")
    if may_have_served(first):
        out_of_memory = first.ended is not None and first.ended.out_of_memory
        return message.with_advice(_recreate_network(context, out_of_memory=out_of_memory))
    return message.with_advice(
        for_person(
            ActionKind.FIX_INPUTS,
            Step("correct the spec or what it refers to: the operator then starts anew"),
            Step(f"If nothing is wrong with it: {_recreate_network(context).next_step}"),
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
        "the majority ended, and the operator has not seen the members open the service: if they have not, there "
        "are no recovery shares and nothing to recover"
    ).with_advice(_recreate_network(context))


def quorum_suspected(context: ReadOnlyContext, service: ServiceView) -> Message:
    running = [record for record in silent_nodes(context, service) if is_reported_running(context, record)]
    advice = _recreate_network(context)
    if running:
        advice = for_person(
            ActionKind.FIX_NETWORK,
            Step(check_network_before_ending(context, running)),
            Step(f"Only if that is of no use, and the service was never opened: {advice.next_step}"),
            targets=[record.name for record in running],
        )
    return Message(context.status.quorum.message).with_advice(advice)


def joining(context: ReadOnlyContext, service: ServiceView, joined: int) -> Message:
    waiting = next((r for r in context.status.live_nodes() if r.joined_at is None and r.stop is None), None)
    return (
        Message(f"{joined} of {context.spec.nodes} nodes have joined")
        .with_details(_describe_wait(context, service, waiting), describe_join_failures(context.status))
        .with_advice(advise_on_silent_nodes(context) or _advise_on_unheard(context, service))
    )


def members_must_open(context: ReadOnlyContext) -> Message:
    commands, governance = commands_for(context), context.status.governance
    identity = f"next_service_identity = service_cert.pem of ConfigMap {names.identity_config_map(context.name)}"
    step = Step(f"members: {how_to_open(commands, governance, identity)}")
    message = Message(f"the service runs and waits for its members to open it{proposals_so_far(governance)}")
    return message.with_advice(for_members(ActionKind.OPEN_SERVICE, step, command=commands.plugin("open")))


def _advise_on_unheard(context: ReadOnlyContext, service: ServiceView) -> Message | None:
    """Advise on nodes that answer the operator, but that the primary does not hear."""
    unheard = [record.name for record in nodes_unheard_by_primary(context, service, context.status.live_nodes())]
    return (
        for_person(ActionKind.FIX_NETWORK, Step(check_node_network(context.observation)), targets=unheard)
        if unheard
        else None
    )


def _recreate_network(context: ReadOnlyContext, *, out_of_memory: bool = False) -> Message:
    """Keep the volumes: members may have opened the service, and clients used it, while no operator observed it."""
    delete = commands_for(context).kubectl("delete", "ccf", context.name)
    corrected = " with more in spec.pods.resources.limits.memory" if out_of_memory else ""
    step = Step(
        f"{delete}; then create it again{corrected}: it reads what the volumes hold, recovers them if the service had "
        "been opened after all, and else starts anew, as you decide then"
    )
    return for_person(ActionKind.RECREATE_NETWORK, step, command=delete)


def _describe_wait(context: ReadOnlyContext, service: ServiceView, record: NodeRecord | None) -> str:
    if record is None:
        return "the next node is planned"
    pod = context.pod(record)
    if pod is None:
        return f"{record.name} is being created"
    if pod.unschedulable:
        return f"{record.name} cannot be placed: {pod.unschedulable}"
    container = pod.ccf if pod.stage.terminated is not None else pod.stage
    if container.waiting_reason not in (None, "PodInitializing", "ContainerCreating"):
        return f"{record.name} waits: {container.waiting_reason} {container.waiting_message or ''}".rstrip()
    return describe_problems(context, [record], service) or f"{record.name} is starting"


def _describe_exit(record: NodeRecord) -> str:
    ended = record.ended
    if ended is None:
        return ""
    why = f" ({ended.reason})" if ended.reason else ""
    if ended.exit_code is not None:
        why = f" with exit code {ended.exit_code}"
    return why + (f": {ended.message}" if ended.message else "")

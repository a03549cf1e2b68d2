"""Advice for nodes whose termination is not proven: how to check their Kubernetes nodes, and when to taint them."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.required_action import ActionKind
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import DeletePod
from ccf_operator.domain.nodes.liveness import is_reported_running
from ccf_operator.domain.nodes.termination import may_be_running
from ccf_operator.domain.nodes.unreported import nodes_without_pods, unreported_nodes
from ccf_operator.domain.obstacles.tracking import obstacles_of
from ccf_operator.domain.presentation.message import Message, Step, commands_for, for_person
from ccf_operator.domain.presentation.obstacles import advise_on_obstacles
from ccf_operator.model.command_lines import kubectl_command


def _taint(effect: str) -> str:
    return kubectl_command("taint", "node", "NAME", f"node.kubernetes.io/out-of-service=nodeshutdown:{effect}")


_GIVE_UP = f"{_taint('NoExecute')}, or delete the Kubernetes Node"
_DECLARE_ENDED = f"{_taint('NoSchedule')}, and take the taint off again later"


def release_machines(context: ReadOnlyContext, records: Iterable[NodeRecord]) -> Message:
    """Advise on nodes whose termination is awaited. If the API server refuses to delete them, that comes first."""
    nodes = [record for record in records if may_be_running(record)]
    refused = {
        r.name for r in nodes if r.stop is not None and context.observation.refusal(DeletePod, of=r.name) is not None
    }
    return advise_on_obstacles(obstacles_of(context.status.obstacles, refused), context.namespace) or for_person(
        ActionKind.RELEASE_MACHINES, Step(advise_on_machines(context, nodes)), targets=[one.name for one in nodes]
    )


def advise_on_machines(context: ReadOnlyContext, records: Iterable[NodeRecord]) -> str:
    """Explain how to prove that these nodes have terminated."""
    nodes = [record for record in records if may_be_running(record)]
    unclear, gone = unreported_nodes(context, nodes), nodes_without_pods(context, nodes)
    others = [record for record in nodes if record not in unclear and record not in gone]
    sentences = (
        advise_on_unreported(context, unclear) if unclear else "",
        advise_on_gone_pods(gone) if gone else "",
        _advise_on_giving_up(context, others) if others or not nodes else "",
    )
    return ". ".join(filter(None, sentences))


def advise_on_unreported(context: ReadOnlyContext, nodes: Sequence[NodeRecord]) -> str:
    """Advise on one or more nodes whose pods no longer report whether they run."""
    delete = commands_for(context).delete_pods(record.name for record in nodes)
    return (
        f"{_where_to_look(nodes)}. A kubelet that works ends and reports them: {delete} . "
        f"Only where nothing of them runs, and no report comes: {_DECLARE_ENDED}"
    )


def advise_on_gone_pods(nodes: Sequence[NodeRecord]) -> str:
    """Advise on nodes whose pods were removed from healthy Kubernetes nodes before their termination was seen."""
    return (
        f"{_where_to_look(nodes)}. Their pods are gone, so no report comes. "
        f"Only where nothing of them runs: {_DECLARE_ENDED}"
    )


def advise_replacement(context: ReadOnlyContext, excluded: Sequence[NodeRecord], primary: str | None) -> Message | None:
    """Advise replacing one of the running nodes that Services exclude. The primary comes last."""
    if not excluded:
        return None
    first = min(excluded, key=lambda record: record.name == primary)
    configuration = context.status.configuration
    text = (
        f"to have {first.name} replaced, if its kubelet does not end it by itself: "
        f"{commands_for(context).delete_pods([first.name])} ; another takes its place"
    )
    if configuration is not None and len(configuration.nodes) < 3:
        text += "; the service has no quorum without it, so that a recovery follows"
    return for_person(ActionKind.END_NODES, Step(text), targets=[record.name for record in excluded])


def _where_to_look(nodes: Sequence[NodeRecord]) -> str:
    names = ", ".join(record.name for record in nodes)
    machines = ", ".join(sorted({record.machine.name for record in nodes if record.machine is not None}))
    return f"{names} may still run: look on {machines or 'their machines'} (crictl ps --name ccf)"


def _advise_on_giving_up(context: ReadOnlyContext, nodes: Sequence[NodeRecord]) -> str:
    """Warn against tainting a Kubernetes node that is Ready."""
    running = [record for record in nodes if is_reported_running(context, record)]
    give_up = f"find out whether the silent nodes' machines still run; for one that is down for good: {_GIVE_UP}"
    if not running:
        return give_up
    where = "; ".join(f"{r.name} is reported running on {_machine(context, r)}, which is Ready" for r in running)
    describe = commands_for(context).kubectl("describe", "pod", *(r.name for r in running))
    warning = f"{where}: see what the kubelet says ({describe}), and do not give up a machine while that is so"
    if len(running) == len(nodes):
        return f"{warning}. Only of one that has been switched off since: {_GIVE_UP}"
    return f"{give_up}. But {warning}"


def _machine(context: ReadOnlyContext, record: NodeRecord) -> str:
    pod = context.pod(record)
    return pod.machine if pod is not None and pod.machine is not None else "its machine"

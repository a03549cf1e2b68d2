"""Renders the "Nodes" section of the status screen."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from datetime import datetime

from rich.console import RenderableType
from rich.text import Text

from ccf_operator.api.condition_types import ConditionType
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.ccf.states import LeadershipState
from ccf_operator.cli.cluster.network import Network, Pod
from ccf_operator.cli.cluster.node_lags import node_lags
from ccf_operator.cli.cluster.service_health import ServiceHealth, service_health
from ccf_operator.cli.cluster.staleness import Difference, Staleness
from ccf_operator.cli.display.formatting import by_number, since
from ccf_operator.cli.display.output import KUBERNETES_NODE, Rows, titled
from ccf_operator.cli.display.status_text import labelled_paragraphs
from ccf_operator.cli.views.outage_view import condition_note
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.model.plurals import counted

_OBSERVED_STATES = {
    Difference.POD_TERMINATED: "terminated",
    Difference.POD_MISSING: "pod deleted",
    Difference.POD_NOT_READY: "pod not Ready",
    Difference.NODE_UNRESPONSIVE: "unresponsive",
    Difference.NODE_ALIVE: "responds",
    Difference.OTHER_SERVICE: "wrong identity",
}
_NOT_CHECKED = Text("not checked", style="warn")


def nodes_section(
    network: Network, node_answers: Mapping[str, NodeAnswers], now: datetime, staleness: Staleness | None = None
) -> RenderableType:
    """Render the nodes and the foreign pods. If the status is stale, only what the plugin saw describes a live node."""
    status = network.status
    health = service_health(status) if staleness is None else ServiceHealth.UNKNOWN
    shown, past = _shown_nodes(status)
    rows = _table(network, shown, node_answers, health, staleness, now)
    parts: list[RenderableType] = [rows] if shown or network.foreign_pods else [Text("None yet.", style="dim")]
    if staleness is None:
        parts += [part for it in shown for part in labelled_paragraphs(f"{it.name}:", it.note or "", "warn")]
    parts += foreign_pod_notes(network, node_answers, network.foreign_pods)
    if past:
        parts.append(Text(f"Not shown: {counted(past, 'terminated node')}.", style="dim"))
    if staleness is None:
        parts += condition_note(status, ConditionType.FAILURE_TOLERANT, "Placement:")
    is_counted = status.ready_nodes and health is not ServiceHealth.UNKNOWN
    return titled(f"Nodes  {status.ready_nodes} serving clients" if is_counted else "Nodes", *parts)


def _table(
    network: Network,
    shown: list[NodeRecord],
    node_answers: Mapping[str, NodeAnswers],
    health: ServiceHealth,
    staleness: Staleness | None,
    now: datetime,
) -> Rows:
    """Render one row for each shown node and each foreign pod."""
    zones = {record.name: record.machine.zone for record in shown if record.machine and record.machine.zone}
    zone_column = ("zone",) if zones else ()
    rows = Rows("node", "role", "state", KUBERNETES_NODE, *zone_column, "commit", "lag", network=network.name)
    lags = node_lags(network.status, node_answers) if staleness is None else {}
    for record in shown:
        answers, lag = node_answers.get(record.name), lags.get(record.name)
        if staleness is None:
            state = _state(record, answers, health, now, lag)
        else:
            state = _observed(record, answers, staleness, now)
        rows.add(
            record.name,
            _role(record, answers),
            state,
            record.machine.name if record.machine else "–",
            *(zones.get(record.name, "–") for _ in zone_column),
            str(answers.commit) if answers and answers.commit else "–",
            "–" if lag is None else str(lag),
        )
    for pod in network.foreign_pods:
        rows.add(pod.name, "–", _foreign_state(network, pod), pod.machine or "–", *["–"] * (len(zone_column) + 2))
    return rows


def _shown_nodes(status: NetworkStatus) -> tuple[list[NodeRecord], int]:
    """Return the nodes to show and the number of hidden nodes.

    A terminated node is shown while it is still in the service's configuration. During a recovery it is hidden, because
    the quorum evidence already lists it.
    """
    voters = set(status.configuration.nodes) if status.configuration and not status.attempt else set()
    shown = [r for r in status.nodes if r.ended is None or r.node_id in voters]
    return sorted(shown, key=lambda record: by_number(record.name)), len(status.nodes) - len(shown)


def _role(record: NodeRecord, answers: NodeAnswers | None) -> str:
    if record.ended is None and answers is not None and answers.consensus is not None:
        roles = {LeadershipState.LEADER.value: "primary", LeadershipState.FOLLOWER.value: "backup"}
        return roles.get(answers.consensus.leadership, "–")
    return "–"


def _state(
    record: NodeRecord, answers: NodeAnswers | None, health: ServiceHealth, now: datetime, lag: int | None = None
) -> Text:
    if record.ended is not None:
        code = f" ({record.ended.exit_code})" if record.ended.exit_code is not None else ""
        return Text(f"terminated{code} {since(record.ended.at, now)} ago", style="bad")
    if record.stop is not None:
        return Text(f"stopping: {record.stop}", style="warn")
    if answers is not None and answers.impostor:
        return Text("wrong node identity", style="bad")
    if record.absence is not None and not record.serving and record.joined_at is not None:
        return Text(f"absent: {record.absence.cause}", style="bad")
    is_unresponsive = record.silence is not None if answers is None or answers.awaited else not answers.reached
    if is_unresponsive:
        return Text("unresponsive", style="warn")
    if answers is not None and answers.awaited:
        return _NOT_CHECKED
    if lag and record.joined_at is None:
        return Text("catching up", style="busy")
    return _progress(record, answers, health)


def _progress(record: NodeRecord, answers: NodeAnswers | None, health: ServiceHealth) -> Text:
    """Return the state of a node that shows no fault."""
    if record.serving and health is not ServiceHealth.UP:
        # Without a visible quorum, the operator keeps `serving` only so that it does not cut off any clients.
        return Text("responds" if answers is not None else "unknown", style="warn")
    if record.serving:
        return Text("serving", style="good") if record.serves_complete_ledger else Text("backfilling", style="busy")
    state = answers.startup_state(record.command) if answers is not None else None
    if state is not None and record.joined_at is None:
        return Text(state, style="busy")
    if record.joined_at is not None:
        return Text("joined", style="good")
    return Text("starting" if record.pod_uid else "planned", style="busy")


def _observed(record: NodeRecord, answers: NodeAnswers | None, staleness: Staleness, now: datetime) -> Text:
    """Return the state of a node whose record may be outdated."""
    difference = staleness.about(record.name)
    if difference is not None and difference in _OBSERVED_STATES:
        return Text(_OBSERVED_STATES[difference], style="bad")
    if record.ended is not None:
        return _state(record, answers, ServiceHealth.UNKNOWN, now)
    if answers is None:
        return Text("unknown", style="dim")
    if answers.awaited:
        return _NOT_CHECKED
    return Text("responds") if answers.reached else Text("unresponsive", style="warn")


def _is_from_earlier_network(network: Network, pod: Pod) -> bool:
    return pod.created_for not in (None, network.uid)


def _foreign_state(network: Network, pod: Pod) -> Text:
    if _is_from_earlier_network(network, pod):
        return Text("earlier pod", style="warn")
    return Text("foreign pod", style="bad")


def foreign_pod_notes(
    network: Network, node_answers: Mapping[str, NodeAnswers], foreign: Iterable[Pod]
) -> list[RenderableType]:
    """Render the advice for the foreign pods. A restored namespace has many, so pods with the same advice share it."""
    pods_by_note: dict[str, list[str]] = {}
    for pod in foreign:
        pods_by_note.setdefault(_describe_foreign_pod(network, pod, node_answers.get(pod.name)), []).append(pod.name)
    parts: list[RenderableType] = []
    for note, pods in pods_by_note.items():
        label = pods[0] if len(pods) == 1 else f"{pods[0]} and {len(pods) - 1} more"
        parts += labelled_paragraphs(f"{label}:", note, "bad")
    return parts


def _describe_foreign_pod(network: Network, pod: Pod, answers: NodeAnswers | None) -> str:
    if _is_from_earlier_network(network, pod):
        origin = "This pod is from an earlier network with this name. A backup tool has probably restored it."
    elif pod.created_for is not None:
        origin = "The status has no record of this pod. It is a copy of a pod, or the status is older than the pod."
    else:
        origin = "This pod has the network's label, but the operator did not create it."
    if pod.end is not None:
        return f"{origin} It has terminated, so you can leave it. Do not delete its PVC, which may hold a ledger."
    service = f"It runs service {answers.network.service_key[:8]}…." if answers and answers.network else None
    return join_sentences(
        origin,
        service,
        "Members must not sign anything for it",
        'Delete it only if the "Next" section says so, or if you have checked that no client uses it',
    )

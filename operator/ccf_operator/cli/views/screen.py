"""Renders the screen of `kubectl ccf status`. It formats the data that it is given and makes no requests."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from datetime import UTC, datetime

from rich.console import Group, RenderableType
from rich.text import Text

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.api.volume_status import LedgerCheck
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.ccf.states import LeadershipState
from ccf_operator.cli.cluster.network import Network
from ccf_operator.cli.display.formatting import by_number, lineage, shorten, since
from ccf_operator.cli.display.output import KUBERNETES_NODE, Cell, Commands, Rows, titled
from ccf_operator.cli.display.status_text import labelled_paragraphs, paragraphs
from ccf_operator.cli.views.advice import advise
from ccf_operator.cli.views.attempt_view import attempt_section, history_section
from ccf_operator.cli.views.governance_view import Governance, governance_status_section, members_section
from ccf_operator.domain.presentation.conditions import ConditionType
from ccf_operator.domain.presentation.durability_summary import DURABILITY_PROBLEMS
from ccf_operator.domain.presentation.platform_summary import PlatformReason
from ccf_operator.domain.presentation.reasons import Runbook, runbook_of
from ccf_operator.domain.presentation.restore_summary import describe_volumes
from ccf_operator.domain.volumes.dropped import kept_after_reuse
from ccf_operator.model import names
from ccf_operator.model.command_lines import plugin_command
from ccf_operator.model.plurals import counted
from ccf_operator.model.txid import TxID

_PHASES = {
    Phase.RUNNING: "good",
    Phase.DEGRADED: "warn",
    Phase.BLOCKED: "bad",
    Phase.AWAITING_OPEN: "ask",
    Phase.AWAITING_MEMBERS: "ask",
}
_LAST_ATTEMPTS = 3
"""The screen shows at most this many finished attempts."""
_VERDICTS = {Verdict.HEALTHY: "good", Verdict.DEGRADED: "warn", Verdict.SUSPECTED: "warn", Verdict.LOST: "bad"}


def screen(
    network: Network,
    node_answers: Mapping[str, NodeAnswers],
    now: datetime,
    governance: Governance | None = None,
) -> RenderableType:
    """Render the status screen of a network.

    `node_answers` maps node names to their responses, and is empty if the nodes were not queried.
    `governance` is set if the service is waiting for its members.
    """
    sections = [_head(network, now), _next_step_section(network), *_warnings(network), *archive_sections(network)]
    if network.status.is_standby:  # it has no service and no nodes
        if network.status.surplus_claims is not None:
            sections.append(titled("Volumes", *_deletable_claims(network.status)))
        return Group(*(line for section in sections for line in (section, "")))
    if governance is not None:
        sections.append(members_section(governance))
    elif network.status.governance is not None:
        sections.append(governance_status_section(network.status.governance))
    sections.append(_quorum(network, now))
    if network.status.attempt is not None:
        sections.append(attempt_section(network, network.status.attempt, now))
    sections += [_nodes(network, node_answers, now), _volumes(network), _service(network, now)]
    if network.status.history:
        sections.append(_history(network))
    return Group(*(line for section in sections for line in (section, "")))


def _head(network: Network, now: datetime) -> RenderableType:
    status = network.status
    style = _PHASES.get(status.phase, "busy")
    phase = status.standby.phase if status.standby is not None else status.phase.value
    word = phase if status.reason in ("", phase) else f"{phase}/{status.reason}"
    age = since(status.phase_since, now)
    line = Text.assemble(
        (network.name, "head"),
        "  ",
        (word, style),
        (f" for {age}" if age else "", "dim"),
        (f"  in namespace {network.namespace}", "dim"),
    )
    return Group(line, *paragraphs(_without_volume_list(network)))


def _without_volume_list(network: Network) -> str:
    """Return the status message without its list of orphaned volumes, if the screen shows them in a table."""
    status = network.status
    message, found = status.message, status.orphaned_volumes
    if found is None or not found.volumes or status.volumes:
        return message
    previous_release = "; ".join(f"{volume.name}: {volume.shows}" for volume in found.volumes)
    for listed in (describe_volumes(found), previous_release):
        message = re.sub(rf"\s{re.escape(listed)}\.?", "", message)
    return message


def _warnings(network: Network) -> list[RenderableType]:
    """Return the messages of the conditions that are only warnings."""
    return [
        Group(*labelled_paragraphs("Warning:", condition.message, "warn"))
        for condition in network.status.conditions
        if (condition.type == ConditionType.VERSION_OUTDATED and condition.status == "True")
        or (condition.type == ConditionType.VOLUME_FILLING and condition.status == "True")
        or (condition.type == ConditionType.DURABLE and condition.reason in DURABILITY_PROBLEMS)
        or (condition.type == ConditionType.SERVICES_READY and condition.status == "False")
        or (condition.type == ConditionType.EVICTION_PROTECTED and condition.status == "False")
    ]


def archive_sections(network: Network) -> list[RenderableType]:
    """Render the site's role and the archive's progress, if the network has an archive."""
    site, archive = network.status.archive, network.archive
    parts: list[RenderableType] = []
    if site is not None and site.site is not None:
        parts.append(Text(f"site {site.site} · role {site.role.value} · active site {site.active_site or 'unknown'}"))
        if site.tx_id is not None:
            parts.append(Text(f"The last change of site kept the ledger up to TxID {site.tx_id}."))
    if archive is not None:
        lag = "unknown" if archive.status.lag_seconds is None else f"{archive.status.lag_seconds}s"
        parts.append(Text(f"CCFArchive {archive.name} · TxID {archive.status.tx_id or 'unknown'} · lag {lag}"))
        if (at := archive.status.archived_at) is not None:
            parts.append(Text(f"The last known upload was at {at.astimezone(UTC):%Y-%m-%d %H:%M:%S} UTC."))
        if (ready := archive.status.condition(ConditionType.READY)) is not None and ready.status != "True":
            parts += labelled_paragraphs(f"{ready.reason}:", ready.message, "warn")
    return [titled("Archive", *parts)] if parts else []


def _next_step_section(network: Network) -> RenderableType:
    runbook = runbook_of(network.status.phase, network.status.reason)
    if network.status.is_unclaimed:
        runbook = Runbook.CLUSTER_LOST
    page = [Text.assemble(("Runbook: ", "dim"), runbook.path)] if runbook is not None else []
    return titled("Next", *advise(network), *page)


def _quorum(network: Network, now: datetime) -> RenderableType:
    quorum, attempt = network.status.quorum, network.status.attempt
    chosen = attempt is not None and attempt.winner is not None
    age = since(quorum.since, now)
    verdict = Text.assemble(
        (quorum.verdict.value, _VERDICTS.get(quorum.verdict, "dim")),
        (f" for {age}" if age else "", "dim"),
        f"  {shorten(quorum.message)}" if quorum.message not in ("", network.status.message) else "",
    )
    rows = Rows("node", "observation", "age", network=network.name)
    for evidence in sorted(quorum.evidence, key=lambda one: by_number(one.node)):
        rows.add(shorten(evidence.node), shorten(evidence.detail or evidence.observation), since(evidence.at, now))
    shown = bool(quorum.evidence) and quorum.verdict is not Verdict.HEALTHY and not chosen
    return titled("Quorum before the recovery" if chosen else "Quorum", verdict, *([rows] if shown else []))


def _nodes(network: Network, node_answers: Mapping[str, NodeAnswers], now: datetime) -> RenderableType:
    status = network.status
    shown, past = _shown_nodes(network)
    zones = {record.name: record.machine.zone for record in shown if record.machine and record.machine.zone}
    zone_column = ("zone",) if zones else ()
    rows = Rows("node", "role", "state", KUBERNETES_NODE, *zone_column, "commit", "lag", network=network.name)
    commits = [answers.commit for answers in node_answers.values() if answers.commit is not None]
    front = max(commits, default=None)
    for record in shown:
        answers = node_answers.get(record.name)
        rows.add(
            record.name,
            _role(record, answers),
            _state(record, answers, now),
            record.machine.name if record.machine else "–",
            *(zones.get(record.name, "–") for _ in zone_column),
            str(answers.commit) if answers and answers.commit else "–",
            _lag(answers, front),
        )
    for pod in network.foreign_pods:
        rows.add(pod.name, "–", Text("foreign pod", style="bad"), pod.machine or "–", *["–"] * (len(zone_column) + 2))
    parts: list[RenderableType] = [rows] if shown or network.foreign_pods else [Text("None yet.", style="dim")]
    for record in shown:
        parts += labelled_paragraphs(f"{record.name}:", record.note or "", "warn")
    for pod in network.foreign_pods:
        parts += labelled_paragraphs(f"{pod.name}:", _describe_foreign_pod(node_answers.get(pod.name)), "bad")
    if past:
        parts.append(Text(f"Not shown: {counted(past, 'terminated node')}.", style="dim"))
    parts += _placement(network)
    ready = status.ready_nodes
    return titled(f"Nodes  {ready} serving clients" if ready else "Nodes", *parts)


def _placement(network: Network) -> list[RenderableType]:
    """Render the message of the FailureTolerant condition, which is empty while the service is not running."""
    found = next((one for one in network.status.conditions if one.type == ConditionType.FAILURE_TOLERANT), None)
    if found is None:
        return []
    return labelled_paragraphs("Placement:", found.message, "warn" if found.status == "False" else "dim")


def _describe_foreign_pod(answers: NodeAnswers | None) -> str:
    service = f" It belongs to service {answers.network.service_key[:8]}…." if answers and answers.network else ""
    return f"The operator did not create this pod.{service} Find out who did. Members must not sign anything for it."


def _shown_nodes(network: Network) -> tuple[list[NodeRecord], int]:
    """Return the nodes to show and the number of hidden nodes.

    A terminated node is shown while it is still in the service's configuration. During a recovery it is hidden, because
    the quorum evidence already lists it.
    """
    status = network.status
    counted = set(status.configuration.nodes) if status.configuration and not status.attempt else set()
    shown = [r for r in status.nodes if r.ended is None or r.node_id in counted]
    return sorted(shown, key=lambda record: by_number(record.name)), len(status.nodes) - len(shown)


def _role(record: NodeRecord, answers: NodeAnswers | None) -> str:
    if record.ended is None and answers is not None and answers.consensus is not None:
        roles = {LeadershipState.LEADER.value: "primary", LeadershipState.FOLLOWER.value: "backup"}
        return roles.get(answers.consensus.leadership, "–")
    return "–"


def _state(record: NodeRecord, answers: NodeAnswers | None, now: datetime) -> Text:
    if record.ended is not None:
        code = f" ({record.ended.exit_code})" if record.ended.exit_code is not None else ""
        return Text(f"terminated{code} {since(record.ended.at, now)} ago", style="bad")
    if record.stop is not None:
        return Text(f"stopping: {record.stop}", style="warn")
    if answers is not None and answers.impostor:
        return Text("wrong node identity", style="bad")
    if record.absence is not None and not record.serving and record.joined_at is not None:
        return Text(f"absent: {record.absence.cause}", style="bad")
    if answers is not None and not answers.reached:
        return Text("unresponsive", style="warn")
    if record.serving:
        return Text("serving", style="good") if record.serves_complete_ledger else Text("backfilling", style="busy")
    state = answers.startup_state(record.command) if answers is not None else None
    if state is not None and record.joined_at is None:
        return Text(state, style="busy")
    if record.joined_at is not None:
        return Text("joined", style="good")
    return Text("starting" if record.pod_uid else "planned", style="busy")


def _lag(answers: NodeAnswers | None, front: TxID | None) -> str:
    if answers is None or answers.commit is None or front is None:
        return "–"
    return str(max(front.seqno - answers.commit.seqno, 0))


_SPARE_ROWS = 10
"""How many volumes without a node the table shows."""


def _volumes(network: Network) -> RenderableType:
    status = network.status
    if status.orphaned_volumes is not None and not status.volumes:
        found = Rows("volume", "contents", network=network.name)
        for claim in status.orphaned_volumes.volumes:
            found.add(claim.name, shorten(claim.shows))
        restored = [names.restored_volume(network.name, network.uid)]
        is_restored = [claim.name for claim in status.orphaned_volumes.volumes] == restored
        return titled("Restored volume" if is_restored else "Volumes from a previous network with this name", found)
    if not status.volumes:
        return titled("Volumes", Text("None yet.", style="dim"))
    checks = {volume.name: volume.check for volume in status.volumes if volume.check is not None}
    scrub_columns = ("verified", "snapshot", "free") if checks else ()
    rows = Rows("volume", "generations", "used by", KUBERNETES_NODE, *scrub_columns, network=network.name)
    used = {record.volume for record in status.nodes}
    hidden = [volume.name for volume in status.volumes if volume.name not in used][:-_SPARE_ROWS]
    shown = [volume for volume in status.volumes if volume.name not in hidden]
    for volume in shown:
        users = [r for r in status.nodes if r.volume == volume.name and r.ended is None]
        user = f"{users[-1].name} (gen-{users[-1].generation})" if users else "–"
        details = (_verified(volume.check), _snapshot(volume.check), _free(volume.check)) if checks else ()
        rows.add(volume.name, lineage(volume.lineage), user, volume.machine or "–", *details)
    noted = [(v.name, v.set_aside or v.note) for v in shown]
    notes = [part for name, note in noted for part in labelled_paragraphs(f"{name}:", note or "", "warn")]
    if hidden:
        notes.append(Text(f"Older volumes without a node, not shown: {len(hidden)}."))
    return titled("Volumes", rows, *notes, *_dropped_transactions(status), *_deletable_claims(status))


def _dropped_transactions(status: NetworkStatus) -> Iterator[Text]:
    found = {volume.name: kept_after_reuse(volume, status.service.public_key) for volume in status.volumes}
    places = [f"{name} (gen-{', gen-'.join(map(str, numbers))})" for name, numbers in found.items() if numbers]
    if places:
        yield Text(f"These volumes may hold transactions that a recovery dropped: {', '.join(places)}.")


def _deletable_claims(status: NetworkStatus) -> Iterator[Text | Commands]:
    for kind, claims in (("Unused", status.unused_claims), ("Surplus", status.surplus_claims)):
        if claims is not None:
            yield Text(f"{kind} PVCs: {', '.join(claims.names)}. To delete them, run:")
            yield Commands(((claims.command, ""),))
    if status.surplus_claims is not None:
        yield Text("With the reclaim policy Retain, their PersistentVolumes and disks remain.")


def _verified(check: LedgerCheck | None) -> Cell:
    """Return the TxID up to which the ledger was verified, or a marker if it is damaged."""
    if check is not None and check.damage is not None:
        return Text("damaged", style="bad")
    return str(check.up_to or "–") if check is not None else "–"


def _snapshot(check: LedgerCheck | None) -> str:
    """Return the seqno of the newest snapshot that a node can start from, and the seqnos of unproven snapshots."""
    if check is None:
        return "–"
    unproven = f" (unproven: {', '.join(map(str, check.unproven_snapshots))})" if check.unproven_snapshots else ""
    return f"{check.newest_snapshot or '–'}{unproven}"


def _free(check: LedgerCheck | None) -> str:
    if check is None or check.free_bytes is None or not check.size_bytes:
        return "–"
    return f"{100 * check.free_bytes // check.size_bytes} %"


def _service(network: Network, now: datetime) -> RenderableType:
    service, mark = network.status.service, network.status.high_water_mark
    if service.public_key is None:
        return titled("Service", Text("Not created yet.", style="dim"))
    versions = sorted({r.ccf_version for r in network.status.nodes if r.ended is None and r.ccf_version is not None})
    details = [
        *([" and ".join(versions)] if versions else []),
        *([service.status] if service.status and network.status.attempt is None else []),
        f"recoveries {service.recovery_count}",
        *([f"created at {service.create_tx_id}"] if service.create_tx_id else []),
        *([f"open for {since(service.opened_at, now)}"] if service.opened_at else ["never open"]),
        *([f"committed {mark.tx_id}"] if mark is not None and mark.service == service.public_key else []),
    ]
    key = Text.assemble(("key ", "dim"), service.public_key)
    parts: list[RenderableType] = [Text(" · ".join(details)), key]
    attempt = network.status.attempt
    if attempt is not None and attempt.winner is not None:
        winner = attempt.winner
        offered = f"Waiting for the members: recovery {winner.recovery_count} · created at {winner.create_tx_id}"
        parts += [Text(offered, style="ask"), Text.assemble(("key ", "dim"), winner.public_key)]
    parts += [*_platform(network), *_operator_member(network)]
    return titled("Service" if attempt is None else "Service before the recovery", *parts)


def _platform(network: Network) -> list[RenderableType]:
    """Render the message of the SevSnpReported condition, which is empty until the nodes have reported."""
    found = next((one for one in network.status.conditions if one.type == ConditionType.SEV_SNP_REPORTED), None)
    if found is None:
        return []
    is_warning = found.reason in (PlatformReason.MISMATCH, PlatformReason.VIRTUAL_ALLOWED)
    return labelled_paragraphs("Platform:", found.message, "warn" if is_warning else "dim")


def _operator_member(network: Network) -> list[RenderableType]:
    """Render the OperatorMemberUsable condition, which exists only if the network has an operator member."""
    conditions = network.status.conditions
    found = next((one for one in conditions if one.type == ConditionType.OPERATOR_MEMBER_USABLE), None)
    if found is None:
        return []
    return labelled_paragraphs("Operator member:", found.message, "warn" if found.status == "False" else "dim")


def _history(network: Network) -> RenderableType:
    """Render the latest attempts, and the command that lists the older ones."""
    history = network.status.history
    section = history_section(network.name, history[:_LAST_ATTEMPTS])
    if len(history) <= _LAST_ATTEMPTS:
        return section
    more = plugin_command("recovery", "history", network.name)
    return Group(section, Commands(((more, f"Also lists {counted(len(history) - _LAST_ATTEMPTS, 'older attempt')}."),)))

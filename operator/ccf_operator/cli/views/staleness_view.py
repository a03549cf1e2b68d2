"""Renders the evidence against a stored status, and what to do about it."""

from __future__ import annotations

from datetime import datetime
from typing import Any, assert_never

from rich.console import Group, RenderableType
from rich.text import Text

from ccf_operator.cli.cluster.network import Network
from ccf_operator.cli.cluster.operator_pods import SELECTOR
from ccf_operator.cli.cluster.staleness import Certainty, Difference, Finding, Staleness, judge_staleness
from ccf_operator.cli.display.formatting import since
from ccf_operator.cli.display.output import Commands, marked, titled
from ccf_operator.cli.display.status_text import paragraphs
from ccf_operator.domain.presentation.consequence import WARNING
from ccf_operator.domain.presentation.reasons import Runbook
from ccf_operator.model.command_lines import kubectl_command
from ccf_operator.model.plurals import counted

_SHOWN = 4
"""How many findings the text lists. The remaining findings are only counted."""

_CONCLUSIONS = {
    Certainty.UNCONFIRMED: "Either the operator is not working, or it sees the nodes differently than this command.",
    Certainty.OUTDATED: "A working operator updates the status within seconds.",
    Certainty.OVERDUE: "The operator is probably not working, because it normally updates the status within seconds.",
}
_AT_STAKE = "Without the operator, no failed node is replaced, and no recovery or failover makes progress."
_AFTER_TAKEOVER = (
    f"{WARNING} If someone has failed over or restored this network elsewhere, read the runbook before you start this "
    "operator. It could start a second service."
)


def evidence_lines(network: Network, staleness: Staleness, now: datetime) -> list[RenderableType]:
    """Render what differs from the stored status, what that means, and what is at stake."""
    verb = "does not confirm" if staleness.certainty is Certainty.UNCONFIRMED else "contradicts"
    lines: list[RenderableType] = [Text(f"The state of the cluster {verb} the stored status:")]
    lines += [marked("  -", _describe(network, finding, now)) for finding in staleness.findings[:_SHOWN]]
    if hidden := staleness.findings[_SHOWN:]:
        lines.append(marked("  -", f"Not shown: {counted(len(hidden), 'more difference')}."))
    return [*lines, Text(f"{_CONCLUSIONS[staleness.certainty]} {_AT_STAKE}")]


def caution_before_decision(network: Network, now: datetime) -> list[RenderableType]:
    """Render the section that precedes a decision's prompt, or nothing if the pods agree with the stored status."""
    if (staleness := judge_staleness(network, {}, now)) is None:
        return []
    caution = f"{WARNING} The text below comes from the stored status, and may be wrong."
    return [Group(*evidence_lines(network, staleness, now), *paragraphs(caution))]


def operator_check(staleness: Staleness) -> RenderableType:
    """Render the "Next" section that replaces the stored advice."""
    text = "Run this command again in a few seconds. If the result is the same, check the operator's pods:"
    if staleness.certainty is Certainty.OVERDUE:
        text = "Check the operator's pods. When the operator works again, it reports what to do:"
    command = kubectl_command("get", "pods", "--all-namespaces", "--selector", SELECTOR)
    page = Text.assemble(("Runbook: ", "dim"), Runbook.OPERATOR_NOT_WORKING.path)
    return titled("Next", Text(text), Commands(((command, ""),)), *paragraphs(_AFTER_TAKEOVER), page)


def staleness_fields(network: Network, staleness: Staleness | None, now: datetime) -> dict[str, Any]:
    """Return the field `stale` for JSON or YAML output, or no field if nothing differs from the status."""
    if staleness is None:
        return {}
    findings = [
        {
            "reason": finding.difference.value,
            **({"node": finding.node} if finding.node is not None else {}),
            "message": _describe(network, finding, now),
        }
        for finding in staleness.findings
    ]
    return {"stale": {"certainty": staleness.certainty.value, "findings": findings}}


def _describe(network: Network, finding: Finding, now: datetime) -> str:
    node, age = finding.node, since(finding.since, now)
    ago = f" {age} ago" if age else ""
    match finding.difference:
        case Difference.NEVER_RECONCILED:
            return f"The CCFNetwork was created{ago}, and has no status yet."
        case Difference.NETWORK_DELETED:
            return f"The deletion of the CCFNetwork began{ago}."
        case Difference.POD_TERMINATED:
            end = network.pods[node or ""].end
            code = f" with exit code {end.exit_code}" if end is not None and end.exit_code is not None else ""
            return f"Pod {node} terminated{ago}{code}."
        case Difference.POD_MISSING:
            return f"The pod of node {node} was deleted."
        case Difference.POD_READY_AGAIN:
            return f"Pod {node} became Ready again{ago}."
        case Difference.FOLLOWERS_MISSING:
            return "Follower pods have stopped, so some or all volumes no longer follow the archive."
        case Difference.SERVICE_OPEN:
            return "The members have already opened the service."
        case Difference.POD_NOT_READY:
            return f"Pod {node} stopped being Ready{ago}. Its Kubernetes node may be down."
        case Difference.NODE_UNRESPONSIVE:
            return f"Node {node} does not respond to this command."
        case Difference.NODE_ALIVE:
            return f"Node {node} responds, although it is recorded as terminated."
        case Difference.OTHER_SERVICE:
            return f"Pod {node} runs another node or service than the recorded one."
        case Difference.NO_PRIMARY:
            return "No node that responds knows a primary."
        case Difference.QUORUM_SEEN:
            return "A majority of the nodes responds to this command, and follows one primary."
        case _:
            assert_never(finding.difference)

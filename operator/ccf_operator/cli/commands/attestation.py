"""Implements the `attestation` command, which verifies the attestation of every node."""

from __future__ import annotations

from typing import Any

from rich.console import RenderableType

from ccf_operator.attestation.verifier import Outcome
from ccf_operator.ccf.states import NodeStatus
from ccf_operator.cli.arguments.options import AttestationOptions, Output, ServiceOptions, on_service
from ccf_operator.cli.arguments.target import Target
from ccf_operator.cli.connections.member_session import session_of
from ccf_operator.cli.display.formatting import Format
from ccf_operator.cli.display.output import marked, message_console, print_sections, titled, write
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.sessions.node_attestation import AttestedNode, Attester
from ccf_operator.model.plurals import counted

_MARKS = {
    Outcome.PASSED: ("✓", "good"),
    Outcome.WARNING: ("!", "warn"),
    Outcome.NOT_CHECKED: ("?", "warn"),
    Outcome.FAILED: ("✗", "bad"),
}


@on_service
async def attestation(
    target: Target,
    attesting: AttestationOptions,
    service: ServiceOptions,
    output: Output = Format.TEXT,
) -> None:
    """Verify the attestation reports of the nodes.

    The command checks each SEV-SNP report against AMD's root keys and the node's TLS key. With --policy, it also checks
    the host data, the measurement and the TCB. A report from the Virtual platform proves nothing, so it fails unless
    your policy accepts that platform.
    """
    attester = Attester.load(attesting)
    async with session_of(target, service) as session:
        nodes = await attester.attest(session, trusted=True, pending=True)
    failed = [node for node in nodes if not node.verdict.passed and not _is_skipped(node)]
    out = message_console(output)
    if output is Format.TEXT:
        print_sections(out, *map(_section, nodes))
    else:
        summary = {
            "network": target.name,
            "policy": attester.policy is not None,
            "passed": not failed and not session.bad,
        }
        write(summary | {"nodes": [_document(node) for node in nodes]}, output)
    for node in filter(_is_skipped, nodes):
        out.print(f"Pending node {node.label} was not verified, because its evidence is unavailable.", style="warn")
    if attester.policy is None:
        out.print("Without --policy, the command does not check which code the nodes run.", style="warn")
    session.require_safe()
    if failed:
        raise Failure(
            Exit.UNSAFE,
            f"Attestation failed for {counted(len(failed), 'node')}: {', '.join(node.label for node in failed)}",
            "Review the failed checks before you vote or submit a recovery share.",
        )


def _is_skipped(node: AttestedNode) -> bool:
    """Return whether this is a pending node without evidence. It holds no secrets, and its pod may be long gone."""
    return node.status == NodeStatus.PENDING and node.format is None and not node.is_connected


def _section(node: AttestedNode) -> RenderableType:
    lines = []
    for one in node.verdict.results:
        mark, style = _MARKS[one.outcome]
        lines.append(marked(mark, f"{one.check}: {one.detail}", style))
    connection = ", connected" if node.is_connected else ""
    return titled(f"Node {node.label}: {node.status or 'not in the service'}{connection}", *lines)


def _document(node: AttestedNode) -> dict[str, Any]:
    return {
        "name": node.name,
        "nodeId": node.node_id,
        "status": node.status and str(node.status),
        "connected": node.is_connected,
        "format": node.format and str(node.format),
        "passed": node.verdict.passed,
        "checks": [
            {"name": one.check.value, "outcome": one.outcome.value, "detail": one.detail}
            for one in node.verdict.results
        ],
    }

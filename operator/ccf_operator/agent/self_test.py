"""Tests, while the service is healthy, whether the agent could help in a recovery. `key_monitor` tests the keys."""

import asyncio
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime

from ccf_operator.agent.report import Problem
from ccf_operator.agent.settings import Settings
from ccf_operator.member import governance_checks, node_checks, reading
from ccf_operator.member.connection import Connection
from ccf_operator.member.errors import AccessError
from ccf_operator.member.findings import Finding, Result
from ccf_operator.member.governance_checks import why_not_active
from ccf_operator.member.keys import Keys
from ccf_operator.member.records import Governance, Identity
from ccf_operator.model.txid import TxID


@dataclass(frozen=True)
class TrustedNodes:
    """The IDs of the service's nodes after the commit `at`. Both are None if the nodes could not be read."""

    at: TxID | None = None
    ids: frozenset[str] | None = None


async def updated_nodes(connection: Connection, known: TrustedNodes, commit: TxID | None) -> TrustedNodes:
    """Return the service's nodes. They are read only after a new commit, because no node is trusted without one."""
    if known.ids is not None and known.at == commit:
        return known
    try:
        return TrustedNodes(commit, await reading.read_trusted_ids(connection))
    except AccessError:
        return TrustedNodes()


async def self_test(
    connection: Connection, governance: Governance, settings: Settings, keys: Keys | None
) -> tuple[dict[Problem, str | None], AccessError | None]:
    """Return the message of each problem that was tested, or None if it is absent, and why any other was not tested."""
    threshold = governance_checks.check_threshold(
        governance, accept_minority_threshold=settings.accept_minority_threshold
    )
    results = {Problem.THRESHOLD: _refusal([threshold], "Change the governance, or set acceptMinorityThreshold.")}
    failure = None
    try:
        nodes = await reading.read_nodes(connection)
        findings = node_checks.check_nodes(nodes, connection.node_id, settings.attestation, datetime.now(UTC))
        results[Problem.ATTESTATION] = _refusal(findings, "Compare your attestation policy with the code you approved.")
    except AccessError as error:
        failure = error
    if settings.member_id is not None:
        results[Problem.MEMBERSHIP] = _membership_problem(governance, settings.member_id, keys)
    return results, failure


async def unresponsive_urls(urls: Sequence[str], identity: Identity) -> list[str]:
    """Return the addresses that do not lead to the service. In a recovery, such an address passes `OldServiceDown`."""
    responses = await asyncio.gather(*(reading.is_answering(url, identity) for url in urls))
    return [url for url, responds in zip(urls, responses, strict=True) if not responds]


def _refusal(findings: Iterable[Finding], fix: str) -> str | None:
    if not (failed := [one for one in findings if one.result is not Result.PASSED]):
        return None
    evidence = " ".join(f"{one.check}: {one.message.removesuffix('.')}." for one in failed)
    return f"The agent would refuse a recovery of this service. {evidence} {fix}"


def _membership_problem(governance: Governance, member_id: str, keys: Keys | None) -> str | None:
    member = next((one for one in governance.members if one.member_id == member_id), None)
    if problem := why_not_active(member, member_id):
        return problem
    if keys is not None and keys.decrypter is not None and member_id not in governance.share_holders:
        return "The member has no recovery share. If you intend that, use --no-share."
    return None

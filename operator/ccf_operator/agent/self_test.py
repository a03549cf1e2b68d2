"""Tests, while the service is healthy, whether the agent could vote and submit a share in a recovery."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Sequence
from datetime import UTC, datetime

from ccf_operator.agent.external_command import KeyFailure
from ccf_operator.agent.keys import Keys
from ccf_operator.agent.report import Problem
from ccf_operator.agent.settings import Settings
from ccf_operator.ccf.states import MemberStatus
from ccf_operator.inputs import user_keys
from ccf_operator.inputs.user_text import BadInput
from ccf_operator.member import checks, reading
from ccf_operator.member.connection import Connection
from ccf_operator.member.errors import AccessError
from ccf_operator.member.findings import Finding, Result
from ccf_operator.member.records import Governance, Identity


async def self_test(
    connection: Connection, governance: Governance, settings: Settings, keys: Keys | None
) -> tuple[dict[Problem, str | None], AccessError | None]:
    """Return the message of each problem that was tested, or None if it is absent, and why any other was not tested."""
    threshold = checks.check_threshold(governance, accept_minority_threshold=settings.accept_minority_threshold)
    results = {Problem.THRESHOLD: _refusal([threshold], "Change the governance, or set acceptMinorityThreshold.")}
    failure = None
    try:
        nodes = await reading.read_nodes(connection)
        findings = checks.check_nodes(nodes, connection.node_id, settings.attestation, datetime.now(UTC))
        results[Problem.ATTESTATION] = _refusal(findings, "Compare your attestation policy with the code you approved.")
    except AccessError as error:
        failure = error
    found = await _test_member(governance, settings.member_id, keys) if settings.member_id else {}
    results |= {problem: found.get(problem) for problem in (Problem.MEMBERSHIP, Problem.KEYS)}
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


async def _test_member(governance: Governance, member_id: str, keys: Keys | None) -> dict[Problem, str]:
    """Return the problems of a member. Without `keys`, test only the membership."""
    member = next((one for one in governance.members if one.member_id == member_id), None)
    if member is None:
        return {Problem.MEMBERSHIP: f"{member_id} is not a member of the service. Check --cert."}
    if member.status != MemberStatus.ACTIVE:
        return {Problem.MEMBERSHIP: f"Member {member_id} is not active. To activate it, run: kubectl ccf ack"}
    if keys is None:
        return {}
    has_share = member_id in governance.share_holders
    if not has_share and keys.decrypter is not None:
        return {Problem.MEMBERSHIP: "The member has no recovery share. If you intend that, use --no-share."}
    try:
        await keys.test_signer()
        if has_share:
            registered = member.encryption_key or ""
            await keys.test_decrypter(user_keys.read_encryption_public_key(registered, "The registered encryption key"))
    except KeyFailure as error:
        return {Problem.KEYS: f"{error}."}
    except BadInput as error:
        return {Problem.KEYS: f"{error.problem}."}
    return {}

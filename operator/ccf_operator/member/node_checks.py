"""Checks the attestation of the nodes that would receive a member's share or the ledger secrets."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import datetime

from ccf_operator.attestation import verifier
from ccf_operator.attestation.evidence import Evidence, QuoteFormat
from ccf_operator.attestation.policy import Policy
from ccf_operator.attestation.verifier import Check, Outcome
from ccf_operator.member.evidence_text import listed, short
from ccf_operator.member.findings import CheckName, Finding, Result
from ccf_operator.model.plurals import counted

_NO_REPORT = verifier.Result(Check.EVIDENCE, Outcome.FAILED, "The service has no attestation report for it.")
_VIRTUAL = "The nodes run on the Virtual platform, so the cluster's administrator could obtain your recovery share."


def check_nodes(
    nodes: Mapping[str, Evidence | None], connected: str, policy: Policy | None, now: datetime
) -> tuple[Finding, ...]:
    """Return the findings Platform, Code, Channel and TrustedNodes.

    `nodes` holds every node that may get the ledger secrets. `connected` is the ID of the TLS peer's key. Code and
    Channel describe that node. The others matter as much: CCF forwards a share to the primary, and sends the secrets to
    all trusted nodes.
    """
    results = {node: _verify(nodes.get(node), node, policy, now) for node in {connected, *nodes}}
    code = [one for one in results[connected] if one.check is not Check.KEY_BINDING]
    return (
        _check_platform({one.format for one in nodes.values() if one is not None}, policy),
        _judge(CheckName.CODE, {connected: code}, policy),
        _check_channel(connected, results[connected]),
        _judge(CheckName.TRUSTED_NODES, results, policy),
    )


def _verify(evidence: Evidence | None, node: str, policy: Policy | None, now: datetime) -> list[verifier.Result]:
    if evidence is None:
        return [_NO_REPORT]
    results = verifier.verify(evidence, node, policy, now).results
    # The Platform check reports Virtual once for the whole service.
    return [one for one in results if one.check is not Check.PLATFORM or evidence.format != QuoteFormat.VIRTUAL]


def _check_platform(formats: set[str], policy: Policy | None) -> Finding:
    if formats == {QuoteFormat.SNP}:
        result, message = Result.PASSED, "The nodes present SEV-SNP reports."
    elif not formats:
        result, message = Result.FAILED, "No node has an attestation report."
    elif len(formats) > 1:
        result, message = Result.FAILED, f"The nodes run on different platforms: {listed(formats)}"
    elif formats != {QuoteFormat.VIRTUAL}:
        result, message = Result.FAILED, f"The nodes run on an unsupported platform: {listed(formats)}"
    elif policy is None:
        result, message = Result.UNKNOWN, f"{_VIRTUAL} You have no attestation policy that accepts this."
    elif policy.accept_virtual:
        result, message = Result.PASSED, f"{_VIRTUAL} Your policy accepts this."
    else:
        result, message = Result.FAILED, f"{_VIRTUAL} To accept this, set acceptVirtual in your policy."
    return Finding(CheckName.PLATFORM, result, message)


def _check_channel(node: str, results: Sequence[verifier.Result]) -> Finding:
    if any(one.check is Check.KEY_BINDING and one.outcome is Outcome.PASSED for one in results):
        message = f"The report of node {short(node)} names the key that terminates your TLS connection."
        return Finding(CheckName.CHANNEL, Result.PASSED, message)
    message = f"Your TLS connection ends at key {short(node)}, and the service has no valid report that names this key."
    return Finding(CheckName.CHANNEL, Result.FAILED, message)


def _judge(check: CheckName, results: Mapping[str, Sequence[verifier.Result]], policy: Policy | None) -> Finding:
    failures = [
        f"Node {short(node)} fails the {one.check} check. {one.detail.removesuffix('.')}."
        for node, found in results.items()
        for one in found
        if one.outcome is Outcome.FAILED
    ]
    if failures:
        return Finding(check, Result.FAILED, listed(failures, " "))
    nodes = f"{counted(len(results), 'node')}: {listed(map(short, results))}"
    if policy is None:
        return Finding(check, Result.UNKNOWN, f"You have no attestation policy with which to check the code of {nodes}")
    return Finding(check, Result.PASSED, f"Your policy accepts {nodes}")

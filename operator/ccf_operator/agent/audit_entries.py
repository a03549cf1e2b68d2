"""Describes a decision and its evidence for the audit log. Everything here is public data of the service."""

import hashlib
from collections.abc import Mapping
from itertools import islice
from typing import Any

from ccf_operator.agent.decide import Decision
from ccf_operator.agent.observation import Observation
from ccf_operator.attestation.evidence import Evidence, QuoteFormat
from ccf_operator.attestation.report import BadEvidence, parse_report
from ccf_operator.ccf.governance.state import ProposalState
from ccf_operator.inputs import limits
from ccf_operator.member.agent_state import State
from ccf_operator.member.records import Governance, ServiceView, Summary, Witnessed
from ccf_operator.model.text import printable_line

# The service is not trusted, so it must not be able to fill the disk with a few entries.
_MOST_ITEMS = 64
_LONGEST_WORD = 128


def outline(observation: Observation, decision: Decision) -> tuple[object, ...]:
    """Return what makes a decision differ from another. A later TxID or a longer wait does not."""
    summary, view = observation.latest_summary, observation.view
    return (
        decision.verdict,
        decision.action,
        decision.withheld,
        decision.proposal_id,
        [(one.check, one.result) for one in decision.findings],
        observation.problem,
        summary and (summary.identity.key, summary.status),
        view and (set(view.nodes), [one.proposal_id for one in view.proposals]),
        decision.state.witnessed.governance,
    )


def describe(state: State, observation: Observation, decision: Decision) -> dict[str, Any]:
    """Return the fields of an entry. `state` is the state on which the decision was based."""
    summary, view = observation.latest_summary, observation.view
    evidence = {
        "witnessed": describe_witnessed(state.witnessed),
        "service": summary and _service(summary),
        "observed": observation.witnessed and describe_witnessed(observation.witnessed),
        "lastCommonTxId": observation.last_common and str(observation.last_common),
        "answering": dict(observation.answering),
        "error": observation.problem and {"kind": observation.problem, "message": observation.detail},
        **(_view(view) if view else {}),
    }
    return {
        "verdict": decision.verdict,
        "action": decision.action,
        "withheld": decision.withheld,
        "proposalId": decision.proposal_id,
        "failedChecks": list(decision.failed_checks),
        "findings": [{"check": one.check, "result": one.result, "message": one.message} for one in decision.findings],
        "evidence": {key: value for key, value in evidence.items() if value is not None},
    }


def describe_witnessed(witnessed: Witnessed) -> dict[str, Any]:
    """Return a summary of what the member has witnessed."""
    return {
        "service": witnessed.identity.key,
        "txId": witnessed.tx_id and str(witnessed.tx_id),
        "receiptTxId": witnessed.receipt_tx_id and str(witnessed.receipt_tx_id),
        "governance": witnessed.governance and _governance(witnessed.governance),
    }


def _service(summary: Summary) -> dict[str, Any]:
    return {
        "key": summary.identity.key,
        "status": _word(summary.status),
        "node": summary.node_id,
        "recoveryCount": summary.recovery_count,
        "createTxId": summary.create_tx_id and str(summary.create_tx_id),
    }


def _view(view: ServiceView) -> dict[str, Any]:
    return {
        "previous": view.previous and view.previous.key,
        "transactions": {str(tx_id): _word(status) for tx_id, status in view.transactions.items()},
        "governance": _governance(view.governance),
        "nodes": {_word(node): one and _node(one) for node, one in islice(view.nodes.items(), _MOST_ITEMS)},
        "proposals": [_proposal(one) for one in view.proposals[:_MOST_ITEMS]],
    }


def _governance(governance: Governance) -> dict[str, Any]:
    return {
        "constitution": governance.constitution,
        "members": [one.member_id for one in governance.members[:_MOST_ITEMS]],
        "recoveryThreshold": governance.recovery_threshold,
    }


def _node(evidence: Evidence) -> dict[str, Any]:
    claims: Mapping[str, Any] = {}
    try:
        if evidence.format == QuoteFormat.SNP:
            report = parse_report(evidence.report)
            claims = {"measurement": report.measurement.hex(), "hostData": report.host_data.hex()}
        elif evidence.format == QuoteFormat.VIRTUAL:
            found = limits.load_json(evidence.report)
            claims = {"measurement": _word(found["measurement"]), "hostData": _word(found["host_data"])}
    except BadEvidence, ValueError, KeyError, TypeError:
        pass  # the findings report a malformed report
    return {"format": _word(evidence.format), "reportSha256": hashlib.sha256(evidence.report).hexdigest(), **claims}


def _proposal(proposal: ProposalState) -> dict[str, Any]:
    return {
        "id": proposal.proposal_id,
        "proposer": _word(proposal.proposer_id),
        "actions": [_word(action.get("name")) for action in proposal.actions[:_MOST_ITEMS]],
        "ballots": sorted(proposal.ballots)[:_MOST_ITEMS],
    }


def _word(value: object) -> str:
    return printable_line(str(value), _LONGEST_WORD)

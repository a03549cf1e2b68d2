"""Builds the output of `ccf-member-agent status`, with the conclusion before the evidence."""

from typing import Any

from ccf_operator.agent.audit_entries import describe_witnessed
from ccf_operator.agent.decide import Verdict
from ccf_operator.agent.refusal_advice import advise_on_refusal
from ccf_operator.member.agent_state import Stored
from ccf_operator.member.findings import Result

_NO_DECISION = "The audit log has no recent decision. Check that the agent is running, and read its log."
_NOT_RUNNING = "The agent is not running, so this status may be out of date. Read its log, and start it."
_WAIT = "Wait. The agent continues automatically."
_JUST_TRUSTED = "Wait for the next decision. The agent made this one before it followed another service."
NEXT_STEPS: dict[str, str] = {
    Verdict.WITNESSING: "None, unless the agent's log or its /status endpoint reports a problem.",
    Verdict.NOT_OPEN: "Wait until the service is open.",
    Verdict.UNREACHABLE: "Check --url, and ask the cluster administrator whether the service is down.",
    Verdict.UNREADABLE: "If this continues, show the error to the cluster administrator.",
    Verdict.WAITING_FOR_OLD_SERVICE: _WAIT,
    Verdict.ACTING: _WAIT,
    Verdict.WAITING_FOR_MEMBERS: "Wait for the other members.",
    Verdict.WOULD_ACT: "The agent is in Observe mode and signs nothing. Accept the service with the plugin.",
}


def describe_status(stored: Stored, decision: dict[str, Any] | None, *, is_running: bool) -> dict[str, Any]:
    """Return the document. `decision` is the last Decision entry of the audit log."""
    last = decision or {}
    return {
        "verdict": last.get("verdict"),
        "decidedAt": last.get("time"),
        "failures": [
            {"check": one["check"], "message": one["message"]}
            for one in last.get("findings", ())
            if one["check"] in last.get("failedChecks", ()) and one["result"] != Result.PASSED
        ],
        "error": last.get("evidence", {}).get("error", {}).get("message"),
        "nextStep": _next_step(stored, last) if is_running else _NOT_RUNNING,
        "running": is_running,
        "member": stored.member,
        "witnessed": describe_witnessed(stored.state.witnessed),
        "successors": [{"service": one.identity.key, "stage": one.stage} for one in stored.state.successors],
        "left": sorted(stored.state.left),
        "lastDecision": decision,
    }


def _next_step(stored: Stored, decision: dict[str, Any]) -> str:
    verdict = decision.get("verdict", "")
    if verdict != Verdict.REFUSED:
        return NEXT_STEPS.get(verdict, _NO_DECISION)
    followed_then = decision.get("evidence", {}).get("witnessed", {}).get("service")
    if followed_then not in (None, stored.state.witnessed.identity.key):
        return _JUST_TRUSTED
    return advise_on_refusal(decision)

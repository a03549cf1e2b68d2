"""Tells a member what to do about a refusal. The status and the log show the same text."""

from collections.abc import Mapping
from typing import Any

from ccf_operator.ccf.states import ServiceState
from ccf_operator.member.findings import POLICY_CHECKS, CheckName

_RUNBOOK = "docs/runbooks/agent-refused.md"
_NEVER_ACCEPTED = POLICY_CHECKS | {CheckName.CHANNEL}


def advise_on_refusal(entry: Mapping[str, Any]) -> str:
    """Return the next step for a Decision entry of the audit log, which an earlier release may have written."""
    evidence = entry.get("evidence", {})
    service, witnessed = evidence.get("service", {}), evidence.get("witnessed", {})
    failed = entry.get("failedChecks", ())
    if service.get("status") != ServiceState.OPEN:
        return f"Before you sign anything, look up each failed check in {_RUNBOOK}."
    if service["key"] == witnessed.get("service"):
        # `trust` changes nothing for the service that the agent already follows.
        return (
            "The service that the agent follows is open, but a check failed. Alert the other members and the cluster "
            f"administrator, and look up the check in {_RUNBOOK}."
        )
    if never_accepted := [check for check in failed if check in _NEVER_ACCEPTED]:
        return (
            f"The service is open, but do not trust it. You cannot accept a failure of {', '.join(never_accepted)}. "
            f"Alert the other members, and look up each failed check in {_RUNBOOK}."
        )
    if CheckName.OLD_SERVICE_DOWN in failed:
        return (
            "The service is open, but another service of this network may be open too. Do not trust either one until "
            f"the members have chosen one, and the other has stopped. See OldServiceDown in {_RUNBOOK}."
        )
    last_seen = f", including {witnessed['txId']}, the last TxID that it saw" if witnessed.get("txId") else ""
    return (
        "The service is open, but a fork would be open too. Trust it only if you deliberately accepted each failed "
        f"check ({', '.join(failed)}) and have compared its key with the other members. The key is {service['key']}. "
        "Otherwise, alert the other members. Warning: The trust command permanently discards the agent's record of "
        f"the previous service{last_seen}. See step 4 in {_RUNBOOK}. "
        "To trust the service, run: ccf-member-agent trust --state-dir DIR CERT"
    )

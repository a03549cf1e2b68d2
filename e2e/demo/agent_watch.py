"""The demo reads the agents' audit logs, and prints what each agent checked and signed."""

import json
import subprocess
import time
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from datetime import datetime
from typing import Any

from ccf_operator.agent.audit_log import Event
from ccf_operator.agent.decide import Verdict
from ccf_operator.ccf.governance.gov_api import Refusal
from ccf_operator.ccf.governance.messages import MessageType
from ccf_operator.ccf.states import VotingState
from ccf_operator.member.findings import Result
from e2e.demo.screen import Screen
from e2e.demo.status_diff import Tone
from e2e.demo.status_watch import NeedsAdministrator
from e2e.harness.kubectl import KubectlFailed

REFUSED_FOR = 30.0
"""Seconds that an agent can refuse the service before the demo stops."""

_MESSAGES = {
    MessageType.PROPOSAL: "the proposal to open the service",
    MessageType.BALLOT: "a ballot",
    MessageType.RECOVERY_SHARE: "its recovery share",
}

Entry = dict[str, Any]


class AgentWatch:
    """Prints each entry once. `read` returns the whole audit log of each member's agent."""

    def __init__(
        self, read: Callable[[], Mapping[str, str]], screen: Screen, *, refused_for: float = REFUSED_FOR
    ) -> None:
        self._read, self._screen, self._refused_for = read, screen, refused_for
        self._entries: dict[str, list[Entry]] = defaultdict(list)
        self._shown: dict[str, object] = {}
        self._refusing_since: dict[str, float] = {}
        self._has_shown_evidence = False

    def poll(self) -> None:
        """Print the new entries of all agents in the order of their times. Raises NeedsAdministrator."""
        try:
            logs = self._read()
        except KubectlFailed, subprocess.TimeoutExpired:
            return  # The next poll reads the same entries.
        new = [(member, one) for member, log in logs.items() for one in _parse(log)[len(self._entries[member]) :]]
        for member, entry in sorted(new, key=lambda pair: pair[1]["time"]):
            self._entries[member].append(entry)
            for text, tone in self._describe(member, entry):
                self._screen.say(member, text, tone)
        for member, since in self._refusing_since.items():
            if time.monotonic() - since >= self._refused_for:
                raise NeedsAdministrator(
                    f"The agent of {member} refuses the service. See docs/runbooks/agent-refused.md.", ""
                )

    def describe_signed(self, member: str) -> str:
        """Return a sentence that lists everything that a member's agent signed."""
        signed = dict.fromkeys(
            _MESSAGES[one["message"]] for one in self._entries[member] if one["event"] == Event.SIGNING
        )
        if not signed:
            return "It signed nothing, because the other agents were enough."
        *others, last = signed
        return f"It signed only {', '.join(others)}{' and ' if others else ''}{last}."

    def milestones(self, threshold: int) -> dict[str, datetime]:
        """Return the times at which the opening was accepted and `threshold` shares were in, as far as known."""
        found: dict[str, datetime] = {}
        shares: set[str] = set()
        sent = [(member, one) for member, log in self._entries.items() for one in log if one["event"] == Event.SENT]
        for member, entry in sorted(sent, key=lambda pair: pair[1]["time"]):
            if entry.get("proposalState") == VotingState.ACCEPTED:
                found.setdefault("accepted", datetime.fromisoformat(entry["time"]))
            if entry["message"] == MessageType.RECOVERY_SHARE:
                shares.add(member)
                if len(shares) == threshold:
                    found.setdefault("shares", datetime.fromisoformat(entry["time"]))
        return found

    def _describe(self, member: str, entry: Entry) -> Iterator[tuple[str, Tone]]:
        match entry["event"]:
            case Event.DECISION:
                yield from self._describe_decision(member, entry)
            case Event.SENT:
                state = f" The proposal is {entry['proposalState']}." if "proposalState" in entry else ""
                yield f"Signed and sent {_MESSAGES[entry['message']]}.{state}", Tone.PLAIN
            case Event.FAILED if entry["error"].endswith(Refusal.NOT_WAITING_FOR_SHARES):
                yield "Sent its recovery share, but the service was not waiting for one.", Tone.PLAIN
            case Event.FAILED if Refusal.PROPOSAL_NOT_OPEN in entry["error"]:
                yield "Sent a ballot, but the proposal was already closed.", Tone.PLAIN
            case Event.FAILED:
                yield f"Could not sign or send {_MESSAGES[entry['message']]}. {entry['error']}", Tone.PLAIN

    def _describe_decision(self, member: str, entry: Entry) -> Iterator[tuple[str, Tone]]:
        verdict, findings = entry["verdict"], entry["findings"]
        if verdict == Verdict.REFUSED:
            self._refusing_since.setdefault(member, time.monotonic())
        else:
            self._refusing_since.pop(member, None)
        if verdict not in (
            Verdict.REFUSED,
            Verdict.WAITING_FOR_OLD_SERVICE,
            Verdict.ACTING,
            Verdict.WAITING_FOR_MEMBERS,
        ):
            return
        results = [(one["check"], one["result"]) for one in findings]
        if results == self._shown.get(member):
            return
        self._shown[member] = results
        if verdict == Verdict.REFUSED:
            yield "Refuses the service and signs nothing:", Tone.BAD
            yield from ((_evidence(one), Tone.BAD) for one in findings if one["result"] != Result.PASSED)
        elif verdict == Verdict.WAITING_FOR_OLD_SERVICE:
            yield "Waits until the old service has been down for long enough.", Tone.PLAIN
        elif self._has_shown_evidence:
            yield f"All {len(findings)} checks passed: {', '.join(one['check'] for one in findings)}.", Tone.GOOD
        else:
            self._has_shown_evidence = True
            yield f"All {len(findings)} checks passed:", Tone.GOOD
            yield from ((_evidence(one), Tone.PLAIN) for one in findings)


def _evidence(finding: Entry) -> str:
    return f"  {finding['check']}: {finding['message']}"


def _parse(log: str) -> list[Entry]:
    """Return the complete entries. A line is incomplete while the agent writes it, and after a crash."""
    entries = []
    for line in log.splitlines():
        with suppress(ValueError):
            entries.append(json.loads(line))
    return entries

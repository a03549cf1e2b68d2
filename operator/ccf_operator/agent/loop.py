"""The agent's loop: observe, decide, store the state, write the audit log, and only then sign."""

import asyncio
import math
import time
import traceback
from collections import Counter
from dataclasses import replace
from datetime import UTC, datetime
from typing import Any

from ccf_operator.agent import acting, audit_entries, audit_log, member_requests
from ccf_operator.agent.audit_log import Event
from ccf_operator.agent.decide import Decision, Verdict, decide
from ccf_operator.agent.key_monitor import KeyMonitor
from ccf_operator.agent.memory import Memory, note_probes
from ccf_operator.agent.observation import Observation
from ccf_operator.agent.observing import observe
from ccf_operator.agent.opening_steps import ActionKind
from ccf_operator.agent.refusal_advice import advise_on_refusal
from ccf_operator.agent.repetitions import Repetitions
from ccf_operator.agent.report import Problem, Report
from ccf_operator.agent.self_test import TrustedNodes, self_test, unresponsive_urls, updated_nodes
from ccf_operator.agent.settings import Settings
from ccf_operator.agent.sites import Sites
from ccf_operator.agent.state_directory import StateDirectory
from ccf_operator.ccf.governance.gov_api import SHARES_ADVICE, GovernanceClient, Refusal
from ccf_operator.ccf.governance.messages import MessageType
from ccf_operator.inputs.user_text import BadInput
from ccf_operator.member.agent_state import State, Stored
from ccf_operator.member.connection import Connection
from ccf_operator.member.keys import KeyFailure, Keys
from ccf_operator.member.records import ServiceView
from ccf_operator.model.text import printable_line
from ccf_operator.runtime import json_log as log

SELF_TEST_INTERVAL = 3600.0
SELF_TEST_RETRY = 60.0
LONGEST_POLL = 15.0
"""Seconds that a poll needs if every address times out. Any further delay does not count as waiting time."""
PATIENCE = 60.0
"""For how many seconds reading or sending can fail before the agent alerts. Elections cause shorter failures."""
_REQUEST_INTERVAL = 1.0
"""How often a waiting agent looks for a request from `trust` or `reserve-share`, in seconds."""


class Agent:
    """Polls one service for one member. The caller holds the lock of `directory`. `keys` is None in Observe mode."""

    def __init__(
        self, sites: Sites, settings: Settings, keys: Keys | None, directory: StateDirectory, stored: Stored
    ) -> None:
        self._sites, self._settings, self._keys = sites, settings, keys
        self._directory, self._member = directory, stored.member
        self._state = stored.state
        """Can be ahead of the disk while that is full, but never when the agent signs."""
        self._saved: State | None = stored.state
        """The state on the disk, or None if it must be written again."""
        self._memory = Memory()
        self._logged, self._audited = Repetitions(), Repetitions()
        self._failed_node: str | None = None
        """The node that last failed a read or a message. Polls prefer other nodes."""
        self._last_situation: tuple[str, str] | None = None
        self._nodes = TrustedNodes()
        self._tested: object = None
        self._test_due = 0.0
        self._service_tested_at = 0.0
        self._key_monitor = None if keys is None else KeyMonitor(keys, self._note_key_test)
        self._poll_due = math.inf
        self._failing_since: dict[Problem, float] = {}
        self._signed = Counter[MessageType]()
        self.report = Report(settings.mode, settings.member_id, stored.state.witnessed)
        """Replaced as a whole, because another thread reads it."""

    async def run(self) -> None:
        """Poll until the task is cancelled."""
        try:
            while True:
                deadline = await self.poll() + time.monotonic()
                while (remaining := deadline - time.monotonic()) > 0:
                    await asyncio.sleep(min(remaining, _REQUEST_INTERVAL))
                    if self._directory.pending_requests():
                        break
        finally:
            await self._sites.close()
            if self._key_monitor is not None:
                await self._key_monitor.stop()

    async def poll(self) -> float:
        """Poll once, and return the number of seconds until the next poll. Raises nothing."""
        try:
            self._apply_requests()
            observing = observe(self._sites, self._state, self._settings, self._failed_node, self._note_probes)
            async with observing as (observation, connection):
                overdue = max(observation.at - self._poll_due, 0.0)
                delay = await self._handle(replace(observation, unobserved=overdue), connection)
        except (OSError, BadInput) as error:
            self._memory = replace(self._memory, attempts={})  # the agent acts as soon as the disk is repaired
            cause = getattr(error, "strerror", None) or error
            self._set_problem(
                Problem.STORAGE, f"The agent signs nothing until it can use {self._directory.path}: {cause}"
            )
            return self._settings.poll_interval
        except Exception as error:
            self._memory = replace(self._memory, silent_since={})
            # The exception's message is left out, because it could contain a share.
            where = traceback.extract_tb(error.__traceback__)[-1]
            message = f"{type(error).__name__} at {where.filename}:{where.lineno}. Report this as a bug."
            self._set_problem(Problem.INTERNAL, message)
            return self._settings.poll_interval
        self._set_problem(Problem.STORAGE, None)
        if observation.problem is None:
            self._set_problem(Problem.INTERNAL, None)
        return delay

    def _note_probes(self, observation: Observation) -> None:
        self._memory = note_probes(self._memory, observation)
        self._poll_due = min(self._poll_due, observation.at + LONGEST_POLL)  # The first poll has no deadline yet.

    def _apply_requests(self) -> None:
        for request in self._directory.pending_requests():
            self._saved, self._memory = None, Memory()
            self.report = replace(self.report, refusal=None, judgement=None)
            stored, entry = member_requests.apply(self._directory, request, Stored(self._state, self._member))
            self._state = stored.state
            if entry is not None:
                log.info("Applied the member's request", request=request, **entry)

    async def _handle(self, observation: Observation, connection: Connection | None) -> float:
        """Decide and act. An OSError from the state directory ends this before anything is signed."""
        basis = self._state
        decision = decide(basis, observation, self._settings, datetime.now(UTC), self._memory)
        self._memory, self._poll_due = decision.memory, observation.at + decision.delay + LONGEST_POLL
        self._note_poll(observation, decision)
        is_acting = decision.action is not ActionKind.NOTHING
        entry = audit_entries.describe(basis, observation, decision)
        outline = audit_entries.outline(observation, decision)
        is_failed = observation.problem is not None and not decision.needs_member
        try:
            if self._logged.select(outline, observation.at, is_failed_poll=is_failed) is not None:
                _log_decision(entry, decision)
            if not is_acting:
                self._state = decision.state
            if is_acting or decision.state != self._saved:
                self._save(decision.state)
            # The commands read the last decision from the log, so a rotated log needs it again.
            if audit_log.is_empty(self._directory.audit_file):
                self._audited = Repetitions()
            if (omitted := self._audited.select(outline, observation.at, is_failed_poll=is_failed)) is not None:
                self._audit(Event.DECISION, **entry, **({"omittedChanges": omitted} if omitted else {}))
        finally:
            self._publish(decision, observation)
        if is_acting:
            assert connection is not None
            assert observation.view is not None
            await self._act(connection.client, observation.view, decision, entry)
        elif decision.verdict is Verdict.WITNESSING and connection is not None:
            await self._test_if_due(connection)
        if self._key_monitor is not None and not is_acting:
            self._key_monitor.start_if_due(self._state.witnessed.governance)
        return decision.delay

    def _note_poll(self, observation: Observation, decision: Decision) -> None:
        """Update the failures. A poll that reached no service does not show that their causes are gone."""
        if (summary := observation.summary) is None:
            return
        if decision.memory.situation != self._last_situation:
            self._last_situation = decision.memory.situation
            self._note_outcome(Problem.SENDING, None)
            self._set_problem(Problem.SHARES, None)
        self._note_outcome(Problem.READING, _reading_failure(observation, decision))
        if (observation.problem or observation.is_lagging) and not decision.needs_member:
            self._failed_node = summary.node_id
        elif self._failed_node == summary.node_id:
            self._failed_node = None

    def _save(self, state: State) -> None:
        self._saved = None
        self._directory.save(Stored(state, self._member))
        self._state = self._saved = state

    def _publish(self, decision: Decision, observation: Observation) -> None:
        report = self.report.after(decision, observation)
        if self._saved is not None:
            report = replace(report, witnessed=self._saved.witnessed)
            if decision.verdict is Verdict.WITNESSING and not observation.is_lagging:
                report = replace(report, witnessed_at=time.time())
        self.report = report

    async def _act(
        self, client: GovernanceClient, view: ServiceView, decision: Decision, entry: dict[str, Any]
    ) -> None:
        assert self._keys is not None
        assert self._key_monitor is not None
        await self._key_monitor.stop()  # some HSMs allow only one session
        kind = acting.MESSAGE_TYPES[decision.action]
        subject = {"message": kind, "service": view.summary.identity.key, "node": view.summary.node_id}
        self._audit(Event.SIGNING, **subject, **entry)
        try:
            message = await acting.sign(self._keys, view, decision)
            self._signed[kind] += 1
            self.report = replace(self.report, signed=dict(self._signed))
            if kind is MessageType.RECOVERY_SHARE:  # both keys have worked
                self._set_problem(Problem.KEYS, None)
            result = await acting.send(client, kind, message)
        except (KeyFailure, acting.RequestFailed) as error:
            if isinstance(error, KeyFailure):
                self._set_problem(Problem.KEYS, f"{error}.")
                self._key_monitor.retry_soon()
            elif error.refusal in (Refusal.ALREADY_RECOVERING, Refusal.PROPOSAL_REPLAY):
                # CCF has enough shares and is decrypting the ledger, or it has this proposal already.
                self._note_outcome(Problem.SENDING, None)
            elif error.refusal is Refusal.SHARES_FAILED:
                # CCF accepts the next share again, so only a new state of the service ends this problem.
                self._set_problem(Problem.SHARES, f"{error}. {SHARES_ADVICE}")
            else:
                self._failed_node = view.summary.node_id
                self._note_outcome(Problem.SENDING, f"The agent cannot send its {kind}: {error}")
            log.warning("A message failed", **subject, error=str(error))
            self._audit(Event.FAILED, **subject, error=str(error))
        else:
            self._note_outcome(Problem.SENDING, None)
            log.info("The service accepted a message", **subject, **result)
            self._audit(Event.SENT, **subject, **result)

    async def _test_if_due(self, connection: Connection) -> None:
        witnessed = self._state.witnessed
        assert witnessed.governance is not None
        self._nodes = await updated_nodes(connection, self._nodes, witnessed.tx_id)
        subject = (witnessed.identity.key, witnessed.governance, self._nodes.ids)
        if subject == self._tested and time.monotonic() < self._test_due:
            return
        self._tested, self._test_due = subject, time.monotonic() + SELF_TEST_RETRY
        self._save(self._state)  # an idle agent writes nothing else that would reveal a full disk
        results, failure = await self_test(connection, witnessed.governance, self._settings, self._keys)
        for problem, message in results.items():
            self._set_problem(problem, message)
        # This is no alert, because an address can lead to a standby site, or to nothing just after the opening.
        if urls := await unresponsive_urls(self._sites.other_urls, witnessed.identity):
            log.warning(
                "The open service does not respond at these addresses, so the OldServiceDown check would miss it "
                "there. If this warning repeats, check otherUrls in the policy.",
                urls=urls,
            )
        if failure is not None:
            log.warning("The self-test did not finish", error=printable_line(str(failure), 500))
            return
        self._service_tested_at = time.time()
        self._publish_test_time()
        if not any(results.values()):
            self._test_due = time.monotonic() + SELF_TEST_INTERVAL

    def _note_key_test(self, fault: str | None) -> None:
        if fault is None and Problem.KEYS in self.report.problems:
            self._memory = replace(self._memory, attempts={})  # the agent acts as soon as its keys are back
        self._set_problem(Problem.KEYS, fault)
        self._publish_test_time()

    def _publish_test_time(self) -> None:
        if self._key_monitor is None or self._key_monitor.tested == self._state.witnessed.governance:
            self.report = replace(self.report, self_tested_at=self._service_tested_at)

    def _audit(self, event: Event, **fields: Any) -> None:
        try:
            audit_log.append(self._directory.audit_file, event, **fields)
        except OSError:
            self._audited = Repetitions()  # so that every poll tries to write, and the problem stays visible
            raise

    def _note_outcome(self, problem: Problem, failure: str | None) -> None:
        """Report a failure once it has lasted for `PATIENCE`. None means success."""
        if failure is None:
            self._failing_since.pop(problem, None)
            self._set_problem(problem, None)
            return
        since = self._failing_since.setdefault(problem, time.monotonic())
        if problem not in self.report.problems and time.monotonic() - since >= PATIENCE:
            self._set_problem(problem, failure)

    def _set_problem(self, problem: Problem, message: str | None) -> None:
        problems = dict(self.report.problems)
        if problems.pop(problem, None) == message:
            return
        if message is None:
            log.info("A problem is resolved", problem=problem)
        else:
            log.error(message, problem=problem)
            problems[problem] = message
        self.report = replace(self.report, problems=problems)


def _reading_failure(observation: Observation, decision: Decision) -> str | None:
    """Return why the agent cannot fully read a service that responds, or None if it can."""
    if observation.unprobed:
        return (
            f"The agent cannot tell whether an earlier service responds at {', '.join(observation.unprobed)}, because "
            "the proxy failed. Allow the address in the proxy. If it needs no proxy, add it to NO_PROXY."
        )
    seen = observation.witnessed
    if seen is not None and not observation.is_lagging and not seen.is_governance_current:
        return (
            "The agent records commits, but the service refuses governance requests because it has too many pending "
            "transactions. If the members have changed the rules or the shares since the agent's last read, the agent "
            "would refuse a recovery. Ask the cluster administrator to reduce the load."
        )
    is_stuck = decision.verdict is Verdict.NOT_OPEN and observation.problem is not None
    if decision.verdict is not Verdict.UNREADABLE and not is_stuck:
        return None
    return f"The agent cannot read the service: {observation.detail or 'its status is unknown'}"


def _log_decision(entry: dict[str, Any], decision: Decision) -> None:
    evidence = entry["evidence"]
    fields = {
        "service": evidence.get("service", {}).get("key"),
        "status": evidence.get("service", {}).get("status"),
        "action": None if decision.action is ActionKind.NOTHING else decision.action,
        "withheld": None if decision.withheld is ActionKind.NOTHING else decision.withheld,
        "failed": {one.check: one.message for one in decision.findings if one.check in decision.failed_checks},
        "error": evidence.get("error", {}).get("message"),
        "nextStep": advise_on_refusal(entry) if decision.needs_member else None,
    }
    write = log.error if decision.needs_member else log.info
    write("Decision", verdict=decision.verdict, **{key: value for key, value in fields.items() if value})

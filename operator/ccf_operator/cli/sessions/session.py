"""Holds a member's connection to one node of the service, and turns the errors of requests into advice."""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, replace
from http import HTTPStatus
from typing import Any

from ccf_operator.ccf.governance.gov_api import (
    SHARES_ADVICE,
    Answer,
    AnswerRejected,
    GovernanceClient,
    GovernanceError,
    Refusal,
)
from ccf_operator.ccf.governance.messages import Message
from ccf_operator.ccf.pinned_tls import NotEndorsed, UnexpectedNodeId
from ccf_operator.ccf.response_parsing import Unreadable
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.sessions import commit_wait
from ccf_operator.cli.sessions.access import Access
from ccf_operator.cli.sessions.knowledge import NOTHING, Knowledge, can_be_accepted
from ccf_operator.cli.sessions.overload import still_overloaded
from ccf_operator.cli.sessions.service import Check, Expected, ServiceFinding
from ccf_operator.member.connection import Unreachable, Untrusted
from ccf_operator.member.findings import POLICY_CHECKS, CheckName
from ccf_operator.member.records import ServiceView
from ccf_operator.model.identity import BadCertificate

_SAFE_REPEATS = (
    "You can repeat 'vote', 'trust', 'open', 'submit-share' and 'member'. Another command can create a second "
    "proposal, so repeat it only if its actions are safe to apply twice."
)
_CONSEQUENCES: Mapping[CheckName | None, str] = {
    CheckName.NO_ROLLBACK: " If this service opens, the transactions that its ledger lacks are lost permanently.",
    CheckName.ONE_SUCCESSOR: " Unless the other service has terminated, your signature can fork the ledger.",
}


@dataclass(frozen=True)
class Session:
    """Holds a connection to the service through one node, and the results of the safety checks.

    `node` names that node in messages. `unconfirmed` is set if the member can read this service but must not sign.
    `offered` is the recovered service as the checks of an opening have read it.
    """

    access: Access
    expected: Expected
    node: str
    node_id: str
    checks: tuple[Check, ...]
    client: GovernanceClient
    known: Knowledge = NOTHING
    unconfirmed: Failure | None = None
    offered: ServiceView | None = None

    @property
    def bad(self) -> list[str]:
        """Return the messages of the failed checks. A member must not sign anything if there are any."""
        return [one.what for one in self.checks if one.finding is ServiceFinding.BAD]

    def require_safe(self) -> None:
        """Raise Failure (UNSAFE) if a safety check failed."""
        failed = dict.fromkeys(one.name for one in self.checks if one.finding is ServiceFinding.BAD)
        if not failed:
            return
        fix = "Do not sign anything for this service. Notify the other members and the cluster administrator."
        named = self.known.witnessed
        if named is not None and named.identity.key not in (self.expected.key, self.expected.recovered_from):
            fix += " Check that your --known-service or --witness file belongs to this network and is up to date."
        elif None in failed:
            fix += f" {self.access.node_advice}"
        if self.known.has_policy and not POLICY_CHECKS.isdisjoint(failed):
            fix += " If you approved the code and the platform of these nodes, update your policy."
        elif self.expected.recovered_from is not None and all(map(can_be_accepted, failed)):
            fix += self._how_to_continue(failed)
        listed = "".join(f"\n  - {problem}" for problem in self.bad)
        raise Failure(Exit.UNSAFE, f"The service failed the safety checks:{listed}", fix)

    def _how_to_continue(self, failed: Collection[CheckName | None]) -> str:
        """Return what the failed checks of a recovered service put at risk, and the options that continue."""
        flags = {name: f"--accept-failed-check {name}" for name in failed}
        advice = "".join(_CONSEQUENCES.get(name, "") for name in failed)
        if CheckName.LINEAGE in failed and self.known.witnessed is None:  # Only the plugin's record can have failed it.
            flags[CheckName.LINEAGE] = "--known-service FILE"
            advice += (
                " The previous service is not the one in your record, so it can be a fork. Ask the other members "
                f"whether they accepted the service with key {self.expected.recovered_from}. If they did, get its "
                "certificate from one of them, and use it as FILE."
            )
        elif CheckName.LINEAGE in failed:
            advice += (
                " If you have missed a recovery, ask the other members whether they accepted the service with key "
                f"{self.expected.recovered_from}, and name its certificate with --known-service. Otherwise, it can be "
                "a fork."
            )
        advice += " If the members have confirmed the cause and you accept it, run the command again with:"
        return " ".join([advice, *flags.values()])

    def require_signable(self) -> None:
        """Raise Failure unless the member can sign for this service."""
        self.require_safe()
        if self.unconfirmed is not None:
            raise self.unconfirmed

    async def refreshed(self) -> Session:
        """Return the session with what the operator expects now. Raises Failure."""
        access, expected = await self.access.refresh(self.expected)
        return replace(self, access=access, expected=expected)

    async def get(self, path: str) -> Any:
        """Read an endpoint that needs no authentication. Raises Failure if the request fails."""
        with self.explaining_errors():
            return await self.client.get(path)

    async def read[T](self, path: str, parse: Callable[[object], T]) -> T:
        """Read an endpoint and parse it with a function from `ccf.governance.parsing`. Raises Failure on errors."""
        try:
            return parse(await self.get(path))
        except Unreadable as error:
            raise Failure(
                Exit.REFUSED,
                f"The plugin cannot parse the response of node {self.node} to {path}: {error}",
                "Install the version of kubectl-ccf that matches the operator of this network.",
            ) from error

    async def find(self, path: str) -> Any | None:
        """Read an endpoint like `get`, but return None if CCF reports that the record does not exist."""
        try:
            return await self.get(path)
        except Failure as failure:
            cause = failure.__cause__
            if isinstance(cause, GovernanceError) and cause.is_absent:
                return None
            raise

    async def constitution(self) -> str:
        """Return the text of the constitution in force. Raises Failure if the request fails."""
        with self.explaining_errors():
            return (await self.client.read("/gov/service/constitution")).content.decode(errors="replace")

    async def post(self, message: Message) -> Answer:
        """Send a signed message and wait until its transaction is committed. Raises Failure if either fails."""
        answer = await self.send(message)
        if (tx_id := answer.transaction_id) is None or (is_committed := await self._is_committed(tx_id)):
            return answer
        raise _undecided(tx_id, self.access) if is_committed is None else _rolled_back(tx_id, self.access)

    async def require_committed_state(self) -> None:
        """Wait until everything that the node has reported so far is committed. Raises Failure if it is not.

        A node answers from its latest state. While commits stall, that can show a change that is then rolled back.
        """
        with self.explaining_errors():
            tx_id = (await self.client.read("/node/network")).transaction_id
        if tx_id is not None and not await self._is_committed(tx_id):
            raise Failure(
                Exit.NOT_NOW,
                f"The plugin cannot tell whether the change is still needed. Node {self.node} answered from "
                f"transaction {tx_id}, which has not committed.",
                _how_to_repeat(self.access),
            )

    async def send(self, message: Message) -> Answer:
        """Send a signed message without waiting for the commit. Raises Failure if the request fails."""
        with self.explaining_errors():
            return await self.client.post(message)

    @contextmanager
    def explaining_errors(self) -> Iterator[None]:
        """Convert the error of a request into a Failure."""
        try:
            yield
        except GovernanceError as error:
            raise _failure(error, self.access) from error
        except Unreachable as error:
            raise self.access.unreachable(str(error)) from error
        except (NotEndorsed, UnexpectedNodeId, BadCertificate, Untrusted) as error:
            raise _not_endorsed(self.node, error) from error

    async def _is_committed(self, tx_id: str) -> bool | None:
        return await commit_wait.is_committed(tx_id, self.client, lambda: self.access.connections(self.expected))

    def now(self) -> int:
        """Return the current time for the `created_at` field of a message."""
        return int(time.time())


def _rolled_back(tx_id: str, access: Access) -> Failure:
    return Failure(
        Exit.REFUSED,
        f"Your message was rolled back, and has no effect. The primary changed before transaction {tx_id} committed.",
        _how_to_repeat(access),
    )


def _how_to_repeat(access: Access) -> str:
    return (
        "A likely cause is a rekey while clients wrote. Removing a member who has a share also rekeys the ledger. In "
        "that case, wait until every node serves clients again, and choose a quiet moment. Then run the same command "
        f"again. {access.nodes_advice}"
    )


def _undecided(tx_id: str, access: Access) -> Failure:
    return Failure(
        Exit.UNREACHABLE,
        f"CCF accepted the message, but no node reported within {commit_wait.COMMIT_TIMEOUT:g} s whether transaction "
        f"{tx_id} has committed. It can still commit, or be rolled back.",
        f"Do not rely on the change yet. {_SAFE_REPEATS} First, check the network:\n  {access.status_command}",
    )


def _not_endorsed(node: str, error: Exception) -> Failure:
    return Failure(
        Exit.UNSAFE,
        f"Node {node} could not prove that it belongs to the expected service: {error}",
        "Do not sign anything for this node. Notify the cluster administrator.",
    )


def _advice(refusal: Refusal | None, access: Access) -> str:
    command = access.command
    known: Mapping[Refusal | None, str] = {
        Refusal.MEMBER_NOT_ACTIVE: f"Acknowledge the service state first:\n  {command('ack')}",
        Refusal.MEMBER_NOT_KNOWN: "Check --cert. This certificate does not belong to a member of the consortium.",
        Refusal.NOT_WAITING_FOR_SHARES: f"The members must accept the recovered service first:\n  {command('open')}",
        Refusal.SHARES_FAILED: SHARES_ADVICE,
        Refusal.FRONTEND_NOT_OPEN: "The node is not ready for governance requests yet. Retry in a moment.",
        Refusal.PROPOSAL_TOO_OLD: "Correct this computer's clock, or prepare the message again. If the clock is "
        "correct, earlier proposals were dated in the future. Retry after the Unix time in CCF's message.",
        Refusal.PROPOSAL_REPLAY: "The service already has this proposal from you, and may have applied it. To propose "
        "the same actions again, run the command again or prepare a new message. First, check the proposal:\n  "
        f"{command('proposals', '--all')}",
        Refusal.PROPOSAL_NOT_OPEN: "The proposal is no longer open. To see its state, run:\n  "
        f"{command('proposals', '--all')}",
        Refusal.PROPOSAL_NOT_FOUND: "The proposal has closed, or never existed. To list the proposals, run:\n  "
        f"{command('proposals')}",
        Refusal.VOTE_EXISTS: "You have already voted on this proposal. You cannot change your ballot.",
        Refusal.INVALID_AUTHENTICATION: "Check that the certificate belongs to a member and that this computer's "
        "clock is correct.",
        Refusal.ALREADY_RECOVERING: "The service has enough shares and opens automatically. To check, run:\n  "
        f"{access.status_command}",
    }
    return known.get(refusal, f"To see the state of the network, run:\n  {access.status_command}")


def _failure(error: GovernanceError, access: Access) -> Failure:
    if isinstance(error, AnswerRejected):
        return Failure(
            Exit.UNREACHABLE,
            f"The plugin cannot use the node's response: {error}",
            f"{access.node_advice} If you sent a message, first check whether it took effect: "
            f"{access.command('proposals')}",
        )
    if error.status == 0:
        return access.unreachable(str(error))
    if error.status == HTTPStatus.TEMPORARY_REDIRECT:
        return Failure(
            Exit.UNREACHABLE,
            "The node did not apply the message, because it is not the primary. The plugin does not follow redirects.",
            f"If the primary has just changed, run the command again. {access.node_advice}",
        )
    if error.is_overload:
        return still_overloaded()
    if error.status == 413:
        fix = "Make the proposal smaller, or raise spec.clientInterface.httpConfiguration.maxBodySize of the network."
        return Failure(Exit.REFUSED, f"CCF refused the request: {error}", fix)
    if error.may_have_been_applied:
        return Failure(
            Exit.UNREACHABLE,
            f"The primary did not respond in time, but it may have applied the message: {error}",
            f"The primary may also apply it later, so a check cannot prove that it failed. {_SAFE_REPEATS} "
            "To see the current state, run:\n  "
            f"{access.command('proposals')}\n  {access.status_command}",
        )
    # CCF deletes a closed proposal when the next one closes, so timing alone decides which of these a late ballot gets.
    is_closed = error.refusal in (Refusal.PROPOSAL_NOT_OPEN, Refusal.PROPOSAL_NOT_FOUND)
    code = Exit.NOT_FOUND if is_closed else Exit.REFUSED
    return Failure(code, f"CCF refused the request: {error}", _advice(error.refusal, access))

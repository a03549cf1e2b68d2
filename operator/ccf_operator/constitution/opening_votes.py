"""Simulates the vote that opens a recovered service, with and without an active operator member.

This runs the constitution in the calling process. Use it only through `sandbox`.
"""

import json
from collections.abc import Sequence
from dataclasses import dataclass, replace

from ccf_operator.ccf.states import MemberStatus, ServiceState, VotingState
from ccf_operator.constitution.engine import SINGLE_KEY, Environment, Function, Thrown, call, untried
from ccf_operator.constitution.opening import OPERATOR_FLAGS, POSSIBLE, Consortium, Evaluation, Member, Outcome, unknown

_PROPOSAL_ID = "5a" * 32
_ACKNOWLEDGE = "Ask the members who are not active yet to acknowledge the service's state."
_LET_MEMBERS_OPEN = "Change resolve() in the constitution so that the members' votes pass transition_service_to_open."


def evaluate(source: str, consortium: Consortium) -> Evaluation:
    """Return whether the members other than operators could open a recovered service if all of them agreed."""
    try:
        return _Vote(source, consortium).evaluate()
    except Thrown as thrown:
        name = untried(str(thrown))
        return unknown(source, consortium, f"It uses {name}, which only a CCF node has" if name else str(thrown))


@dataclass
class _Vote:
    source: str
    consortium: Consortium
    error: Thrown | None = None
    """The last exception from resolve()."""

    def evaluate(self) -> Evaluation:
        own = self.consortium.operator_member
        # Other operators do not vote either, such as the previous member during a key rotation.
        everybody = [one for one in self.consortium.members if one is not own and not one.operator_marks]
        # A member may never acknowledge. In a new service, the first one to do so may remain the only one.
        present = [one for one in everybody if one.active] or everybody[:1]
        eventually = self._judge(everybody)
        if present == everybody or eventually.outcome is Outcome.BLOCKED:
            return eventually
        now = self._judge(present)
        if now.outcome in (Outcome.BLOCKED, Outcome.IMPOSSIBLE) and eventually.outcome is not Outcome.IMPOSSIBLE:
            return replace(now, fix=_ACKNOWLEDGE)
        return now

    def _judge(self, voters: Sequence[Member]) -> Evaluation:
        own = self.consortium.operator_member
        without = self._votes_needed(voters, None)
        needed = self._votes_needed(voters, own) if own is not None else without
        if own is not None and without is not None and (needed is None or needed > without):
            cause = "The operator member never votes, but the constitution counts it while it is active."
            fix = self._exclusion(voters, own, without)
            if needed is None:
                message = f"{cause} The other active members then cannot open a recovered service."
                return Evaluation(Outcome.BLOCKED, message, fix, may_activate=False)
            message = f"{cause} Opening a recovered service then takes {needed} votes instead of {without}."
            return Evaluation(Outcome.FRAGILE, message, fix)
        found = self._environment(voters, own)
        answer = call(self.source, Function.VALIDATE, [self._proposal()], found)
        if not isinstance(answer, dict) or not answer.get("valid"):
            raise Thrown(f"validate() returns {json.dumps(answer)}")  # The cause may be the stand-in certificates.
        if needed is not None:
            return POSSIBLE
        if own is not None and self._resolve(own, voters, found) == VotingState.ACCEPTED:
            message = "The constitution opens a recovered service only if the operator member proposes it."
            return Evaluation(Outcome.FRAGILE, message, _LET_MEMBERS_OPEN)
        if self.error is not None:
            raise self.error
        message = "The active members cannot open a recovered service, even if all of them except operators vote."
        return Evaluation(Outcome.IMPOSSIBLE, message, _LET_MEMBERS_OPEN)

    def _exclusion(self, voters: Sequence[Member], own: Member, wanted: int) -> str:
        """Explain how to stop the constitution from counting the operator member."""
        for flag in OPERATOR_FLAGS:
            if flag in self.source and self._votes_needed(voters, replace(own, data={flag: True})) == wanted:
                return (
                    f'Add {{"{flag}": true}} to the data of the operator member, in spec.members for a new network '
                    "or with a set_member_data proposal."
                )
        return "Change resolve() in the constitution so that it does not count that member, or remove the member."

    def _votes_needed(self, voters: Sequence[Member], own: Member | None) -> int | None:
        """Return after how many ballots a voter's proposal is accepted, or None if none is. `own` becomes active."""
        found = self._environment(voters, own)
        for proposer in voters:
            # CCF resolves after each ballot. Doing that for every proposer would take quadratic time.
            for count in range(len(voters) + 1) if proposer is voters[0] else [len(voters)]:
                state = self._resolve(proposer, voters[:count], found)
                if state == VotingState.ACCEPTED:
                    return count
                if state != VotingState.OPEN:
                    break
        return None

    def _resolve(self, proposer: Member, voters: Sequence[Member], found: Environment) -> object:
        votes = [{"member_id": one.id, "vote": True} for one in voters]
        try:
            return call(self.source, Function.RESOLVE, [self._proposal(), proposer.id, votes, _PROPOSAL_ID], found)
        except Thrown as thrown:
            if untried(str(thrown)):
                raise
            self.error = thrown
            return None

    def _proposal(self) -> str:
        """Return the proposal. The recovered service does not exist, so members' certificates stand in for its own."""
        members = self.consortium.members
        args = {"next_service_identity": members[0].certificate, "previous_service_identity": members[-1].certificate}
        return json.dumps({"actions": [{"name": "transition_service_to_open", "args": args}]})

    def _environment(self, voters: Sequence[Member], own: Member | None) -> Environment:
        operator = self.consortium.operator_member
        members = {one.id: replace(one, active=False) if one is operator else one for one in self.consortium.members}
        members |= {one.id: replace(one, active=True) for one in (*voters, own) if one is not None}
        service = {"status": ServiceState.RECOVERING, "cert": self.consortium.members[0].certificate}
        texts = {
            "members.info": {key: _info(one) for key, one in members.items()},
            "members.certs": {key: one.certificate for key, one in members.items()},
            "members.encryption_public_keys": {key: pem for key, one in members.items() if (pem := one.encryption_key)},
            "service.info": {SINGLE_KEY: json.dumps(service)},
            "service.config": {SINGLE_KEY: json.dumps({"recovery_threshold": self.consortium.recovery_threshold})},
        }
        tables = {
            f"public:ccf.gov.{name}": {key: text.encode() for key, text in rows.items()} for name, rows in texts.items()
        }
        ids = {one.certificate: key for key, one in members.items()}
        return Environment(tables, ids, {}, checks_constitutions=False, recovering=True, has_all_tables=False)


def _info(member: Member) -> str:
    status = MemberStatus.ACTIVE if member.active else MemberStatus.ACCEPTED
    fields = {"status": status, "member_data": member.data, "recovery_role": member.recovery_role}
    return json.dumps({name: value for name, value in fields.items() if value is not None})

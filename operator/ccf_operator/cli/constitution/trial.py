"""What would fail with a constitution: it is tried on a sample service with each action that it must know.

These are the actions that the operator proposes as its member, those of the members' commands, and those that members
are asked to propose.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from enum import StrEnum

from ccf_operator.ccf.governance import actions
from ccf_operator.ccf.governance.actions import ActionName
from ccf_operator.ccf.governance.messages import Action, member_id
from ccf_operator.ccf.states import VotingState
from ccf_operator.ccf.versions.capabilities import Capability, supports
from ccf_operator.ccf.versions.version import CCFVersion
from ccf_operator.cli.constitution.engine import Function, Surroundings, Thrown, call, parameters, untried
from ccf_operator.cli.constitution.sample_service import JOINER, NODE, PROPOSAL, SampleService, Situation

_PARAMETERS = {Function.VALIDATE: (1, 1), Function.RESOLVE: (3, 4), Function.APPLY: (2, 2)}
"""The fewest and the most that CCF takes."""
_DECISIONS = tuple(VotingState)
_FORMER = ("trust_node", "retire_node", "new_node_code")
"""What CCF's own sample for operators lets them pass: no actions of any version that is still in use."""
_OPTIONAL = (
    ActionName.SET_MEMBER,
    ActionName.SET_MEMBER_DATA,
    ActionName.REMOVE_MEMBER,
    ActionName.SET_RECOVERY_THRESHOLD,
    ActionName.SET_CONSTITUTION,
    ActionName.ADD_SNP_HOST_DATA,
)
"""What a consortium may do without, if it wants to stay as it is."""
_UNKNOWN = "no_such_action"
_SINCE = actions.certificate_time(1767225600)


class Verdict(StrEnum):
    """How an action comes off."""

    WORKS = "works"
    DOUBTFUL = "doubtful"
    FAILS = "fails"


class Proposer(StrEnum):
    """Who proposes an action."""

    OPERATOR = "operator"
    MEMBERS = "members"


@dataclass(frozen=True)
class Finding:
    """What a constitution makes of an action, and why; `action` is None for what is wrong with all of it."""

    verdict: Verdict
    why: str
    action: str | None = None
    proposer: Proposer | None = None
    situation: Situation | None = None


class _Refused(Exception):
    """An action does not pass, or not for sure: `verdict`."""

    def __init__(self, why: str, verdict: Verdict = Verdict.FAILS) -> None:
        super().__init__(why)
        self.verdict = verdict


def try_constitution(source: str, version: CCFVersion, sample: SampleService) -> list[Finding]:
    """Try a constitution, its files joined by line ends as CCF joins them, as nodes of a version would run it."""
    trial = _Trial(source, version, sample)
    try:
        trial.check_exports()
    except _Refused as refused:
        return [Finding(refused.verdict, str(refused))]
    return [*trial.needed(), *trial.allowing_code(), *trial.refused_while_recovering(), *trial.former_names()]


class _Trial:
    def __init__(self, source: str, version: CCFVersion, sample: SampleService) -> None:
        self._source, self._version, self._sample = source, version, sample
        self._keeps_who_recovers = supports(version, Capability.UNSAFE_ACTIONS_REFUSED_WHILE_RECOVERING)
        self._everybody = [{"member_id": member_id(pem), "vote": True} for pem in sample.members]
        self._operator = member_id(sample.operator)

    def check_exports(self) -> None:
        """Raises _Refused if the constitution does not evaluate, or has not the functions that CCF calls."""
        try:
            found = parameters(self._source, self._surroundings(Situation.OPEN))
        except Thrown as thrown:
            raise _Refused(f"it does not evaluate: {thrown}") from thrown
        for function, (fewest, most) in _PARAMETERS.items():
            count = found[function]
            if count is None:
                raise _Refused(f"it exports no function {function}")
            if not fewest <= count <= most:
                raise _Refused(f"its function {function} takes {count} arguments, and CCF gives it {most}")

    def needed(self) -> Iterator[Finding]:
        """Actions that must pass where all members vote for them."""
        sample = self._sample
        opening = actions.transition_service_to_open(sample.service)
        reopening = actions.transition_service_to_open(sample.service, sample.previous)
        adding = actions.set_member(sample.newcomer, member_data={"is_operator": True})
        yield self._try(opening, Proposer.MEMBERS, Situation.NEW)
        yield self._try(reopening, Proposer.OPERATOR, Situation.RECOVERED)
        for action in (
            actions.transition_node_to_trusted(JOINER, _SINCE),
            actions.remove_node(NODE),
            actions.set_service_certificate_validity(_SINCE, 90),
            actions.set_all_nodes_certificate_validity(_SINCE, 90),
            actions.trigger_snapshot(),
        ):
            yield self._try(action, Proposer.OPERATOR, Situation.OPEN)
        for action in (
            adding,
            actions.set_member_data(self._operator, {"is_operator": True}),
            actions.remove_member(member_id(sample.members[-1])),
            actions.set_recovery_threshold(2),
            {"name": ActionName.SET_CONSTITUTION.value, "args": {"constitution": self._source}},
        ):
            yield self._try(action, Proposer.MEMBERS, Situation.OPEN)
        if supports(self._version, Capability.COSE_ONLY_LEDGERS):
            yield self._try(adding, Proposer.MEMBERS, Situation.COSE_ONLY)

    def allowing_code(self) -> Iterator[Finding]:
        """Actions that let nodes of new code join. A constitution needs those of its own platform alone."""
        digest = "ab" * 32
        of_snp = actions.add_snp_host_data(digest)
        of_uvm = actions.add_snp_uvm_endorsement(f"did:x509:0:sha256:{'A' * 43}::subject:CN:sample", "sample", "100")
        every = of_snp, actions.add_snp_measurement("ab" * 48), of_uvm, actions.add_virtual_host_data(digest)
        known = [action for action in every if not self._is_missing(action, Situation.OPEN)]
        for action in known or [of_snp]:
            yield self._try(action, Proposer.MEMBERS, Situation.OPEN)

    def refused_while_recovering(self) -> Iterator[Finding]:
        """Actions that would change who can recover the service."""
        if not self._keeps_who_recovers:
            return
        sample = self._sample
        for action in (
            actions.set_member(sample.newcomer, sample.encryption_key),
            actions.remove_member(member_id(sample.members[-1])),
            actions.set_recovery_threshold(2),
            actions.trigger_recovery_shares_refresh(),
            actions.trigger_ledger_rekey(),
        ):
            yield self._try_refusal(action)

    def former_names(self) -> Iterator[Finding]:
        """Actions that an operator may pass alone, and that do not exist."""
        if self._may_operator_pass({"name": _UNKNOWN, "args": {}}):
            return
        for name in _FORMER:
            action = {"name": name, "args": {}}
            if self._may_operator_pass(action) and self._refusal(action, Situation.OPEN) is not None:
                why = "there is no such action, though resolve lets operators pass it"
                yield Finding(Verdict.FAILS, why, name, Proposer.OPERATOR, Situation.OPEN)

    def _try(self, action: Action, proposer: Proposer, situation: Situation) -> Finding:
        try:
            self._validate(action, situation)
            decided = self._resolve(action, situation, self._everybody[0]["member_id"], self._everybody)
            if decided != VotingState.ACCEPTED:
                raise _Refused(f"resolve says {decided}, though all members vote for it", Verdict.DOUBTFUL)
            self._resolve(action, situation, self._operator, [])
            self._call(Function.APPLY, [_proposal(action), PROPOSAL], situation)
        except _Refused as refused:
            verdict, why = refused.verdict, str(refused)
            if self._is_missing(action, situation):
                why = "there is no such action"
                verdict = Verdict.DOUBTFUL if action["name"] in _OPTIONAL else Verdict.FAILS
            elif situation is Situation.COSE_ONLY:
                verdict = Verdict.DOUBTFUL  # few services do
            return Finding(verdict, why, action["name"], proposer, situation)
        alone = proposer is Proposer.OPERATOR and self._may_operator_pass(action, situation)
        why = "passes if the operator proposes it" if alone else "passes if members vote for it"
        return Finding(Verdict.WORKS, why, action["name"], proposer, situation)

    def _try_refusal(self, action: Action) -> Finding:
        """That an action is refused in both states of a service that is being recovered."""
        for situation in (Situation.RECOVERED, Situation.AWAITING_SHARES):
            refused = self._refusal(action, situation)
            if refused is None:
                why = f"must be refused with CCF {self._version}"
                return Finding(Verdict.FAILS, why, action["name"], Proposer.MEMBERS, situation)
            if refused.verdict is Verdict.DOUBTFUL:
                return Finding(refused.verdict, str(refused), action["name"], Proposer.MEMBERS, situation)
        why = "refused, as it must be"
        return Finding(Verdict.WORKS, why, action["name"], Proposer.MEMBERS, Situation.RECOVERED)

    def _refusal(self, action: Action, situation: Situation) -> _Refused | None:
        """Why an action is not valid, or cannot be applied; None if it can."""
        try:
            self._validate(action, situation)
            self._call(Function.APPLY, [_proposal(action), PROPOSAL], situation)
        except _Refused as refused:
            return refused
        return None

    def _may_operator_pass(self, action: Action, situation: Situation = Situation.OPEN) -> bool:
        try:
            return self._resolve(action, situation, self._operator, []) == VotingState.ACCEPTED
        except _Refused:
            return False

    def _is_missing(self, action: Action, situation: Situation) -> bool:
        """Whether it is refused by name, in the same words as one that no constitution has."""
        said = []
        for name in (action["name"], _UNKNOWN):
            try:
                self._validate({**action, "name": name}, situation)
                return False
            except _Refused as refused:
                said.append(str(refused))
        return action["name"] in said[0] and said[0].replace(action["name"], _UNKNOWN) == said[1]

    def _validate(self, action: Action, situation: Situation) -> None:
        found = self._call(Function.VALIDATE, [_proposal(action)], situation)
        if not isinstance(found, dict) or "valid" not in found:
            raise _Refused('validate does not answer {"valid": ..., "description": ...}')
        if not found["valid"]:
            raise self._refused(Function.VALIDATE, str(found.get("description")))

    def _resolve(self, action: Action, situation: Situation, proposer: object, votes: Sequence[object]) -> str:
        found = self._call(Function.RESOLVE, [_proposal(action), proposer, votes, PROPOSAL], situation)
        if found not in _DECISIONS:
            raise _Refused(f"resolve says {json.dumps(found)}, which is none of {', '.join(_DECISIONS)}")
        return str(found)

    def _call(self, function: Function, arguments: list[object], situation: Situation) -> object:
        try:
            return call(self._source, function, arguments, self._surroundings(situation))
        except Thrown as thrown:
            raise self._refused(function, str(thrown)) from thrown

    @staticmethod
    def _refused(function: Function, reason: str) -> _Refused:
        if (name := untried(reason)) is not None:
            return _Refused(f"{function} calls {name}, which cannot be tried here", Verdict.DOUBTFUL)
        return _Refused(f"{function}: {reason.splitlines()[0] if reason else 'no reason'}")

    def _surroundings(self, situation: Situation) -> Surroundings:
        return Surroundings(
            tables=self._sample.tables(situation),
            ids=self._sample.ids,
            rsa_keys=self._sample.rsa_keys,
            checks_constitutions=supports(self._version, Capability.CONSTITUTION_CHECK),
            recovering=situation.recovering and self._keeps_who_recovers,
        )


def _proposal(action: Action) -> str:
    return json.dumps({"actions": [action]})

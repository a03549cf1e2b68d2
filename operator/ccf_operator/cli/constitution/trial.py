"""Tests a constitution against a sample service with each action that it must support.

These are the actions that the operator member proposes, that the member commands propose, and that the operator
instructs members to propose.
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
from ccf_operator.cli.constitution.sample_service import JOINER, NODE, PROPOSAL, SampleService, Situation
from ccf_operator.cli.display.terminal import warn
from ccf_operator.constitution.engine import Environment, Function, OutdatedShares, Thrown, call, parameters, untried
from ccf_operator.model.plurals import counted

_PARAMETERS = {Function.VALIDATE: (1, 1), Function.RESOLVE: (3, 4), Function.APPLY: (2, 2)}
"""These are the minimum and maximum parameter counts that CCF accepts."""
_DECISIONS = tuple(VotingState)
_OBSOLETE = {
    "trust_node": ActionName.TRANSITION_NODE_TO_TRUSTED,
    "retire_node": ActionName.REMOVE_NODE,
    "new_node_code": "add_snp_measurement",
}
"""The actions that CCF's sample lets operators pass although no CCF version in use has them, and their successors."""
_OPTIONAL = (
    ActionName.SET_MEMBER,
    ActionName.SET_MEMBER_DATA,
    ActionName.REMOVE_MEMBER,
    ActionName.SET_RECOVERY_THRESHOLD,
    ActionName.SET_CONSTITUTION,
    ActionName.ADD_SNP_HOST_DATA,
)
"""The actions whose absence from a constitution is a warning instead of a failure.

A consortium that never changes its members, its rules or its code does not need them.
"""
_UNKNOWN = "no_such_action"
_SINCE = actions.certificate_time(1767225600)


class Verdict(StrEnum):
    """Lists the possible results of testing an action."""

    WORKS = "works"
    DOUBTFUL = "doubtful"
    FAILS = "fails"


class Proposer(StrEnum):
    """Identifies who proposes an action."""

    OPERATOR = "operator"
    MEMBERS = "members"


@dataclass(frozen=True)
class Finding:
    """Holds the result of testing an action, with the reason.

    `action` is None for a finding about the entire constitution. Every verdict except WORKS has a `fix`.
    """

    verdict: Verdict
    why: str
    action: str | None = None
    proposer: Proposer | None = None
    situation: Situation | None = None
    fix: str | None = None


class _Refused(Exception):
    """Reports that an action fails or may fail, depending on `verdict`."""

    def __init__(self, why: str, fix: str, verdict: Verdict = Verdict.FAILS) -> None:
        super().__init__(why)
        self.fix, self.verdict = fix, verdict


def try_constitution(source: str, version: CCFVersion, sample: SampleService) -> list[Finding]:
    """Test a constitution as this CCF version would run it. `source` is its files joined by newlines, as in CCF."""
    trial = _Trial(source, version, sample)
    try:
        trial.check_exports()
    except _Refused as refused:
        return [Finding(refused.verdict, str(refused), fix=refused.fix)]
    return [
        *trial.needed(),
        *trial.code_upgrade_actions(),
        *trial.shares_after_rekey(),
        *trial.refused_while_recovering(),
        *trial.obsolete_actions(),
        *trial.missing_votes(),
    ]


def lets_operator_replace_nodes(source: str, version: CCFVersion, sample: SampleService) -> bool:
    """Return whether the constitution accepts the operator member's node changes without votes."""
    return _Trial(source, version, sample).passes_node_changes()


def warn_about(findings: Sequence[Finding]) -> None:
    """Print one warning for each distinct problem."""
    problems = [finding for finding in findings if finding.verdict is not Verdict.WORKS]
    for why, fix in {problem.why: problem.fix for problem in problems}.items():
        names = ", ".join(sorted({problem.action for problem in problems if problem.why == why and problem.action}))
        warn(f"Constitution check{f' of {names}' if names else ''}: {why} {fix}")


class _Trial:
    def __init__(self, source: str, version: CCFVersion, sample: SampleService) -> None:
        self._source, self._version, self._sample = source, version, sample
        self._protects_recovery_members = supports(version, Capability.UNSAFE_ACTIONS_REFUSED_WHILE_RECOVERING)
        self._everybody = [{"member_id": member_id(pem), "vote": True} for pem in sample.members]
        self._operator = member_id(sample.operator)

    def check_exports(self) -> None:
        """Raise _Refused if the constitution cannot be evaluated or lacks a function that CCF calls."""
        try:
            found = parameters(self._source, self._environment(Situation.OPEN))
        except Thrown as thrown:
            fix = "Correct this error, and pass each file once, in the order in which the service loads them."
            raise _Refused(f"The constitution cannot be evaluated: {thrown}", fix) from thrown
        for function, (fewest, most) in _PARAMETERS.items():
            count = found[function]
            if count is None:
                fix = f"Export {function}(), or add the file that does."
                raise _Refused(f"The constitution does not export the function {function}().", fix)
            if not fewest <= count <= most:
                raise _Refused(
                    f"CCF calls {function}() with {counted(most, 'argument')}, but the function declares {count}.",
                    f"Declare {function}() with {counted(most, 'parameter')}.",
                )

    def needed(self) -> Iterator[Finding]:
        """Test the actions that must pass if all members vote for them."""
        sample = self._sample
        opening = actions.transition_service_to_open(sample.service)
        reopening = actions.transition_service_to_open(sample.service, sample.previous)
        adding = actions.set_member(sample.newcomer, member_data=sample.operator_data)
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
            actions.set_member_data(self._operator, sample.operator_data),
            actions.remove_member(member_id(sample.members[-1])),
            actions.set_recovery_threshold(2),
            {"name": ActionName.SET_CONSTITUTION.value, "args": {"constitution": self._source}},
        ):
            yield self._try(action, Proposer.MEMBERS, Situation.OPEN)
        if supports(self._version, Capability.COSE_ONLY_LEDGERS):
            yield self._try(adding, Proposer.MEMBERS, Situation.COSE_ONLY)

    def passes_node_changes(self) -> bool:
        """Return whether the operator member can trust and remove a node without votes."""
        changes = (actions.transition_node_to_trusted(JOINER, _SINCE), actions.remove_node(NODE))
        return all(self._passes_without_votes(action, self._operator) for action in changes)

    def code_upgrade_actions(self) -> Iterator[Finding]:
        """Test the actions that allow nodes with new code to join.

        A constitution needs only the actions for its own platform (SEV-SNP or virtual), so only those that it defines
        are tested. If it defines none, `add_snp_host_data` is reported as missing.
        """
        digest = "ab" * 32
        of_snp = actions.add_snp_host_data(digest)
        of_uvm = actions.add_snp_uvm_endorsement(f"did:x509:0:sha256:{'A' * 43}::subject:CN:sample", "sample", "100")
        every = of_snp, actions.add_snp_measurement("ab" * 48), of_uvm, actions.add_virtual_host_data(digest)
        known = [action for action in every if not self._is_missing(action, Situation.OPEN)]
        for action in known or [of_snp]:
            yield self._try(action, Proposer.MEMBERS, Situation.OPEN)

    def shares_after_rekey(self) -> Iterator[Finding]:
        """Find the actions that destroy the recovery shares if they follow a rekey in the same proposal."""
        rekeys = actions.remove_member(member_id(self._sample.members[-1])), actions.trigger_ledger_rekey()
        issuing: tuple[Action, ...] = (
            actions.set_recovery_threshold(2),
            {"name": "set_service_configuration", "args": {"recovery_threshold": 2}},
            actions.trigger_recovery_shares_refresh(),
        )
        for action in issuing:
            if after := [rekey["name"] for rekey in rekeys if self._outdates_shares(rekey, action)]:
                why = (
                    f"After {' or '.join(after)} in the same proposal, this action issues recovery shares that cannot "
                    "decrypt the ledger."
                )
                fix = (
                    "Make apply() refuse this order. If such a proposal may have passed, refresh the shares in a "
                    'proposal of its own. See "Shares after a rekey" in docs/reference/constitution.md.'
                )
                yield Finding(Verdict.FAILS, why, action["name"], Proposer.MEMBERS, Situation.OPEN, fix)

    def refused_while_recovering(self) -> Iterator[Finding]:
        """Test that actions that change who can recover the service are refused during a recovery."""
        if not self._protects_recovery_members:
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

    def obsolete_actions(self) -> Iterator[Finding]:
        """Find obsolete actions that the constitution lets an operator pass but does not define."""
        if self._passes_without_votes({"name": _UNKNOWN, "args": {}}, self._operator):
            return
        for name in _OBSOLETE:
            action = {"name": name, "args": {}}
            if self._passes_without_votes(action, self._operator) and self._refusal(action, Situation.OPEN) is not None:
                why = "resolve() lets operators pass this action, but the constitution does not define it."
                fix = f"Replace {name} with {_OBSOLETE[name]} in resolve(), or remove it."
                yield Finding(Verdict.FAILS, why, name, Proposer.OPERATOR, Situation.OPEN, fix)

    def missing_votes(self) -> Iterator[Finding]:
        """Warn if one member can take control of the service without a vote."""
        powers: tuple[Action, ...] = (
            {"name": ActionName.SET_CONSTITUTION.value, "args": {"constitution": self._source}},
            actions.set_member(self._sample.newcomer, self._sample.encryption_key),
            actions.set_recovery_threshold(1),
            actions.add_snp_host_data("ab" * 32),
        )
        for who, proposer in ("any member", self._everybody[0]["member_id"]), ("the operator member", self._operator):
            passed = [one["name"] for one in powers if self._passes_without_votes(one, proposer)]
            if passed:
                unlisted = self._passes_without_votes({"name": _UNKNOWN, "args": {}}, proposer)
                what = "every proposal" if unlisted and len(passed) == len(powers) else ", ".join(passed)
                why = f"resolve() accepts {what} from {who} without a vote."
                fix = "Unless the service is only for tests, make resolve() return Open until enough members vote."
                yield Finding(Verdict.DOUBTFUL, why, fix=fix)
                return

    def _try(self, action: Action, proposer: Proposer, situation: Situation) -> Finding:
        try:
            self._validate(action, situation)
            decided = self._resolve(action, situation, self._everybody[0]["member_id"], self._everybody)
            if decided != VotingState.ACCEPTED:
                raise _Refused(
                    f"resolve() returns {decided} even if all members vote for the action.",
                    "Make resolve() accept the members' votes without counting the operator member, which never votes.",
                    Verdict.DOUBTFUL,
                )
            self._resolve(action, situation, self._operator, [])
            self._call(Function.APPLY, [_proposal(action), PROPOSAL], situation)
        except _Refused as refused:
            verdict, why, fix = refused.verdict, str(refused), refused.fix
            if self._is_missing(action, situation):
                why = "The constitution does not define this action."
                fix = "Add the action to validate() and apply()."
                verdict = Verdict.DOUBTFUL if action["name"] in _OPTIONAL else Verdict.FAILS
            elif situation is Situation.COSE_ONLY:
                verdict = Verdict.DOUBTFUL  # few services sign with COSE only
            return Finding(verdict, why, action["name"], proposer, situation, fix)
        alone = proposer is Proposer.OPERATOR and self._passes_without_votes(action, self._operator, situation)
        why = "Passes if the operator proposes it." if alone else "Passes if the members vote for it."
        if self._passes_without_votes(action, self._everybody[0]["member_id"], situation):
            why = "Passes if any member proposes it."
        return Finding(Verdict.WORKS, why, action["name"], proposer, situation)

    def _try_refusal(self, action: Action) -> Finding:
        """Test that an action is refused in both states of a recovering service."""
        for situation in (Situation.RECOVERED, Situation.AWAITING_SHARES):
            refused = self._refusal(action, situation)
            if refused is None:
                why = f"CCF {self._version} requires the constitution to refuse this action."
                fix = "Make apply() throw for it while the service is Recovering or WaitingForRecoveryShares."
                return Finding(Verdict.FAILS, why, action["name"], Proposer.MEMBERS, situation, fix)
            if refused.verdict is Verdict.DOUBTFUL:
                return Finding(refused.verdict, str(refused), action["name"], Proposer.MEMBERS, situation, refused.fix)
        why = "Refused, as required."
        return Finding(Verdict.WORKS, why, action["name"], Proposer.MEMBERS, Situation.RECOVERED)

    def _refusal(self, action: Action, situation: Situation) -> _Refused | None:
        """Return why an action fails in `validate` or `apply`, or None if it passes both."""
        try:
            self._validate(action, situation)
            self._call(Function.APPLY, [_proposal(action), PROPOSAL], situation)
        except _Refused as refused:
            return refused
        return None

    def _outdates_shares(self, *proposed: Action) -> bool:
        """Return whether the constitution applies the proposal, and leaves shares of the previous ledger secret."""
        proposal, environment = _proposal(*proposed), self._environment(Situation.OPEN)
        try:
            found = call(self._source, Function.VALIDATE, [proposal], environment)
            if isinstance(found, dict) and found.get("valid"):
                call(self._source, Function.APPLY, [proposal, PROPOSAL], environment)
        except Thrown as thrown:
            return isinstance(thrown, OutdatedShares)
        return False

    def _passes_without_votes(self, action: Action, proposer: object, situation: Situation = Situation.OPEN) -> bool:
        try:
            return self._resolve(action, situation, proposer, []) == VotingState.ACCEPTED
        except _Refused:
            return False

    def _is_missing(self, action: Action, situation: Situation) -> bool:
        """Return whether the constitution does not define this action.

        Constitutions word that error differently. The method therefore also validates an action with an invented name,
        and checks whether the two error messages differ only in the name.
        """
        errors = []
        for name in (action["name"], _UNKNOWN):
            try:
                self._validate({**action, "name": name}, situation)
                return False
            except _Refused as refused:
                errors.append(str(refused))
        return action["name"] in errors[0] and errors[0].replace(action["name"], _UNKNOWN) == errors[1]

    def _validate(self, action: Action, situation: Situation) -> None:
        found = self._call(Function.VALIDATE, [_proposal(action)], situation)
        if not isinstance(found, dict) or "valid" not in found:
            raise _Refused(
                'validate() must return an object in the form {"valid": ..., "description": ...}.',
                "Return such an object for every proposal.",
            )
        if not found["valid"]:
            raise self._refused(Function.VALIDATE, str(found.get("description")))

    def _resolve(self, action: Action, situation: Situation, proposer: object, votes: Sequence[object]) -> str:
        found = self._call(Function.RESOLVE, [_proposal(action), proposer, votes, PROPOSAL], situation)
        if found not in _DECISIONS:
            raise _Refused(
                f"resolve() returns {json.dumps(found)}, but it must return one of {', '.join(_DECISIONS)}.",
                "Return one of these states for every proposal.",
            )
        return str(found)

    def _call(self, function: Function, arguments: list[object], situation: Situation) -> object:
        try:
            return call(self._source, function, arguments, self._environment(situation))
        except Thrown as thrown:
            raise self._refused(function, str(thrown)) from thrown

    @staticmethod
    def _refused(function: Function, reason: str) -> _Refused:
        if (name := untried(reason)) is not None:
            fix = "Try the action on a test network."
            return _Refused(f"{function}() calls {name}, which the plugin cannot test.", fix, Verdict.DOUBTFUL)
        fix = f"Correct how {function}() handles this action."
        return _Refused(f"{function}() failed: {reason.splitlines()[0] if reason else 'no reason given'}", fix)

    def _environment(self, situation: Situation) -> Environment:
        return Environment(
            tables=self._sample.tables(situation),
            ids=self._sample.ids,
            rsa_keys=self._sample.rsa_keys,
            checks_constitutions=supports(self._version, Capability.CONSTITUTION_CHECK),
            recovering=situation.recovering and self._protects_recovery_members,
        )


def _proposal(*proposed: Action) -> str:
    return json.dumps({"actions": proposed})

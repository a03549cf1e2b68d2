"""Checks the proposals of a recovered service.

An open proposal can be accepted after a member's last check. Proposals that were open before the recovery are no
greater risk than they were then. Any other proposal must be unable to expose the ledger secrets or change the rules.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from enum import StrEnum

from ccf_operator.ccf.governance.action_descriptions import key_in
from ccf_operator.ccf.governance.actions import ActionName
from ccf_operator.ccf.governance.messages import Action
from ccf_operator.member.evidence_text import listed, short
from ccf_operator.member.findings import CheckName, Finding, Result
from ccf_operator.member.records import ServiceView, Witnessed
from ccf_operator.model.text import printable_line

_NEXT, _PREVIOUS = "next_service_identity", "previous_service_identity"
_MAINTENANCE = (
    ActionName.REMOVE_NODE,
    ActionName.SET_ALL_NODES_CERTIFICATE_VALIDITY,
    ActionName.SET_SERVICE_CERTIFICATE_VALIDITY,
    ActionName.TRIGGER_SNAPSHOT,
    "set_node_certificate_validity",
    "trigger_ledger_chunk",
)
"""Actions that can at worst make the service unavailable, which the cluster's administrator can do anyway."""


class OpeningProblem(StrEnum):
    """The reasons not to support a proposal as the opening of a service. Each continues "The proposal …"."""

    NO_OPENING = "does not open the service"
    OTHER_SERVICE = "opens a different service"
    OTHER_PREVIOUS = "names the wrong previous service"
    OTHER_ACTION = "combines the opening with another action"
    OTHER_ARGUMENT = "has arguments other than the two identities"


def opening_problem(actions: Sequence[Action], key: str, previous: str | None) -> OpeningProblem | None:
    """Return why the actions are not a safe opening of the service with `key`, or None if they are.

    `previous` is the key of the service from which it was recovered. The proposal must then do nothing else, because
    the members' shares unlock the ledger for whichever nodes and rules it leaves. A new service receives no shares, and
    CCF's own tools add its users in the proposal that opens it.
    """
    openings = [one for one in actions if _is_opening(one)]
    if not openings:
        return OpeningProblem.NO_OPENING
    if any(key_in(_argument(one, _NEXT)) != key for one in openings):
        return OpeningProblem.OTHER_SERVICE
    if previous is None:
        return None
    if any(key_in(_argument(one, _PREVIOUS)) != previous for one in openings):
        return OpeningProblem.OTHER_PREVIOUS
    action, *others = actions
    if others:
        return OpeningProblem.OTHER_ACTION
    if action.keys() - {"name", "args"} or action["args"].keys() - {_NEXT, _PREVIOUS}:
        return OpeningProblem.OTHER_ARGUMENT
    return None


def check_proposals(view: ServiceView, known: Witnessed | None, also_previous: Collection[str] = ()) -> Finding:
    """Check every open proposal that the member has not seen on the open service."""
    seen = known.open_proposals if known is not None else frozenset()
    previous = view.previous.key if view.previous is not None else ""  # never the rule for a new service
    key = view.summary.identity.key
    earlier = {previous, known.identity.key if known is not None else None, *also_previous} - {None, key}
    wrong, unexpected = [], []
    for proposal in view.proposals:
        subject = f"Proposal {short(proposal.proposal_id)} of member {short(proposal.proposer_id)}"
        identities = _identities(proposal.actions)
        # No proposal from before the recovery can name the new key, whatever its ID is.
        if key in identities:
            if problem := opening_problem(proposal.actions, key, previous):
                wrong.append(f"{subject} {problem}.")
            continue
        names = {_name(one) for one in proposal.actions if not _is_harmless(one, view, earlier)}
        if names and proposal.proposal_id not in seen:
            unexpected.append(f"{subject} is open and contains {listed(names)}.")
    # Without a record of the governance state, the member does not know which proposals were open before.
    if wrong or (unexpected and known is not None and known.governance is not None):
        return Finding(CheckName.PROPOSALS, Result.FAILED, listed(wrong + unexpected, " "))
    if unexpected:
        message = f"{listed(unexpected, ' ')} You have no record of the proposals that were open before the recovery."
        return Finding(CheckName.PROPOSALS, Result.UNKNOWN, message)
    message = "No new proposal does more than open or maintain the service."
    return Finding(CheckName.PROPOSALS, Result.PASSED, message)


def _is_harmless(action: Action, view: ServiceView, earlier: Collection[str | None]) -> bool:
    if _is_opening(action):  # CCF refuses to apply the opening of an earlier service
        return key_in(_argument(action, _NEXT)) in earlier
    if action.get("name") == ActionName.TRANSITION_NODE_TO_TRUSTED:
        # The action changes only a pending node. An unlisted node could still join, so it does not pass.
        node = _argument(action, "node_id")
        return isinstance(node, str) and (node in view.nodes or node in view.retired_nodes)
    return action.get("name") in _MAINTENANCE


def _identities(actions: Sequence[Action]) -> set[str | None]:
    return {key_in(_argument(one, name)) for one in actions if _is_opening(one) for name in (_NEXT, _PREVIOUS)}


def _is_opening(action: Action) -> bool:
    return action.get("name") == ActionName.TRANSITION_SERVICE_TO_OPEN


def _argument(action: Action, name: str) -> object:
    args = action.get("args")
    return args.get(name) if isinstance(args, dict) else None


def _name(action: Action) -> str:
    return "the opening of a different service" if _is_opening(action) else printable_line(str(action.get("name")), 40)

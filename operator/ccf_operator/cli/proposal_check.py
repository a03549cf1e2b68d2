"""Whether a proposal opens the service that the operator offers, and lets in only its nodes, and such as can join."""

from __future__ import annotations

from collections.abc import Container, Iterable, Mapping
from typing import Any

from ccf_operator.ccf.governance.action_descriptions import key_in
from ccf_operator.ccf.governance.actions import ActionName
from ccf_operator.ccf.governance.messages import Action
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.network import Network
from ccf_operator.cli.service import Expected
from ccf_operator.domain.membership.trust_objections import TrustObjection, trust_objections
from ccf_operator.model.command_lines import plugin_command
from ccf_operator.model.identity import shorten

_OBJECTIONS = {
    TrustObjection.ENDED: "has ended",
    TrustObjection.STOPPING: "is being stopped",
    TrustObjection.TARGET_GONE: "joins through {target}, which has ended or was removed",
    TrustObjection.TARGET_SILENT: "joins through {target}, which does not answer or knows no primary",
    TrustObjection.TARGET_UNKNOWN: "joins through {target}, whose state this version of the plugin does not know",
    TrustObjection.NO_QUORUM: "would join a service of which no quorum is seen",
}


def proposal_problem(actions: Iterable[Action], expected: Expected, nodes: Container[str]) -> str:
    """Why nobody should vote for these actions; empty if nothing speaks against it. `nodes`: ids of the operator's."""
    listed = list(actions)
    return opening_problem(listed, expected) or _foreign_node(listed, nodes)


def _foreign_node(actions: Iterable[Action], nodes: Container[str]) -> str:
    for action in actions:
        node = _arguments(action).get("node_id")
        known = isinstance(node, str) and node in nodes
        if action.get("name") == ActionName.TRANSITION_NODE_TO_TRUSTED and not known:
            return f"it would let in a node that the operator does not know: {shorten(str(node))}"
    return ""


def _arguments(action: Action) -> Mapping[str, Any]:
    """Return the named arguments of an action. Another member can have proposed any JSON value as `args`."""
    args = action.get("args")
    return args if isinstance(args, dict) else {}


def opening_problem(actions: Iterable[Action], expected: Expected) -> str:
    """Why an opening among the actions is not one of the service that the operator offers; empty if there is nothing
    wrong with it, or there is none."""
    for action in actions:
        if action.get("name") != ActionName.TRANSITION_SERVICE_TO_OPEN:
            continue
        args = _arguments(action)
        if key_in(args.get("next_service_identity")) != expected.key:
            return "it would open another service than the one the operator offers: a fork"
        previous = args.get("previous_service_identity")
        if expected.recovered_from is not None and key_in(previous) != expected.recovered_from:
            return "it names another service than the known one as the one that was recovered"
    return ""


def insist_on_able_joiners(network: Network, actions: Iterable[Action]) -> None:
    """Raises Failure if the actions would trust a node that cannot join."""
    for joiner, objection in trust_objections(network.status, actions):
        why = f"{joiner.name} {_OBJECTIONS[objection].format(target=joiner.join_target)}"
        problem = f"{why}: it could count in the quorum without taking part"
        if objection in (TrustObjection.TARGET_SILENT, TrustObjection.TARGET_UNKNOWN, TrustObjection.NO_QUORUM):
            raise Failure(
                Exit.NOT_NOW, problem, f"wait until {plugin_command('status', network.name)} asks for it again"
            )
        raise Failure(
            Exit.UNSAFE, problem, f"tell the others; {plugin_command('trust', network.name)} proposes what is due"
        )

"""Refuses a rekey that a service's only node could commit with the wrong secret (CCF facts §14.10).

With several workers, a primary can encrypt an entry next to a rekey with the wrong ledger secret. Backups refuse that
entry, so it never commits. A node that is alone commits it, and no recovery can then replay the ledger past it.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial

from ccf_operator.ccf.governance.actions import ActionName
from ccf_operator.ccf.governance.messages import Action, member_id
from ccf_operator.ccf.governance.parsing import parse_members
from ccf_operator.ccf.response_parsing import parse, parse_network
from ccf_operator.ccf.states import MemberStatus, NodeStatus, ServiceState
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.governance.proposal_check import arguments_of
from ccf_operator.cli.governance.proposal_messages import opens_service
from ccf_operator.cli.sessions.session import Session
from ccf_operator.contract.layout import ONE_WORKER_KEY

_MAY_REKEY = (ActionName.TRIGGER_LEDGER_REKEY, ActionName.REMOVE_MEMBER, ActionName.SET_MEMBER)


def find_rekey(actions: Sequence[Action], share_holders: Collection[str]) -> str | None:
    """Return the name of the first action that can rekey the ledger, or None.

    The built-in constitution also rekeys if `set_member` changes the key or the role of a member who has a share.
    """
    for action in actions:
        if action["name"] == ActionName.TRIGGER_LEDGER_REKEY or _changed_member(action) in share_holders:
            return str(action["name"])
    return None


def _changed_member(action: Action) -> str | None:
    match action["name"], arguments_of(action):
        case ActionName.REMOVE_MEMBER, {"member_id": str(removed)}:
            return removed
        case ActionName.SET_MEMBER, {"cert": str(certificate)}:
            with suppress(ValueError):
                return member_id(certificate)
    return None


@dataclass(frozen=True)
class _Node:
    node_id: str
    status: str
    node_data: object = None

    @property
    def has_one_worker(self) -> bool:
        """Whether the operator recorded that. No endpoint of CCF reports the number of workers."""
        return isinstance(self.node_data, dict) and self.node_data.get(ONE_WORKER_KEY) is True


@dataclass(frozen=True)
class _Nodes:
    nodes: tuple[_Node, ...]


def may_commit_bad_entry(one_worker_nodes: Collection[str], node_table: object, removed: Collection[str] = ()) -> bool:
    """Return whether `/node/network/nodes` shows neither a second node nor a single worker. Raises Unreadable.

    `one_worker_nodes` holds the IDs of further nodes with one worker. Up to release 0.11.0, no node data shows that.
    The `removed` nodes do not count, because the entries after their removal can commit without them.
    """
    staying = (node for node in parse(_Nodes, node_table).nodes if node.node_id not in removed)
    trusted = [node for node in staying if node.status == NodeStatus.TRUSTED]
    return len(trusted) < 2 and not any(node.has_one_worker or node.node_id in one_worker_nodes for node in trusted)


async def require_safe_rekey(session: Session, actions: Sequence[Action]) -> None:
    """Raise Failure if the actions can rekey the ledger of a sole node that may have several workers."""
    if not any(action["name"] in _MAY_REKEY for action in actions):
        return
    is_new = (await session.read("/node/network", parse_network)).service_status == ServiceState.OPENING
    if is_new and not opens_service(actions):
        return  # A new service has issued no shares yet, and CCF does not rekey it.
    members = await session.read("/gov/service/members", parse_members)
    share_holders = {one.member_id for one in members if one.recovers and one.status == MemberStatus.ACTIVE}
    rekey = find_rekey(actions, share_holders)
    removed = _removed_nodes(actions)
    is_at_risk = partial(may_commit_bad_entry, session.access.one_worker_nodes, removed=removed)
    if rekey is None or not await session.read("/node/network/nodes", is_at_risk):
        return
    fix = (
        "Ask the cluster administrator to replace the node, with spec.workerThreads set to 0 or unset. If "
        "spec.nodes is above 1, wait until the other nodes have joined instead. Then run the command again."
    )
    if is_new or removed:
        fix = f"Submit {rekey} in a separate proposal, while the open service has several nodes or one worker."
    raise Failure(
        Exit.UNSAFE,
        f"The proposal can rekey the ledger with {rekey}, and the only node {'that remains in' if removed else 'of'} "
        "the service may have several worker threads. Such a node can commit an entry that no recovery can decrypt.",
        f'{fix} For the steps, see "Rekey a service with one node" in docs/operate/member-tasks.md.',
    )


def _removed_nodes(actions: Sequence[Action]) -> set[str]:
    named = (arguments_of(action).get("node_id") for action in actions if action["name"] == ActionName.REMOVE_NODE)
    return {node_id for node_id in named if isinstance(node_id, str)}

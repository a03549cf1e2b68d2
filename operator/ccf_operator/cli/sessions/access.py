"""Defines everything that a member's session needs besides the connection to a node.

`cluster_access` implements it with the operator's status and kubectl. `url_access` has only an address and the member's
own statements. The rest of the member commands do not depend on which one is in use.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence, Set
from contextlib import AbstractAsyncContextManager
from typing import Any, Protocol

from rich.console import Console

from ccf_operator.api.governance_status import SharesStatus
from ccf_operator.ccf.governance.messages import Action
from ccf_operator.ccf.node_responses import NodeRow
from ccf_operator.cli.errors import Failure
from ccf_operator.cli.sessions.commit_wait import Connect
from ccf_operator.cli.sessions.knowledge import Knowledge
from ccf_operator.cli.sessions.service import Expected
from ccf_operator.member.connection import Connection


class NoLog(Exception):
    """A node's log is unavailable. The message says why, and continues a sentence."""


class Access(Protocol):
    """Provides what the plugin knows about a service from sources other than its nodes."""

    @property
    def node_names(self) -> Mapping[str, str]:
        """Map node IDs to the names of their pods, as far as they are known."""

    @property
    def one_worker_nodes(self) -> Set[str]:
        """Return the IDs of the nodes that the operator is known to have recorded with one worker thread."""

    @property
    def is_open(self) -> bool:
        """Return whether the service is open and no recovery is in progress."""

    @property
    def status_command(self) -> str:
        """Return the command that shows the state of the service."""

    @property
    def node_advice(self) -> str:
        """Return a sentence that tells the member what to do if the command reached the wrong node."""

    @property
    def nodes_advice(self) -> str:
        """Return how the member finds out whether every node is healthy. It can end with a command."""

    def command(self, verb: str, *arguments: str) -> str:
        """Return a member command for the same service, with the options for the member's own checks."""

    def unreachable(self, why: str) -> Failure:
        """Return the failure for a node that does not respond."""

    def describe(self, expected: Expected) -> list[tuple[str, str]]:
        """Return the labelled values that identify the service to a member."""

    def require_no_hold(self) -> None:
        """Raise Failure if the operator is known to hold the service back."""

    def require_members_requested(self) -> None:
        """Raise Failure if it is known to be too early to open the service or to submit a share."""

    def require_viable_joiners(self, actions: Sequence[Action]) -> None:
        """Raise Failure if the actions trust a node that is known to be unable to join."""

    async def require_own_nodes(self, node_ids: Set[str]) -> None:
        """Raise Failure if it is known that the operator did not start one of these nodes."""

    def proposal_problem(self, actions: Sequence[Action], expected: Expected, known: Knowledge) -> str:
        """Return why the member must not support these actions, or an empty string."""

    def reported_shares(self, service_key: str) -> SharesStatus | None:
        """Return the shares that members have reported to the operator, if that is known."""

    def node_changes(self, rows: Sequence[NodeRow], since: str) -> list[Action] | str:
        """Return the actions for `trust`, or a message if there are none. Raises Failure.

        `rows` is the service's table of nodes. The certificates of new nodes are valid from `since`.
        """

    async def member_names(self) -> Mapping[str, str]:
        """Map member IDs to the names in the network's spec, as far as they are known."""

    async def node_log(self, node_id: str) -> str:
        """Return the start of a node's log. Raises NoLog."""

    def connected(self, service_key: str) -> AbstractAsyncContextManager[Connection]:
        """Return a connection to the session's node. Raises the errors of `member.reading`."""

    def connections(self, expected: Expected) -> Sequence[Connect]:
        """Return ways to reach the service that still work after the session's node or connection has failed."""

    async def report_share(self, out: Console, service_key: str, reply: Mapping[str, Any], member: str) -> None:
        """Tell the operator and the other members about a submitted share, if that is possible."""

    async def refresh(self, expected: Expected) -> tuple[Access, Expected]:
        """Return an up-to-date copy, and the service that the operator expects now. Raises Failure."""

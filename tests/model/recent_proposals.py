"""CCF's checks of a proposal's time, which the operator's own client meets in every history."""

from dataclasses import dataclass, field
from types import SimpleNamespace

import httpx

from ccf_operator.ccf.governance import messages
from ccf_operator.ccf.governance.actions import set_member_data
from ccf_operator.ccf.governance.gov_api import Answer, GovernanceClient, GovernanceError
from ccf_operator.ccf.governance.messages import Action, Request
from model.ccf_model import Process
from simulator.versions import Behaviour

WINDOW = 100
_ENDPOINT = "POST /gov/members/proposals:create"


@dataclass
class RecentProposals:
    """The proposals with the latest times. The model keeps them through rollbacks, which can only refuse more."""

    known: list[tuple[int, str]] = field(default_factory=list)
    """The time and the signed bytes of each proposal, in ascending order."""
    count: int = 0
    """How many proposals passed the checks."""

    @property
    def earliest_time(self) -> int:
        """The median of the times."""
        return self.known[len(self.known) // 2][0] if self.known else 0

    def submit(self, leader: Process, proposer: str, request: Request) -> None:
        """Record a proposal that has a new signature. Raises GovernanceError if the primary refuses it."""
        key = request.created_at, repr((proposer, request.header, request.payload))
        if key in self.known and leader.has(Behaviour.REPLAYS_IGNORE_THE_SIGNATURE):
            raise GovernanceError(_ENDPOINT, 400, "ProposalReplay", "Proposal submission replay")
        if request.created_at < self.earliest_time:
            message = f"The time must be at least {self.earliest_time:010d}"
            raise GovernanceError(_ENDPOINT, 400, "ProposalCreatedTooLongAgo", message)
        self.known = sorted([*self.known[-(WINDOW - 1) :], key])
        self.count += 1

    def submit_from_the_future(self, leader: Process, proposer: str, created_at: int) -> None:
        """Submit proposals with a wrong clock, until CCF refuses every earlier time."""
        while self.earliest_time < created_at:
            self.submit(leader, proposer, messages.proposal([set_member_data(proposer, self.count)], created_at))

    def submit_with_client(self, leader: Process, proposer: str, actions: tuple[Action, ...], now: float) -> None:
        """Propose through `GovernanceClient`, with its retries. Raises GovernanceError."""
        signer = SimpleNamespace(sign=lambda request: request)
        proposing = _Client(self, leader, proposer, now).propose(signer, actions)
        try:
            proposing.send(None)  # It never waits, so it needs no event loop.
        except StopIteration:
            return
        raise AssertionError("the client waits for something that the model lacks")


class _Client(GovernanceClient):
    """Passes unsigned requests to the model."""

    def __init__(self, recent: RecentProposals, leader: Process, proposer: str, now: float) -> None:
        super().__init__(leader.pod, None, now=lambda: now, transport=httpx.AsyncBaseTransport())
        self._recent, self._leader, self._proposer = recent, leader, proposer

    async def post(self, message: Request) -> Answer:
        self._recent.submit(self._leader, self._proposer, message)
        return Answer(200, {"proposalId": "0" * 64, "proposalState": "Open", "ballotCount": 0}, None)

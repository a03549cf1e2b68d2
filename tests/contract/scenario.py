"""Repeats the scenario of the recordings: a service opens, grows, shrinks, loses quorum and recovers."""

import asyncio
import json
import time
from collections.abc import Mapping
from functools import partial
from typing import Any

import httpx

from ccf_operator.ccf.governance import gov_api
from ccf_operator.ccf.governance.actions import (
    certificate_time,
    remove_node,
    transition_node_to_trusted,
    transition_service_to_open,
    trigger_ledger_chunk,
)
from ccf_operator.ccf.governance.messages import YES, Action, Message
from ccf_operator.ccf.versions import GOVERNANCE_API
from contract.recordings import Answer, RecordedRequest, RequestCounter, answer_from_error
from contract.sandbox import RunningNode, Sandbox, until
from simulator.versions import Behaviour
from support.consortium import member_messages
from support.consortium.members import GeneratedMember, generate_member

_KEPT_HEADERS = ("content-type", "x-ms-ccf-transaction-id", "location")
_NOT_RECORDED = "not recorded"
_INTERFACES = {"service": "primary", "node": "operator"}
_MAX_UNCOMMITTED = 20
_MORE_READS = (
    *(f"/gov/service/{name}?api-version={GOVERNANCE_API}" for name in ("join-policy", "users")),
    *(f"/node/{name}" for name in ("metrics", "quotes", "quotes/self", "tx?transaction_id=2.1")),
    *(f"/node/{name}" for name in ("snapshot", "ledger_chunk?since=1")),
)
_OVERLOAD_READS = (
    f"/gov/service/info?api-version={GOVERNANCE_API}",
    "/app/commit",
    *(f"/node/{name}" for name in ("commit", "state", "ready/app", "ready/gov")),
)


class Scenario:
    """`await run()` fills `answers`. The nodes have the same names and roles as in the recordings."""

    def __init__(self, sandbox: Sandbox, recorded: Mapping[RecordedRequest, Answer]) -> None:
        """`sandbox` has the `members`. The scenario repeats the reads in `recorded` at their moments."""
        self.sandbox = sandbox
        self.answers: dict[RecordedRequest, Answer] = {}
        self._members = sandbox.members
        self._counted = RequestCounter()
        self._asked = recorded

    @staticmethod
    def members() -> list[GeneratedMember]:
        return [generate_member(f"member{number}") for number in range(3)]

    async def run(self) -> None:
        try:
            await self._run_services()
            await self.sandbox.close()
            await self._run_busy_service()
        finally:
            await self.sandbox.close()

    async def _run_services(self) -> None:
        # Like the operator, stop the retries of a Pending node from writing to the ledger.
        expires = self.sandbox.build.has(Behaviour.PENDING_NODES_EXPIRE)
        primary = await self.sandbox.run(
            "n0",
            self.sandbox.start_command(),
            **({"pending_node_timeout": "0s"} if expires else {}),
        )
        await self.sandbox.serving(primary)
        await self._ask_all("service Opening, one node", start=primary)

        backup = await self.sandbox.join("n1", primary)
        third = await self.sandbox.join("n2", primary)
        for one in (backup, third):
            await self.sandbox.serving(one)
        await self._wait_for_commit(primary, backup, third)
        await self._ask_all("service Opening, three nodes", primary=primary, backup=backup)

        await self._acknowledge(primary)
        certificate = await primary.service_certificate()
        await self._pass_proposal("service Opening", primary, transition_service_to_open(certificate))
        await self._open_everywhere(primary, backup, third)
        await self._wait_for_commit(primary, backup, third)
        await self._ask_all("service Open, three nodes", primary=primary, backup=backup)

        joiner = await self.sandbox.join("n3", primary)
        await until(lambda: self._pending_at(primary, joiner))
        await self._wait_for_commit(primary, backup, third)
        await self._ask_all("node joined an Open service, not yet trusted", joiner=joiner, primary=primary)

        trust = transition_node_to_trusted(joiner.node.node_id, certificate_time(time.time()))
        await self._pass_proposal("trust a pending node", primary, trust)
        await self.sandbox.serving(joiner)
        await self._wait_for_commit(primary, backup, third, joiner)
        await self._ask_all("four nodes trusted", primary=primary)

        await self._send_invalid_requests(primary)

        await self._pass_proposal("remove a node", primary, remove_node(joiner.node.node_id))
        with primary.without_signatures():
            await until(lambda: self._removal_is_committed(primary, joiner))
            await self._ask_all("node removal just accepted", primary=primary)
        await until(lambda: self._is_fully_retired(joiner))
        primary, backup, third = await self._settled([primary, backup, third])
        await self._ask_all("six seconds after the removal", retired=joiner, primary=primary)
        await joiner.node.stop()
        path = f"/node/network/nodes/{joiner.node.node_id}"
        await self._ask("delete the retired node's record", "primary", primary, "service", "DELETE", path)

        await self._wait_for_commit(primary, backup)
        third.node.kill()
        await self._ask_all("one of three nodes killed", primary=primary, backup=backup)
        backup.node.kill()
        await self._ask_all("two of three nodes killed, 1 s later", survivor=primary)
        await until(lambda: self._candidate(primary))
        await self._ask_all("two of three nodes killed, 9 s later", survivor=primary)
        moment = "two of three nodes killed"
        await self._post(moment, "survivor", primary, self._proposal(trigger_ledger_chunk()))
        primary.node.kill()
        await self._recover(primary, third, certificate)

    async def _recover(self, most_complete: RunningNode, lagging: RunningNode, previous: str) -> None:
        roles = {"recover_from_most_complete": most_complete, "recover_from_lagging": lagging}
        recovered, signatures = [], {"delay": f"{int(4000 * self.sandbox.signature_delay)}ms"}
        for name, (role, old) in zip(("r0", "r2"), roles.items(), strict=True):
            one = await self.sandbox.recover(name, previous, ledger=old.ledger, ledger_signatures=signatures)
            recovered.append(one)
            await until(partial(self._has_state, one, "PartOfPublicNetwork"))
            await self._ask_all("recover node has read its public ledger", **{role: one})
        winner, loser = recovered
        loser.node.kill()

        joiner = await self.sandbox.join("j0", winner)
        await self.sandbox.serving(joiner)
        if not self.sandbox.build.has(Behaviour.RECOVERY_DELETES_OLD_NODES):
            await until(lambda: self._has_removable(winner, 3))
        await self._wait_for_commit(winner, joiner)
        await self._ask_all("a node joined the recovering service", recovered=winner, joiner=joiner)
        certificate = await winner.service_certificate()
        bare = self._proposal(transition_service_to_open(certificate))
        await self._post("open without the previous identity", "primary", winner, bare)
        accept = transition_service_to_open(certificate, previous)
        await self._pass_proposal("accept the recovery", winner, accept)
        await self._wait_for_commit(winner, joiner)
        moment = "recovery accepted"
        await self._ask_all(moment, recovered=winner, joiner=joiner)
        path = f"/gov/recovery/encrypted-shares/{self._members[0].member_id}?api-version={GOVERNANCE_API}"
        share = await self._ask(moment, "primary", winner, "service", "GET", path)
        sealed = share.json()["encryptedShare"]
        message = member_messages.recovery_share(self._members[0], sealed, created_at=int(time.time()))
        await self._post(moment, "primary", winner, message)
        await self._open_everywhere(winner, joiner)
        await self._wait_for_commit(winner, joiner)
        await self._ask_all("recovery complete", recovered=winner, joiner=joiner)

    # Requests.

    async def _ask_all(self, moment: str, **roles: RunningNode) -> None:
        """Repeat the requests that were recorded for these roles at this moment, except for members' messages."""
        wanted = [one for one in self._asked if one.moment == moment and one.node in roles]
        paths = {"<id>": self._members[0].member_id}
        questions = [one for one in wanted if one.method in ("GET", "HEAD") and "encrypted-shares" not in one.path]
        if moment == "service Open, three nodes":
            questions += [one for one in wanted if "encrypted-shares" in one.path]
        await asyncio.gather(
            *(
                self._ask(
                    moment,
                    one.node,
                    roles[one.node],
                    one.interface,
                    one.method,
                    one.path.replace("<id>", paths["<id>"]),
                )
                for one in questions
            )
        )

    async def _ask(
        self, moment: str, role: str, node: RunningNode, interface: str, method: str, path: str, **more: Any
    ) -> httpx.Response:
        question = self._counted.question(moment, role, interface, method, path)
        try:
            response = await node.ask(path, interface=_INTERFACES[interface], method=method, **more)
        except httpx.TransportError as error:
            self.answers[question] = answer_from_error(error)
            return httpx.Response(599)
        if moment == _NOT_RECORDED:
            return response
        recorded = self._asked.get(question)
        headers = {key: response.headers[key] for key in _KEPT_HEADERS if key in response.headers}
        without_headers = recorded is not None and recorded.headers is None and recorded.error is None
        self.answers[question] = Answer(
            response.status_code, None if without_headers else headers, _body(response), None
        )
        return response

    async def _post(self, moment: str, role: str, node: RunningNode, message: Message) -> httpx.Response:
        headers = {"content-type": "application/cose"}
        return await self._ask(
            moment, role, node, "service", "POST", message.path, content=message.body, headers=headers
        )

    # Member actions.

    def _proposal(self, *actions: Action) -> Message:
        return gov_api.proposal(self._members[0], list(actions), created_at=int(time.time()))

    async def _acknowledge(self, node: RunningNode) -> None:
        for member in self._members:
            moment = "service Opening" if member is self._members[0] else _NOT_RECORDED
            now = int(time.time())
            update = gov_api.state_digest_update(member, created_at=now)
            digest = (await self._post(moment, "primary", node, update)).json()["stateDigest"]
            await self._post(moment, "primary", node, gov_api.acknowledgement(member, digest, created_at=now))

    async def _pass_proposal(self, moment: str, node: RunningNode, action: Action) -> None:
        """Submit a proposal and two ballots, read the proposal, and wait for the commit."""
        created = (await self._post(moment, "primary", node, self._proposal(action))).json()
        proposal = created["proposalId"]
        for member in self._members[:2]:
            ballot = member_messages.ballot(member, proposal, YES, created_at=int(time.time()))
            answered = await self._post(moment, "primary", node, ballot)
        path = f"/gov/members/proposals/{proposal}?api-version={GOVERNANCE_API}"
        await self._ask(moment, "primary", node, "service", "GET", path)
        txid = answered.headers["x-ms-ccf-transaction-id"]
        await until(lambda: self._committed(node, txid))

    async def _send_invalid_requests(self, node: RunningNode) -> None:
        stranger = generate_member("stranger")
        chunk = [trigger_ledger_chunk()]
        unknown: Action = {"name": "no_such_action", "args": {}}
        known = self._proposal(unknown)
        await self._post("errors", "primary", node, gov_api.proposal(stranger, chunk, created_at=int(time.time())))
        await self._post("errors", "primary", node, known)
        await self._post("errors", "primary", node, Message(known.path, b"garbage"))

    # Waiting.

    async def _wait_for_commit(self, first: RunningNode, *others: RunningNode) -> None:
        """Wait until everything is signed and committed on all these nodes."""

        async def quiet() -> bool:
            state, commit = await first.get("/node/state"), await first.get("/node/commit")
            seqno = commit["transaction_id"].partition(".")[2]
            signed = str(state["last_signed_seqno"]) == seqno == str(await first.last_seqno())
            agree = [(await one.get("/node/commit")) == commit for one in others]
            acks = (await first.get("/node/consensus"))["details"]["acks"].values()
            return signed and all(agree) and len(acks) >= len(others)

        await until(quiet)

    async def _open_everywhere(self, *nodes: RunningNode) -> None:
        for one in nodes:
            await until(partial(self._answers, one, "/node/ready/app", 204))

    async def _settled(self, nodes: list[RunningNode]) -> list[RunningNode]:
        """Wait until the nodes agree on a primary that has committed in its view.

        Return them with the primary first.
        """
        found: list[RunningNode] = []

        async def agreed() -> bool:
            networks = [await one.get("/node/network") for one in nodes]
            primaries = {(one["primary_id"], one["current_view"]) for one in networks}
            leaders = [one for one in nodes if one.node.node_id == networks[0]["primary_id"]]
            if len(primaries) != 1 or not leaders:
                return False
            commit = (await leaders[0].get("/node/commit"))["transaction_id"]
            acks = (await leaders[0].get("/node/consensus"))["details"]["acks"]
            if not commit.startswith(f"{networks[0]['current_view']}.") or len(acks) != len(nodes) - 1:
                return False
            found[:] = [leaders[0], *(one for one in nodes if one is not leaders[0])]
            return True

        await until(agreed, within=30)
        return found

    async def _answers(self, node: RunningNode, path: str, status: int) -> bool:
        return await node.status(path) == status

    async def _has_state(self, node: RunningNode, state: str) -> bool:
        return await node.state() == state

    async def _committed(self, node: RunningNode, txid: str) -> bool:
        return bool((await node.get(f"/node/tx?transaction_id={txid}"))["status"] == "Committed")

    async def _pending_at(self, primary: RunningNode, joiner: RunningNode) -> bool:
        rows = (await primary.get("/node/network/nodes?status=Pending"))["nodes"]
        return [one["node_id"] for one in rows] == [joiner.node.node_id]

    async def _removal_is_committed(self, primary: RunningNode, joiner: RunningNode) -> bool:
        """Return whether the removal is committed. The caller keeps the `retired_committed` mark uncommitted."""
        configs = (await primary.get("/node/consensus"))["details"]["configs"]
        return len(configs) == 1 and joiner.node.node_id not in configs[0]["nodes"]

    async def _is_fully_retired(self, node: RunningNode) -> bool:
        details = (await node.get("/node/consensus"))["details"]
        return bool(details.get("retirement_phase") == "RetiredCommitted" and details["primary_id"] is None)

    async def _candidate(self, node: RunningNode) -> bool:
        return bool((await node.get("/node/consensus"))["details"]["leadership_state"].endswith("Candidate"))

    async def _has_removable(self, node: RunningNode, count: int) -> bool:
        return len((await node.get("/node/network/removable_nodes"))["nodes"]) == count

    async def _run_busy_service(self) -> None:
        """Run another service, which shows replays, disabled features and overload."""
        limit = {"max_uncommitted_tx_count": _MAX_UNCOMMITTED, "election_timeout": "60s"}
        primary = await self.sandbox.start("p0", consensus=limit)
        await self.sandbox.serving(primary)
        backup = await self.sandbox.join("p1", primary, consensus=limit)
        await self.sandbox.serving(backup)
        await self.sandbox.activate(primary)
        await self.sandbox.open(primary)
        await self._open_everywhere(primary, backup)
        for path in _MORE_READS:
            await self._ask("two nodes", "primary", primary, "service", "GET", path)
        await self._replay(primary)
        await self._wait_for_commit(primary, backup)
        backup.node.kill()
        await self._overload(primary)

    async def _replay(self, node: RunningNode) -> None:
        def signed(created_at: int) -> Message:
            return gov_api.proposal(self._members[0], [trigger_ledger_chunk()], created_at=created_at)

        now = int(time.time())
        first = signed(now)
        await self._post("a new proposal", "primary", node, first)
        await self._post("the same message", "primary", node, first)
        await self._post("the same proposal with a new signature", "primary", node, signed(now))
        await self._post("the same actions a second later", "primary", node, signed(now + 1))
        await self._post("a proposal from before the window", "primary", node, signed(1))

    async def _overload(self, node: RunningNode) -> None:
        """Write until the node refuses. It has lost its majority, so nothing commits."""
        update = gov_api.state_digest_update(self._members[0], created_at=int(time.time()))
        for _ in range(_MAX_UNCOMMITTED):
            await self._post(_NOT_RECORDED, "primary", node, update)
        moment = "too many uncommitted transactions"
        await self._post(moment, "primary", node, update)
        for path in _OVERLOAD_READS:
            await self._ask(moment, "primary", node, "service", "GET", path)


def _body(response: httpx.Response) -> Any:
    return json.loads(response.text) if "json" in response.headers.get("content-type", "") else response.text

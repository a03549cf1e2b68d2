"""`python -m e2e.bench.rollout [--size 1GB]`: replace three nodes by a rollout, and by a script.

The script runs the manual procedure, without pauses, rollouts or snapshots. Three times, it adds a fourth node, trusts
it, waits until it serves, and removes an old node. Its consortium has one member. For the script, `EARLIER_OPERATOR`
can name the checkout of an operator that supports neither rollouts nor snapshots.
"""

import json
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import Any

sys.path.append(str(Path(__file__).parents[2] / "tests"))

from e2e.bench.earlier_operator import EARLIER, earlier_operator
from e2e.bench.filled_network import NO_SNAPSHOTS, fill_ledger, main, new_network, open_with_ledger, snapshot_interval
from e2e.bench.recorder import Recorder, WatchEvent
from e2e.harness.cli_user import CliUser, prepare_cli_user
from e2e.harness.consortium import Consortium
from e2e.harness.environment import Environment
from e2e.harness.network import Network
from e2e.harness.operator_member import add_operator_member
from support.consortium.members import generate_member

TIMEOUT = 900


def measure(environment: Environment, size: int) -> Iterator[str]:
    """Replace all nodes of a network with a ledger of `size` bytes, while a client writes."""
    with new_network(environment) as bank:
        bank.spec["pods"] = {"hostSpread": "Preferred"}
        add_operator_member(bank, environment)
        open_with_ledger(bank, size, snapshot_interval(size))
        yield f"rollout: {_timed(bank, lambda _: bank.kubectl.apply(bank.manifest(historicalCacheSoftLimit='500MB')))}"
    with earlier_operator(environment), new_network(environment) as bank, tempfile.TemporaryDirectory() as keys:
        bank.spec["pods"] = {"hostSpread": "Preferred"}
        bank.consortium = Consortium(threshold=1, members=[generate_member("alice")])
        if not EARLIER:
            bank.spec["snapshots"] = {"txCount": NO_SNAPSHOTS}
        bank.open()
        fill_ledger(bank, size)
        cli = prepare_cli_user(bank, Path(keys))
        yield f"script: {_timed(bank, partial(_replace_by_hand, cli))}"


def _timed(bank: Network, replace: Callable[[Recorder], object]) -> str:
    old = set(bank.trusted())

    def replaced_at(events: list[WatchEvent]) -> float | None:
        """A node may serve before it has all of the ledger: only those that have caught up count."""
        if not events or events[-1].object["status"]["readyNodes"] != "3/3":
            return None
        return events[-1].at if len(now := set(bank.trusted())) == 3 and not now & old else None

    # Use a watch, as `make bench` does. Polling five times a second would take CPU time from the rollout.
    with bank.writer, Recorder(bank.kubectl, ("ccfnetworks",)) as recorder:
        began = time.monotonic()
        replace(recorder)
        took = recorder.wait_for("three new nodes serve, and have caught up", replaced_at, within=TIMEOUT) - began
        bank.check_nothing_is_missing()
    return f"{took:.1f} s; longest pause of commits {bank.writer.longest_pause():.1f} s"


def _replace_by_hand(cli: CliUser, recorder: Recorder) -> None:
    bank, proposal = cli.bank, cli.keys / "remove.json"
    old = [record["nodeId"] for record in bank.records()]

    def wait_for(what: str, check: Callable[[dict[str, Any]], bool]) -> None:
        """Read a fresh status at each event, because the event can be older than the script's last action."""
        recorder.wait_for(what, lambda _events: check(bank.status()) or None, within=TIMEOUT)

    bank.kubectl.apply(bank.manifest(nodes=4))
    for node in old:
        # Earlier operators have no `requiredAction`, so this looks for the name of CCF's action.
        wait_for(
            "a node waits to be trusted", lambda status: "transition_node_to_trusted" in status.get("nextStep", "")
        )
        cli.member("alice", "trust")
        wait_for("the new node serves", lambda status: status["readyNodes"] == "4/4")
        proposal.write_text(json.dumps({"actions": [{"name": "remove_node", "args": {"node_id": node}}]}))
        cli.member("alice", "propose", str(proposal))
    bank.kubectl.apply(bank.manifest())


if __name__ == "__main__":
    sys.exit(main(measure, "0MB"))

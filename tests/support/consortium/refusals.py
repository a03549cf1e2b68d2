"""Puts a member agent's state directory into the state after one poll, without a service or a running agent."""

import contextlib
import io
from pathlib import Path

from ccf_operator.agent import audit_entries, audit_log
from ccf_operator.agent.__main__ import execute
from ccf_operator.agent.decide import decide
from ccf_operator.agent.memory import Memory
from ccf_operator.agent.observation import Observation, Problem, plan_reads
from ccf_operator.agent.settings import Mode, Settings
from ccf_operator.agent.state_directory import StateDirectory
from ccf_operator.member.agent_state import State, Stored
from ccf_operator.member.records import Identity, ServiceView, Witnessed
from ccf_operator.model.txid import TxID
from support.consortium import views

MEMBER = views.id_of("alice")
SETTINGS = Settings(Mode.ACT, views.POLICY, MEMBER, 0.0)


def truncated_view(status: str) -> ServiceView:
    """Return a recovered service whose ledger lacks the last four transactions that the agent saw."""
    created = TxID(4, views.SEEN.seqno - 3)
    summary = views.summary(status=status, create_tx_id=created)
    return views.view(status=status, summary=summary, transactions={views.SEEN: "Invalid"})


def after_poll(
    path: Path,
    view: ServiceView,
    *,
    state: State | None = None,
    answering: tuple[str, ...] = (),
    problem: Problem | None = None,
    witnessed: Witnessed | None = None,
) -> StateDirectory:
    """Create the directory of an agent that has just read `view`. Earlier services respond at `answering`."""
    state = state or State(views.witnessed())
    probes = {identity.key: answering for identity in plan_reads(state, view.summary).probe}
    observation = Observation(0.0, view.summary, view, witnessed, answering=probes, problem=problem)
    decision = decide(state, observation, SETTINGS, views.NOW, Memory())
    directory = StateDirectory(path / "state")
    directory.create()
    directory.save(Stored(decision.state, MEMBER))
    entry = audit_entries.describe(state, observation, decision)
    audit_log.append(directory.audit_file, audit_log.Event.DECISION, **entry)
    return directory


def status_output(directory: StateDirectory) -> str:
    """Return what `status` prints while the agent is running."""
    with directory.lock():
        return _output("status", f"--state-dir={directory.path}")


def request_output(directory: StateDirectory, command: str, identity: Identity) -> str:
    """Run `trust` or `reserve-share` with a service's certificate, and return what it prints."""
    file = directory.path.parent / "cert.pem"
    file.write_text(identity.certificate)
    return _output(command, f"--state-dir={directory.path}", str(file))


def _output(*arguments: str) -> str:
    with contextlib.redirect_stdout(io.StringIO()) as printed:
        assert execute(arguments) == 0
    return printed.getvalue()

"""Checks that a step which would lose a commit is never offered without a warning.

The check knows only the text of `status.nextStep`. It runs each command that has no warning on a copy of the history,
and compares the lost commits with those of a copy in which no administrator acts.

It cannot see a loss that waiting causes too, a fork, or a loss after which no service has a leader. It does not try
advice without a command, the commands in `_CHANGES_NO_LEDGER`, or what only the plugin offers. It does not check
whether a warning is true.
"""

import json
import re
import shlex
from collections.abc import Iterator
from copy import deepcopy
from dataclasses import dataclass

from ccf_operator.api.decision import Action, CCFRecoveryDecisionSpec
from ccf_operator.domain.observation import DecisionView
from model.ccf_model import Entry
from model.history import History
from model.kubernetes_model import Violation
from support.specs.effective import effective_spec

_COMMAND = re.compile(r"(kubectl|echo|crictl) ")
_CHECK = re.compile(r"^kubectl -n \S+ get ccf .*? \| grep -wF (?P<words>.*?) >/dev/null && ")
_READS = re.compile(r"crictl ps |kubectl (-n \S+ )?(get|describe|logs|events|top|cp|exec) ")
_CHANGES_NO_LEDGER = re.compile(
    r"kubectl ccf (ack|renew|trust|vote|withdraw|propose|open|submit-share|replace|rollout) "
    r"|kubectl (-n \S+ )?(annotate|edit|uncordon|replace|patch pv) "
)
"""The members open a service in every trial. The other commands have their own histories, or no effect in the model."""


def _without_check(command: str) -> str:
    """Remove the check that the status still advises the command."""
    return _CHECK.sub("", command)


def _passes_check(history: History, command: str) -> bool:
    if (check := _CHECK.match(command)) is None:
        return True
    [words], status = shlex.split(check["words"]), history.status
    texts = (status.next_step, *(condition.message for condition in status.conditions))
    return any(re.search(rf"(?<!\w){re.escape(words)}(?!\w)", text) for text in texts)


@dataclass
class OfferedStep:
    commands: list[str]
    has_warning: bool

    @property
    def kind(self) -> list[str]:
        """The words of the command that say what it does."""
        words = re.sub(r"-n \S+ ", "", _without_check(self.commands[0])).split()
        return words[1:4] if words[1] == "ccf" else words[1:3]


def offered_steps(next_step: str) -> list[OfferedStep]:
    """Return the steps that change something. A warning covers the next one, and later ones of the same kind."""
    steps: list[OfferedStep] = []
    is_warned = follows_command = False
    for line in next_step.splitlines():
        is_warned |= line.startswith("Warning: ")
        changes = bool(_COMMAND.match(line)) and not _READS.match(_without_check(line))
        if changes and (follows_command or "CCFRecoveryDecision" in line):
            steps[-1].commands.append(line)
        elif changes:
            step = OfferedStep([line], is_warned)
            step.has_warning |= bool(steps) and steps[-1].has_warning and steps[-1].kind == step.kind
            steps.append(step)
            is_warned = False
        follows_command = changes
    return steps


def assert_losing_steps_have_warnings(history: History) -> Iterator[str]:
    """Try each step that has no warning, and yield what it was. Raises Violation if one loses a commit."""
    for step in offered_steps(history.status.next_step):
        last = step.commands[0].rpartition(" && ")[2]  # An annotation precedes the deletion of a PVC.
        if step.has_warning or _CHANGES_NO_LEDGER.search(last):
            continue
        if lost := lost_by(history, step):
            raise Violation(f"{step.commands[0]} loses {len(lost)} commits, and is offered without a warning")
        yield " ".join(step.kind)


def lost_by(history: History, step: OfferedStep) -> set[Entry]:
    """Return the commits that the network loses only if an administrator follows the step."""
    lost = _lost_after(history, step.commands)
    return lost and lost - _lost_after(history, [])


def _lost_after(original: History, commands: list[str]) -> set[Entry]:
    history = deepcopy(original, {id(status): status for status in original.statuses[:-1]})
    committed = set(history.committed.values())
    history.check = history.invariants.check_written = lambda *_: None  # They would stop the trial at the loss.
    _run_all(history, commands)
    for seconds in (0, 70, 700, 0):  # This outlasts the deadlines of pods that cannot start.
        history.pass_time(seconds)
        history.settle(25)
        history.accept()
        history.submit_shares()
    leader = history.recovering_leader() or history.leader()
    return committed - set(leader.log) if leader is not None else set()


def follow_step(history: History, step: OfferedStep) -> None:
    """Run the commands of a step as they are printed."""
    _run_all(history, step.commands)


def _run_all(history: History, commands: list[str]) -> None:
    manifests = [command for command in commands if "CCFRecoveryDecision" in command]
    for command in manifests or commands:
        _run(history, command)
        history.reconcile()


def _run(history: History, command: str) -> None:
    if not _passes_check(history, command):
        return
    words = shlex.split(re.sub(r"-n \S+", "", _without_check(command)))
    match words:
        case ["echo", manifest, *_]:
            _create_decision(history, CCFRecoveryDecisionSpec.model_validate(json.loads(manifest)["spec"]))
        case ["kubectl", "ccf", "recovery", ("abort" | "resume") as action, _]:
            history.decide(Action(action.capitalize()))
        case ["kubectl", "taint", *_]:
            for name in [name for name, machine in history.cluster.machines.items() if not machine.works]:
                history.cluster.declare_host_lost(name, deleted=False, lingers=False)
        case ["kubectl", "delete", "pod", *pods]:
            for name in history.cluster.pods.keys() & set(pods):
                history.delete_by_hand(name)
        case ["kubectl", "patch", "ccf", *_, "&&", "kubectl", "delete", "ccf", _]:
            for part in _without_check(command).split(" && "):
                _run(history, part)
        case ["kubectl", "delete", "ccf", _]:
            if history.spec.is_deletion_protected:
                raise Violation(f"deletion protection refuses this command: {command}")
            history.deleting = True
            history.settle(60)
            if history.gone:
                history.apply_with_new_uid()
        case ["kubectl", "patch", "ccf", *_, patch]:
            spec = _merged(history.spec.model_dump(mode="json", by_alias=True), json.loads(patch)["spec"])
            history.spec, history.generation = effective_spec(spec), history.generation + 1
        case _:
            raise Violation(f"the model cannot try this command, which has no warning: {command}")


def _create_decision(history: History, spec: CCFRecoveryDecisionSpec) -> None:
    if spec.action is Action.START:
        history.given_up.add(history.status.service.public_key)
    number = len(history.decisions)
    history.decisions.append(DecisionView(f"offered-{number}", f"uid-offered-{number}", history.now, spec))


def _merged(old: object, patch: object) -> object:
    if not isinstance(old, dict) or not isinstance(patch, dict):
        return patch
    return old | {key: _merged(old.get(key), value) for key, value in patch.items()}

"""Around the scenario: the cluster before it, the hints after it, and an end in any case."""

from __future__ import annotations

import argparse
import os
import subprocess
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from subprocess import SubprocessError

from rich.console import Console

from e2e.demo import keys, next_steps
from e2e.demo.cleanup import clean
from e2e.demo.next_steps import Hint
from e2e.demo.scenario import Lost, Scenario
from e2e.demo.screen import Screen
from e2e.demo.status_diff import Tone
from e2e.demo.status_watch import NeedsPerson, Stuck
from e2e.harness.environment import ROOT, Environment, NotReady, prepare
from e2e.harness.faults import CLUSTER
from e2e.harness.kubectl import Kubectl, KubectlFailed
from e2e.harness.network import Network
from e2e.harness.waiting import NeverHappened
from simulator.versions import DEFAULT

NAMESPACE = "ccf-demo"
WIDTH = 100
PREPARING = 30.0
"""Seconds between two signs of life while others, who tell more, make the cluster ready."""
BUILD = ROOT / "build" / "demo"

STOPS = (NotReady, Stuck, Lost, NeverHappened, KubectlFailed, SubprocessError, RuntimeError, OSError)
"""What ends the scenario early, with a message that says why."""


def main(arguments: Sequence[str]) -> int:
    """Run the scenario, or clean up after it."""
    parser = argparse.ArgumentParser(prog="python -m e2e.demo", description="A CCF network lost and recovered, live.")
    parser.add_argument("what", nargs="?", choices=["run", "clean"], default="run", help="default: run")
    demo = Demo(Screen(_console()))
    act = {"run": demo.run, "clean": demo.clean}[parser.parse_args(arguments).what]
    try:
        act()
    except KeyboardInterrupt:
        demo.stop("stopped by you; what is there stays as it is")
        return 130
    except NeedsPerson as need:
        demo.stop(f"the demo stops here: {need}", Hint("What to do:", [need.next_step]))
        return 1
    except STOPS as problem:
        demo.stop(f"the demo stops here: {problem}")
        return 1
    return 0


def describe_ccf(variables: Mapping[str, str]) -> str:
    """Say what the nodes run, given the environment variables that select it."""
    if image := variables.get("CCF_IMAGE"):
        return f"the nodes run the image {image}"
    return f"CCF is simulated: the nodes run tests/simulator as CCF {variables.get('CCF_VERSION') or DEFAULT}"


def _console() -> Console:
    for stream in (sys.stdout, sys.stderr):
        stream.reconfigure(errors="replace")  # type: ignore[union-attr]
    return Console(highlight=False, width=min(Console().width, WIDTH))


class Demo:
    """The scenario and what is around it: it knows the cluster as soon as there is one."""

    def __init__(self, screen: Screen) -> None:
        self._screen = screen
        self._kubectl: Kubectl | None = None

    def run(self) -> None:
        """The scenario from the cluster to the hints."""
        self._screen.chapter("A cluster with the operator on it")
        setting = self._prepare().in_namespace(NAMESPACE)
        self._kubectl = setting.kubectl
        clean(setting.kubectl, self._screen)
        network = Network(setting)
        keys.write(network.consortium.members, BUILD / "members")
        Scenario(network, self._screen).run()
        certificate = BUILD / "service_cert.pem"
        certificate.write_text(network.identity()["service_cert.pem"])
        self._screen.chapter("The cluster is still up")
        entry = network.client.committed[-1]
        self._hint(next_steps.inspection(setting.kubectl, network.name))
        self._hint(next_steps.go_on(network, entry, certificate, BUILD / "members"))
        self._hint(next_steps.removal(setting.kubectl))

    def clean(self) -> None:
        """Remove what the scenario has left."""
        self._kubectl = _kubectl()
        if self._kubectl is None:
            self._screen.text("There is no cluster, so there is nothing to clean up.")
            return
        clean(self._kubectl, self._screen)
        self._screen.text(f"Nothing is left of namespace {NAMESPACE}.")

    def stop(self, why: str, *remedies: Hint) -> None:
        """Say why the scenario ends before its end, and how to look at what is there."""
        self._screen.say("demo", why, Tone.BAD)
        self._hint(remedies)
        if self._kubectl is None:
            self._screen.text(next_steps.once_more())
        else:
            self._hint([*next_steps.inspection(self._kubectl, Network.name), *next_steps.removal(self._kubectl)])

    def _prepare(self) -> Environment:
        with self._screen.heartbeat("still", every=PREPARING) as beat:

            def say(text: str) -> None:
                beat.show(text)
                self._screen.say("demo", text)

            environment = prepare(say)
        self._screen.say("demo", "the operator runs", Tone.GOOD)
        self._screen.say("demo", describe_ccf(os.environ))
        return environment

    def _hint(self, hints: Sequence[Hint]) -> None:
        for hint in hints:
            self._screen.text(hint.purpose)
            for command in hint.commands:
                self._screen.command(command)


def _kubectl() -> Kubectl | None:
    """kubectl on the cluster that is there; none is brought up for it."""
    if os.environ.get("CLUSTER") == "existing":
        return Kubectl("kubectl", None, NAMESPACE)
    kubeconfig = _output("kubeconfig")
    if not Path(kubeconfig).exists():
        return None
    return Kubectl(f"{_output('binaries')}/kubectl", kubeconfig, NAMESPACE)


def _output(what: str) -> str:
    done = subprocess.run([CLUSTER, what], stdout=subprocess.PIPE, text=True, check=False)
    if done.returncode != 0:
        raise NotReady(f"{CLUSTER} {what} failed; see above")
    return done.stdout.strip()

"""This module selects and prepares the cluster, runs the scenario, and shows what you can do next."""

import argparse
import os
import subprocess
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from subprocess import SubprocessError

from rich.console import Console

from e2e.cluster.say import ClusterError
from e2e.demo import existing_cluster, keys, manifests, next_steps
from e2e.demo.agent_pods import AgentPods
from e2e.demo.cleanup import clean
from e2e.demo.consent import NotConfirmed, select_target
from e2e.demo.next_steps import Hint
from e2e.demo.prerequisites import reason_for_existing_cluster
from e2e.demo.scenario import Lost, Scenario
from e2e.demo.screen import Screen
from e2e.demo.status_diff import Tone, next_step_lines
from e2e.demo.status_watch import NeedsAdministrator, Stuck
from e2e.harness.environment import OPERATOR_NAMESPACE, RELEASE, ROOT, NotReady, Say, existing_setting, prepare
from e2e.harness.faults import CLUSTER
from e2e.harness.kubectl import Kubectl, KubectlFailed
from e2e.harness.network import Network
from e2e.harness.recommended_setup import operator_member_objects, recommended_network
from e2e.harness.waiting import NeverHappened
from simulator.versions import DEFAULT

NAMESPACE = "ccf-demo"
WIDTH = 100
PREPARATION_HEARTBEAT = 30.0
"""Seconds between progress lines while the cluster is prepared. The build tools also print their own progress."""
BUILD = ROOT / "build" / "demo"

EXPECTED_ERRORS = (
    ClusterError,
    NotReady,
    Stuck,
    Lost,
    NeverHappened,
    KubectlFailed,
    SubprocessError,
    RuntimeError,
    OSError,
)
"""Errors that stop the demo with a message instead of a traceback."""


def main(arguments: Sequence[str]) -> int:
    """Run the demo or remove it, and return the exit code."""
    parser = argparse.ArgumentParser(
        prog="python -m e2e.demo",
        description="Show how the operator recovers a CCF network. See e2e/README.md for the environment variables.",
    )
    parser.add_argument("what", nargs="?", choices=["run", "clean"], default="run", help="default: run")
    screen = Screen(_console())
    demo = Demo(screen)
    act = {"run": demo.run, "clean": demo.clean}[parser.parse_args(arguments).what]
    try:
        act()
    except KeyboardInterrupt:
        demo.stop("You interrupted the demo. The objects that it created still exist.")
        return 130
    except NotConfirmed as refusal:
        screen.say("demo", str(refusal), Tone.BAD)
        return 1
    except NeedsAdministrator as need:
        demo.stop(f"The demo stopped. {need}", need.next_step)
        return 1
    except EXPECTED_ERRORS as problem:
        demo.stop(f"The demo stopped: {problem}")
        return 1
    return 0


def describe_ccf(variables: Mapping[str, str]) -> str:
    """Return a sentence about what the nodes run, given the environment variables that select it."""
    if image := variables.get("CCF_IMAGE"):
        return f"The nodes run the image {image}."
    return f"CCF is simulated. The nodes run tests/simulator as CCF {variables.get('CCF_VERSION') or DEFAULT}."


def _console() -> Console:
    for stream in (sys.stdout, sys.stderr):
        stream.reconfigure(errors="replace")  # type: ignore[union-attr]
    return Console(highlight=False, width=min(Console().width, WIDTH))


class Demo:
    """One run of the demo. It records how far it got, so that it can suggest the right commands after a failure."""

    def __init__(self, screen: Screen) -> None:
        self._screen = screen
        self._hints: list[Hint] = []

    def run(self) -> None:
        """Prepare the cluster, run the scenario, and show the next steps."""
        self._screen.chapter("Prepare the cluster and the operator")
        agents, operator = self._prepare_existing() if self._uses_existing_cluster() else self._prepare_own()
        network = agents.network
        self._screen.say("demo", "The operator is running.", Tone.GOOD)
        self._screen.say("demo", describe_ccf(os.environ))
        keys.write(network.consortium.members, BUILD / "members")
        manifests.create(network.kubectl, operator_member_objects(network, operator))
        Scenario(network, agents, self._screen).run()
        certificate = BUILD / "service_cert.pem"
        certificate.write_text(network.identity()["service_cert.pem"])
        self._screen.chapter("The network and the agents are still running")
        self._show(next_steps.inspection(network.kubectl, network.name, operator))
        self._show(next_steps.experiments(network, network.client.committed[-1], certificate, BUILD / "members"))
        self._show(next_steps.removal(network.kubectl))

    def clean(self) -> None:
        """Remove what the demo created."""
        if self._uses_existing_cluster():
            existing_cluster.remove(select_target(os.environ, NAMESPACE), os.environ, self._screen)
            return
        kubectl = _own_kubectl()
        if kubectl is None:
            self._screen.text("The local test cluster is not running, so there is nothing to remove from it.")
        else:
            self._suggest_inspection(kubectl, (OPERATOR_NAMESPACE, RELEASE))
            clean(kubectl, self._screen)
            self._screen.text(f"Namespace {NAMESPACE} is removed from the local test cluster.")
        self._show([Hint("If you ran the demo on another cluster, run:", ["make demo-clean CLUSTER=existing"])])

    def stop(self, why: str, next_step: str = "") -> None:
        """Report why the demo stopped early, and how to inspect or remove what it created."""
        self._screen.say("demo", why, Tone.BAD)
        for line in next_step_lines(next_step):
            self._screen.say("operator", line.text, line.tone)
        self._show(self._hints)

    def _uses_existing_cluster(self) -> bool:
        reason = reason_for_existing_cluster(os.environ)
        if reason is not None:
            self._screen.text(reason)
        return reason is not None

    def _prepare_own(self) -> tuple[AgentPods, existing_cluster.OperatorName]:
        self._hints = next_steps.after_failed_start()
        with self._preparing() as say:
            environment = prepare(say)
        setting = environment.in_namespace(NAMESPACE)
        operator = (OPERATOR_NAMESPACE, RELEASE)
        self._suggest_inspection(setting.kubectl, operator)
        clean(setting.kubectl, self._screen)
        setting.kubectl.run("create", "namespace", NAMESPACE)
        network = recommended_network(setting, storage_class=setting.faults.ext4_volumes())
        setting.faults.recycle_volumes()
        return AgentPods(network, environment.helm, environment.operator_image), operator

    def _prepare_existing(self) -> tuple[AgentPods, existing_cluster.OperatorName]:
        target = select_target(os.environ, NAMESPACE)
        existing_cluster.approve_installation(target, os.environ, self._screen)
        self._hints = next_steps.removal(target.kubectl)
        with self._preparing() as say:
            image, operator = existing_cluster.install(target, os.environ, self._screen, say)
            self._suggest_inspection(target.kubectl, operator)
            existing_cluster.wait_for_operator(target.kubectl, operator)
        storage_class = os.environ.get("STORAGE_CLASS", "")
        network = recommended_network(existing_setting(target.kubectl, image), storage_class=storage_class or None)
        deployment = target.kubectl.within(operator[0]).get("deployment", operator[1])
        operator_image = manifests.variables(deployment)["CCF_OPERATOR_IMAGE"]
        return AgentPods(network, manifests.find_helm(), operator_image, storage_class), operator

    @contextmanager
    def _preparing(self) -> Iterator[Say]:
        with self._screen.heartbeat("Still working", every=PREPARATION_HEARTBEAT) as beat:

            def say(text: str) -> None:
                beat.show(text)
                self._screen.say("demo", text)

            yield say

    def _suggest_inspection(self, kubectl: Kubectl, operator: existing_cluster.OperatorName) -> None:
        self._hints = [*next_steps.inspection(kubectl, Network.name, operator), *next_steps.removal(kubectl)]

    def _show(self, hints: Sequence[Hint]) -> None:
        for hint in hints:
            self._screen.text(hint.purpose)
            for command in hint.commands:
                self._screen.command(command)


def _own_kubectl() -> Kubectl | None:
    """Return kubectl for the local test cluster, or None if that cluster does not exist."""
    kubeconfig = _output("kubeconfig")
    if not Path(kubeconfig).exists():
        return None
    return Kubectl(f"{_output('binaries')}/kubectl", kubeconfig, NAMESPACE)


def _output(what: str) -> str:
    done = subprocess.run([CLUSTER, what], stdout=subprocess.PIPE, text=True, check=False)
    if done.returncode != 0:
        raise NotReady(f"This command failed, and its output is above: {CLUSTER} {what}")
    return done.stdout.strip()

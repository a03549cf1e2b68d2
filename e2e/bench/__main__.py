"""`python -m e2e.bench [--runs N]`: compare recoveries by the operator, by a script, and with member agents.

If `EARLIER_OPERATOR` names a checkout, its operator runs last and is compared with the same runs of the script.
"""

import argparse
import asyncio
import secrets
import sys
import time
from collections.abc import Sequence
from contextlib import nullcontext
from pathlib import Path

sys.path.append(str(Path(__file__).parents[2] / "tests"))

from ccf_operator.render.node_spec import Platform
from e2e.bench import by_operator, by_script, timeline
from e2e.bench.earlier_operator import EARLIER, earlier_operator
from e2e.bench.footprint import footprints
from e2e.bench.milestones import PodRoles, pod_milestones
from e2e.bench.recorder import Recorder
from e2e.bench.result import Footprint, Run, Variant, describe_footprint, table
from e2e.bench.setup import Setup
from e2e.harness.agents import Agent
from e2e.harness.environment import Environment, NotReady, prepare
from e2e.harness.kubectl import Kubectl, KubectlFailed
from e2e.harness.network import Network
from e2e.harness.running_agents import running_agents
from e2e.harness.waiting import NeverHappened, eventually

PROGRAM = "python -m e2e.bench"
RUNS = 5


def main() -> int:
    """Return 0 on success, 1 if a run fails, and 2 if the cluster cannot be prepared."""
    parser = argparse.ArgumentParser(prog=PROGRAM, description=__doc__)
    parser.add_argument("--runs", type=int, default=RUNS, help=f"recoveries by each (default {RUNS})")
    parser.add_argument("--only", choices=[who.value for who in Variant], help="only one kind of recovery")
    parser.add_argument("--timeline", action="store_true", help="list the events of each recovery")
    parser.add_argument("--no-footprint", action="store_true", help="do not measure the agents' memory and CPU")
    options = parser.parse_args()
    try:
        environment = prepare(say, enforces_policies=True)
    except NotReady as problem:
        say(str(problem))
        return 2
    wanted = [Variant(options.only)] if options.only else list(Variant)
    runs, earlier = list[Run](), list[Run]()
    measured = list[Footprint]()
    try:
        for number in range(options.runs):
            # Rotate the order, so that a gradual slowdown affects all variants equally.
            first = number % len(wanted)
            for who in wanted[first:] + wanted[:first]:
                measures = who is Variant.AGENTS and number == options.runs - 1 and not options.no_footprint
                runs.append(run(environment, who, measured if measures else None, shows_timeline=options.timeline))
        with earlier_operator(environment):
            earlier.extend(run(environment, Variant.OPERATOR) for _ in range(options.runs if EARLIER else 0))
    except (NeverHappened, KubectlFailed, RuntimeError, TimeoutError) as problem:
        say(f"stopped: {problem}")
        return 1
    finally:
        if runs:
            print(table(runs), *map(describe_footprint, measured), sep="\n", flush=True)
        if earlier:
            print(
                f"\n{EARLIER}:",
                table([*earlier, *(it for it in runs if it.who is Variant.SCRIPT)]),
                sep="\n",
                flush=True,
            )
    return 0


def run(
    environment: Environment, who: Variant, measured: list[Footprint] | None = None, *, shows_timeline: bool = False
) -> Run:
    """Recover a new network in its own namespace. If `measured` is given, add the agents' footprints to it."""
    setting = environment.in_namespace(f"bench-{who.value}-{secrets.token_hex(2)}")
    kubectl = setting.kubectl
    setting.faults.recycle_volumes()
    kubectl.run("create", "namespace", kubectl.namespace)
    try:
        network = Network(setting, spec={"storage": {"durability": "Periodic"}})
        network.open()
        network.write(5)
        with running_agents(network) if who is Variant.AGENTS else nullcontext(()) as agents:
            with Recorder(kubectl) as recorder:
                zero, found = _recovered(environment, who, network, recorder)
            if shows_timeline:
                say(f"{who.value}:\n{_timeline(recorder, agents, zero, found)}")
            if measured is not None:
                say("measuring the agents' memory and CPU")
                measured += footprints(network, agents)
    finally:
        remove(environment, kubectl)
    say(f"{who.value}: " + ", ".join(f"{milestone.value} {at:.2f}" for milestone, at in found.took.items()))
    return found


def remove(environment: Environment, kubectl: Kubectl) -> None:
    """Delete the namespace of a run and scale the operator back to one replica, with retries."""

    def gone() -> bool:
        environment.operator.scale(1)
        if kubectl.exists("namespace", kubectl.namespace):
            kubectl.delete_networks(kubectl.names("ccfnetwork"), "--wait=false")
            kubectl.delete("namespace", [kubectl.namespace], "--wait=false")
        return not kubectl.exists("namespace", kubectl.namespace)

    eventually(f"nothing is left of {kubectl.namespace}", gone, within=180, every=1)


def _recovered(environment: Environment, who: Variant, network: Network, recorder: Recorder) -> tuple[float, Run]:
    """Kill the majority, and return the time of that with the result."""
    primary = network.primary()
    backups = sorted(set(network.trusted()) - {primary})
    setup = Setup(network, recorder, network.object(), killed=[primary, backups[0]], survivor=backups[1])
    if who is Variant.SCRIPT:
        environment.operator.scale(0)
        asyncio.run(by_script.remove_pod_finalizers(setup))
    zero = setup.kill()
    if who is not Variant.SCRIPT:
        winner, marks = by_operator.recover(setup, has_agents=who is Variant.AGENTS)
    else:
        platform = Platform(environment.operator_image, network.setting.cluster_domain)
        winner, marks = by_script.recover(setup, platform)
    roles = PodRoles(killed=frozenset(setup.killed), old=frozenset(setup.old), winner=winner)
    took = {**pod_milestones(recorder.events, roles), **marks}
    return zero, Run(
        who, {milestone: took[milestone] - zero for milestone in sorted(took, key=lambda milestone: took[milestone])}
    )


def _timeline(recorder: Recorder, agents: Sequence[Agent], zero: float, found: Run) -> str:
    entries = [*timeline.changes(recorder.events), *((zero + at, one.upper()) for one, at in found.took.items())]
    for agent in agents:
        entries += timeline.audited(agent.member.name, agent.audit(), time.time() - time.monotonic())
    return timeline.text(entries, zero)


def say(text: str) -> None:
    """Print a progress message."""
    print(f"bench: {text}", file=sys.stderr, flush=True)


if __name__ == "__main__":
    sys.exit(main())

"""Implements the `drill` command, which tests a recovery with a disposable network."""

from __future__ import annotations

from typing import Annotated

import typer
from rich.console import Console

from ccf_operator.cli.arguments import completion_words
from ccf_operator.cli.arguments.options import Connectivity, Output, on_cluster
from ccf_operator.cli.cluster.connectivity import Route
from ccf_operator.cli.cluster.kubectl import Kubectl
from ccf_operator.cli.display.formatting import Format
from ccf_operator.cli.display.output import message_console
from ccf_operator.cli.drill.consortium import new_consortium
from ccf_operator.cli.drill.exercises import Exercises
from ccf_operator.cli.drill.guards import check_cluster
from ccf_operator.cli.drill.inventory import Inventory, another_drill, find_drills, new_name
from ccf_operator.cli.drill.options import DrillOptions
from ccf_operator.cli.drill.original import Original
from ccf_operator.cli.drill.plan import Plan, plan_copy, plan_twin
from ccf_operator.cli.drill.reading import find_original
from ccf_operator.cli.drill.run import Run
from ccf_operator.cli.drill.step import Step
from ccf_operator.cli.drill.twin import twin_spec
from ccf_operator.cli.drill.view import print_list, show_result
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.governance.confirmation import confirm
from ccf_operator.cli.new_network.options import read_constitution
from ccf_operator.cli.preflight.reads import current_namespace

_TIMEOUT = 600
_COPY_TIMEOUT = 6 * 3600

Name = Annotated[
    str | None,
    typer.Argument(metavar="NETWORK", help="Name of the CCFNetwork.", autocompletion=completion_words.networks),
]


@on_cluster
async def drill(
    kubectl: Kubectl,
    options: DrillOptions,
    name: Name = None,
    clean_up: Annotated[bool, typer.Option("--clean-up", help="Only delete what killed drills have left.")] = False,
    seconds: Annotated[
        int | None,
        typer.Option(
            "--timeout", metavar="SECONDS", min=1, help="Limit of each wait: 600, or 21600 with --from-backup."
        ),
    ] = None,
    yes: Annotated[bool, typer.Option("--yes", "-y", help="Start without prompting.")] = False,
    output: Output = Format.TEXT,
    connectivity: Connectivity = Route.AUTO,
) -> None:
    """Test a recovery without touching your network.

    The command creates a twin with the same image, storage and pod settings, its own member and an empty ledger. It
    replaces a node, loses the quorum, and restores backups. With --from-backup, it instead recovers the public ledger
    of your newest backup, in a copy that cannot be opened.

    The command shows its plan and prompts first. It deletes what it created, and lists what remains. If a step fails,
    it writes a report to the current directory, and the exit code is 10.
    """
    _check_usage(name, options, clean_up=clean_up)
    out = message_console(output)
    seconds = seconds or (_COPY_TIMEOUT if options.from_backup else _TIMEOUT)
    if clean_up:
        inventory = Inventory(kubectl.within(await current_namespace(kubectl)), new_name(), seconds)
        plan = Plan([], [])
    else:
        original = await find_original(kubectl, name, options.filename)
        inventory = Inventory(kubectl.within(original.namespace), new_name(), seconds)
        plan = await _plan(original, inventory, options, connectivity, out)
    run = Run(inventory, plan, await find_drills(inventory.kubectl))
    if run.steps:
        heading = f"Plan of {inventory.name} in namespace {inventory.kubectl.namespace}"
        print_list(out, heading, [step.title for step in run.steps])
        print_list(out, "Not tested", plan.untested)
        confirm("Continue?", "You declined, so nothing was changed.", skip_prompt=yes)
    try:
        await run.perform(out)
    finally:
        show_result(out, run.document(), output)
    if run.failure is not None:
        raise run.failure


def _check_usage(name: str | None, options: DrillOptions, *, clean_up: bool) -> None:
    if clean_up and (name is not None or options != DrillOptions()):
        raise Failure(Exit.USAGE, "--clean-up applies to the whole namespace.", "Remove the network and its options.")
    if not clean_up and not name and options.filename is None:
        raise Failure(Exit.USAGE, "The command needs a network.", "Give its name, or its manifest with --filename.")
    if options.from_backup and options.prefix is not None:
        raise Failure(Exit.USAGE, "--from-backup writes nothing to the storage.", "Remove --prefix.")
    if options.skip_archive and not options.from_backup:
        raise Failure(Exit.USAGE, "--skip-archive requires --from-backup.", "Add --from-backup.")


async def _plan(original: Original, inventory: Inventory, options: DrillOptions, route: Route, out: Console) -> Plan:
    kubectl = inventory.kubectl
    restore = original.newest_copy(skip_archive=options.skip_archive) if options.from_backup else None
    selecting = await kubectl.list("services,poddisruptionbudgets", "")
    spec, omitted = twin_spec(original.spec, selecting, with_secrets=options.with_secrets, restore=restore)
    consortium, constitution = new_consortium(), read_constitution(())
    spec["members"] = [consortium.member_spec]
    spec["constitution"] = {"configMapRef": {"name": inventory.name}, "files": list(constitution)}
    if options.priority_class:
        spec["pods"]["priorityClassName"] = options.priority_class
    exercises = Exercises(inventory, spec, consortium, route, out)
    plan = plan_copy(original, restore, exercises) if restore else plan_twin(original, exercises, options.prefix)
    config_map = inventory.manifest("ConfigMap", inventory.name, data=constitution)

    async def check() -> str:
        # A rollout, which replaces a node of a small twin, needs the quota of one more node.
        nodes = spec["nodes"] + (1 if restore is None and spec["nodes"] in (1, 2) else 0)
        warning = await check_cluster(kubectl, [config_map, exercises.network(nodes=nodes), *plan.objects], route)
        await inventory.create(config_map)
        if others := (await find_drills(kubectl)).keys() - {inventory.name}:
            raise another_drill(min(others))
        return warning

    plan.steps.insert(0, Step("check", "Check the policies and quotas", check))
    if omitted:
        plan.untested.append(f"Settings that the drill omits to protect {original.name}: {', '.join(omitted)}.")
    plan.original, plan.exercises = original.name, exercises
    return plan

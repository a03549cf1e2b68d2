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
from ccf_operator.cli.drill.copy_plan import plan_copies
from ccf_operator.cli.drill.dry_runs import volume_sizes
from ccf_operator.cli.drill.inventory import Inventory, find_drills, new_name
from ccf_operator.cli.drill.options import DrillOptions
from ccf_operator.cli.drill.original import Original
from ccf_operator.cli.drill.plan import Plan, begin_plan
from ccf_operator.cli.drill.reading import find_original
from ccf_operator.cli.drill.run import Run
from ccf_operator.cli.drill.twin_plan import plan_twin
from ccf_operator.cli.drill.view import show_plan, show_result
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.governance.confirmation import confirm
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

    The command checks that nothing would stop a recovery of your network. It then creates a twin with the same image,
    StorageClass and pod settings, its own member and an empty ledger. It replaces a node, loses the quorum, and
    restores backups.

    With --from-backup, it instead recovers the public ledger from the archive and from each backup location, in copies
    that cannot be opened. Each must hold this service, and be as recent as its schedule or interval promises.

    The command shows its plan and prompts first. It deletes what it created, and lists what remains. If a step fails,
    it writes a report to the current directory, and the exit code is 10. If it gives way to a real recovery, the exit
    code is 8.
    """
    _check_usage(name, options, clean_up=clean_up)
    out = message_console(output)
    seconds = seconds or (_COPY_TIMEOUT if options.from_backup else _TIMEOUT)
    if clean_up:
        inventory = Inventory(kubectl.within(await current_namespace(kubectl)), new_name(), seconds)
        plan = Plan()
    else:
        original = await find_original(kubectl, name, options.filename)
        inventory = Inventory(kubectl.within(original.namespace), new_name(), seconds)
        plan = await _plan(original, inventory, options, connectivity, out)
    run = Run(inventory, plan, await find_drills(inventory.kubectl))
    if run.steps:
        heading = f"Plan of {inventory.name} in namespace {inventory.kubectl.namespace}"
        show_plan(out, heading, run.steps, plan)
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
    plan = await begin_plan(original, inventory, options, route, out)
    if options.from_backup:
        plan_copies(plan, original, skip_archive=options.skip_archive)
    else:
        sizes = await volume_sizes(inventory.kubectl, plan.networks[0].network())
        plan_twin(plan, original, options.prefix, sizes)
    return plan

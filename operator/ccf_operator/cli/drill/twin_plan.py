"""Plans the drill of an empty twin."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial

from ccf_operator.api.spec import RecoveryMode
from ccf_operator.cli.cluster.kubectl import Object
from ccf_operator.cli.drill.locations import SNAPSHOT, address, own_location, restore_source
from ccf_operator.cli.drill.original import Original
from ccf_operator.cli.drill.original_checks import check_original, recheck_original
from ccf_operator.cli.drill.plan import KEYS_ADVICE, Plan
from ccf_operator.cli.drill.step import Step
from ccf_operator.domain.quorum.quorum_loss import majority
from ccf_operator.model import labels


def plan_twin(plan: Plan, original: Original, prefix: str | None, sizes: Sequence[str]) -> None:
    """Complete the plan. `sizes` are the volume sizes to try, of which the last is the original's."""
    plan.untested += [
        "A power cut, a lost host or zone, and a failover. The drill only deletes pods.",
        "Your application's endpoints, and your ledger. To test the ledger, use --from-backup.",
        f"Your constitution, members and agents. {KEYS_ADVICE}",
    ]
    if (mode := original.spec.get("recovery", {}).get("mode")) in (RecoveryMode.MANUAL, RecoveryMode.DISABLED):
        plan.untested.append(f"The recovery mode {mode}. The twin recovers automatically, but your network does not.")
    _add_failures(plan)
    _add_restores(plan, original, prefix)
    _add_original_checks(plan, original)
    _size_volumes(plan, sizes)


def _add_failures(plan: Plan) -> None:
    [twin] = plan.networks
    nodes = twin.spec["nodes"]
    twin.untested = plan.untested
    plan.steps.append(Step("open", "Create and open an empty twin", twin.open_smallest))
    plan.steps.append(Step("replace", "Replace a node", twin.replace_node))
    if majority(nodes) < nodes:
        plan.steps.append(Step("lose-majority", "Lose a majority of the nodes", partial(twin.lose, majority(nodes))))
    plan.steps.append(Step("lose-all", "Lose all nodes", partial(twin.lose, nodes)))


def _add_restores(plan: Plan, original: Original, prefix: str | None) -> None:
    [twin] = plan.networks
    inventory = twin.inventory

    def add(kind: str, what: str, spec: Object, location: Object) -> None:
        name = f"{inventory.name}-{len(plan.objects)}"
        own = own_location(location, name, prefix)
        manifest = inventory.manifest(kind, name, spec=spec | {"network": inventory.name, "destination": own})
        restore: Object = {"source": restore_source(own, name)}
        if kind == labels.ARCHIVE_KIND:
            restore["archive"] = {}
        plan.objects.append(manifest)
        plan.steps.append(Step(what, f"Write the {what} to {address(own)}", partial(twin.store, manifest)))
        title = f"Delete the twin, and restore the {what}"
        plan.steps.append(Step(f"restore-{what}", title, partial(twin.restore, restore)))

    for location in original.backup_locations:
        if (modes := original.access_modes(location)) is None or "ReadWriteMany" in modes:
            add(labels.BACKUP_KIND, "backup", {}, location)
        else:  # The twin could tie the volume to a host that the original's backups cannot use.
            why = "the twin shares only a bound ReadWriteMany PVC"
            plan.untested.append(f"Backups to {address(location)}, because {why}.")
    if (archive := original.archive) is not None:
        add(labels.ARCHIVE_KIND, "archive", archive["spec"], original.location_of(archive))
    if not original.backup_locations:
        plan.untested.append("Backups, because the network has no CCFBackupSchedule and no complete CCFBackup.")


def _add_original_checks(plan: Plan, original: Original) -> None:
    """Check the original before the twin opens, and again at the end."""
    if original.status is None:
        plan.untested.append(f"Network {original.name} itself, because it does not exist in this namespace.")
        return
    [twin] = plan.networks
    check = partial(check_original, twin.inventory.kubectl, original.name, twin.route, plan.untested)
    plan.steps.insert(1, Step("check-original", f"Check that nothing would stop a recovery of {original.name}", check))
    recheck = partial(recheck_original, twin.inventory.kubectl, original.name)
    plan.steps.append(Step("recheck-original", f"Check that {original.name} has not failed meanwhile", recheck))


def _size_volumes(plan: Plan, sizes: Sequence[str]) -> None:
    [twin] = plan.networks
    smallest, *larger = sizes
    twin.resize(smallest)
    twin.larger_sizes = larger
    count = twin.spec["nodes"] + 1  # A replacement can get a new volume.
    for manifest in plan.objects:
        count += twin.spec["nodes"]
        if SNAPSHOT in manifest["spec"]["destination"]:
            count += 1  # Its verification needs a volume.
    plan.volumes.append(f"The twin needs about {count} volumes of {smallest} in total.")
    if larger:
        plan.volumes.append(f"If the storage driver refuses that size, the drill tries {' and then '.join(larger)}.")
        plan.untested.append(f"Whether the cluster can provide more volumes of {larger[-1]}.")

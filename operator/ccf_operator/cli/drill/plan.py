"""Lists the steps of a drill."""

from __future__ import annotations

from dataclasses import dataclass, field
from functools import partial

from ccf_operator.api.spec import RecoveryMode
from ccf_operator.cli.cluster.kubectl import Object
from ccf_operator.cli.drill.exercises import Exercises
from ccf_operator.cli.drill.original import Original, restore_source
from ccf_operator.cli.drill.step import Step
from ccf_operator.cli.drill.twin import address, own_location
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.domain.quorum.quorum_loss import majority
from ccf_operator.model import labels

_KEYS = "Each member can test its keys with 'kubectl ccf keys check'."


@dataclass
class Plan:
    """What a drill does and does not test. `objects` are the backups and archives that it creates."""

    steps: list[Step]
    untested: list[str]
    objects: list[Object] = field(default_factory=list)
    original: str | None = None
    exercises: Exercises | None = None


def plan_twin(original: Original, exercises: Exercises, prefix: str | None) -> Plan:
    """Return the plan for an empty twin."""
    nodes, inventory = exercises.spec["nodes"], exercises.inventory
    steps = [
        Step("open", "Create and open an empty twin", exercises.open),
        Step("replace", "Replace a node", exercises.replace_node),
    ]
    if majority(nodes) < nodes:
        steps.append(Step("lose-majority", "Lose a majority of the nodes", partial(exercises.lose, majority(nodes))))
    steps.append(Step("lose-all", "Lose all nodes", partial(exercises.lose, nodes)))
    untested = [
        "A power cut, a lost host or zone, and a failover. The drill only deletes pods.",
        "Your application's endpoints, and your ledger. To test the ledger, use --from-backup.",
        f"Your constitution, members and agents. {_KEYS}",
    ]
    if (mode := original.spec.get("recovery", {}).get("mode")) in (RecoveryMode.MANUAL, RecoveryMode.DISABLED):
        untested.append(f"The recovery mode {mode}. The twin recovers automatically, but your network does not.")
    plan = Plan(steps, untested)

    def add_copy(kind: str, what: str, spec: Object, location: Object) -> None:
        name = f"{inventory.name}-{len(plan.objects)}"
        own = own_location(location, name, prefix)
        manifest = inventory.manifest(kind, name, spec=spec | {"network": inventory.name, "destination": own})
        restore = {"source": restore_source(own, name)} | ({"archive": {}} if kind == labels.ARCHIVE_KIND else {})
        plan.objects.append(manifest)
        steps.append(Step(what, f"Write the {what} to {address(own)}", partial(exercises.store, manifest)))
        title = f"Delete the twin, and restore the {what}"
        steps.append(Step(f"restore-{what}", title, partial(exercises.restore, restore)))

    for location in original.backup_locations:
        if (modes := original.access_modes(location)) is None or "ReadWriteMany" in modes:
            add_copy(labels.BACKUP_KIND, "backup", {}, location)
        else:  # The twin could tie the volume to a host that the original's backups cannot use.
            untested.append(f"Backups to {address(location)}, because the twin shares only a bound ReadWriteMany PVC.")
    if (archive := original.archive) is not None:
        add_copy(labels.ARCHIVE_KIND, "archive", archive["spec"], original.location_of(archive))
    if not original.backup_locations:
        untested.append("Backups, because the network has no CCFBackupSchedule and no complete CCFBackup.")
    return plan


def plan_copy(original: Original, restore: Object, exercises: Exercises) -> Plan:
    """Return the plan for a copy from a backup. Raises Failure rather than bind a PVC to an arbitrary host."""
    if original.access_modes(restore["source"]) == []:
        raise Failure(
            Exit.NOT_FOUND, f"The PVC of {address(restore['source'])} is not bound.", "Create a backup first."
        )
    what = "archive" if "archive" in restore else "newest backup"
    title = f"Recover the public ledger from the {what} in {address(restore['source'])}"
    untested = [f"Decryption of the private ledger, because the drill uses no recovery share. {_KEYS}"]
    return Plan([Step("recover-copy", title, exercises.recover_copy)], untested)

"""Builds each command that changes something, together with what it can lose.

A `Step` accepts only a `ReadOnlyCommand` or an `Offer`, and only this module creates offers. Advice therefore cannot
contain a command without its consequence.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Literal

from ccf_operator.api.decision import Action
from ccf_operator.api.spec import RecoveryMode
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.observation import ClaimView
from ccf_operator.domain.presentation import consequences
from ccf_operator.domain.presentation.consequence import Consequence, Harmless
from ccf_operator.domain.presentation.consequences import GOVERNANCE, LOSES_NOTHING
from ccf_operator.domain.recovery.stakes import stakes_of
from ccf_operator.model import labels, names
from ccf_operator.model.command_lines import (
    NetworkCommands,
    kubectl_command,
    missing_node_command,
    plugin_command,
    stopped_node_flags,
    taint_command,
)


@dataclass(frozen=True)
class Offer:
    """A command that changes something. `command` may hold several commands, one on each line."""

    command: str
    consequence: Consequence
    without_plugin: str | None = None
    """The plain kubectl command that creates the same CCFRecoveryDecision as the `kubectl ccf` command."""


def commands_for(context: ReadOnlyContext) -> NetworkCommands:
    """Return the command builder for the network."""
    return NetworkCommands(context.name, context.namespace)


# Decisions


def decision(context: ReadOnlyContext, action: Action, token: str, *, volume: str | None = None) -> Offer:
    """Create a CCFRecoveryDecision."""
    commands = commands_for(context)
    flag = ("--volume",) if action is Action.ADOPT else ()  # The other commands take the volume as an argument.
    plugin = commands.plugin(f"recovery {action.lower()}", *((*flag, volume) if volume is not None else ()))
    consequence = consequences.of_decision(stakes_of(context), action, volume=volume)
    return Offer(plugin, consequence, commands.decide(action, token, volume=volume))


def exclusions(context: ReadOnlyContext, volumes: Sequence[str]) -> list[Offer]:
    """Exclude each volume. The offers share the consequence of excluding all of them."""
    commands, consequence = commands_for(context), consequences.of_exclusion(stakes_of(context), volumes)
    return [
        Offer(
            commands.plugin("recovery exclude", volume),
            consequence,
            commands.decide(Action.EXCLUDE, context.attempt.token, volume=volume),
        )
        for volume in volumes
    ]


def name_stopped_nodes(context: ReadOnlyContext, nodes: Sequence[str], token: str) -> tuple[Offer, Offer]:
    """Confirm that these nodes have stopped. The first offer uses the plugin, and the second uses only kubectl."""
    commands = commands_for(context)
    consequence = consequences.of_decision(stakes_of(context), Action.ABORT, stopped_nodes=nodes)
    return (
        Offer(commands.plugin("recovery abort", *stopped_node_flags(nodes)), consequence),
        Offer(commands.decide(Action.ABORT, token, stopped_nodes=nodes), consequence),
    )


def failover(context: ReadOnlyContext, fenced_site: str, token: str | None = None) -> Offer:
    """Take the archive over. Without a token, only the plugin's command is offered."""
    commands = commands_for(context)
    return Offer(
        commands.plugin("failover", "--fenced-site", fenced_site),
        consequences.of_decision(stakes_of(context), Action.FAILOVER),
        commands.decide(Action.FAILOVER, token, fenced_site=fenced_site) if token is not None else None,
    )


def new_attempt(context: ReadOnlyContext) -> Offer:
    """Abort the attempt and resume recovery."""
    commands = commands_for(context)
    both = f"{commands.plugin('recovery abort')}\n{commands.plugin('recovery resume')}"
    return Offer(both, consequences.of_continuing(stakes_of(context)))


def ignore_after_recreation(context: ReadOnlyContext) -> Offer:
    """Ignore this network's volumes in its successor, whose token is not known yet."""
    consequence = consequences.of_decision(stakes_of(context), Action.IGNORE)
    return Offer(commands_for(context).plugin("recovery ignore"), consequence)


# Kubernetes objects


def taint(context: ReadOnlyContext, effect: Literal["NoExecute", "NoSchedule"]) -> Offer:
    """Declare the Kubernetes node NAME out of service."""
    return Offer(taint_command(effect=effect), consequences.of_taint(stakes_of(context)))


def delete_attachments(context: ReadOnlyContext, attachments: Mapping[str, str]) -> Offer:
    """Make the storage driver detach disks from deleted Nodes. `attachments` has the Node of each VolumeAttachment.

    A VM that is recreated under its old name gets attachments with the old names. Each command therefore continues only
    if the API server reports that the Node does not exist.
    """
    commands = (
        f"{missing_node_command(host)} && "
        f"{kubectl_command('delete', 'volumeattachment', name, '--ignore-not-found', '--wait=false')}"
        for name, host in attachments.items()
    )
    return Offer("\n".join(commands), consequences.of_detaching(stakes_of(context)))


def delete_pods(context: ReadOnlyContext, pods: Iterable[str]) -> Offer:
    """Delete the pods of nodes, unless the status has stopped advising that."""
    pods = list(pods)
    return Offer(commands_for(context).delete_pods(pods), consequences.of_stopping(stakes_of(context), pods))


def replace_stuck_joiners(context: ReadOnlyContext, nodes: Iterable[str]) -> Offer:
    """Ask the operator to replace joiners that cannot reach the service.

    A joiner retries every second, and an unopened service trusts it without a vote. It can therefore be part of the
    quorum before any status or label shows that. The operator asks the joiner and the primary just before it acts.
    """
    commands = (commands_for(context).plugin("replace", node) for node in nodes)
    return Offer("\n".join(commands), consequences.REPLACE_STUCK_JOINERS)


def forget_pod(context: ReadOnlyContext, pod: str) -> Offer:
    """Remove the finalizers of a pod whose termination is not proven."""
    patch = '[{"op":"remove","path":"/metadata/finalizers"}]'
    command = commands_for(context).kubectl("patch", "pod", pod, "--type", "json", "-p", patch)
    return Offer(command, consequences.FORGET_POD)


def discard_ledgers(context: ReadOnlyContext, nodes: Sequence[str], helpers: Sequence[str]) -> Offer:
    """Remove the last pods that keep Kubernetes from deleting the volumes."""
    kubectl, patch = commands_for(context).kubectl, '{"metadata":{"finalizers":null}}'
    commands = [kubectl("patch", "pod", *nodes, "--type", "merge", "-p", patch)] if nodes else []
    commands += [kubectl("delete", "pod", *helpers)] if helpers else []
    return Offer("\n".join(commands), consequences.DISCARD_LEDGERS)


def delete_claims(context: ReadOnlyContext, claims: Iterable[str]) -> Offer:
    """Delete PVCs that hold ledgers."""
    return Offer(commands_for(context).delete_claims(*claims), consequences.DELETE_LEDGER)


def delete_volume(context: ReadOnlyContext, claim: ClaimView) -> Offer:
    """Delete a PVC permanently. The operator would recreate the PVC of a retained PersistentVolume."""
    if claim.reclaim_policy == "Delete":
        return delete_claims(context, [claim.name])
    commands = commands_for(context)
    # The annotation comes first, because you cannot cancel the deletion of the PersistentVolume.
    steps = (
        commands.allow_deletion(claim.name),
        kubectl_command("delete", "pv", str(claim.volume_name), "--wait=false"),
        commands.kubectl("delete", "pvc", claim.name),
    )
    return Offer(" && ".join(steps), consequences.DELETE_LEDGER)


def delete_unbound_claims(context: ReadOnlyContext, claims: Iterable[str]) -> Offer:
    """Delete PVCs that never had a volume."""
    return Offer(commands_for(context).delete_claims(*claims), LOSES_NOTHING)


def delete_network(context: ReadOnlyContext) -> Offer:
    """Delete the CCFNetwork, unless the status has stopped advising that."""
    commands, deletion = commands_for(context), ("delete", "ccf", context.name)
    command = f"{commands.is_advised(*deletion)} && {_without_protection(context, commands.kubectl(*deletion))}"
    return Offer(command, consequences.of_deleting_network(context.status))


def delete_drill(context: ReadOnlyContext) -> Offer:
    """Delete a restore drill and its volume."""
    # The network comes first, so that it is deleted even if its PVC does not exist.
    network = delete_network(context).command
    claim = commands_for(context).delete_claims(names.restored_volume(context.name, context.uid))
    consequence = Harmless("This command deletes only a copy, so it loses no data.")
    return Offer(f"{network} && {claim}", consequence)


def drill_from_backup(network: names.NetworkRef) -> Offer:
    """Test the backups of another network."""
    command = plugin_command("drill", network.name, "--from-backup", "-n", network.namespace)
    return Offer(command, Harmless("The drill uses a copy, and does not change the network."))


def _without_protection(context: ReadOnlyContext, deletion: str) -> str:
    """Return a command that deletes the CCFNetwork, preceded by one that turns off its protection if it has any."""
    if not context.spec.is_deletion_protected:
        return deletion
    unprotect = commands_for(context).patch('{"spec":{"deletionProtection":false}}')
    return f"{unprotect} && {deletion}"


def hand_over_objects(namespace: str, network_uid: str, objects: Iterable[str]) -> Offer:
    """Assign objects, each in the form `kind/name`, to a network."""
    owner = f"{labels.NETWORK_UID}={network_uid}"
    return Offer(kubectl_command("annotate", *objects, owner, "--overwrite", "--namespace", namespace), LOSES_NOTHING)


def restore_status(context: ReadOnlyContext) -> Offer:
    """Replace the status with the copy in FILE."""
    return Offer(commands_for(context).kubectl("replace", "--subresource=status", "-f", "FILE"), LOSES_NOTHING)


def cordon(machine: str) -> Offer:
    """Keep new pods off a Kubernetes node."""
    return Offer(kubectl_command("cordon", machine), LOSES_NOTHING)


def uncordon(machine: str) -> Offer:
    """Allow pods on a Kubernetes node again."""
    return Offer(kubectl_command("uncordon", machine), LOSES_NOTHING)


def edit(namespace: str, kind: str, name: str) -> Offer:
    """Open an object in an editor, to correct a setting."""
    return Offer(kubectl_command("edit", kind, name, namespace=namespace), LOSES_NOTHING)


def update_secret(context: ReadOnlyContext, secret: str, source: str) -> Offer:
    """Set keys of a Secret. `source` is the argument of `kubectl create secret generic` that reads them."""
    kubectl = commands_for(context).kubectl
    create = kubectl("create", "secret", "generic", secret, source, "--dry-run=client", "-o", "yaml")
    # `kubectl apply` would remove the other keys that it has applied before, such as a CA certificate.
    patch = kubectl("patch", "secret", secret, "--type", "merge", "--patch-file", "/dev/stdin")
    return Offer(f"{create} | {patch}", Harmless("This command loses no data. The operator retries automatically."))


# The spec


def change_setting(context: ReadOnlyContext, merge_patch: str) -> Offer:
    """Change a setting that has no influence on which data is kept, such as a size or a limit."""
    return Offer(commands_for(context).patch(merge_patch), LOSES_NOTHING)


def skip_volume_snapshots(context: ReadOnlyContext, merge_patch: str) -> Offer:
    """Change `snapshotBefore`, so that a recovery continues."""
    return Offer(commands_for(context).patch(merge_patch), consequences.of_continuing(stakes_of(context)))


def recover_automatically(context: ReadOnlyContext) -> Offer:
    """Set the recovery mode to Automatic, in which a standing approval applies."""
    stakes = stakes_of(context)
    automatic = replace(stakes, recovery=stakes.recovery.model_copy(update={"mode": RecoveryMode.AUTOMATIC}))
    command = commands_for(context).patch('{"spec":{"recovery":{"mode":"Automatic"}}}')
    return Offer(command, consequences.of_continuing(automatic))


def become_standby(context: ReadOnlyContext) -> Offer:
    """Make a site that was replaced a standby."""
    consequence = Harmless("This command keeps the old PVCs unchanged, so it loses no data.")
    return Offer(commands_for(context).patch('{"spec": {"standby": true}}'), consequence)


def allow_virtual(context: ReadOnlyContext) -> Offer:
    """Let a confidential network run without SEV-SNP."""
    command = commands_for(context).patch('{"spec":{"confidential":{"allowVirtual":true}}}')
    return Offer(command, consequences.ALLOW_VIRTUAL)


def allow_unverified_volumes(context: ReadOnlyContext) -> Offer:
    """Let a service open although its ledger does not reach the volumes."""
    command = commands_for(context).patch('{"spec":{"recovery":{"allowUnverifiedVolumes":true}}}')
    return Offer(command, consequences.ALLOW_UNVERIFIED_VOLUMES)


def allow_unenforced_policy(context: ReadOnlyContext) -> Offer:
    """Let a new or recovered service open although any pod can join it."""
    command = commands_for(context).patch('{"spec":{"networkPolicy":{"allowUnenforced":true}}}')
    return Offer(command, consequences.ALLOW_UNENFORCED_POLICY)


def open_alone(context: ReadOnlyContext) -> Offer:
    """Let a new or recovered service open without a second node. Run late, the patch alone would remove nodes."""
    commands, patch = commands_for(context), '{"spec":{"nodes":1}}'
    return Offer(f"{commands.is_advised(patch)} && {commands.patch(patch)}", consequences.OPEN_ALONE)


def sync_periodically(context: ReadOnlyContext) -> Offer:
    """Let a new service open without synchronous writes."""
    command = commands_for(context).patch('{"spec":{"storage":{"durability":"Periodic"}}}')
    return Offer(command, consequences.SYNC_PERIODICALLY)


def rollout(context: ReadOnlyContext, verb: Literal["abort", "rebalance", "resume"]) -> Offer:
    """Control a rollout, which replaces nodes only while the others form a quorum."""
    return Offer(commands_for(context).plugin(f"rollout {verb}"), LOSES_NOTHING)


def replace_node(context: ReadOnlyContext, node: str) -> Offer:
    """Request a rollout that replaces one node."""
    return Offer(commands_for(context).plugin("replace", node), LOSES_NOTHING)


# Members


def govern(
    context: ReadOnlyContext, command: Literal["ack", "renew", "trust", "vote", "withdraw"], *arguments: str
) -> Offer:
    """Run a member's command."""
    return Offer(commands_for(context).plugin(command, *arguments), GOVERNANCE)


def propose(context: ReadOnlyContext, proposal: object, file: str) -> Offer:
    """Write a proposal to a file, and submit it."""
    return Offer(commands_for(context).propose(proposal, file), GOVERNANCE)


def open_service(context: ReadOnlyContext, command: Literal["open", "submit-share", "vote"], *arguments: str) -> Offer:
    """Run a member's command that helps to open a service."""
    return Offer(commands_for(context).plugin(command, *arguments), consequences.of_opening(context.status))

"""What people change in a network's spec to steer how its nodes are replaced, as merge patches."""

from __future__ import annotations

import json
from datetime import datetime
from typing import Any

from ccf_operator.api.rollout_status import RolloutPhase, RolloutStatus
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.ccf.versions.upgrades import Refused
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.network import Network
from ccf_operator.cli.tolerant_reading import UPGRADE, known_parts, read_spec
from ccf_operator.domain.image_versions import refused_return
from ccf_operator.domain.spec_digests import with_settings
from ccf_operator.model.command_lines import kubectl_command, plugin_command

Patch = dict[str, Any]


def pause_patch() -> Patch:
    """Nodes that are well stay as they are."""
    return {"spec": {"rollout": {"paused": True}}}


def resume_patch(now: datetime) -> Patch:
    """The rollout goes on, though it was paused or had stopped by itself."""
    return {"spec": {"rollout": {"paused": False, "resumedAt": now.isoformat(timespec="seconds")}}}


def abort_patch(network: Network) -> Patch:
    """What the nodes were made of before. Raises Failure where there is nothing to go back to, or no way."""
    rollout = in_progress(network)
    if rollout is None:
        raise Failure(
            Exit.REFUSED,
            f"no rollout of {network.name} is in progress",
            "to go back, change the spec (to an older release of CCF with rollout.allowDowngrade): kubectl edit ccf",
        )
    if rollout.rollback and rollout.failure is None:
        raise _goes_back_already(network, rollout.to.image)
    if (refused := refused_return(network.status, rollout.previous.image)) is not None:
        raise Failure(Exit.REFUSED, *_no_way_back(network, rollout, refused))
    changed: Patch = {}
    current = network.status.current_revision
    if current is not None and current.is_same(rollout.previous):
        _check_settings_are_known(network, current.settings)
        now = read_spec(CCFNetworkSpec, network.spec, network.name)
        before = with_settings(now, current.settings)
        changed = _merge_patch(
            *(one.model_dump(mode="json", by_alias=True, exclude_none=True) for one in (now, before))
        )
    if rollout.previous.image != rollout.to.image:
        changed["image"] = rollout.previous.image
    if rollout.previous.command != rollout.to.command:
        changed["command"] = rollout.previous.command
    if rollout.from_storage_class:
        if rollout.from_storage_class != (network.spec.get("storage") or {}).get("storageClassName"):
            changed["storage"] = {"storageClassName": rollout.from_storage_class}
        elif not changed:
            raise _goes_back_already(network, f"storage class {rollout.from_storage_class}")
    if not changed:
        raise Failure(
            Exit.REFUSED,
            "neither the image nor the command has changed, and the operator knows no more of what was before",
            f"take the last change of the spec back: {kubectl_command('edit', 'ccf', network.name)}",
        )
    return {"spec": {**changed, "rollout": {"paused": False}}}


def _check_settings_are_known(network: Network, settings: str | None) -> None:
    """Raises Failure if this plugin could restore only a part of the previous settings."""
    try:
        previous = json.loads(settings or "{}")
    except ValueError:
        return  # `with_settings` ignores them
    if known_parts(CCFNetworkSpec, previous) != previous:
        why = f"The previous spec of {network.name} has settings that this plugin does not know and cannot restore."
        raise Failure(Exit.REFUSED, why, UPGRADE)


def _goes_back_already(network: Network, to: str) -> Failure:
    return Failure(
        Exit.REFUSED,
        f"the rollout of {network.name} goes back already, to {to}",
        f"see how far it is: {plugin_command('rollout', 'status', network.name)}",
    )


def _merge_patch(now: Patch, wanted: Patch) -> Patch:
    """What makes the one of the other (RFC 7386)."""
    patch: Patch = dict.fromkeys(now.keys() - wanted.keys())
    for name, value in wanted.items():
        if (there := now.get(name)) != value:
            patch[name] = _merge_patch(there, value) if isinstance(there, dict) and isinstance(value, dict) else value
    return patch


def _no_way_back(network: Network, rollout: RolloutStatus, refused: Refused) -> tuple[str, str]:
    """Why the nodes of before cannot come back, and what to do instead."""
    written, image = network.status.service.versions, rollout.previous.image
    assert written is not None, "of a ledger that nobody knows nothing speaks against an image"
    newest, name = written.newest, network.name
    return (
        f"nodes of CCF {newest} have joined {name}: those of {image} can neither join them nor read what they write "
        f"({refused.why})",
        f"go on to another image of CCF {newest.partition('.')[0]}: set spec.image "
        f"({kubectl_command('edit', 'ccf', name)}); "
        f"meanwhile the nodes can stay as they are: {plugin_command('rollout', 'pause', name)}",
    )


def replace_patch(network: Network, node: str) -> Patch:
    """Another node in the place of this one. Raises Failure if the network has no such node."""
    living = [record.name for record in network.status.nodes if record.ended is None and record.stop is None]
    if node not in living:
        raise Failure(
            Exit.NOT_FOUND,
            f"{network.name} has no node {node!r} that runs",
            f"name one of these: {', '.join(living) or 'none runs'}",
        )
    before = (network.spec.get("rollout") or {}).get("replace") or []
    return {"spec": {"rollout": {"replace": [*(name for name in before if name in living and name != node), node]}}}


def in_progress(network: Network) -> RolloutStatus | None:
    """The rollout that is not complete."""
    rollout = network.status.rollout
    return rollout if rollout is not None and rollout.phase is not RolloutPhase.COMPLETE else None


def describe(rollout: RolloutStatus | None) -> list[str]:
    """How far a rollout is, in lines."""
    if rollout is None:
        return ["no node has been replaced yet but those that had ended"]
    lines = [f"{rollout.phase.value}: {rollout.done} of {rollout.total} nodes are as the spec wants them"]
    if rollout.previous.image != rollout.to.image:
        lines.append(f"from {rollout.previous.image} to {rollout.to.image}")
    if rollout.failure is not None and rollout.phase is not RolloutPhase.STOPPED:
        lines.append(f"it goes back, for {rollout.failure.message}")
    if rollout.drained_machines:
        lines.append(f"for machines that are drained: {', '.join(rollout.drained_machines)}")
    return [*lines, rollout.message] if rollout.message else lines

"""What people read of a rollout, and what they are asked because of it."""

from __future__ import annotations

from collections.abc import Callable

from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.rollout_status import RolloutPhase, RolloutStatus
from ccf_operator.api.status import RefusedAttestation
from ccf_operator.ccf.governance.actions import add_snp_host_data, add_snp_measurement, add_virtual_host_data
from ccf_operator.ccf.governance.messages import Action
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.image_versions import refused_return
from ccf_operator.domain.presentation.message import (
    Message,
    Step,
    commands_for,
    for_members,
    for_person,
)
from ccf_operator.domain.rollout.failures import awaits_permission
from ccf_operator.domain.rollout.host_data import application_file, is_virtual, probed_host_data
from ccf_operator.domain.rollout.progress import describe_revisions


def describe_rollout(rollout: RolloutStatus | None) -> str:
    """Describe the progress of a rollout. The result is empty if none is in progress."""
    if rollout is None or rollout.phase is RolloutPhase.COMPLETE:
        return ""
    if rollout.failure is not None and rollout.phase is not RolloutPhase.STOPPED:
        return f"new nodes are made as before the rollout, for {rollout.failure.message}: {rollout.message}"
    done = "can stay" if rollout.previous.is_same(rollout.to) else "are replaced"
    said = f"{rollout.done} of {rollout.total} nodes {done} ({describe_revisions(rollout)})"
    if rollout.phase is RolloutPhase.PAUSED:
        return f"{said}, and the others stay: {rollout.message}"
    return f"{said}{', and no more are' if rollout.phase is RolloutPhase.STOPPED else ''}: {rollout.message}"


def advise_on_rollout(context: ReadOnlyContext) -> Message | None:
    """What somebody must do for a rollout to go on; None if nothing, or if no more than to trust and remove nodes."""
    rollout = context.status.rollout
    if rollout is None or rollout.phase is RolloutPhase.COMPLETE:
        return None
    if rollout.failure is not None or rollout.phase is RolloutPhase.STOPPED:
        return _end(context, rollout)
    if rollout.phase is RolloutPhase.WAITING and awaits_permission(context.status.join_failures, context.spec):
        described, action = _action_that_allows(context)
        step = Step(f"members: allow the code of {rollout.to.image}: propose and vote {described}")
        propose = commands_for(context).propose({"actions": [action]}, "allow-code.json") if action else None
        return for_members(ActionKind.ALLOW_CODE, step, command=propose)
    return None


def _action_that_allows(context: ReadOnlyContext) -> tuple[str, Action | None]:
    """By what CCF has refused: in words, and itself where its value is known."""
    spec, failures = context.spec, context.status.join_failures
    refused = failures.refused if failures is not None else None
    attested = failures.attested if failures is not None else None
    measurement = attested.snp_measurement if attested is not None else None
    host_data = attested.host_data if attested is not None else probed_host_data(context)
    allow: Callable[[str], Action]
    if refused is RefusedAttestation.UVM_ENDORSEMENT:
        return "add_snp_uvm_endorsement, with did, feed and svn of the machines' utility VM", None
    if refused is RefusedAttestation.MEASUREMENT:
        words = "add_snp_measurement, with the launch measurement of the machines' utility VM as measurement"
        value, allow = measurement, add_snp_measurement
    elif measurement is not None or (attested is None and not is_virtual(spec)):
        words = "add_snp_host_data, with the SHA-256 of the new pods' security policy as host_data"
        value, allow = host_data, add_snp_host_data
    else:
        digest = f"the SHA-256 of {application_file(spec) or 'the application'} in the image"
        words = f'add_virtual_host_data, with metadata "" and as host_data {digest}'
        value, allow = host_data, add_virtual_host_data
    if value is None:
        return words, None
    return f"{words}: {value}, if that is the one that you trust", allow(value)


def _end(context: ReadOnlyContext, rollout: RolloutStatus) -> Message:
    commands = commands_for(context)
    resume = commands.plugin("rollout resume")
    runs_the_same = (rollout.previous.image, rollout.previous.command) == (rollout.to.image, rollout.to.command)
    if runs_the_same and context.status.current_revision is None:
        return for_person(
            ActionKind.END_ROLLOUT, Step("correct the spec, or take its last change back; to try again", resume)
        )
    if refused_return(context.status, rollout.previous.image) is not None:
        text = f"name another image in spec.image: nodes of {rollout.previous.image} cannot join any more; to try again"
        return for_person(ActionKind.END_ROLLOUT, Step(text, resume))
    back = commands.plugin("rollout abort")
    before = rollout.previous.image
    if rollout.from_storage_class and rollout.previous.is_same(rollout.to):
        before = f"storage class {rollout.from_storage_class}"
    step = Step(f"correct the spec, or go back to {before}: {back}; to try again", resume)
    return for_person(ActionKind.END_ROLLOUT, step, command=back)

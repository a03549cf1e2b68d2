"""Describes the progress of a rollout, and advises on a rollout that waits or has failed."""

from collections.abc import Callable

from ccf_operator.api.attempt_status import SpecTrial
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.rollout_status import RolloutPhase, RolloutStatus
from ccf_operator.api.status import RefusedAttestation
from ccf_operator.ccf.governance.actions import add_snp_host_data, add_snp_measurement, add_virtual_host_data
from ccf_operator.ccf.governance.messages import Action
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.image_versions import refused_return
from ccf_operator.domain.presentation import offers
from ccf_operator.domain.presentation.failed_nodes_advice import step_to_add_room
from ccf_operator.domain.presentation.message import (
    Message,
    Step,
    clock_time,
    for_members,
    for_person,
    optional,
)
from ccf_operator.domain.presentation.processor_advice import advise_on_refused_processor
from ccf_operator.domain.quorum.node_verdict import has_all_nodes
from ccf_operator.domain.recovery.spec_trial import SCHEDULED_WITHIN
from ccf_operator.domain.rollout.failed_nodes import NO_ROOM_AFTER, joiner_without_room
from ccf_operator.domain.rollout.failures import awaits_permission, failure_of_spec
from ccf_operator.domain.rollout.host_data import application_file, is_virtual, probed_host_data
from ccf_operator.domain.rollout.join_policy import awaits_host_data
from ccf_operator.domain.rollout.progress import describe_revisions
from ccf_operator.domain.sentences import join_sentences


def describe_rollout(rollout: RolloutStatus | None) -> str:
    """Describe the progress of a rollout. The result is empty if none is in progress."""
    if rollout is None or rollout.phase is RolloutPhase.COMPLETE:
        return ""
    if rollout.failure is not None and rollout.phase is not RolloutPhase.STOPPED:
        reverted = "The rollout has failed, so new nodes use the previous revision."
        return join_sentences(reverted, rollout.failure.message, rollout.message)
    progress = f"The rollout has replaced {rollout.done} of {rollout.total} nodes."
    if rollout.previous.is_same(rollout.to):
        progress = f"The rollout must still replace {rollout.total - rollout.done} of {rollout.total} nodes."
    state = {
        RolloutPhase.PAUSED: "The rollout is paused, so the other nodes keep running.",
        RolloutPhase.STOPPED: "The rollout has stopped and replaces no more nodes.",
    }.get(rollout.phase)
    return join_sentences(progress, describe_revisions(rollout), state, rollout.message)


def advise_on_rollout(context: ReadOnlyContext) -> Message | None:
    """Return the advice for a rollout that has failed or that waits for the members to allow its code, or else None.

    `service_summary` builds the requests to trust or remove nodes.
    """
    rollout = context.status.rollout
    if rollout is None or rollout.phase is RolloutPhase.COMPLETE:
        return None
    if rollout.failure is not None:
        return _advise_on_failure(context, rollout).followed_by(_advise_on_missing_room(context))
    if rollout.phase is RolloutPhase.STOPPED:
        return _advise_on_pending_pod(context, rollout)
    is_refused = awaits_permission(context.status.join_failures, context.spec) or awaits_host_data(context)
    if rollout.phase is RolloutPhase.WAITING and is_refused:
        advice = advise_on_refused_processor(context) or _advise_on_unknown_refusal(context)
        if advice is not None and not awaits_host_data(context):
            return advice
        instructions, action = _action_that_allows(context)
        text = f"The members must allow the code in image {rollout.to.image}. {instructions}"
        propose = offers.propose(context, {"actions": [action]}, "allow-code.json") if action else None
        step = Step(f"{text} If you trust that value, propose it:", propose) if propose else Step(text)
        return for_members(ActionKind.ALLOW_CODE, step, command=step.command)
    return None


def add_stopped_rollout(context: ReadOnlyContext, message: Message) -> Message:
    """Say whether candidates use the spec of a stopped rollout, and how they can if they fit on no Kubernetes node."""
    attempt, failure = context.status.attempt, failure_of_spec(context)
    if attempt is None or failure is None:
        return message
    if attempt.spec_trial is SpecTrial.RUNNING:
        return message.with_details("The candidates failed with the previous revision, so they now use the spec.")
    if attempt.spec_trial is SpecTrial.FAILED:
        message = message.with_details("The candidates have already failed once with the spec.")
    if attempt.without_room_since is None or context.now - attempt.without_room_since < NO_ROOM_AFTER:
        return message
    text = "If only pods with the current spec can run now, resume the rollout, so that the candidates use that spec:"
    if attempt.spec_trial is None and failure.unscheduled:
        begins_at = clock_time(attempt.without_room_since + SCHEDULED_WITHIN)
        text = f"If the candidates still do not fit at {begins_at}, the operator tries the spec. To use it now, run:"
    return message.followed_by(optional(Step(text, offers.rollout(context, "resume"))))


def _advise_on_unknown_refusal(context: ReadOnlyContext) -> Message | None:
    """Return the advice for a refused attestation that names nothing for the members to allow, or else None."""
    failures = context.status.join_failures
    if failures is None or failures.refused is not RefusedAttestation.OTHER:
        return None
    text = (
        "The operator does not know of a value that the members could allow. Read CCF's reason in "
        "status.joinFailures.said. If it has only status 401, set spec.logLevel to Info. If CCF could not verify the "
        "attestation, the primary's log says why. Correct the spec, or revert its last change. The operator retries "
        "automatically."
    )
    return for_person(ActionKind.END_ROLLOUT, Step(text))


def _action_that_allows(context: ReadOnlyContext) -> tuple[str, Action | None]:
    """Return the instructions for allowing the code that CCF refused in a joiner, and the governance action for that.

    The action is None if the operator does not know the measurement or the host data to allow.
    """
    spec, failures = context.spec, context.status.join_failures
    if spec.host_data is not None and awaits_host_data(context):
        instructions = f"Propose and vote for add_snp_host_data with the digest of the new policy, {spec.host_data}."
        return instructions, add_snp_host_data(spec.host_data)
    refused = failures.refused if failures is not None else None
    attested = failures.attested if failures is not None else None
    measurement = attested.snp_measurement if attested is not None else None
    host_data = attested.host_data if attested is not None else spec.host_data or probed_host_data(context)
    allow: Callable[[str], Action]
    if refused is RefusedAttestation.UVM_ENDORSEMENT:
        return "Propose and vote for add_snp_uvm_endorsement with the did, feed and svn of the utility VM.", None
    if refused is RefusedAttestation.MEASUREMENT and measurement is None and is_virtual(spec):
        return "Propose and vote for add_virtual_measurement with the measurement of the virtual platform.", None
    if refused is RefusedAttestation.MEASUREMENT:
        action = "add_snp_measurement with measurement set to the launch measurement of the utility VM"
        value, allow = measurement, add_snp_measurement
    elif measurement is not None or (attested is None and not is_virtual(spec)):
        action = "add_snp_host_data with host_data set to the SHA-256 of the new pods' security policy"
        value, allow = host_data, add_snp_host_data
    else:
        digest = f"the SHA-256 of {application_file(spec) or 'the application'} in the image"
        action = f'add_virtual_host_data with metadata set to "" and host_data set to {digest}'
        value, allow = host_data, add_virtual_host_data
    if value is None:
        return f"Propose and vote for {action}.", None
    return f"Propose and vote for {action}. The operator observed the value {value}.", allow(value)


def _advise_on_pending_pod(context: ReadOnlyContext, rollout: RolloutStatus) -> Message:
    fix = "Provide the Secret or image that the container needs, or correct spec.pods.sidecars."
    steps = [Step(f"{fix} The rollout then continues automatically.")]
    has_previous = not rollout.rollback and not rollout.previous.is_same(rollout.to)
    if has_previous and refused_return(context.status, rollout.previous.image) is None:
        steps.append(Step("To roll back instead, run:", offers.rollout(context, "abort")))
    return for_person(ActionKind.END_ROLLOUT, *steps, command=steps[-1].command)


def _advise_on_missing_room(context: ReadOnlyContext) -> Message:
    """Ask for a Kubernetes node if a missing node cannot return with the previous revision either."""
    joiner = joiner_without_room(context)
    if joiner is None or joiner.revision == context.revision or has_all_nodes(context):
        return optional()
    return optional(step_to_add_room(joiner))


def _advise_on_failure(context: ReadOnlyContext, rollout: RolloutStatus) -> Message:
    retry = Step("To retry the rollout, run:", offers.rollout(context, "resume"))
    runs_the_same = (rollout.previous.image, rollout.previous.command) == (rollout.to.image, rollout.to.command)
    if runs_the_same and context.status.current_revision is None:
        return for_person(ActionKind.END_ROLLOUT, Step("Correct the spec, or revert its last change."), retry)
    if refused_return(context.status, rollout.previous.image) is not None:
        text = (
            f"Set spec.image to another image. You cannot roll back, because nodes with image {rollout.previous.image} "
            "can no longer join."
        )
        return for_person(ActionKind.END_ROLLOUT, Step(text), retry)
    abort = offers.rollout(context, "abort")
    previous = f"image {rollout.previous.image}"
    if rollout.from_storage_class and rollout.previous.is_same(rollout.to):
        previous = f"storage class {rollout.from_storage_class}"
    roll_back = Step(f"Correct the spec, or abort the rollout to roll back to {previous}:", abort)
    return for_person(ActionKind.END_ROLLOUT, roll_back, retry, command=abort.command)

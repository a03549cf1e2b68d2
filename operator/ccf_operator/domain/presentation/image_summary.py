"""Builds the messages about CCF versions: which version runs, and why the operator refuses an image."""

from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.status import CCFStatus, NetworkStatus
from ccf_operator.ccf.versions.releases import NEWEST
from ccf_operator.ccf.versions.upgrades import Action, Refusal, Refused
from ccf_operator.ccf.versions.version import CCFVersion, version_or_none
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.image_versions import record_of
from ccf_operator.domain.nodes.image_probe import describe_probe
from ccf_operator.domain.nodes.image_refusals import (
    joiner_refusal,
)
from ccf_operator.domain.observation import Observation
from ccf_operator.domain.presentation import offers
from ccf_operator.domain.presentation.message import (
    Message,
    Step,
    for_person,
)
from ccf_operator.domain.rollout.fallback import describe_fallback
from ccf_operator.domain.volumes.scrub_reasons import is_scrubbed

_REFUSALS = {
    Refusal.UNSUPPORTED_VERSION: "This operator does not support that version.",
    Refusal.OLDER_THAN_LEDGER: "That version is incompatible with a newer one that wrote the ledger or runs in the "
    "network.",
    Refusal.DOWNGRADE: "That is a downgrade, because a newer release wrote the ledger.",
    Refusal.SKIPS_MAJOR: "An upgrade to that version would skip a major version.",
    Refusal.TOO_OLD_TO_UPGRADE: "The version that the network runs is too old for a direct upgrade to that version.",
    Refusal.SKIPS_RELEASE: "That version cannot read the snapshots that the running nodes create.",
    Refusal.NEEDS_SNAPSHOT: "That version needs a snapshot written by nodes of the previous version.",
}


def oldest_version(context: ReadOnlyContext) -> CCFVersion | None:
    """Return the oldest version that a live node reports, or the version of the image if no node reports one."""
    reported = (
        found for record in context.status.current_nodes() if (found := version_or_none(record.ccf_version)) is not None
    )
    return min(reported, default=None) or context.version_of(context.node_spec)


def summarize_ccf(context: ReadOnlyContext) -> CCFStatus | None:
    """Return `status.ccf`, or None if the CCF version of the network is unknown."""
    version = oldest_version(context)
    return CCFStatus(version=str(version)) if version is not None else None


def probing_image(observation: Observation) -> Message:
    message = Message(f"The operator is detecting the CCF version of image {observation.spec.image}.")
    return message.with_details(describe_probe(observation))


def image_refused(context: ReadOnlyContext, refused: Refused) -> Message:
    message = Message("The operator cannot start nodes.").with_details(describe_refusal(context, refused))
    return message.with_advice(for_person(ActionKind.FIX_INPUTS, _step(context, refused)))


def image_unusable(context: ReadOnlyContext, failure: str) -> Message:
    message = Message(f"This standby cannot take over, because image {context.spec.image} cannot be pulled or started.")
    step = Step("Check spec.image, spec.command, spec.imagePullSecrets and the registry. The operator retries.")
    return message.with_details(failure).with_advice(for_person(ActionKind.FIX_INPUTS, step))


def add_image_refusal(context: ReadOnlyContext, message: Message) -> Message:
    """If nodes with `spec.image` cannot join the service, add the reason to the message."""
    status = context.status
    can_join = status.service.public_key is not None and (status.attempt is None or status.attempt.winner is not None)
    refused = joiner_refusal(context) if can_join else None
    if refused is None:
        return message
    fallback = status.active_fallback
    effect = f"Only nodes with image {fallback.image} can join." if fallback is not None else "No new node can join."
    advice = for_person(ActionKind.FIX_INPUTS, _step(context, refused))
    return message.with_details(effect, describe_refusal(context, refused)).with_advice(advice)


def add_fallback(status: NetworkStatus, message: Message) -> Message:
    """If a recovery uses an image other than `spec.image`, add that to the message."""
    if status.attempt is None or status.active_fallback is None:
        return message
    return message.with_details(describe_fallback(status.active_fallback))


def describe_refusal(context: ReadOnlyContext, refused: Refused) -> str:
    """Explain why the operator does not start nodes with `spec.image`."""
    image, version = context.spec.image, context.version_of(context.spec)
    if refused.why is Refusal.UNKNOWN_VERSION:
        known = record_of(context.status.images, image)
        cause = f" ({known.problem}): {known.detail}" if known is not None and known.problem is not None else "."
        return f"The operator could not detect the CCF version of image {image}{cause}"
    source = ", according to spec.ccfVersion" if _is_version_from_spec(context) else ""
    return f"Image {image} contains CCF {version}{source}. {_REFUSALS[refused.why]}"


def _is_version_from_spec(context: ReadOnlyContext) -> bool:
    """Return whether the version comes from `spec.ccfVersion`, which may be left over from an earlier image."""
    return context.spec.ccf_version is not None and context.spec.image not in context.newest_with_version()


def _step(context: ReadOnlyContext, refused: Refused) -> Step:
    step = refused.next
    if step is None:
        return Step("Set spec.image to another image.")
    if step.action is Action.NAME_VERSION:
        return Step(
            f"Set spec.ccfVersion to the CCF version in the image. For example, for CCF {NEWEST}, run:",
            offers.change_setting(context, f'{{"spec":{{"ccfVersion":"{NEWEST}"}}}}'),
        )
    if step.action is Action.MAKE_SNAPSHOT and not is_scrubbed(context.spec.storage):
        return Step(
            "The operator finds snapshots only when it scrubs volumes, so set spec.storage.scrubInterval above zero. "
            "It cannot scrub ReadWriteOncePod volumes. With those, use the previous image. To upgrade with an outage, "
            'follow "Upgrade without snapshots" in docs/operate/upgrade-ccf.md. A recovery alone would keep the '
            "previous image."
        )
    if step.action is Action.MAKE_SNAPSHOT:
        return Step(
            "Wait for the next snapshot, or ask the members to propose trigger_snapshot twice, one after the other. "
            "The second proposal closes the ledger file that proves the first snapshot. The operator triggers both "
            "automatically if it has an operator member, or if the nodes accept requests for snapshots. Until then, "
            "nodes with the previous image can still join."
        )
    may_be_stale = _is_version_from_spec(context)
    use = (
        "If spec.ccfVersion does not match spec.image, correct or remove it. Otherwise, use" if may_be_stale else "Use"
    )
    is_minimum = refused.why in (Refusal.OLDER_THAN_LEDGER, Refusal.DOWNGRADE)
    later = ", or with a later release of the same major version" if is_minimum else ""
    text = f"{use} an image with CCF {step.version}{later}."
    if refused.why is Refusal.SKIPS_RELEASE:
        text += " When that rollout is complete, upgrade again."
    if step.action is Action.ALLOW_DOWNGRADE:
        text += " To downgrade on purpose, set spec.rollout.allowDowngrade."
    return Step(text)

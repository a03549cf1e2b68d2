"""The messages about CCF versions: which version runs, and why the operator refuses an image."""

from __future__ import annotations

from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.status import CCFStatus, NetworkStatus
from ccf_operator.ccf.versions.releases import NEWEST
from ccf_operator.ccf.versions.upgrades import Action, Refusal, Refused
from ccf_operator.ccf.versions.upgrades import Step as UpgradeStep
from ccf_operator.ccf.versions.version import CCFVersion, version_or_none
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.image_versions import record_of
from ccf_operator.domain.nodes.image_probe import describe_probe
from ccf_operator.domain.nodes.image_refusals import (
    joiner_refusal,
)
from ccf_operator.domain.observation import Observation
from ccf_operator.domain.presentation.message import (
    Message,
    Step,
    commands_for,
    for_person,
)
from ccf_operator.domain.rollout.fallback import describe_fallback

_WORDS = {
    Refusal.UNSUPPORTED_VERSION: "this operator does not run nodes of that version",
    Refusal.OLDER_THAN_LEDGER: "a newer version, of which it knows nothing, has written the ledger or runs beside it",
    Refusal.DOWNGRADE: "a newer release has written the ledger",
    Refusal.SKIPS_MAJOR: "a major version lies between that and the nodes of the network",
    Refusal.TOO_OLD_TO_UPGRADE: "it does not take over from versions as old as those of the network",
    Refusal.NEEDS_SNAPSHOT: "it needs a snapshot that nodes of the last version before have made",
}


def oldest_version(context: ReadOnlyContext) -> CCFVersion | None:
    """Return the oldest version that a live node reports, or the version of the image if no node reports one."""
    reported = (
        found for record in context.status.live_nodes() if (found := version_or_none(record.ccf_version)) is not None
    )
    return min(reported, default=None) or context.version_of(context.node_spec)


def summarize_ccf(context: ReadOnlyContext) -> CCFStatus | None:
    """The CCF that the network runs; None if nobody knows its version."""
    version = oldest_version(context)
    return CCFStatus(version=str(version)) if version is not None else None


def probing_image(observation: Observation) -> Message:
    return Message(
        f"which version of CCF {observation.spec.image} holds is being found out: {describe_probe(observation)}"
    )


def image_refused(context: ReadOnlyContext, refused: Refused) -> Message:
    message = Message(f"no node is started: {describe_refusal(context, refused)}")
    return message.with_advice(for_person(ActionKind.FIX_INPUTS, _step(context, refused.next)))


def add_image_refusal(context: ReadOnlyContext, message: Message) -> Message:
    """Add why no node of `spec.image` can join the service, if that is so."""
    status = context.status
    can_join = status.service.public_key is not None and (status.attempt is None or status.attempt.winner is not None)
    refused = joiner_refusal(context) if can_join else None
    if refused is None:
        return message
    who = (
        f"only nodes of {status.active_fallback.image} join" if status.active_fallback is not None else "no node joins"
    )
    advice = for_person(ActionKind.FIX_INPUTS, _step(context, refused.next))
    return message.with_details(f"{who}: {describe_refusal(context, refused)}").with_advice(advice)


def add_fallback(status: NetworkStatus, message: Message) -> Message:
    """Add which image a recovery uses, if it is not the one in the spec."""
    if status.attempt is None or status.active_fallback is None:
        return message
    return message.with_details(describe_fallback(status.active_fallback))


def describe_refusal(context: ReadOnlyContext, refused: Refused) -> str:
    """Why nodes of the spec's image are not started, in words."""
    image, version = context.spec.image, context.version_of(context.spec)
    if refused.why is Refusal.UNKNOWN_VERSION:
        known = record_of(context.status.images, image)
        why = f" ({known.problem}: {known.detail})" if known is not None and known.problem is not None else ""
        return f"{image} does not tell which version of CCF it holds{why}"
    by_word = " (says spec.ccfVersion)" if _goes_by_spec(context) else ""
    return f"{image} holds CCF {version}{by_word}, and {_WORDS[refused.why]}"


def _goes_by_spec(context: ReadOnlyContext) -> bool:
    """Whether the image is judged by `spec.ccfVersion`, which may have been left there from an earlier one."""
    return context.spec.ccf_version is not None and context.spec.image not in context.newest_with_version()


def _step(context: ReadOnlyContext, step: UpgradeStep | None) -> Step:
    if step is None:
        return Step("use another image in spec.image")
    if step.action is Action.NAME_VERSION:
        return Step(
            f"set spec.ccfVersion to the version of CCF in the image; if that is {NEWEST}",
            commands_for(context).patch(f'{{"spec":{{"ccfVersion":"{NEWEST}"}}}}'),
        )
    if step.action is Action.MAKE_SNAPSHOT:
        return Step(
            "wait for the next snapshot, or have members propose trigger_snapshot twice, one after the other (the "
            "second closes the file that proves the first; a member of the operator proposes them by itself); until "
            "then, nodes of the image before can join"
        )
    words = f"use an image of CCF {step.version}, or a later one of its major version"
    if step.action is Action.ALLOW_DOWNGRADE:
        words += "; to go back on purpose, set spec.rollout.allowDowngrade"
    if _goes_by_spec(context):
        words = f"if spec.ccfVersion is not the version in spec.image, correct or remove it; else {words}"
    return Step(words)

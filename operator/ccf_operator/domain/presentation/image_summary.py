"""What people are told of versions of CCF: which one runs, and why nodes of an image are not started."""

from __future__ import annotations

from dataclasses import replace

from ccf_operator.api.reasons import Reason
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.status import CCFStatus, Phase
from ccf_operator.ccf.versions.releases import NEWEST
from ccf_operator.ccf.versions.upgrades import Action, Refusal, Refused, Step
from ccf_operator.ccf.versions.version import CCFVersion, version_or_none
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.image_versions import record_of
from ccf_operator.domain.nodes.image_probe import describe_probe, is_awaited
from ccf_operator.domain.nodes.image_refusals import (
    candidate_refusal,
    first_node_refusal,
    joiner_refusal,
)
from ccf_operator.domain.presentation.next_step import NextStep, for_person
from ccf_operator.domain.presentation.summary import PhaseSummary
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
    reported = (found for record in context.live_nodes() if (found := version_or_none(record.ccf_version)) is not None)
    return min(reported, default=None) or context.version_of(context.node_spec)


def summarize_ccf(context: ReadOnlyContext) -> CCFStatus | None:
    """The CCF that the network runs; None if nobody knows its version."""
    version = oldest_version(context)
    return CCFStatus(version=str(version)) if version is not None else None


def summarize_image(context: ReadOnlyContext) -> PhaseSummary | None:
    """The summary of a network that does not go on before nodes of the spec's image are started; None: it does."""
    status = context.status
    if status.service.public_key is None:
        if any(record.stop is None for record in context.live_nodes()):
            return None
        return _summary(context, Phase.CREATING, first_node_refusal(context))
    attempt = status.attempt
    if attempt is None or attempt.winner is not None or all(one.node or one.result for one in attempt.candidates):
        return None
    if context.fallback is not None:
        return None
    return _summary(context, Phase.RECOVERING, candidate_refusal(context))


def add_image_refusal(context: ReadOnlyContext, summary: PhaseSummary) -> PhaseSummary:
    """The summary of a network that goes on, with why no node of the spec's image joins it, if that is so."""
    status = context.status
    goes_on = status.service.public_key is not None and (status.attempt is None or status.attempt.winner is not None)
    refused = joiner_refusal(context) if goes_on else None
    if refused is None:
        return summary
    who = f"only nodes of {context.fallback.image} join" if context.fallback is not None else "no node joins"
    message = f"{summary.message}; {who}: {describe_refusal(context, refused)}"
    return replace(summary, message=message, step=summary.step or _step(context, refused.next))


def add_fallback(context: ReadOnlyContext, summary: PhaseSummary) -> PhaseSummary:
    """The summary of a recovery, with what its nodes are made of where that is not what the spec says."""
    if context.status.attempt is None or context.fallback is None:
        return summary
    return replace(summary, message=f"{summary.message}; {describe_fallback(context.fallback)}")


def _summary(context: ReadOnlyContext, phase: Phase, refused: Refused | None) -> PhaseSummary | None:
    if is_awaited(context):
        words = f"which version of CCF {context.spec.image} holds is being found out: {describe_probe(context)}"
        return PhaseSummary(phase, Reason.PROBING_IMAGE, words)
    if refused is None:
        return None
    words = f"no node is started: {describe_refusal(context, refused)}"
    return PhaseSummary(Phase.BLOCKED, Reason.IMAGE_REFUSED, words, _step(context, refused.next))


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


def _step(context: ReadOnlyContext, step: Step | None) -> NextStep:
    if step is None:
        return for_person("use another image in spec.image", ActionKind.FIX_INPUTS)
    if step.action is Action.NAME_VERSION:
        patch = f"kubectl -n {context.namespace} patch ccf {context.name} --type merge -p"
        return for_person(
            f"set spec.ccfVersion to the version of CCF in the image; if that is {NEWEST}: "
            f"""{patch} '{{"spec":{{"ccfVersion":"{NEWEST}"}}}}'""",
            ActionKind.FIX_INPUTS,
        )
    if step.action is Action.MAKE_SNAPSHOT:
        return for_person(
            "wait for the next snapshot, or have members propose trigger_snapshot twice, one after the other (the "
            "second closes the file that proves the first; a member of the operator proposes them by itself); until "
            "then, nodes of the image before can join",
            ActionKind.FIX_INPUTS,
        )
    words = f"use an image of CCF {step.version}, or a later one of its major version"
    if step.action is Action.ALLOW_DOWNGRADE:
        words += "; to go back on purpose, set spec.rollout.allowDowngrade"
    if _goes_by_spec(context):
        words = f"if spec.ccfVersion is not the version in spec.image, correct or remove it; else {words}"
    return for_person(words, ActionKind.FIX_INPUTS)

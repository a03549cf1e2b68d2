"""Builds the SevSnpReported condition, and the message for a service that is held because of its platform."""

from __future__ import annotations

from collections.abc import Sequence
from enum import StrEnum

from ccf_operator.api.node_status import NodePlatform, NodeRecord
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.presentation import offers
from ccf_operator.domain.presentation.hold_summary import replace_service
from ccf_operator.domain.presentation.message import ConditionState, Message, Step, for_person, listed
from ccf_operator.domain.protection.opening_hold import nodes_to_check
from ccf_operator.domain.protection.platform import nodes_not_on_snp, requires_snp, snp_settings
from ccf_operator.domain.sentences import join_sentences

_UNPROTECTED = "Nothing is protected from the hosts or the cluster's administrators."


class PlatformReason(StrEnum):
    """Reasons of the SevSnpReported condition."""

    REPORTED = "Reported"
    VIRTUAL = "Virtual"
    OTHER_PLATFORM = "OtherPlatform"
    VIRTUAL_ALLOWED = "VirtualAllowed"
    MISMATCH = "PlatformMismatch"
    NOT_REPORTED = "NotReported"


def summarize_platform(context: ReadOnlyContext) -> ConditionState:
    """Return the SevSnpReported condition. It is True only if every running node of the service reports SEV-SNP."""
    spec, nodes = context.spec, nodes_to_check(context.status)
    others = [record for record in nodes if record.platform not in (None, NodePlatform.SEV_SNP)]
    if not others:
        if not nodes or any(record.platform is None for record in nodes):
            return ConditionState(None, PlatformReason.NOT_REPORTED)
        message = "The nodes report SEV-SNP. The operator has not verified their reports."
        return ConditionState(True, PlatformReason.REPORTED, message)
    is_virtual = any(record.platform is NodePlatform.VIRTUAL for record in others)
    if requires_snp(spec):
        return ConditionState(False, PlatformReason.MISMATCH, _describe_mismatch(spec, others))
    if not is_virtual:
        return ConditionState(False, PlatformReason.OTHER_PLATFORM, _describe_reports(others))
    if spec.is_confidential:
        message = f"Nodes report Virtual, which spec.confidential.allowVirtual permits. {_UNPROTECTED}"
        return ConditionState(False, PlatformReason.VIRTUAL_ALLOWED, message)
    return ConditionState(False, PlatformReason.VIRTUAL, f"Nodes report Virtual. {_UNPROTECTED}")


def platform_mismatch(context: ReadOnlyContext) -> Message:
    """Return the message for a new or recovered service whose nodes do not report SEV-SNP as the spec requires."""
    spec, nodes = context.spec, nodes_not_on_snp(nodes_to_check(context.status), context.now)
    if spec.is_confidential:
        accept = Step("To continue without any protection instead, run:", offers.allow_virtual(context))
    else:
        accept = Step(f"To continue without any protection instead, remove {' and '.join(snp_settings(spec))}.")
    steps = replace_service(context, "Correct the spec or the cluster, so that the pods get the SEV-SNP device.")
    advice = for_person(ActionKind.FIX_INPUTS, *steps, accept, targets=[record.name for record in nodes])
    problem = join_sentences(_describe_mismatch(spec, nodes), "The members must not open this service.")
    return Message(problem).with_advice(advice)


def _describe_mismatch(spec: CCFNetworkSpec, nodes: Sequence[NodeRecord]) -> str:
    return join_sentences(f"The spec asks for SEV-SNP in {' and '.join(snp_settings(spec))}.", _describe_reports(nodes))


def _describe_reports(nodes: Sequence[NodeRecord]) -> str:
    sentences = {
        NodePlatform.VIRTUAL: "CCF runs as Virtual on {}. " + _UNPROTECTED,
        NodePlatform.OTHER: "The operator does not know the platform in the report of {}.",
        None: "The operator cannot read /node/quotes/self on {}.",
    }
    named = {platform: [record.name for record in nodes if record.platform is platform] for platform in sentences}
    return join_sentences(*(sentences[key].format(listed("node", names)) for key, names in named.items() if names))

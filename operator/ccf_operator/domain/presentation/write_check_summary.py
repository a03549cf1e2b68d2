"""Builds the messages for nodes whose writes do not reach their volumes, or could not be checked."""

from __future__ import annotations

import posixpath
from collections.abc import Sequence

from ccf_operator.api.node_status import NodeRecord, WriteCheckResult
from ccf_operator.api.reasons import Reason
from ccf_operator.api.required_action import ActionKind
from ccf_operator.contract import layout
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.presentation import offers
from ccf_operator.domain.presentation.hold_summary import replace_service
from ccf_operator.domain.presentation.message import ConditionState, Message, Step, for_person, listed
from ccf_operator.domain.presentation.offers import commands_for
from ccf_operator.domain.protection.opening_hold import nodes_to_check
from ccf_operator.domain.protection.write_check import with_result
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.model.command_lines import one_per_line

LEDGER_UNCHECKED = "LedgerUnchecked"
"""The reason of the Recoverable condition while it is unknown whether the writes of a node reach its volume."""

_CORRECTION = "Remove spec.pods.runtimeClassName, or use a runtime that shares the volume with the pod."


def summarize_missing(context: ReadOnlyContext) -> ConditionState | None:
    """Return the Recoverable condition if a node's volume lacks its ledger."""
    nodes = with_result([*nodes_to_check(context.status), *_former_writers(context)], WriteCheckResult.MISSING)
    if not nodes:
        return None
    return ConditionState(False, Reason.LEDGER_NOT_ON_VOLUME, join_sentences(_describe_missing(nodes), _CORRECTION))


def describe_unchecked(context: ReadOnlyContext) -> str:
    """Describe the nodes whose volumes could not be checked. The result is empty if there are none."""
    nodes = with_result(nodes_to_check(context.status), WriteCheckResult.UNCHECKED, WriteCheckResult.OTHER)
    return _describe_unchecked(nodes)


def _describe_unchecked(nodes: Sequence[NodeRecord]) -> str:
    if not nodes:
        return ""
    return join_sentences(f"The operator could not check that the writes of {_named(nodes)} persist.", _why(nodes))


def summarize_unchecked(context: ReadOnlyContext) -> ConditionState | None:
    """Return the Recoverable condition of an open service if the check of a node's volume has no result."""
    pending = with_result(nodes_to_check(context.status), WriteCheckResult.PENDING)
    checking = f"The operator is checking that the writes of {_named(pending)} persist." if pending else ""
    never_checked = with_result(
        _former_writers(context), WriteCheckResult.PENDING, WriteCheckResult.UNCHECKED, WriteCheckResult.OTHER
    )
    message = describe_unchecked(context) or checking or _describe_unchecked(never_checked)
    return ConditionState(None, LEDGER_UNCHECKED, message) if message else None


def ledger_not_on_volume(context: ReadOnlyContext) -> Message:
    """Return the message for a new or recovered service whose ledger does not reach the volumes."""
    nodes = with_result(nodes_to_check(context.status), WriteCheckResult.MISSING)
    accept = Step("To accept that the ledger may be lost instead, run:", offers.allow_unverified_volumes(context))
    steps = replace_service(context, _CORRECTION)
    advice = for_person(ActionKind.FIX_INPUTS, *steps, accept, targets=[record.name for record in nodes])
    problem = join_sentences(_describe_missing(nodes), "The members must not open this service.")
    return Message(problem).with_advice(advice)


def survivors_kept(context: ReadOnlyContext, nodes: Sequence[NodeRecord]) -> Message:
    """Return the message for a recovery that waits because these nodes have their ledgers only in their pods."""
    kubectl, pods = commands_for(context).kubectl, [record.pod_name for record in nodes]
    mounts = posixpath.commonpath([layout.CURRENT, layout.VOLUME])  # A ledger can start in an older generation.
    copies = (kubectl("cp", "-c", layout.CCF, f"{pod}:{mounts}", pod) for pod in pods)
    copy = Step("Copy the ledger out of each pod, and check the copy:", one_per_line(copies))
    delete = Step(
        "The recovery reads only the volumes, so keep your copy. To let the recovery start, run:",
        offers.delete_pods(context, pods),
    )
    problem = join_sentences(
        "The quorum is permanently lost. The operator does not start a recovery, because that could destroy the last "
        "copy of the ledger.",
        _describe_missing(nodes),
    )
    advice = for_person(ActionKind.END_NODES, copy, delete, targets=[record.name for record in nodes])
    return Message(problem).with_advice(advice)


def _former_writers(context: ReadOnlyContext) -> list[NodeRecord]:
    """Return the stopped and terminated nodes of the committed configuration. A recovery reads their volumes."""
    status = context.status
    ids = status.configuration.nodes if status.configuration is not None else ()
    return [it for it in status.nodes if it.node_id in ids and (it.stop is not None or it.ended is not None)]


def _describe_missing(nodes: Sequence[NodeRecord]) -> str:
    problem = f"The writes of {_named(nodes)} do not reach the volume, so they are lost when the pod terminates."
    return join_sentences(problem, _why(nodes))


def _named(nodes: Sequence[NodeRecord]) -> str:
    return listed("node", [record.name for record in nodes])


def _why(nodes: Sequence[NodeRecord]) -> str | None:
    return next((record.write_check.message for record in nodes if record.write_check is not None), None)

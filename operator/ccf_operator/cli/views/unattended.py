"""Answers whether, after a crash with intact volumes, a network recovers and replaces nodes without an administrator.

The answer rests on the spec and on the operator's conditions. It claims nothing about the members or their agents.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from enum import StrEnum

from rich.console import RenderableType
from rich.text import Text

from ccf_operator.api.condition_types import ConditionType
from ccf_operator.api.health import HealthCondition
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.cli.cluster.kubectl import Object
from ccf_operator.cli.cluster.network import Network
from ccf_operator.cli.cluster.service_health import ServiceHealth, service_health
from ccf_operator.cli.cluster.staleness import Staleness
from ccf_operator.cli.display.formatting import sentence
from ccf_operator.cli.display.output import marked
from ccf_operator.domain.presentation.concerns import Effect, concerns, needs_administrator
from ccf_operator.domain.presentation.durability_summary import DurabilityReason, may_report_unwritten_commits
from ccf_operator.domain.presentation.join_port_summary import JoinReason
from ccf_operator.domain.presentation.reasons import Runbook

_SETTINGS = "See docs/operate/unattended-recovery.md."
_MEMBER = "See docs/operate/operator-member.md."
_LATER = "Run this command again later."
_NEXT = "Follow the next step."
_REOPEN = "The members or their agents must still reopen the service."


class Answer(StrEnum):
    """Scripts depend on these values."""

    YES = "Yes"
    NO = "No"
    UNKNOWN = "Unknown"


@dataclass(frozen=True)
class Outlook:
    """The answer. Unless it is Yes, the message names the cause and the step."""

    answer: Answer
    message: str


def judge_unattended(network: Network, node_answers: Mapping[str, NodeAnswers], staleness: Staleness | None) -> Outlook:
    """Return the answer with its first cause. A known cause precedes a doubt."""
    status = network.status
    is_behind = network.metadata.get("generation", status.observed_generation) != status.observed_generation
    if staleness is not None or status.outdated is not None:
        return Outlook(Answer.UNKNOWN, "The status may be outdated.")
    if is_behind:
        return Outlook(Answer.UNKNOWN, f"The operator has not read the current spec yet. {_LATER}")
    if any(answers.awaited for answers in node_answers.values()):
        return Outlook(Answer.UNKNOWN, f"Some nodes did not respond in time to confirm the status. {_LATER}")
    if cause := next(_causes(network), None):
        return Outlook(Answer.NO, cause)
    if doubt := next(_doubts(network), None):
        return Outlook(Answer.UNKNOWN, doubt)
    # A standing approval does not cover synchronous writes that failed, or that were never verified.
    is_unverified = _is(status, ConditionType.DURABLE, "Unknown") or _reason(status, ConditionType.DURABLE) in (
        DurabilityReason.UNSUPPORTED,
        DurabilityReason.NOT_REPORTED,
    )
    if _is(status, ConditionType.DURABLE, "True") or (_accepts_unsynced_writes(network) and not is_unverified):
        return Outlook(Answer.YES, f"A crash with intact volumes needs no administrator. {_REOPEN}")
    return Outlook(Answer.YES, f"A crash of CCF needs no administrator, but a power cut does. {_REOPEN} {_SETTINGS}")


def unattended_line(outlook: Outlook) -> RenderableType:
    """Render the answer."""
    style = "good" if outlook.answer is Answer.YES else "warn"
    return marked("Unattended:", Text.assemble((f"{outlook.answer}.", style), f" {outlook.message}"))


def _causes(network: Network) -> Iterator[str]:
    status = network.status
    if status.is_standby or status.is_superseded:
        yield "This site does not run the service. Only a switchover or a failover changes that."
    if status.service.opened_at is None:
        yield f"The service has never been open. {_NEXT}"
    if (mode := _recovery(network).get("mode", "Automatic")) != "Automatic":
        yield f"The recovery mode is {mode}. Set spec.recovery.mode to Automatic."
    yield from _concerns(status, Effect.HINDERS)
    if needs_administrator(status):
        yield f"The network needs an administrator now. {_NEXT}"
    if status.paused is not None:
        yield f"Recovery is paused. See {Runbook.NETWORK_BLOCKED.path}."
    if status.is_site and status.archive is not None and status.archive.unreachable_since is not None:
        yield f"This site cannot use its bucket. See {Runbook.ARCHIVE_AND_FAILOVER.path}."
    if not _accepts_unsynced_writes(network):
        if network.spec.get("confidential") is not None:
            yield f"A confidential pod can lose its last writes. Set a standing approval. {_SETTINGS}"
        if network.archive is not None and network.archive.status.condition(HealthCondition.STALLED):
            yield f"The archive is failing. See {Runbook.ARCHIVE_AND_FAILOVER.path}."
        if may_report_unwritten_commits(status):
            yield "A single node can lose its last commits. Set spec.nodes to 3."
    if status.condition(ConditionType.OPERATOR_MEMBER_USABLE) is None:
        yield f"Without an operator member, each new node waits for votes. {_MEMBER}"
    if status.operator_member is not None and status.operator_member.proposal is not None:
        yield f"The operator member's proposals wait for votes. {_MEMBER}"


def _doubts(network: Network) -> Iterator[str]:
    status = network.status
    yield from _concerns(status, Effect.MAY_HINDER)
    if service_health(status) is not ServiceHealth.UP or status.start is not None:
        yield f"The operator sees no quorum, or is recovering the service. {_LATER}"
    if not _is(status, ConditionType.RECOVERABLE, "True"):
        yield f"The operator has not confirmed that the volumes are usable. See {Runbook.VOLUMES_AT_RISK.path}."
    if _reason(status, ConditionType.JOIN_PROTECTED) == JoinReason.NOT_PROBED_YET:
        yield f"The operator has not tested the NetworkPolicy yet. {_LATER}"
    if (_recovery(network).get("snapshotBefore") or {}).get("policy") == "Required":
        yield "A recovery waits for VolumeSnapshots. To test them, see docs/operate/rehearse-a-recovery.md."
    if not _is(status, ConditionType.OPERATOR_MEMBER_USABLE, "True"):
        yield f"The operator member is not active yet. {_LATER}"


def _concerns(status: NetworkStatus, effect: Effect) -> Iterator[str]:
    return (f"{sentence(one.summary)}. See {one.page}." for one in concerns(status) if one.effect is effect)


def _accepts_unsynced_writes(network: Network) -> bool:
    return bool((_recovery(network).get("standingApproval") or {}).get("allVolumesVerified"))


def _recovery(network: Network) -> Object:
    return network.spec.get("recovery") or {}


def _is(status: NetworkStatus, kind: ConditionType, value: str) -> bool:
    return (found := status.condition(kind)) is not None and found.status == value


def _reason(status: NetworkStatus, kind: ConditionType) -> str | None:
    return found.reason if (found := status.condition(kind)) is not None else None

"""Builds the FailureTolerant condition: which failures the network survives, and what would improve that."""

from __future__ import annotations

from enum import StrEnum

from ccf_operator.api.confidential import FIXED_ZONE
from ccf_operator.api.placement_status import FailureDomain
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.placement.outlook import Outlook, domains_needed, is_required, lost_zones, placement_outlook
from ccf_operator.domain.presentation import offers
from ccf_operator.domain.presentation.message import ConditionState, Message, Step
from ccf_operator.domain.rollout.rebalancing import is_rebalancing_wanted
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.model.labels import ZONE


class PlacementReason(StrEnum):
    """The reasons of the FailureTolerant condition."""

    SPREAD = "Spread"
    REBALANCE_POSSIBLE = "RebalancePossible"
    REBALANCING = "Rebalancing"
    REBALANCE_FAILED = "RebalanceFailed"
    NODES_UNAVAILABLE = "NodesUnavailable"
    TOO_FEW_NODES = "TooFewNodes"
    TOO_FEW_HOSTS = "TooFewHosts"
    TOO_FEW_ZONES = "TooFewZones"
    ZONES_UNKNOWN = "ZonesUnknown"
    NOT_RUNNING = "NotRunning"


ADD_VIRTUAL_NODES = (
    "Install one virtual node for each of three zones. In each release of its chart, set zones to that zone, and add "
    "the matching zone label to nodeLabels."
)
_NOUNS = {FailureDomain.HOST: "Kubernetes node", FailureDomain.ZONE: "zone"}


def summarize_placement(context: ReadOnlyContext) -> ConditionState:
    """Return the state of the FailureTolerant condition."""
    outlook = placement_outlook(context)
    if outlook is None:
        return ConditionState(None, PlacementReason.NOT_RUNNING)
    survives = [exposure.survives for exposure in outlook.exposures.values()]
    if all(survives):
        return ConditionState(
            True, PlacementReason.SPREAD, "The network survives the loss of any one Kubernetes node or zone."
        )
    found = join_sentences(*(_describe(context, outlook, domain) for domain in outlook.exposures))
    if False not in survives:
        return ConditionState(None, PlacementReason.ZONES_UNKNOWN, found)
    reason, advice = _advise(context, outlook)
    return ConditionState(False, reason, str(Message(found, (advice,))))


def _describe(context: ReadOnlyContext, outlook: Outlook, domain: FailureDomain) -> str:
    exposure, noun = outlook.exposures[domain], _NOUNS[domain]
    if exposure.survives:
        return f"The network survives the loss of any one {noun}."
    if exposure.critical:
        return f"The network does not survive the loss of {noun} {' or '.join(exposure.critical)}."
    if domain is FailureDomain.HOST:
        return "The Kubernetes nodes of some CCF nodes are unknown."
    if FIXED_ZONE in context.spec.pods.annotations:
        return f"The nodes are not spread across zones, because spec.pods.annotations sets {FIXED_ZONE}."
    if context.observation.machines is None:
        return "The zones are unknown, because the operator may not read Kubernetes nodes."
    if context.spec.is_confidential:
        return f"The zones are unknown, because virtual nodes lack the zone label. {ADD_VIRTUAL_NODES}"
    return "The zones are unknown, because Kubernetes nodes lack the zone label."


def _advise(context: ReadOnlyContext, outlook: Outlook) -> tuple[PlacementReason, Step]:
    placement = context.status.placement
    needed = domains_needed(context.spec.nodes)
    if needed is None:
        return PlacementReason.TOO_FEW_NODES, Step("To survive a failure, set spec.nodes to 3 or more.")
    if outlook.unavailable:
        return PlacementReason.NODES_UNAVAILABLE, Step("Some nodes are unavailable. See the QuorumHealthy condition.")
    if outlook.improvable is None and placement.move is None:
        return _advise_on_cluster(context, outlook, needed)
    if placement.move is None and placement.failure is not None:
        text = join_sentences("Rebalancing failed.", placement.failure.message)
        return PlacementReason.REBALANCE_FAILED, Step(f"{text} To retry, run:", offers.rollout(context, "rebalance"))
    if placement.move is None and not is_rebalancing_wanted(context.spec, placement):
        text = "A better placement is possible. To replace nodes one at a time, run:"
        return PlacementReason.REBALANCE_POSSIBLE, Step(text, offers.rollout(context, "rebalance"))
    if context.spec.rollout.paused:
        text = "A better placement is possible, but the rollout is paused. To resume it, run:"
        return PlacementReason.REBALANCE_POSSIBLE, Step(text, offers.rollout(context, "resume"))
    if placement.move is None:
        return PlacementReason.REBALANCING, Step("The operator moves a node when no other change is in progress.")
    return PlacementReason.REBALANCING, Step(f"The operator is replacing node {placement.move.node}.")


def _advise_on_cluster(context: ReadOnlyContext, outlook: Outlook, needed: int) -> tuple[PlacementReason, Step]:
    lacks_hosts = outlook.exposures[FailureDomain.HOST].survives is False
    where = f"on at least {needed} Kubernetes nodes" if lacks_hosts else f"in at least {needed} zones"
    text = f"A network of {context.spec.nodes} nodes needs room {where}."
    if context.spec.is_confidential and outlook.exposures[FailureDomain.ZONE].survives is False:
        text += f" {ADD_VIRTUAL_NODES}"
    if outlook.zones is not None and (lost := lost_zones(context, outlook)):
        text += f" {_advise_on_lost_zones(context, lost, len(outlook.zones))}"
    elif not lacks_hosts and context.spec.pods.accepted_zones and is_required(context.spec, FailureDomain.ZONE):
        text += f" To accept the current zones, also set {_relaxed_spread(context)}."
    if context.observation.hosts is None:
        text += " The operator cannot look for a better placement, because it may not watch Kubernetes nodes."
    return PlacementReason.TOO_FEW_HOSTS if lacks_hosts else PlacementReason.TOO_FEW_ZONES, Step(text)


def _advise_on_lost_zones(context: ReadOnlyContext, lost: list[str], remaining: int) -> str:
    settings = f"set spec.pods.acceptedZones to {remaining}"
    if is_required(context.spec, FailureDomain.ZONE):
        settings += f" and {_relaxed_spread(context)}"
    return (
        "The network was spread better before. "
        f"To restore that, add a Kubernetes node in zone {' and '.join(lost)}, or in a new zone. "
        f"To accept the current zones, {settings}, which replaces no node."
    )


def _relaxed_spread(context: ReadOnlyContext) -> str:
    if any(one.topology_key == ZONE for one in context.spec.pods.topology_spread_constraints):
        return "whenUnsatisfiable of the zone constraint to ScheduleAnyway"
    return "spec.pods.zoneSpread to Preferred"

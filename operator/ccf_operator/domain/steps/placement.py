"""Steps that rebalance the nodes of an open service and report which failures its placement survives."""

from ccf_operator.api.placement_status import FailureDomain
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.placement.outlook import placement_outlook, updated_best_zones
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.rollout.rebalancing import updated_placement


def rebalance(draft: Draft, service: ServiceView) -> None:
    """Record which node the rollout must replace to improve the placement, if any."""
    draft.status.placement, events = updated_placement(draft, service)
    draft.add(*events)


def report_survival(draft: Draft) -> None:
    """Record whether the service survives the loss of a Kubernetes node, and of a zone, and its best spread so far."""
    outlook, placement = placement_outlook(draft), draft.status.placement
    placement.best_zones = updated_best_zones(draft, outlook)
    placement.survives_host_loss = outlook.exposures[FailureDomain.HOST].survives if outlook is not None else None
    placement.survives_zone_loss = outlook.exposures[FailureDomain.ZONE].survives if outlook is not None else None

"""Builds situations in which the old service has come back, and the recovered one may already be open."""

from typing import Any

from ccf_operator.api.attempt_status import AttemptPhase, Opening, Timeline
from ccf_operator.api.node_status import Command
from ccf_operator.api.service_status import HighWaterMark
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.observation import Observation
from ccf_operator.model.txid import TxID
from model.world import World
from support.domain.given import (
    NEW,
    OLD,
    at,
    attempt,
    chosen_node,
    configuration,
    observation,
    quorum,
    record,
    recovered,
    status,
    terminated,
)

ACCEPTED = {"key": NEW, "status": "WaitingForRecoveryShares", "recovery_count": 1, "created": "4.21"}


def two_services_status(*, mark: str = "2.20", accepted: bool = True, **fields: Any) -> NetworkStatus:
    """Return a status with the winner r-a, whose members may have voted.

    The nodes a and b were presumed to have terminated, but are running.
    """
    old = [record("a"), record("b"), record("c", ended=terminated(), released=True, stop="Fenced")]
    new = record("r-a", volume="v-new", generation=1, command=Command.RECOVER, attempt=1)
    known = attempt(
        recovered("a", "2.20", volume="v-new", generation=1),
        winner=chosen_node("r-a", volume="v-new", service_certificate=f"PEM {NEW}"),
        phase=AttemptPhase.AWAITING_MEMBERS,
        timeline=Timeline(proven_at=at(0), chosen_at=at(0), accepted_at=at(1) if accepted else None),
        network=configuration("r-a").model_copy(update={"service": NEW}),
        **fields,
    )
    mark_recorded = HighWaterMark(tx_id=mark, service=OLD, seen_at=at(0))
    return status(*old, new, configuration=configuration("a", "b", "c"), attempt=known, high_water_mark=mark_recorded)


def two_services_observation(of: NetworkStatus, *, old: bool = True, new: Any = None, after: float = 10) -> Observation:
    """Return an observation in which a is the primary of the old service, and r-a of the recovered one."""
    responses = quorum("a", "b", members="abc", commit="2.24") if old else {}
    responses |= quorum("r-a", **(ACCEPTED if new is None else new))
    return observation(of, answers=responses, after=after)


def world_with_both_services_lost(mark: str) -> World:
    """Return a world in which both the recovered service and the old service are lost.

    The members had opened the recovered service. The old service had come back, and had committed up to `mark`.
    """
    world = World().running()
    world.kill(*world.living())
    world.settle()
    world.accept()
    world.write_to(world.recovering, 4)
    world.kill(*world.living())
    while world.status.prior_network(Opening.POSSIBLE) is None:
        world.step()
    key = world.status.service.public_key
    assert key is not None
    world.history.invariants.record_committed(key, TxID.parse(mark))
    world.status.high_water_mark = HighWaterMark(tx_id=mark, service=key, seen_at=world.now)
    world.settle()
    return world

"""Defines the draft of the next status, which is the only thing that a decision changes.

`decide` makes one draft for each reconcile. The functions in `steps/` assign to `draft.status` and add effects and
events. They pass the draft to rules, which take it as a `ReadOnlyContext` and only return values.
"""

from dataclasses import dataclass, field

from ccf_operator.api.node_status import NodeRecord, StopReason
from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import Effect
from ccf_operator.domain.observation import Observation
from ccf_operator.domain.pending_events import Event, pending_event, publication
from ccf_operator.domain.wording_guard import WordingGuard


@dataclass(frozen=True)
class Draft(ReadOnlyContext):
    """A private copy of the stored status, and the effects to apply after the controller has written it."""

    effects: list[Effect] = field(default_factory=list)
    wording: WordingGuard = field(default_factory=WordingGuard)

    @classmethod
    def of(cls, observation: Observation) -> Draft:
        """Return a draft that starts as a deep copy of the observed status."""
        return cls(observation, NetworkStatus.model_validate(observation.status.model_dump()))

    def add(self, *items: Effect | Event) -> None:
        """Request effects and events, in this order. An event also stays in the status until it is published."""
        for item in items:
            if isinstance(item, Event):
                pending = pending_event(self.status.pending_events, item, self.now)
                self.status.pending_events.append(pending)
                self.effects.append(publication(pending))
            else:
                self.effects.append(item)

    def stop_node(self, record: NodeRecord, reason: StopReason, *, stop_serving: bool = False) -> None:
        """Mark a node to be stopped. A node that is already marked keeps its first reason.

        With `stop_serving`, the node also loses its client traffic in this reconcile.
        """
        record.stop = record.stop or reason
        if stop_serving:
            record.serving = False

    def add_volume(self, volume: VolumeRecord) -> None:
        """Add a new volume, which uses up its name."""
        self.status.volumes.append(volume)
        self.status.counters.next_volume += 1

    def add_node(self, record: NodeRecord, volume: VolumeRecord) -> None:
        """Add a node, and its volume if that is new.

        This uses up their names and the volume's next generation, so add one node before you plan the next.
        """
        status = self.status
        if not any(known is volume for known in status.volumes):
            self.add_volume(volume)
        volume.next_generation += 1
        status.nodes.append(record)
        status.counters.next_node += 1

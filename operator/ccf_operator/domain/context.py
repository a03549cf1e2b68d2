"""The read-only view for rules that combine many sources: the observation, the status so far, and queries on both.

A rule returns a value and never changes what it is given. Only steps change the status, through `draft.Draft`.
A rule that needs only a few values, such as the attempt or the time, takes those instead of the context.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, TypeVar, TypeVarTuple

from ccf_operator.api.attempt_status import Attempt, Winner
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.ccf.versions.version import CCFVersion, version_or_none
from ccf_operator.contract.layout import CCF
from ccf_operator.domain.image_versions import version_of_image
from ccf_operator.domain.observation import ClaimView, Observation, PodView
from ccf_operator.domain.spec_digests import revision_digest, with_image, with_settings

_Given = TypeVarTuple("_Given")
_Result = TypeVar("_Result")


@dataclass(frozen=True)
class ReadOnlyContext:
    """What the operator observed about a network in this reconcile, and the status as decided so far."""

    observation: Observation
    status: NetworkStatus
    _computed: dict[tuple[Any, ...], Any] = field(default_factory=dict, init=False, repr=False, compare=False)

    def compute_once(self, function: Callable[[Observation, *_Given], _Result], *given: *_Given) -> _Result:
        """What a pure function makes of the observation and the (hashable) arguments; it is called once in a pass."""
        key = (function, *given)
        if key not in self._computed:
            self._computed[key] = function(self.observation, *given)
        result: _Result = self._computed[key]
        return result

    @property
    def spec(self) -> CCFNetworkSpec:
        """What the user asks for."""
        return self.observation.spec

    @property
    def revision(self) -> str:
        """Digest of what the spec wants nodes to be made of, for which those that run are replaced."""
        return self.compute_once(_revision)

    @property
    def node_spec(self) -> CCFNetworkSpec:
        """What new nodes are made of, but for those that a rollout tries: what the spec says.

        With an image and a command that the network has run, while nobody has seen the spec's run: neither a recovery
        nor what replaces a node that has ended may depend on these. With all else of before, too, after a failed
        rollout or where the spec's settings do not fit that image.
        """
        fallback = self.status.active_fallback
        if fallback is None:
            return self.spec
        return self.compute_once(_fallback_spec, fallback.settings, fallback.image, tuple(fallback.command))

    @property
    def name(self) -> str:
        """Name of the network object."""
        return self.observation.name

    @property
    def namespace(self) -> str:
        """Namespace of the network object."""
        return self.observation.namespace

    @property
    def uid(self) -> str:
        """UID of the network object."""
        return self.observation.uid

    @property
    def generation(self) -> int:
        """Generation of the spec."""
        return self.observation.generation

    @property
    def now(self) -> datetime:
        """The time of the observation."""
        return self.observation.now

    @property
    def attempt(self) -> Attempt:
        """The recovery attempt in progress, for steps that are taken only while there is one."""
        assert self.status.attempt is not None
        return self.status.attempt

    @property
    def winner(self) -> Winner:
        """The chosen candidate of the attempt in progress, for steps that are taken only once it is chosen."""
        assert self.attempt.winner is not None
        return self.attempt.winner

    def pod(self, record: NodeRecord) -> PodView | None:
        """The pod of a node: the very one that was recorded, not another of its name."""
        pod = self.observation.pods.get(record.name)
        if pod is None or pod.owner_uid != self.uid or (record.pod_uid is not None and pod.uid != record.pod_uid):
            return None
        return pod

    def claim(self, volume: str) -> ClaimView | None:
        """The claim of a volume: the very one that was recorded, not another of its name."""
        claim, record = self.observation.claims.get(volume), self.status.volume(volume)
        if claim is None or (record is not None and record.uid is not None and claim.uid != record.uid):
            return None
        return claim

    def answers(self, record: NodeRecord) -> NodeAnswers | None:
        """What a node that has not ended said, if it was reached."""
        if record.ended is not None:
            return None
        answers = self.observation.answers.get(record.name)
        return answers if answers is not None and answers.reached else None

    def startup_state(self, record: NodeRecord) -> str | None:
        """Return the startup state that a node's answers show in this reconcile, on any CCF release."""
        answers = self.answers(record)
        return answers.startup_state(record.command) if answers is not None else None

    def image_of(self, record: NodeRecord) -> str | None:
        """The image of a node; of one that an earlier operator has planned, its pod tells."""
        if record.image:
            return record.image
        pod = self.pod(record)
        return pod.images.get(CCF) if pod is not None else None

    def newest_with_version(self) -> dict[str, NodeRecord]:
        """By image, the newest node that has told its version: a tag may have been moved since the others were made."""
        with_version = (record for record in self.status.nodes if version_or_none(record.ccf_version) is not None)
        return {image: record for record in with_version if (image := self.image_of(record)) is not None}

    def version_of(self, spec: CCFNetworkSpec) -> CCFVersion | None:
        """The version by which a spec's image is judged, and for which its nodes are made; None if nobody knows it.

        What a node of it has said counts before the spec: a word there that nobody has kept right stops no recovery.
        What a moved tag has answered counts before both, but not in a recovery: the machines of the volumes may well
        have the image of before.
        """
        node = self.newest_with_version().get(spec.image)
        known = next((one for one in self.status.images if one.image == spec.image), None)
        if known is not None and known.previous_version is not None and spec.ccf_version is None:
            if self.status.attempt is None:
                return version_or_none(known.version)
            return version_or_none(node.ccf_version if node is not None else known.previous_version)
        return version_or_none(node.ccf_version) if node is not None else version_of_image(spec, self.status.images)


def _fallback_spec(
    observation: Observation, settings: str | None, image: str, command: tuple[str, ...]
) -> CCFNetworkSpec:
    return with_image(with_settings(observation.spec, settings), image, list(command))


def _revision(observation: Observation) -> str:
    return revision_digest(observation.spec)

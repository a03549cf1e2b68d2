"""Which pods are not let go, for what they hold would go with them.

A claim that is being deleted goes when no pod on a machine names it any more, ended or not, and a volume whose reclaim
policy is not Retain goes with its claim. The operator lets the last pod go only where the ledger stays; but whoever
deletes the namespace has said that all in it may go.
"""

from __future__ import annotations

from datetime import timedelta

from ccf_operator.domain.observation import ClaimView, Observation, PersistentVolumeView, PodView, scanner_name

PROPAGATION = timedelta(seconds=5)
"""How long ago the reclaim policy must have become Retain: the controller that deletes volumes goes by what it has
heard of them, and may hear later than others."""

RETAIN = "Retain"
"""The reclaim policy of a PersistentVolume that stays when its claim goes."""


def claim_held_by(observation: Observation, pod: PodView) -> ClaimView | None:
    """The claim whose ledger would be gone if this pod were let go; None: there is none."""
    if observation.namespace_terminating:
        return None
    claim = _claim_of(observation, pod)
    if claim is None or not claim.deleting or claim.volume_name is None:
        return None
    return None if will_outlive_claim(observation, claim) else claim


def will_outlive_claim(observation: Observation, claim: ClaimView) -> bool:
    """Whether the volume of a claim is sure to stay when the claim goes."""
    if not outlives_its_claim(observation.persistent_volumes.get(claim.volume_name or "")):
        return False
    record = observation.status.volume(claim.name)
    if record is None or record.uid != claim.uid:
        return True
    return record.retained_since is not None and observation.now - record.retained_since >= PROPAGATION


def hinders_recreation(observation: Observation, pod: PodView) -> bool:
    """Whether a pod keeps a claim from going whose volume stays: the claim can only be made anew once it has gone."""
    claim = _claim_of(observation, pod)
    return claim is not None and claim.deleting and claim_held_by(observation, pod) is None


def outlives_its_claim(volume: PersistentVolumeView | None) -> bool:
    """Whether a PersistentVolume is known to stay when its claim goes."""
    return volume is not None and volume.reclaim_policy == RETAIN and not volume.deleting


def pods_holding_claims(observation: Observation) -> dict[str, ClaimView]:
    """Pods of this network that are there only for what they hold, by name."""
    ours = [pod for pod in observation.pods.values() if pod.owner_uid == observation.uid]
    return {pod.name: claim for pod in ours if (claim := claim_held_by(observation, pod)) is not None}


def _claim_of(observation: Observation, pod: PodView) -> ClaimView | None:
    claim = observation.claims.get(pod.volume or "")
    if claim is not None:
        return claim
    return next(
        (one for one in observation.claims.values() if scanner_name(observation, one.uid) == pod.name),
        None,
    )

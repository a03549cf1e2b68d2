"""Objects of this network that no owner reference leads to it: taken over again, all of them at once."""

from __future__ import annotations

from collections.abc import Iterator

from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.effects import SetOwnerReference
from ccf_operator.domain.observation import Observation, annotation_on
from ccf_operator.model import labels


def missing_owner_references(observation: Observation) -> Iterator[SetOwnerReference]:
    """Those that are to be set: else nothing would collect these objects with the network."""
    for pod in observation.pods.values():
        if pod.owner_uid == observation.uid and not pod.has_controller:
            yield SetOwnerReference(kind="Pod", name=pod.name, uid=pod.uid)
    for name, uid in sorted(observation.ownerless_config_maps.items()):
        yield SetOwnerReference(kind="ConfigMap", name=name, uid=uid)


def known_network_uids(observation: Observation, status: NetworkStatus) -> frozenset[str]:
    """UIDs of the network object and of those that it is known to follow: by what it has adopted, or its claims."""
    adopted = set(status.adopted.network_uids) if status.adopted is not None else set[str]()
    labelled = {claim.labels.get(labels.NETWORK_UID) for claim in observation.claims.values()}
    written = {
        known.network_uid for claim in observation.claims.values() if (known := annotation_on(claim)) is not None
    }
    return frozenset(uid for uid in {observation.uid, *adopted, *labelled, *written} if uid)

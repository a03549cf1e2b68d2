"""This module restores missing owner references on a network's objects, all in the same reconcile."""

from collections.abc import Iterator

from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.effects import SetOwnerReference
from ccf_operator.domain.observation import Observation, annotation_on
from ccf_operator.model import labels


def missing_owner_references(observation: Observation) -> Iterator[SetOwnerReference]:
    """Yield the owner references to set, so that Kubernetes garbage collects these objects with the network."""
    for pod in observation.pods.values():
        if pod.owner_uid == observation.uid and not pod.has_controller:
            yield SetOwnerReference(kind="Pod", name=pod.name, uid=pod.uid)
    for name, uid in sorted(observation.ownerless_config_maps.items()):
        yield SetOwnerReference(kind="ConfigMap", name=name, uid=uid)


def known_network_uids(observation: Observation, status: NetworkStatus) -> frozenset[str]:
    """Return the UIDs of the CCFNetwork and of its predecessors, as recorded by an adoption or on its PVCs."""
    adopted = set(status.adopted.network_uids) if status.adopted is not None else set[str]()
    labelled = {claim.labels.get(labels.NETWORK_UID) for claim in observation.claims.values()}
    written = {
        known.network_uid for claim in observation.claims.values() if (known := annotation_on(claim)) is not None
    }
    return frozenset(uid for uid in {observation.uid, *adopted, *labelled, *written} if uid)

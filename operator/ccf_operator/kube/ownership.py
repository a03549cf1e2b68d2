"""Determines which network owns an object, from its controller or from its labels and annotations.

Backup tools can restore objects without owner references, or with references to an object that no longer exists. The
operator therefore annotates its objects with the UID of the CCFNetwork that they were created for.
"""

from __future__ import annotations

from collections.abc import Mapping, Set
from typing import Any

from ccf_operator.contract.original_pod import POD_UID_VARIABLE, is_original
from ccf_operator.model import labels
from ccf_operator.model.names import NetworkRef


def controller_of(raw: Mapping[str, Any]) -> Mapping[str, Any] | None:
    """Return the owner reference of an object's controller, or None."""
    references = raw["metadata"].get("ownerReferences") or []
    return next((reference for reference in references if reference.get("controller")), None)


def owner_uid(raw: Mapping[str, Any]) -> str | None:
    """Return the UID of an object's controller or, if it has none, of the CCFNetwork that it was created for."""
    controller = controller_of(raw)
    return str(controller["uid"]) if controller is not None else made_for(raw)


def network_name(raw: Mapping[str, Any]) -> str | None:
    """Return the name of an object's network, from its CCFNetwork controller or otherwise from its label."""
    controller = controller_of(raw)
    if controller is not None and controller.get("kind") == labels.KIND:
        return str(controller["name"])
    return (raw["metadata"].get("labels") or {}).get(labels.NETWORK)


def made_for(raw: Mapping[str, Any]) -> str | None:
    """Return the UID of the CCFNetwork that the operator created an object for, or None for any other object."""
    metadata = raw["metadata"]
    if (metadata.get("labels") or {}).get(labels.MANAGED_BY) != labels.FIELD_MANAGER:
        return None
    uid = (metadata.get("annotations") or {}).get(labels.NETWORK_UID)
    return str(uid) if uid else None


def may_be_copy(pod: Mapping[str, Any]) -> bool:
    """Return whether a helper pod lacks the proof that it is the original, or shows that it is not."""
    metadata, containers = pod["metadata"], (pod.get("spec") or {}).get("containers") or ()
    if any(variable.get("name") == POD_UID_VARIABLE for one in containers for variable in one.get("env") or ()):
        return not is_original(metadata["uid"], (metadata.get("annotations") or {}).get(labels.ORIGINAL_UID))
    # A pod of release 0.5.0 or earlier has no proof. A tool may have pointed its owner at the restored CCFNetwork.
    return made_for(pod) not in (None, owner_uid(pod))


def spec_digest(raw: Mapping[str, Any]) -> str | None:
    """Return the spec digest that was recorded when the object was created, or None if it has none."""
    return (raw["metadata"].get("annotations") or {}).get(labels.SPEC_DIGEST)


def config_digest(raw: Mapping[str, Any]) -> str | None:
    """Return the digest of the files that a node's pod or ConfigMap was rendered with, or None if it has none."""
    return (raw["metadata"].get("annotations") or {}).get(labels.CONFIG_DIGEST)


def has_different_digest(existing: Mapping[str, Any], wanted: Mapping[str, Any]) -> bool:
    """Return whether an existing object has a different spec digest or configuration digest than the wanted one.

    A digest that the existing object lacks counts as a match, because previous operator releases did not record it.
    """
    return any(of(existing) not in (None, of(wanted)) for of in (spec_digest, config_digest))


def may_be_taken_over(raw: Mapping[str, Any], network: NetworkRef, known_uids: Set[str]) -> bool:
    """Return whether a network may adopt an object that was created for it but has no valid controller reference.

    `known_uids` holds the UIDs of this CCFNetwork and its known predecessors. An object is never adopted if its
    controller still exists, or if its controller is not a CCFNetwork with this name.
    """
    if (raw["metadata"].get("labels") or {}).get(labels.NETWORK) != network.name:
        return False
    if made_for(raw) not in known_uids:
        return False
    controller = controller_of(raw)
    if controller is None:
        return True
    same = (controller.get("kind"), controller.get("name")) == (labels.KIND, network.name)
    return same and controller.get("uid") in known_uids and controller.get("uid") != network.uid


def references_for(raw: Mapping[str, Any], network: NetworkRef) -> list[Mapping[str, Any]]:
    """Return an object's owner references after adoption: this network as the controller, plus any other owners."""
    others = [one for one in raw["metadata"].get("ownerReferences") or [] if not one.get("controller")]
    return [*others, labels.owner_reference(network)]

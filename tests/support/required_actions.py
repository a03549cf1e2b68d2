"""Reads `status.requiredAction` of a CCFNetwork, so that tests act on data and not on the wording of `nextStep`."""

from typing import Any

Status = dict[str, Any]


def required(status: Status, field: str = "kind") -> Any:
    """Return a field of the required action, or None if no action is required."""
    return (status.get("requiredAction") or {}).get(field)


def nodes_to_trust(status: Status) -> list[dict[str, Any]]:
    """Return the records of the nodes that the members are asked to trust."""
    targets, configured = _node_targets(status), _configured(status)
    return [one for one in status.get("nodes") or [] if one["name"] in targets and one["nodeId"] not in configured]


def node_ids_to_remove(status: Status) -> list[str]:
    """Return the IDs of the nodes that the members are asked to remove.

    A target is the name of a node. For a node without a record, it ends with the first eight digits of the ID.
    """
    targets = _node_targets(status)
    names = {one.get("nodeId"): one["name"] for one in status.get("nodes") or []}
    return [
        node
        for node in sorted(_configured(status))
        if (names[node] in targets if node in names else any(target.endswith(node[:8]) for target in targets))
    ]


def _node_targets(status: Status) -> list[str]:
    is_asked = (required(status, "actor"), required(status)) == ("Members", "TrustOrRemoveNodes")
    return required(status, "targets") if is_asked else []


def _configured(status: Status) -> set[str]:
    """Return the node IDs in the committed configuration and in the pending ones."""
    configuration = status.get("configuration") or {}
    return set(configuration.get("nodes") or []).union(*configuration.get("pending") or [])

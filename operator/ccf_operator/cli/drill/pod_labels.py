"""Finds the labels by which a Service or a PodDisruptionBudget of the namespace would select a drill's pods."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from ccf_operator.cli.cluster.kubectl import Object
from ccf_operator.model import labels

Labels = Mapping[str, str]

_OPERATOR_LABELS = {labels.NAME: "ccf", labels.MANAGED_BY: labels.FIELD_MANAGER}


def selected_labels(own: Labels, observed: Sequence[Labels], selecting: Sequence[Object]) -> dict[str, str]:
    """Return the keys of `own` that the drill must omit, each with the object that selects it.

    `observed` holds the labels of admitted pods, which include what webhooks add. Without any, every label is possible.
    """
    selected: dict[str, str] = {}
    for raw in selecting:
        required = list(_requirements(raw))
        if all(_may_have(key, values, own, observed) for key, values in required):
            selected |= {key: f"{raw['kind']} {raw['metadata']['name']}" for key, _ in required if key in own}
    return selected


def selects_every_network(service: Object) -> bool:
    """Return whether a Service would send the original's clients to the pods of a drill."""
    selector = service["spec"].get("selector") or {}
    if not selector or selector.keys() & {labels.NETWORK, labels.NODE, labels.VOLUME}:
        return False
    return all(key.startswith(f"{labels.GROUP}/") or _OPERATOR_LABELS.get(key) == selector[key] for key in selector)


def _requirements(raw: Object) -> Iterator[tuple[str, Sequence[str]]]:
    """Yield each label that a selected pod must have, and its allowed values. An empty list allows any value."""
    selector = raw["spec"].get("selector") or {}
    if raw["kind"] == "Service":
        selector = {"matchLabels": selector}
    for key, value in selector.get("matchLabels", {}).items():
        yield key, [value]
    for term in selector.get("matchExpressions", ()):
        if term["operator"] in ("In", "Exists"):
            yield term["key"], term.get("values", [])


def _may_have(key: str, values: Sequence[str], own: Labels, observed: Sequence[Labels]) -> bool:
    """Return whether a pod of the drill could have this label with one of these values."""
    if key == labels.NETWORK:
        return not values  # No selector has the drill's random name.
    if key.startswith(f"{labels.GROUP}/"):
        return True  # These labels follow the state of a pod.
    seen = {pod[key] for pod in (own, _OPERATOR_LABELS, *observed) if key in pod}
    if not seen:
        return not observed
    return not values or not seen.isdisjoint(values)

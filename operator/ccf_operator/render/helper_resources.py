"""Chooses the CPU, memory and ephemeral storage of a helper pod, and of the sidecar in a node's pod.

No fixed values suit every namespace. The nodes' own values always pass a LimitRange, but a helper pod often runs on a
Kubernetes node that a CCF node has nearly filled. Small values can be scheduled there, but can violate a minimum or a
ratio. The functions here therefore start with small values, and change them only as far as the LimitRanges require.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from fractions import Fraction
from typing import Any

from ccf_operator.api.resources import ResourceRequirements
from ccf_operator.model.quantities import parse_quantity

Resources = Mapping[str, Mapping[str, int | str]]
"""The `resources` of a container."""

LimitRanges = Sequence[Mapping[str, Any]]
"""LimitRange objects, as the API server returns them."""

_CPU, _MEMORY, _STORAGE = "cpu", "memory", "ephemeral-storage"
_STANDARD = (_CPU, _MEMORY, _STORAGE)
_MI = 1 << 20


@dataclass(frozen=True)
class _Amounts:
    """The request and the limit of one resource. CPU is in millicores, and everything else is in whole units."""

    request: int | None = None
    limit: int | None = None


_SMALL = {_CPU: _Amounts(10, 2000), _MEMORY: _Amounts(64 * _MI, 256 * _MI), _STORAGE: _Amounts(64 * _MI)}

LONG_LEDGER_LIMITS = {_MEMORY: "512Mi"}
"""A container that is rendered with these limits keeps them instead of the small ones, as far as LimitRanges allow."""

_SIDECAR = {_CPU: 50, _MEMORY: 32 * _MI, _STORAGE: 16 * _MI}

_LARGEST_CPU_REQUEST = 100
"""The millicores up to which a ratio raises the CPU request. Beyond that, the ratio lowers the limit instead."""


@dataclass(frozen=True)
class _Bounds:
    """What all LimitRanges together require of one resource, in a pod with one container."""

    minimum: int
    maximum: int | None
    ratio: Fraction | None
    default: _Amounts


def helper_resources(
    nodes: Resources,
    configured: ResourceRequirements | None = None,
    limit_ranges: LimitRanges = (),
    *,
    like_nodes: bool = False,
    long_ledger: bool = False,
) -> dict[str, dict[str, str]]:
    """Return the resources of a helper pod's container.

    `nodes` are the resources of the CCF nodes, and are empty if the pod has no network. The values in `configured` are
    never changed. With `like_nodes`, the other values start from those of the nodes instead of from small ones.
    """
    items, constrained = _constraints(limit_ranges, "Container", "Pod")
    given = configured.model_dump(by_alias=True, exclude_none=True) if configured is not None else {}
    chosen: dict[str, _Amounts] = {}
    for name in (*_STANDARD, *sorted(constrained.difference(_STANDARD))):
        bounds = _bounds(items, name)
        node = _with_defaults(_amounts(nodes, name), bounds.default)
        if name not in _STANDARD:
            # A LimitRange would otherwise give the pod its default number of devices, or reject the missing limit.
            amount = max(bounds.minimum, (node.limit or 1) if bounds.ratio is not None else 0)
            chosen[name] = _Amounts(amount, amount)
        else:
            wanted = node if like_nodes else _small(name, node, constrained=name in constrained)
            if long_ledger and name == _MEMORY and not like_nodes:
                wanted = _Amounts(wanted.request, _amounts({"limits": LONG_LEDGER_LIMITS}, name).limit)
            ceiling = _least(_LARGEST_CPU_REQUEST, node.request or None) if name == _CPU and not like_nodes else None
            chosen[name] = _fit(wanted, _amounts(given, name), bounds, ceiling)
    return _as_resources(chosen)


def shared_with_sidecar(
    nodes: Resources, limit_ranges: LimitRanges
) -> tuple[dict[str, dict[str, int | str]], dict[str, dict[str, str]]]:
    """Divide the resources of a node between its CCF container and a sidecar, and return both parts in that order.

    The sidecar gets a request or a limit only if the node has one. It gets at most half of it, or the minimum of a
    LimitRange. If the rest would violate a LimitRange, CCF keeps the whole amount, and the pod's total grows.
    """
    items, constrained = _constraints(limit_ranges, "Container")
    remaining: dict[str, _Amounts] = {}
    # A LimitRange would otherwise give the sidecar its default number of devices.
    sidecar = dict.fromkeys(sorted(constrained.difference(_STANDARD)), _Amounts(0, 0))
    for name, wanted in _SIDECAR.items():
        bounds = _bounds(items, name)
        node = _with_defaults(_amounts(nodes, name), bounds.default)
        share = sidecar[name] = _Amounts(*(_share(it, wanted, bounds) for it in (node.request, node.limit)))
        rest = _Amounts(_minus(node.request, share.request), _minus(node.limit, share.limit))
        remaining[name] = rest if _satisfies(rest, bounds) else node
    reduced = _as_resources(remaining)
    ccf = {kind: {**nodes.get(kind, {}), **reduced.get(kind, {})} for kind in {**nodes, **reduced}}
    return ccf, _as_resources(sidecar)


def _share(total: int | None, wanted: int, bounds: _Bounds) -> int | None:
    return total and max(min(wanted, total // 2), bounds.minimum)


def _minus(total: int | None, share: int | None) -> int | None:
    return total and total - (share or 0)


def _satisfies(amounts: _Amounts, bounds: _Bounds) -> bool:
    request = amounts.request or 0
    return request >= bounds.minimum and (bounds.ratio is None or (amounts.limit or 0) <= request * bounds.ratio)


def _constraints(limit_ranges: LimitRanges, *types: str) -> tuple[list[Mapping[str, Any]], set[str]]:
    """Return the items of these types in the LimitRanges, and the names of the resources that they constrain."""
    items = [item for one in limit_ranges for item in one["spec"].get("limits") or () if item.get("type") in types]
    kinds = ("min", "max", "maxLimitRequestRatio", "default", "defaultRequest")
    return items, {name for item in items for kind in kinds for name in item.get(kind) or ()}


def _as_resources(chosen: Mapping[str, _Amounts]) -> dict[str, dict[str, str]]:
    requests = {name: _format(name, one.request) for name, one in chosen.items() if one.request is not None}
    limits = {name: _format(name, one.limit) for name, one in chosen.items() if one.limit is not None}
    return {kind: values for kind, values in (("requests", requests), ("limits", limits)) if values}


def _small(name: str, node: _Amounts, *, constrained: bool) -> _Amounts:
    """Return the small default, reduced so that it needs no more quota than a node.

    The memory limit is not reduced, because the pod would be killed and not just be slower.
    """
    if name == _STORAGE and not constrained:  # A limit would also apply to the files that a backup downloads.
        return _Amounts()
    small = _SMALL[name]
    limit = small.limit if name == _MEMORY else _least(small.limit, node.limit or None)
    return _Amounts(_least(small.request, node.request), limit)


def _fit(wanted: _Amounts, fixed: _Amounts, bounds: _Bounds, request_ceiling: int | None) -> _Amounts:
    """Return the amounts nearest to `wanted` that satisfy the bounds and keep the `fixed` values."""
    request, limit = fixed.request, fixed.limit
    if limit is None and (limit := _least(wanted.limit, bounds.maximum)) is not None:
        limit = max(limit, bounds.minimum, request or 0)
    if request is None and (wanted.request is not None or bounds.minimum or bounds.ratio is not None):
        request = max(_least(wanted.request or 0, limit) or 0, bounds.minimum)
    if bounds.ratio is None or request is None:
        return _Amounts(request, limit)
    if fixed.request is None and limit is not None:
        needed = math.ceil(limit / bounds.ratio)
        request = max(request, _least(needed, request_ceiling if fixed.limit is None else None) or 0)
    if fixed.limit is None:
        limit = _least(limit, math.floor(request * bounds.ratio))
    return _Amounts(request, limit)


def _bounds(items: Sequence[Mapping[str, Any]], name: str) -> _Bounds:
    def values(kind: str) -> Iterable[int | None]:
        return (_amount(item.get(kind), name) for item in items)

    ratios = (parse_quantity((item.get("maxLimitRequestRatio") or {}).get(name, "")) for item in items)
    ratio = min(filter(None, ratios), default=None)
    if ratio is not None and ratio.denominator != 1:
        # The API server compares floating-point numbers, so it can reject a ratio that is exactly at the maximum.
        ratio -= Fraction(1, 1_000_000)
    return _Bounds(
        minimum=max(filter(None, values("min")), default=0),
        maximum=_least(*values("max")),
        ratio=ratio,
        default=_Amounts(_least(*values("defaultRequest")), _least(*values("default"))),
    )


def _with_defaults(own: _Amounts, default: _Amounts) -> _Amounts:
    """Return the amounts that a container has after the API server has applied its defaults."""
    request = next((one for one in (own.request, own.limit, default.request) if one is not None), None)
    return _Amounts(request, own.limit if own.limit is not None else default.limit)


def _amounts(resources: Resources, name: str) -> _Amounts:
    return _Amounts(_amount(resources.get("requests"), name), _amount(resources.get("limits"), name))


def _amount(quantities: Mapping[str, int | str] | None, name: str) -> int | None:
    value = parse_quantity((quantities or {}).get(name, ""))
    return None if value is None else math.ceil(value * (1000 if name == _CPU else 1))


def _least(*values: int | None) -> int | None:
    return min((one for one in values if one is not None), default=None)


def _format(name: str, amount: int) -> str:
    if name == _CPU:
        return f"{amount}m" if amount % 1000 else str(amount // 1000)
    units = (("Gi", 1 << 30), ("Mi", _MI))
    return next((f"{amount // size}{unit}" for unit, size in units if amount and amount % size == 0), str(amount))

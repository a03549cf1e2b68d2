"""This module finds the fields that the operator writes but the installed CRD does not support.

The API server silently drops fields that the CRD does not define. The operator must not act on a status that was stored
incompletely.
"""

from __future__ import annotations

from typing import Any

Schema = dict[str, Any]


def lacking(wanted: Schema, served: Schema, path: str) -> list[str]:
    """Return the paths at which the schema `served` would drop or reject a value that `wanted` allows.

    Both arguments are structural OpenAPI v3 schemas of the field at `path`. If a field is missing, the fields below it
    are not listed. A path has a note in parentheses if its type or its enum differs.
    """
    if served.get("type", wanted.get("type")) != wanted.get("type"):
        return [f"{path} (has type {served['type']} instead of {wanted.get('type')})"]
    missing = _missing_enum_values(wanted, served)
    found = [f"{path} (does not allow {', '.join(missing)})"] if missing else []
    below = served.get("properties") or {}
    preserves_unknown = bool(served.get("x-kubernetes-preserve-unknown-fields"))
    for name, field in (wanted.get("properties") or {}).items():
        if name in below:
            found += lacking(field, below[name], f"{path}.{name}")
        elif not preserves_unknown:
            found.append(f"{path}.{name}")
    for key in ("items", "additionalProperties"):
        if isinstance(wanted.get(key), dict):
            if isinstance(served.get(key), dict):
                found += lacking(wanted[key], served[key], f"{path}[]")
            elif not preserves_unknown:
                found.append(f"{path}[]")
    return found


def _missing_enum_values(wanted: Schema, served: Schema) -> list[str]:
    allowed = served.get("enum")
    return [] if allowed is None else [str(value) for value in wanted.get("enum") or () if value not in allowed]


def differing_paths(wrote: Any, kept: Any, path: str) -> list[str]:
    """Return the topmost paths at which the JSON value that the API server stored differs from the one written."""
    if isinstance(wrote, dict) and isinstance(kept, dict):
        return [
            place
            for name in sorted(wrote.keys() | kept.keys())
            for place in (
                differing_paths(wrote[name], kept[name], f"{path}.{name}")
                if name in wrote and name in kept
                else [f"{path}.{name}"]
            )
        ]
    if isinstance(wrote, list) and isinstance(kept, list) and len(wrote) == len(kept):
        places = (differing_paths(one, other, f"{path}[]") for one, other in zip(wrote, kept, strict=True))
        return sorted({place for found in places for place in found})
    return [] if wrote == kept else [path]

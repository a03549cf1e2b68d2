"""Shortens the error with which the API server refuses a pod update that admission has changed."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from itertools import groupby

from ccf_operator.model import patch_guard

_IMMUTABLE = "pod updates may not change fields other than"
_LINE_END = re.compile(r"\n|; ")
"""The plugin joins the lines of kubectl's errors with semicolons."""
_FIELD = re.compile(r'[-+]?\s*"?([A-Z]\w*)"?:\s')
_LIST = re.compile(r'\s*"?([A-Z]\w*)"?:\s+(?:\[|\[\][\w.]+\{)$')
_LIST_OF = {"ValueFrom": "Env", "MountPath": "VolumeMounts"}
"""The list that has items with each field. A diff with three lines of context often lacks the name of the list."""


def helpful_part(error: str) -> str:
    """Return the part of an error that names its cause. Any other kind of error is returned unchanged."""
    if _IMMUTABLE not in error:
        return patch_guard.without_policy_name(error)
    fields = ", ".join(changed_fields(error))
    return f"Admission also changes immutable fields of the pod: {fields}." if fields else error


def changed_fields(error: str) -> list[str]:
    """Return the names of the fields in the API server's diff of a pod spec, as a manifest spells them.

    The diff compares JSON, or Go values in older releases of Kubernetes.
    """
    names: list[str] = []
    context: list[str] = []
    lines = _LINE_END.split(error.partition(_IMMUTABLE)[2])
    for is_changed, block in groupby(lines, key=lambda line: line.startswith(("-", "+"))):
        if is_changed:
            names += _fields_of(list(block), context)
        else:
            context = list(block)
    return sorted({_in_manifest(name) for name in names})


def _fields_of(changed: Sequence[str], context: Sequence[str]) -> Iterator[str]:
    """Yield the outermost fields of adjacent changed lines. If these lines are items of a list, yield the list."""
    depth = min(map(_depth, changed))
    if outermost := [field[1] for line in changed if _depth(line) == depth and (field := _FIELD.match(line))]:
        yield from outermost
        return
    known = [_LIST_OF[field[1]] for line in changed if (field := _FIELD.match(line)) and field[1] in _LIST_OF]
    enclosing = [found[1] for line in reversed(context) if (found := _LIST.match(line))]
    yield from (known or enclosing)[:1]


def _depth(line: str) -> int:
    return len(line[1:]) - len(line[1:].lstrip())


def _in_manifest(name: str) -> str:
    """Turn a Go name such as `DNSConfig` into `dnsConfig`."""
    return re.sub(r"^[A-Z]+?(?=[A-Z][a-z]|[a-z]|$)", lambda start: start[0].lower(), name)

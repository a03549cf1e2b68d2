"""Decides whether two proposals have the same meaning.

CCF gives every stored proposal a different ID, so IDs cannot be compared. When a proposal trusts a node, the start of
the certificate's validity is ignored, so that the same proposal on a later day is equivalent. The length of the
validity does count. Both values count in a proposal that renews certificates.
"""

from __future__ import annotations

import json
from collections.abc import Iterable

from ccf_operator.ccf.governance.messages import Action

_IGNORED_ARGUMENTS = {"transition_node_to_trusted": frozenset({"valid_from"})}
"""The arguments that the comparison ignores, by action name."""

_INCOMPARABLE = (TypeError, ValueError, RecursionError)


def canonical(action: Action) -> str:
    """Return a string that is equal for equivalent actions. This never raises, whatever a member proposed."""
    name, args = action.get("name"), action.get("args") or {}
    ignored = _IGNORED_ARGUMENTS.get(str(name), frozenset())
    if isinstance(args, dict):
        args = {key: _stripped(value) for key, value in args.items() if key not in ignored}
    try:
        return json.dumps([name, args], sort_keys=True)
    except _INCOMPARABLE:
        return f"{name} with arguments like no other's"


def are_equivalent(some: Iterable[Action], others: Iterable[Action]) -> bool:
    """Return whether two proposals have the same actions, in any order."""
    return {canonical(action) for action in some} == {canonical(action) for action in others}


def _stripped(value: object) -> object:
    """Return a string without its surrounding whitespace, and any other value unchanged.

    A certificate that was read from a file ends with a line break. The same certificate from another source may not,
    and the two must compare as equal.
    """
    return value.strip() if isinstance(value, str) else value

"""Groups findings for the text output, so that one cause and its fix appear once."""

from __future__ import annotations

import re
from collections.abc import Callable, Hashable, Iterable, Sequence
from dataclasses import dataclass

from ccf_operator.cli.preflight.findings import Finding, Result
from ccf_operator.cli.preflight.node_updates import describe_update
from ccf_operator.cli.preflight.pod_purposes import PURPOSES, describe_pods

_ALL_PODS = "pod.*"
_POD_NAME = re.compile(r'\b(?:pods|Pod) "([^"]+)"')
"""How the API server names a pod in its errors."""


@dataclass(frozen=True)
class Group:
    """The findings that have the same result and fix. Each line is an ID and a message."""

    result: Result
    lines: Sequence[tuple[str, str]]
    fix: str | None


def grouped(findings: Sequence[Finding]) -> list[Group]:
    """Group findings in the order of their first appearance. Pods with the same response share one line."""
    return [
        Group(same[0].result, [_line(alike) for alike in _partition(same, _response)], same[0].fix)
        for same in _partition(findings, lambda one: (one.result, one.fix))
    ]


def _partition(findings: Iterable[Finding], key: Callable[[Finding], Hashable]) -> list[list[Finding]]:
    parts: dict[Hashable, list[Finding]] = {}
    for one in findings:
        parts.setdefault(key(one), []).append(one)
    return list(parts.values())


def _response(finding: Finding) -> Hashable:
    """Return the ID and the outcome without what identifies a pod."""
    outcome = finding.outcome
    if outcome is not None and outcome.node is not None:
        return finding.id, outcome.template, outcome.detail.replace(outcome.node, "")
    if outcome is None or finding.id not in PURPOSES:
        return finding.id, finding.message
    name = _POD_NAME.search(outcome.detail)
    return _ALL_PODS, outcome.template, outcome.detail.replace(name[1], "") if name else outcome.detail


def _line(alike: Sequence[Finding]) -> tuple[str, str]:
    """Describe all the pods, and quote the response for the first one."""
    first, checks = alike[0], list(dict.fromkeys(one.id for one in alike))
    nodes = [one.outcome.node for one in alike if one.outcome is not None and one.outcome.node is not None]
    if first.outcome is not None and len(nodes) > 1:
        return first.id, first.outcome.about(describe_update(nodes))
    if first.outcome is not None and len(checks) > 1:
        return _ALL_PODS, first.outcome.about(describe_pods(checks))
    return first.id, first.message

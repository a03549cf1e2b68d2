"""Groups findings for the text output, so that one cause and its fix appear once."""

from __future__ import annotations

import re
from collections.abc import Callable, Hashable, Iterable, Sequence
from dataclasses import dataclass

from ccf_operator.cli.preflight.findings import Finding, Result
from ccf_operator.cli.preflight.pod_purposes import PURPOSES, describe_pods

_ALL_PODS = "pod.*"
_LABEL_CHANGE = re.compile(r"a label change of pod ([a-z0-9-]+)")
_POD_NAME = re.compile(r'\b(?:pods|Pod) "([^"]+)"')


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


def _response(finding: Finding) -> tuple[str, str]:
    """Return the ID and the message without what identifies a pod."""
    if node := _LABEL_CHANGE.search(finding.message):
        return finding.id, finding.message.replace(node[1], "")
    if finding.id not in PURPOSES:
        return finding.id, finding.message
    message = finding.message.replace(describe_pods([finding.id]), "", 1)
    name = _POD_NAME.search(message)
    return _ALL_PODS, message.replace(name.group(1), "") if name else message


def _line(alike: Sequence[Finding]) -> tuple[str, str]:
    """Describe all the pods, and quote the response for the first one."""
    first, checks = alike[0], list(dict.fromkeys(one.id for one in alike))
    nodes = [node[1] for one in alike if (node := _LABEL_CHANGE.search(one.message))]
    if len(nodes) > 1:
        return first.id, _LABEL_CHANGE.sub(f"a label change of pods {', '.join(nodes)}", first.message, count=1)
    if len(checks) == 1:
        return first.id, first.message
    return _ALL_PODS, first.message.replace(describe_pods([first.id]), describe_pods(checks), 1)

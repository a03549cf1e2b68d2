"""Adds the user's --kubeconfig, --context and --namespace to suggested commands, so that they reach the same network.

Error messages and `output.Commands` get the flags automatically. Other text needs `status_text.with_flags_in_text`.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Sequence
from contextvars import ContextVar

SELECTED_FLAGS: ContextVar[Sequence[str]] = ContextVar("selected_flags", default=())
"""The flags of the running command, each followed by its value."""

_INVOCATION = re.compile(r"""'[^']*'|\bkubectl(?P<arguments>(?: +(?![>#])(?:'[^']*'|"[^"$]*"|[^\s'"|&;()])+)+)""")


def with_flags(command: str, flags: Sequence[str] | None = None) -> str:
    """Add the flags that each kubectl invocation in a shell command lacks. The default is SELECTED_FLAGS."""
    selected = SELECTED_FLAGS.get() if flags is None else flags

    def adapt(found: re.Match[str]) -> str:
        words = [word.partition("=")[0] for word in (found["arguments"] or "").split()]
        if not words or "--help" in words or "--url" in words:
            return found[0]
        if {"-n", "-A", "--all-namespaces"}.intersection(words):
            words.append("--namespace")
        pairs = zip(selected[::2], selected[1::2], strict=True)
        added = "".join(f" {shlex.join(pair)}" for pair in pairs if pair[0] not in words)
        # kubectl accepts no flags before the name of a plugin.
        return found[0] + added if words[0] == "ccf" else f"kubectl{added}{found['arguments']}"

    return _INVOCATION.sub(adapt, command)

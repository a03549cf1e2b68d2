"""Builds the kubectl and `kubectl ccf` commands that the operator and the plugin suggest to users.

Each command is one line that you can paste into a POSIX shell. Arguments are quoted where the shell requires it.
"""

from __future__ import annotations

import json
import re
import shlex
import sys
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Literal, NewType, overload

from ccf_operator.model import labels

KEPT_BY_FLUX = "--field-manager=ccf-admin"
"""Flux removes the fields of every manager whose name starts with `kubectl`, even those that Git does not set."""

STOPPED_NODE_FLAG = "--stopped-node"

ReadOnlyCommand = NewType("ReadOnlyCommand", str)
"""A command that changes nothing in the cluster. Advice can offer any other command only with its consequence."""
ReadingVerb = Literal["cp", "describe", "events", "get", "logs", "top"]

_PLACEHOLDER = re.compile(r"\{\w+\}")
_UNPRINTABLE_BYTE = re.compile("[\x00-\x1f\x7f\udc80-\udcff]")
_SPECIAL_IN_DOUBLE_QUOTES = re.compile(r'["“”„$`%!\n]|\\\\|\\$')


def shell_words(*words: str) -> str:
    """Quote and join arguments. On Windows, prefer double quotes, which cmd, PowerShell and Git Bash all accept."""
    return " ".join(map(_quote, words))


def _quote(word: str) -> str:
    quoted = shlex.quote(word)
    if sys.platform == "win32" and quoted != word and not _SPECIAL_IN_DOUBLE_QUOTES.search(word):
        return f'"{word}"'
    return _UNPRINTABLE_BYTE.sub(_escaped_byte, quoted)


def _escaped_byte(found: re.Match[str]) -> str:
    """Interrupt the single quotes to spell a control character or a byte that is not UTF-8, for bash and zsh."""
    return f"'$'\\x{ord(found[0]) & 0xFF:02x}''"


@overload
def kubectl_command(verb: ReadingVerb, /, *words: str, namespace: str | None = None) -> ReadOnlyCommand: ...
@overload
def kubectl_command(*words: str, namespace: str | None = None) -> str: ...
def kubectl_command(*words: str, namespace: str | None = None) -> str:
    """Return a kubectl command. A word such as `{name}` stays unquoted, so that the result can be a template."""
    line = ["kubectl", *(("-n", namespace) if namespace else ()), *words]
    return " ".join(word if _PLACEHOLDER.fullmatch(word) else _quote(word) for word in line)


def one_per_line(commands: Iterable[ReadOnlyCommand]) -> ReadOnlyCommand:
    """Return several commands as one text."""
    return ReadOnlyCommand("\n".join(commands))


def taint_command(machine: str = "NAME", effect: str = "NoExecute") -> str:
    """Return the command that declares a Kubernetes node out of service."""
    return kubectl_command("taint", "node", machine, f"node.kubernetes.io/out-of-service=nodeshutdown:{effect}")


def taint_unreachable_command(machine: str) -> str:
    """Return a `taint_command` that fails if a kubelet reports for that name again, even from a recreated VM."""
    is_unreachable = kubectl_command("wait", "node", machine, "--for=condition=Ready=Unknown", "--timeout=0")
    return f"{is_unreachable} && {taint_command(machine)}"


def missing_node_command(machine: str) -> str:
    """Return a command that succeeds only if this Node does not exist. A proxy can also answer with NotFound."""
    is_missing = shell_words("grep", "-F", f'nodes "{machine}" not found')
    return f"{kubectl_command('get', 'node', machine)} 2>&1 | {is_missing}"


def plugin_command(*words: str) -> str:
    """Return a `kubectl ccf` command."""
    return kubectl_command("ccf", *words)


def stopped_node_flags(nodes: Iterable[str]) -> list[str]:
    """Return the arguments of `recovery abort` that name these nodes as stopped."""
    return [word for node in nodes for word in (STOPPED_NODE_FLAG, node)]


def _echo(value: object) -> str:
    return f"echo {shlex.quote(json.dumps(value))}"


@dataclass(frozen=True)
class NetworkCommands:
    """The commands for one CCFNetwork. Each names the namespace, so it works in any kubectl context."""

    network: str
    namespace: str

    @overload
    def kubectl(self, verb: ReadingVerb, /, *words: str) -> ReadOnlyCommand: ...
    @overload
    def kubectl(self, *words: str) -> str: ...
    def kubectl(self, *words: str) -> str:
        """Return a kubectl command in the network's namespace."""
        return kubectl_command(*words, namespace=self.namespace)

    def plugin(self, command: str, *arguments: str) -> str:
        """Return a plugin command for the network. `command` may include a group, as in `rollout abort`."""
        return plugin_command(*command.split(), self.network, *arguments, "-n", self.namespace)

    def is_advised(self, *words: str) -> str:
        """Return a command that succeeds only while the status advises a command with these words."""
        advice = self.kubectl("get", "ccf", self.network, "-o", "jsonpath={.status.nextStep} {.status.conditions}")
        # With -q, grep could close the pipe early, and a shell with pipefail would count that as a failure.
        return f"{advice} | {shell_words('grep', '-wF', ' '.join(words))} >/dev/null"

    def delete_pods(self, pods: Iterable[str]) -> str:
        """Return the command that deletes these pods. It deletes nothing if the status no longer advises that."""
        deletion = ("delete", "pod", *pods)
        return f"{self.is_advised(*deletion)} && {self.kubectl(*deletion)}"

    def allow_deletion(self, *claims: str) -> str:
        """Return the command that exempts these PVCs from the network's deletion protection."""
        return self.kubectl("annotate", "pvc", *claims, f"{labels.ALLOW_DELETION}=true", "--overwrite")

    def delete_claims(self, *claims: str) -> str:
        """Return the command that deletes these PVCs, even if the network is protected."""
        return f"{self.allow_deletion(*claims)} && {self.kubectl('delete', 'pvc', *claims)}"

    def patch(self, merge_patch: str) -> str:
        """Return the command that applies a JSON merge patch to the CCFNetwork."""
        return self.kubectl("patch", "ccf", self.network, KEPT_BY_FLUX, "--type", "merge", "-p", merge_patch)

    def is_patch(self, command: str) -> bool:
        """Return whether a command line runs a `patch` of this CCFNetwork, possibly after a check."""
        start = f"{self.kubectl('patch', 'ccf', self.network)} "
        return any(part.startswith(start) for part in command.split(" && "))

    def propose(self, proposal: object, file: str) -> str:
        """Return the command that writes a proposal to a file and submits it."""
        return f"{_echo(proposal)} > {shlex.quote(file)} && {self.plugin('propose', file)}"

    def decide(
        self,
        action: str,
        token: str,
        *,
        volume: str | None = None,
        fenced_site: str | None = None,
        stopped_nodes: Sequence[str] = (),
    ) -> str:
        """Return the command that creates a CCFRecoveryDecision."""
        spec: dict[str, object] = {"network": self.network, "token": token, "action": action}
        if volume is not None:
            spec["volume"] = volume
        if fenced_site is not None:
            spec["fencedSite"] = fenced_site
        if stopped_nodes:
            spec["stoppedNodes"] = list(stopped_nodes)
        decision = {
            "apiVersion": labels.API_VERSION,
            "kind": labels.DECISION_KIND,
            "metadata": {"generateName": f"{self.network}-{action.lower()}-"},
            "spec": spec,
        }
        return f"{_echo(decision)} | {self.kubectl('create', '-f', '-')}"

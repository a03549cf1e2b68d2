"""Defines the options that several commands share, and the decorator that turns a coroutine into a command."""

from __future__ import annotations

import asyncio
import functools
import inspect
from collections.abc import Callable, Coroutine
from dataclasses import dataclass, fields, is_dataclass
from enum import StrEnum
from pathlib import Path
from typing import Annotated, Any, get_type_hints

import typer

from ccf_operator.cli import completion_words
from ccf_operator.cli.connectivity import Route
from ccf_operator.cli.kubectl import Kubectl

_CLUSTER = "Cluster options"
_MEMBER = "Member options"
_SERVICE = "Node options"


class Format(StrEnum):
    """Lists the output formats."""

    TEXT = "text"
    JSON = "json"
    YAML = "yaml"


NetworkName = Annotated[
    str, typer.Argument(metavar="NETWORK", help="Name of the CCFNetwork.", autocompletion=completion_words.networks)
]
Output = Annotated[Format, typer.Option("--output", "-o", help="Output format. Use json or yaml in scripts.")]
Certificate = Annotated[
    Path,
    typer.Option(
        "--cert", metavar="FILE", envvar="CCF_MEMBER_CERT", help="Your member certificate.", rich_help_panel=_MEMBER
    ),
]
Key = Annotated[
    Path,
    typer.Option(
        "--key",
        metavar="FILE",
        envvar="CCF_MEMBER_KEY",
        help="Your signing key. It never leaves this computer. If your key is in an HSM, use 'prepare' instead.",
        rich_help_panel=_MEMBER,
    ),
]
EncryptionKey = Annotated[
    Path | None,
    typer.Option(
        "--enc-key",
        metavar="FILE",
        envvar="CCF_MEMBER_ENC_KEY",
        help="Your RSA encryption key. The plugin uses it to decrypt your recovery share locally.",
        rich_help_panel=_MEMBER,
    ),
]
DecryptedShare = Annotated[
    Path | None,
    typer.Option(
        "--share",
        metavar="FILE",
        help="Your decrypted recovery share (see 'share'). Use it instead of --enc-key. Specify - to read the "
        "standard input.",
        rich_help_panel=_MEMBER,
    ),
]
Yes = Annotated[bool, typer.Option("--yes", "-y", help="Sign without prompting. Safety checks still apply.")]
Node = Annotated[
    str | None,
    typer.Option(
        "--node",
        metavar="POD",
        help="Connect to this node. By default, the plugin selects a suitable node.",
        rich_help_panel=_SERVICE,
        autocompletion=completion_words.nodes,
    ),
]
Connectivity = Annotated[
    Route,
    typer.Option(
        "--connectivity",
        "--reach",
        help="How to connect to pods: direct uses the pod IP, forward uses kubectl port-forward, and auto tries both "
        "in that order.",
        rich_help_panel=_SERVICE,
    ),
]
Known = Annotated[
    Path | None,
    typer.Option(
        "--known-service",
        metavar="FILE",
        envvar="CCF_KNOWN_SERVICE",
        help="Your own copy of the service certificate. During a recovery, use the certificate from before the "
        "recovery. The plugin checks the service against it, so you do not have to trust the cluster.",
        rich_help_panel=_SERVICE,
    ),
]
KnownTxID = Annotated[
    str | None,
    typer.Option(
        "--known-txid",
        metavar="TXID",
        help="A TxID that you know was committed, for example from a receipt. The command fails unless the node shows "
        "that its ledger contains this transaction.",
        rich_help_panel=_SERVICE,
    ),
]
Out = Annotated[Path, typer.Option("--out", metavar="FILE", help="The file to write.")]
Why = Annotated[str | None, typer.Option("--reason", metavar="TEXT", help="Reason to record with the decision.")]
SkipPrompt = Annotated[bool, typer.Option("--yes", "-y", help="Submit the decision without prompting.")]
DryRun = Annotated[bool, typer.Option("--dry-run", help="Print the object or patch without applying it.")]

_Kubeconfig = Annotated[
    str | None,
    typer.Option("--kubeconfig", metavar="FILE", help="Path of the kubeconfig file.", rich_help_panel=_CLUSTER),
]
_Context = Annotated[
    str | None,
    typer.Option(
        "--context",
        metavar="NAME",
        help="Name of the kubeconfig context.",
        rich_help_panel=_CLUSTER,
        autocompletion=completion_words.contexts,
    ),
]
_Namespace = Annotated[
    str | None,
    typer.Option(
        *("--namespace", "-n"),
        metavar="NAME",
        help="Namespace. The default is the namespace of the context.",
        rich_help_panel=_CLUSTER,
        autocompletion=completion_words.namespaces,
    ),
]


@dataclass(frozen=True)
class ServiceOptions:
    """Groups the options that select a node, connect to it and verify its service."""

    node: Node = None
    connectivity: Connectivity = Route.AUTO
    known_service: Known = None
    known_txid: KnownTxID = None


@dataclass(frozen=True)
class SigningOptions:
    """Groups the options for signing with a local key file."""

    cert: Certificate
    key: Key
    yes: Yes = False
    output: Output = Format.TEXT


@dataclass(frozen=True)
class PreparingOptions:
    """Groups the options for preparing a message that an external key signs."""

    cert: Certificate
    out: Out
    output: Output = Format.TEXT


@dataclass(frozen=True)
class DecidingOptions:
    """Groups the options for submitting a recovery decision."""

    reason: Why = None
    yes: SkipPrompt = False
    dry_run: DryRun = False
    output: Output = Format.TEXT


def on_cluster(command: Callable[..., Coroutine[Any, Any, None]]) -> Callable[..., None]:
    """Turn a coroutine whose first parameter is a `Kubectl` into a command.

    The command gets the --namespace, --context and --kubeconfig options. Every command needs them, because kubectl
    passes a plugin only the flags that follow its name. A parameter whose type is one of the option groups above is
    expanded into that group's options.
    """
    hints = get_type_hints(command, include_extras=True)
    given = [p.replace(annotation=hints[p.name]) for p in list(inspect.signature(command).parameters.values())[1:]]
    groups: dict[str, Any] = {p.name: p.annotation for p in given if is_dataclass(p.annotation)}

    @functools.wraps(command)
    def run(kubeconfig: str | None, context: str | None, namespace: str | None, **arguments: Any) -> None:
        for name, group in groups.items():
            arguments[name] = group(**{field.name: arguments.pop(field.name) for field in fields(group)})
        asyncio.run(command(Kubectl(kubeconfig, context, namespace), **arguments))

    own = [option for p in given for option in (_options_of(p.annotation) if p.name in groups else [p])]
    added = [
        inspect.Parameter(name, inspect.Parameter.KEYWORD_ONLY, default=None, annotation=annotation)
        for name, annotation in (("namespace", _Namespace), ("context", _Context), ("kubeconfig", _Kubeconfig))
    ]
    keyword = [parameter.replace(kind=inspect.Parameter.KEYWORD_ONLY) for parameter in own]
    run.__signature__ = inspect.Signature([*keyword, *added])  # type: ignore[attr-defined]
    run.__annotations__ = {parameter.name: parameter.annotation for parameter in [*keyword, *added]}
    del run.__wrapped__
    return run


def _options_of(group: Any) -> list[inspect.Parameter]:
    hints = get_type_hints(group, include_extras=True)
    parameters = inspect.signature(group).parameters.values()
    return [parameter.replace(annotation=hints[parameter.name]) for parameter in parameters]

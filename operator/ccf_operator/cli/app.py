"""The commands, put together, and how they end."""

from __future__ import annotations

import io
import os
import sys
from collections.abc import Sequence
from typing import Annotated

import typer

from ccf_operator import __version__
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.kubectl import KubectlFailed, cluster_failure
from ccf_operator.cli.lazy_commands import LazyCommand, LazyGroup

PROGRAM = "kubectl-ccf"
COMPLETE_VARIABLE = "_KUBECTL_CCF_COMPLETE"
_COMPLETION = ("--install-completion", "--show-completion")
_CLUSTER_FLAGS = ("--namespace", "-n", "--context", "--kubeconfig")

COMMANDS = {
    "status": LazyCommand("status:status", "Show a network on one screen."),
    "timeline": LazyCommand("timeline:timeline", "Show where the time of a recovery went."),
    "members": LazyCommand("members:members", "List the members, and who could recover the service."),
    "ack": LazyCommand("members:ack", "Acknowledge the service's state: it makes a member active."),
    "open": LazyCommand("members:open_", "Accept the service that is offered, new or recovered."),
    "proposals": LazyCommand("members:proposals", "List open proposals: what each would do, and who voted."),
    "propose": LazyCommand("members:propose", "Propose what a file says, and vote for it."),
    "vote": LazyCommand("members:vote", "Vote on a proposal."),
    "withdraw": LazyCommand("members:withdraw", "Withdraw your own open proposal."),
    "trust": LazyCommand("members:trust", "Let new nodes in and dead ones out, in one proposal."),
    "renew": LazyCommand("members:renew", "Renew the certificates of the service and its nodes."),
    "certificates": LazyCommand("certificates:certificates", "Show when certificates run out, and who renews them."),
    "submit-share": LazyCommand("members:submit_share", "Hand in your recovery share."),
    "share": LazyCommand("members:fetch_share", "Fetch your encrypted recovery share into a file."),
    "finish": LazyCommand("external:finish", "Send what 'prepare' has written."),
    "backup": LazyCommand("backups:backup", "Copy the network's ledger to where it outlives the cluster."),
    "backups": LazyCommand("backups:backups", "List the backups that were made from this namespace."),
    "verify-backup": LazyCommand("backups:verify_backup", "Read a backup back, and say whether it is still whole."),
    "restore": LazyCommand("backups:restore", "Create a network that goes on from a backup."),
    "replace": LazyCommand("rollout:replace", "Replace one node by a new one."),
    "cert": LazyCommand("identity:cert", "Print the service's certificate (PEM), which clients trust."),
    "logs": LazyCommand("report:logs", "Print what the nodes log, each line with its node's name."),
    "report": LazyCommand("report:report", "Collect what a bug report needs in one archive."),
    "version": LazyCommand("version:version", "Show the versions of the plugin and the operator."),
    "prepare": LazyCommand("external:prepare", "Write what is to be signed, for a key that is elsewhere."),
    "recovery": LazyCommand("recovery:recovery", "See what the operator does about a loss, and decide."),
    "constitution": LazyCommand("constitution:constitution", "Try a constitution before it is used."),
    "rollout": LazyCommand("rollout:rollout", "See how nodes are replaced by new ones, and steer it."),
}


class _Root(LazyGroup):
    table = COMMANDS


app = typer.Typer(
    name="kubectl-ccf",
    cls=_Root,
    no_args_is_help=True,
    pretty_exceptions_enable=False,
    rich_markup_mode=None,
    context_settings={"help_option_names": ["-h", "--help"]},
    help="See and handle CCF networks on Kubernetes: what is, what must be done, and the members' part of it.",
)


def _print_version(requested: bool) -> None:
    if requested:
        print(f"{PROGRAM} {__version__}")
        raise typer.Exit


_Version = Annotated[
    bool, typer.Option("--version", callback=_print_version, is_eager=True, help="Show the plugin's version and exit.")
]


@app.callback()
def _root(version: _Version = False) -> None:
    """Declare the options that precede a command."""


def import_command(arguments: Sequence[str]) -> None:
    """Import the modules of the command that a command line names, if it names one."""
    words = _with_flags_last(arguments)
    if words and words[0] in COMMANDS:
        COMMANDS[words[0]].resolve()


def run(arguments: Sequence[str]) -> int:
    """Run a command line; the exit code. Failures are explained on the error stream."""
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper):
            stream.reconfigure(errors="replace")
    try:
        for_shell = COMPLETE_VARIABLE in os.environ or any(a in _COMPLETION for a in arguments)
        app(
            _with_flags_last(arguments),
            prog_name=PROGRAM if for_shell else "kubectl ccf",
            complete_var=COMPLETE_VARIABLE,
        )
    except SystemExit as end:
        return end.code if isinstance(end.code, int) else Exit.DONE
    except Failure as failure:
        return explain(failure)
    except KubectlFailed as error:
        return explain(cluster_failure(error))
    return Exit.DONE


def _with_flags_last(arguments: Sequence[str]) -> list[str]:
    """kubectl's flags for where it is may stand before the command, too."""
    left, flags = list(arguments), []
    while left and left[0].partition("=")[0] in _CLUSTER_FLAGS:
        flags += left[:1] if "=" in left[0] else left[:2]
        left = left[1:] if "=" in left[0] else left[2:]
    return [*left, *flags] if left else flags


def explain(failure: Failure) -> int:
    """Say why a command could not go on and what to do; its exit code."""
    from ccf_operator.cli.terminal import complaints  # imports rich, which --help does not need

    out = complaints()
    whole = not out.is_terminal
    out.print(f"error: {failure.why}", style="bad", soft_wrap=whole)
    out.print(f"what to do: {failure.do}", soft_wrap=whole)
    return int(failure.code)

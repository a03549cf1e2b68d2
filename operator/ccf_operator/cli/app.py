"""Assembles the plugin's commands, runs a command line, and converts failures into messages and exit codes."""

from __future__ import annotations

import io
import os
import sys
from collections.abc import Sequence
from typing import Annotated

import typer

from ccf_operator import __version__
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.lazy_commands import LazyCommand, LazyGroup
lazy from ccf_operator.cli.display.terminal import error_console

PROGRAM = "kubectl-ccf"
COMPLETE_VARIABLE = "_KUBECTL_CCF_COMPLETE"
_COMPLETION = ("--install-completion", "--show-completion")
_CLUSTER_FLAGS = ("--namespace", "-n", "--context", "--kubeconfig")

GROUPS = {
    "For platform engineers": {
        "init": LazyCommand("new_network:init", "Write the files of a new network, ready for Git."),
        "create": LazyCommand("new_network:create", "Create and open a development network."),
        "check": LazyCommand("check:check", "Check whether a recovery would work in this cluster."),
        "drill": LazyCommand("drill:drill", "Test a recovery without touching your network."),
        "backup": LazyCommand("backups:backup", "Back up the ledger of a network."),
        "verify-backup": LazyCommand("backups:verify_backup", "Verify that a backup is still intact."),
        "rollout": LazyCommand("rollout:rollout", "Inspect and control the rolling replacement of nodes."),
        "switchover": LazyCommand("sites:switchover", "Move a healthy network to its standby."),
        "certificates": LazyCommand("certificates:certificates", "Show when certificates expire and who renews them."),
        "policy": LazyCommand("policy:policy", "Prepare the security policy of a confidential network."),
        "constitution": LazyCommand("constitution:constitution", "Test a constitution before you use it."),
        "version": LazyCommand("version:version", "Show the versions of the plugin and the operator."),
    },
    "For the person on call": {
        "status": LazyCommand("status:status", "Show the state of a network and what to do next."),
        "logs": LazyCommand("report:logs", "Print the logs of a network's nodes."),
        "recovery": LazyCommand("recovery:recovery", "Inspect and control disaster recovery."),
        "replace": LazyCommand("rollout:replace", "Replace one node with a new node."),
        "failover": LazyCommand("sites:failover", "Take the archive over from a lost cluster."),
        "backups": LazyCommand("backups:backups", "List the backups in the namespace or at a storage location."),
        "restore": LazyCommand("backups:restore", "Create a network from a backup."),
        "timeline": LazyCommand("timeline:timeline", "Show how long each step of a recovery took."),
        "report": LazyCommand("report:report", "Collect diagnostics for a bug report in one archive."),
    },
    "For consortium members": {
        "keys": LazyCommand("keys:keys", "Save the paths of your key files, and test your keys."),
        "members": LazyCommand("members:members", "List the members and count their recovery shares."),
        "attestation": LazyCommand("attestation:attestation", "Verify the attestation reports of the nodes."),
        "ack": LazyCommand("members:ack", "Acknowledge the service state to become an active member."),
        "open": LazyCommand("members:open_", "Vote to open a new or recovered service."),
        "app": LazyCommand("changes:app", "Deploy a JavaScript application."),
        "user": LazyCommand("changes:user", "Add and remove the users of the application."),
        "member": LazyCommand("changes:member", "Add and remove the members of the consortium."),
        "proposals": LazyCommand("members:proposals", "List open proposals with their actions and votes."),
        "propose": LazyCommand("members:propose", "Submit a proposal from a file and vote for it."),
        "vote": LazyCommand("members:vote", "Vote on a proposal."),
        "withdraw": LazyCommand("members:withdraw", "Withdraw your own open proposal."),
        "trust": LazyCommand("members:trust", "Vote to trust new nodes and remove terminated nodes."),
        "renew": LazyCommand("members:renew", "Vote to renew the service and node certificates."),
        "prepare": LazyCommand("external:prepare", "Prepare a message for signing with an HSM or a key vault."),
        "finish": LazyCommand("external:finish", "Send a prepared message with its signature."),
        "forget-service": LazyCommand("members:forget_service", "Delete your record of a service."),
    },
    "For consortium members during a recovery": {
        "reopen": LazyCommand("reopen:reopen", "Vote for a recovered service and submit your share."),
        "submit-share": LazyCommand("members:submit_share", "Submit your recovery share."),
        "share": LazyCommand("members:fetch_share", "Download your encrypted recovery share to a file."),
    },
    "For application users": {
        "cert": LazyCommand("identity:cert", "Print the service certificate (PEM) that clients trust."),
        "call": LazyCommand("call:call", "Send a request to the application as a user."),
    },
}
"""The commands, each under the role that uses it most. `--help` and the reference page show these headings."""


class _Root(LazyGroup):
    groups = GROUPS


app = typer.Typer(
    name="kubectl-ccf",
    cls=_Root,
    no_args_is_help=True,
    pretty_exceptions_enable=False,
    rich_markup_mode=None,
    context_settings={"help_option_names": ["-h", "--help"]},
    help="Manage CCF networks on Kubernetes. Administrators use this plugin to observe, recover, back up and upgrade "
    "a network. Consortium members use it to govern the service.",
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


def run(arguments: Sequence[str]) -> int:
    """Run a command line and return its exit code. Failures are printed to the standard error stream."""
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
    return Exit.DONE


def _with_flags_last(arguments: Sequence[str]) -> list[str]:
    """Move kubectl's cluster flags to the end, so that users can also put them before the command."""
    left, flags = list(arguments), []
    while left and left[0].partition("=")[0] in _CLUSTER_FLAGS:
        flags += left[:1] if "=" in left[0] else left[:2]
        left = left[1:] if "=" in left[0] else left[2:]
    return [*left, *flags] if left else flags


def explain(failure: Failure) -> int:
    """Print why a command failed and what to do, and return the exit code."""
    out = error_console()
    # Soft wrapping inserts no line breaks, so a command in the text can be copied.
    out.print(f"error: {failure.why}", style="bad", soft_wrap=True)
    out.print(f"what to do: {failure.fix}", soft_wrap=True)
    return int(failure.code)

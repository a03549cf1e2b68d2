"""Defines the plugin's exit codes and the exception that a failing command raises."""

from __future__ import annotations

from enum import IntEnum


class Exit(IntEnum):
    """Lists the exit codes. Scripts depend on them, so they must not change. `MEANINGS` documents each code."""

    DONE = 0
    BUG = 1
    USAGE = 2
    UNSAFE = 3
    NOT_FOUND = 4
    CLUSTER = 5
    UNREACHABLE = 6
    REFUSED = 7
    NOT_NOW = 8
    DECLINED = 9
    CHECK_FAILED = 10


MEANINGS = {
    Exit.DONE: "The command succeeded.",
    Exit.BUG: "The plugin failed with an internal error.",
    Exit.USAGE: "The command line, or a file that it names, is invalid.",
    Exit.UNSAFE: "A safety check failed, for example because of a fork or an unexpected node. Nothing was signed.",
    Exit.NOT_FOUND: "The network, node, volume, proposal or file does not exist, or the proposal is no longer open.",
    Exit.CLUSTER: "The Kubernetes API server is unreachable or refused the request.",
    Exit.UNREACHABLE: "No CCF node responded, or none reported whether your message has committed.",
    Exit.REFUSED: "CCF or the operator refused the request, or the operator has not processed the decision yet.",
    Exit.NOT_NOW: "The command does not apply in the network's current phase.",
    Exit.DECLINED: "You declined the confirmation prompt, or there is no terminal to show it.",
    Exit.CHECK_FAILED: "A check, or a step of a drill, failed.",
}


class Failure(Exception):
    """Reports that a command cannot continue, with the exit code, the cause and what the user can do."""

    def __init__(self, code: Exit, why: str, fix: str) -> None:
        super().__init__(why)
        self.code, self.why, self.fix = code, why, fix

"""Defines the command line of `ccf-member-agent`. It imports only the standard library, so `--help` is fast."""

import argparse
import re
import sys
from pathlib import Path

from ccf_operator import __version__


def parser() -> argparse.ArgumentParser:
    """Return the parser for all commands."""
    program = argparse.ArgumentParser(
        prog="ccf-member-agent",
        description="Witnesses a CCF service for one member, and helps to open it after a recovery that passes checks.",
        allow_abbrev=False,
    )
    program.add_argument("--version", action="version", version=f"%(prog)s {__version__}")
    commands = program.add_subparsers(dest="command", required=True, metavar="COMMAND")

    def command(name: str, summary: str) -> argparse.ArgumentParser:
        one = commands.add_parser(name, help=summary, description=summary, allow_abbrev=False)
        _add_path(
            one, "--state-dir", "The directory for the agent's state and audit log.", metavar="DIR", required=True
        )
        return one

    run = command("run", "Run the agent until it receives SIGTERM or SIGINT.")
    summary = "Print a starting policy from the nodes of an open service, for you to review."
    draft = commands.add_parser("draft-policy", help=summary, description=summary, allow_abbrev=False)
    for one in (run, draft):
        one.add_argument("--url", required=True, help="The service's governance address: https://HOST:PORT")
    _add_path(draft, "--service-cert", "Refuse any service except this one.")
    _add_path(run, "--policy", "The policy file.", required=True)
    _add_path(run, "--service-cert", "The certificate of the service that you trust. Only the first start reads it.")
    _add_path(run, "--cert", "The member's certificate. Optional in Observe mode.")
    run.add_argument(
        "--previous-member",
        type=_member_id,
        metavar="ID",
        help="The member ID of your previous certificate. It confirms that this member's state is yours.",
    )
    signer = run.add_mutually_exclusive_group()
    _add_path(signer, "--key", "The member's signing key.")
    signer.add_argument(
        "--sign-command",
        metavar="CMD",
        help="A command that hashes and signs its standard input, and prints the signature. It runs without a shell.",
    )
    decrypter = run.add_mutually_exclusive_group()
    _add_path(decrypter, "--enc-key", "The member's private encryption key.")
    decrypter.add_argument(
        "--decrypt-command",
        metavar="CMD",
        help="A command that decrypts its standard input with RSA-OAEP and SHA-256, and prints the result.",
    )
    decrypter.add_argument("--no-share", action="store_true", help="The member has no recovery share, and only votes.")
    run.add_argument(
        "--command-timeout",
        type=_seconds,
        default=30,
        metavar="SECONDS",
        help="The time limit for each run of these commands. Default: %(default)s",
    )
    run.add_argument(
        "--listen",
        type=_address,
        default="127.0.0.1:8081",
        metavar="HOST:PORT",
        help="The address for health, status and metrics. Port 0 selects a free port. Default: %(default)s",
    )

    command("status", "Print the stored state and the last decision as JSON.")
    for one in (
        command("trust", "Follow a service that you have verified, and discard the record of the previous one."),
        command("reserve-share", "Sign for no other recovered service, before you submit your share by hand."),
    ):
        one.add_argument(
            "certificate", type=_path, metavar="CERT", help="The service's certificate, or - for the standard input."
        )
        one.add_argument(
            "--force", action="store_true", help="Accept CERT even if the agent's last decision suggests a mistake."
        )
    return program


def _add_path(
    parser: argparse._ActionsContainer, option: str, summary: str, *, metavar: str = "FILE", required: bool = False
) -> None:
    parser.add_argument(option, required=required, type=_path, action=_OnePath, metavar=metavar, help=summary)


class _OnePath(argparse.Action):
    """Stores a path, and warns if it replaces another one."""

    def __call__(self, parser: object, namespace: object, values: object, option_string: str | None = None) -> None:
        if getattr(namespace, self.dest) not in (None, values):
            print(f"Warning: You repeated {option_string}, but the agent uses only the last value.", file=sys.stderr)
        setattr(namespace, self.dest, values)


def _path(text: str) -> Path:
    if not text:
        raise argparse.ArgumentTypeError("the path is empty")
    return Path(text)


def _member_id(text: str) -> str:
    if not re.fullmatch("[0-9a-fA-F]{64}", text):
        raise argparse.ArgumentTypeError("specify all 64 hexadecimal digits of the member ID")
    return text.lower()


def _seconds(text: str) -> int:
    if not re.fullmatch("[0-9]{1,3}", text) or not 1 <= int(text) <= 600:
        raise argparse.ArgumentTypeError("specify a whole number from 1 to 600")
    return int(text)


def _address(text: str) -> tuple[str, int]:
    found = re.fullmatch(r"(?:\[([0-9a-fA-F:.]+)\]|([A-Za-z0-9.-]{1,253})):([0-9]{1,5})", text)
    if found is None or int(found[3]) > 65535:
        raise argparse.ArgumentTypeError("specify HOST:PORT, such as 127.0.0.1:8081, 0.0.0.0:8081 or [::]:8081")
    return found[1] or found[2], int(found[3])

"""Reads and validates the files and commands that the command line names. Nothing here changes a file."""

import asyncio
import hashlib
import os
import sys
from argparse import Namespace
from dataclasses import dataclass, replace
from pathlib import Path

from ccf_operator.agent.policy_file import parse_agent_policy
from ccf_operator.agent.settings import Mode, Settings
from ccf_operator.agent.state_directory import StateDirectory
from ccf_operator.inputs import limits
from ccf_operator.inputs.user_text import BadInput, too_large
from ccf_operator.member.connection import parse_url
from ccf_operator.member.credentials import Certificate, read_certificate
from ccf_operator.member.external_command import Unavailable, parse_command
from ccf_operator.member.keys import KeyFailure, Keys, Operation, file_decrypter, file_signer, on_use


@dataclass(frozen=True)
class Configuration:
    """Everything that `run` needs except the state. `keys` is None in Observe mode."""

    url: str
    other_urls: tuple[str, ...]
    settings: Settings
    keys: Keys | None
    policy_digest: str
    site_urls: tuple[str, ...]


def load(options: Namespace) -> Configuration:
    """Return the configuration for the options of `run`. Raises BadInput."""
    url = parse_url(options.url)
    content = read(options.policy, "--policy", limits.AGENT_POLICY)
    policy = parse_agent_policy(content, str(options.policy))
    keys, member_id = None, None
    if policy.mode is Mode.ACT:
        keys = _keys(options)
        member_id = keys.certificate.member_id
    elif options.cert is not None:
        member_id = read_certificate(read(options.cert, "--cert"), str(options.cert)).member_id
    settings = replace(policy, member_id=member_id)
    return Configuration(url, policy.other_urls, settings, keys, hashlib.sha256(content).hexdigest(), policy.site_urls)


def _keys(options: Namespace) -> Keys:
    fix = "Add it, or set mode: Observe in the policy"
    if options.cert is None:
        raise BadInput("Act mode needs --cert", fix)
    if options.key is None and options.sign_command is None:
        raise BadInput("Act mode needs --key or --sign-command", fix)
    if options.enc_key is None and options.decrypt_command is None and not options.no_share:
        raise BadInput("Act mode needs --enc-key or --decrypt-command", "If the member has no share, use --no-share")
    public = read(options.cert, "--cert")
    # Witnessing needs no key, so only the first start depends on the keys. Later, the loop reports their faults.
    is_restart = os.path.exists(StateDirectory(options.state_dir).state_file)
    try:
        certificate, signer = _signer(options, public)
    except Unavailable:
        if not is_restart:
            raise
        certificate, signer = read_certificate(public, str(options.cert)), on_use(lambda: _signer(options, public)[1])
    try:
        decrypter = None if options.no_share else _decrypter(options)
    except Unavailable:
        if not is_restart:
            raise
        decrypter = on_use(lambda: _decrypter(options))
    keys = Keys(certificate, signer, decrypter)
    if is_restart:
        return keys
    try:
        asyncio.run(keys.test_signer())
    except KeyFailure as error:
        fix = "You can test the command with any text on its standard input"
        raise BadInput(f"The test of the signer failed. {error}", fix) from None
    return keys


def _signer(options: Namespace, public: bytes) -> tuple[Certificate, Operation]:
    if options.key is not None:
        private = public if options.key == options.cert else read(options.key, "--key")  # a pipe is read once
        return file_signer(public, str(options.cert), private, str(options.key))
    certificate = read_certificate(public, str(options.cert))
    return certificate, parse_command(options.sign_command, "--sign-command", options.command_timeout).run


def _decrypter(options: Namespace) -> Operation:
    if options.enc_key is not None:
        return file_decrypter(read(options.enc_key, "--enc-key"), str(options.enc_key))
    return parse_command(options.decrypt_command, "--decrypt-command", options.command_timeout).run


def read(file: Path, option: str, limit: limits.Limit = limits.KEY_FILE) -> bytes:
    """Return the content of the file that `option` names, or the standard input for `-`. Raises BadInput."""
    try:
        if str(file) == "-":
            return limits.read_stream(sys.stdin.buffer, limit, "The standard input") if sys.stdin else b""
        return limits.read_file(file, limit)
    except limits.LimitExceeded as error:
        raise too_large(error) from None
    except OSError as error:
        if "-----" in str(file):
            raise Unavailable(f"{option} is PEM text instead of a path", "Name a file that contains it") from None
        shown = f" ({file})" if len(str(file)) <= 200 else ""  # A long value could be a key in base64.
        problem = f"Cannot read {option}{shown}: {error.strerror}"
        raise Unavailable(problem, "Check the path and its permissions") from None

"""Generates the missing keys of a new network, and writes its directory. Neither replaces a file."""

from __future__ import annotations

import os
from dataclasses import replace
from pathlib import Path

from ccf_operator.cli.arguments.key_files import ensure_encryption_key, ensure_signing_key, key_directory
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.governance.identity import load_certificate, load_encryption_public_key
from ccf_operator.cli.new_network.blueprint import Blueprint, InitialMember, directory_files
from ccf_operator.cli.new_network.options import check_blueprint
from ccf_operator.member.durable_files import replace_file


def with_generated_keys(blueprint: Blueprint, directory: Path) -> Blueprint:
    """Generate or reuse the keys of the members that have none. Raises Failure if `directory` cannot be used."""
    keys = key_directory(blueprint.name)
    if keys.resolve().is_relative_to(directory.resolve()):
        why = f"Directory {directory} would contain the private keys in {keys}, so you could not commit it."
        raise Failure(Exit.USAGE, why, "Choose another directory with --directory.")
    _refuse_other_files(blueprint, directory)
    complete = replace(blueprint, members=[_with_keys(member, keys) for member in blueprint.members])
    check_blueprint(complete)
    return complete


def write_directory(blueprint: Blueprint, directory: Path) -> None:
    """Write the files that are missing, so that an interrupted command can be repeated. Raises Failure."""
    _refuse_other_files(blueprint, directory)
    try:
        for name, text in directory_files(blueprint).items():
            if not (file := directory / name).exists():
                file.parent.mkdir(parents=True, exist_ok=True)
                replace_file(file, text.encode(), private=False)
                file.chmod(0o644)
    except OSError as error:
        raise _unusable(directory, error) from error


def _with_keys(member: InitialMember, keys: Path) -> InitialMember:
    if member.certificate:
        return member
    member = replace(member, certificate=load_certificate(ensure_signing_key(keys, member.name).public).pem)
    if member.encryption_key is None:
        return member
    return replace(member, encryption_key=load_encryption_public_key(ensure_encryption_key(keys, member.name).public))


def _refuse_other_files(blueprint: Blueprint, directory: Path) -> None:
    for name, text in directory_files(blueprint).items():
        file = directory / name
        try:
            differs = file.read_bytes().replace(b"\r\n", b"\n") != text.encode()  # Git can convert line endings.
        except FileNotFoundError:
            differs = os.path.lexists(file)
        except OSError as error:
            raise _unusable(directory, error) from error
        if differs and text:  # The text of a key is empty until the key is generated.
            fix = "Move the file away if you want to replace it, or choose another directory with --directory."
            raise Failure(Exit.USAGE, f"{file} already exists with different content.", fix)


def _unusable(directory: Path, error: OSError) -> Failure:
    why = f"Cannot write to {directory}: {error.strerror}."
    return Failure(Exit.USAGE, why, "Check the path and its permissions, or choose another with --directory.")

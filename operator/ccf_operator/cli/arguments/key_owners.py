"""Chooses the directory for a generated key, so that roles and networks do not share keys.

The first owner of a name uses the network's key directory, whose paths scripts rely on. Others get a subdirectory.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager, suppress
from enum import StrEnum
from pathlib import Path

from pydantic import BaseModel

from ccf_operator.cli.arguments import key_files
from ccf_operator.cli.arguments.saved_keys import read_record
from ccf_operator.cli.arguments.target import Target, digest
from ccf_operator.cli.cluster.kubectl import KubectlFailed
from ccf_operator.cli.display.terminal import note, warn
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.member.durable_files import replace_file
from ccf_operator.model.stored_formats import KEY_OWNER


class Role(StrEnum):
    """Lists what a key can be generated for."""

    MEMBER = "member"
    OPERATOR = "operator"
    USER = "user"


_SUBDIRECTORY = re.compile(f"({'|'.join(Role)})-[0-9a-f]{{12}}")
"""Matches the directories that the plugin creates. Others can hold copies, or keys that you have set aside."""


class Owner(BaseModel):
    """Defines the stored record of whom a key belongs to. `network` is empty for a key without a record."""

    version: int = KEY_OWNER.version
    role: Role
    name: str
    network: dict[str, str] = {}
    origin: str = ""
    """For a generated user, a digest of its certificate and of the service's resolved proposals at that time."""

    def __str__(self) -> str:
        place = ", ".join(f"{field} {value}" for field, value in self.network.items() if value)
        return f"{self.role} {self.name} ({place or 'no recorded network'})"


async def network_of(target: Target) -> dict[str, str]:
    """Identify the network as far as possible. `init` and dry runs need neither kubectl nor a kubeconfig."""
    with suppress(Failure, KubectlFailed, OSError, ValueError):
        return await target.identify()
    return {"cluster": "", "namespace": target.kubectl.namespace or "default", "name": target.label}


def existing(target: Target, name: str) -> dict[Path, Owner]:
    """Return the directories that have files with this name, and their owners. Raises Failure."""
    top = key_files.key_directory(target.name)
    subdirectories = sorted(path for path in top.glob("*/") if _SUBDIRECTORY.fullmatch(path.name))
    return {path: owner for path in (*subdirectories, top) if (owner := _owner(path, name))}


def directory_for(target: Target, owner: Owner) -> Path:
    """Return the directory that has the owner's files, or in which to generate them. Raises Failure."""
    top = key_files.key_directory(target.name)
    found = existing(target, owner.name)
    own = (path for path, other in found.items() if other.role is owner.role and other.network in (owner.network, {}))
    return next(own, _subdirectory(target, owner) if top in found else top)


async def find(target: Target, role: Role, name: str) -> Path:
    """Return the directory of the key that --member or --user names. Raises Failure unless there is exactly one.

    The recorded network can differ, because `init` cannot know where its files are applied or restored. Another
    role's key is the last choice, because scripts call member endpoints with --user.
    """
    found = existing(target, name)
    network = await network_of(target)
    in_role = [path for path, owner in found.items() if owner.role is role]
    paths = (
        [path for path in in_role if found[path].network == network]
        or [path for path in in_role if not found[path].network]
        or [path for path in in_role if found[path].network.get("namespace") == network.get("namespace")]
        or in_role
        or [path for path, owner in found.items() if owner.network in (network, {})]
    )
    fix = "Check the name, or specify the certificate and key files instead."
    if not paths:
        raise Failure(Exit.NOT_FOUND, f"{key_files.key_directory(target.name)} has no key for {role} {name}.", fix)
    if len(paths) > 1:
        owners = "; ".join(f"{found[path]} in {path}" for path in paths)
        raise Failure(Exit.USAGE, f"Several keys have this name: {owners}.", fix)
    if (owner := found[paths[0]]).role is not role or owner.network not in (network, {}):
        report_reuse(paths[0], name)
    return paths[0]


def report_reuse(directory: Path, name: str) -> None:
    """Print whose existing key the command uses."""
    note(f"Reusing the key of {_owner(directory, name)} in {directory}.")


@contextmanager
def reserving(target: Target, owner: Owner) -> Iterator[Path]:
    """Yield the owner's directory. No other owner can take it while the caller writes the files. Raises Failure."""
    if _owner(directory := directory_for(target, owner), owner.name) is not None:  # The disk can be read-only.
        report_reuse(directory, owner.name)
        yield directory
        return
    with locked(target):
        directory = directory_for(target, owner)
        _record(target, owner, directory)
        yield directory


def locked(target: Target) -> AbstractContextManager[None]:
    """Keep other commands from assigning the network's key directories. Converts errors to Failure."""
    return key_files.writing_to(key_files.key_directory(target.name) / "owners")


def vacate(target: Target, owner: Owner) -> Path:
    """Return a directory in which the owner has no signing key. Call this inside `locked`."""
    directory = directory_for(target, owner)
    previous = _owner(directory, owner.name)
    if previous is not None and not previous.network:  # Other networks can share a key that has no record.
        directory = _subdirectory(target, owner)
    if _owner(directory, owner.name) is not None:
        retired = key_files.retire_signing_key(directory, owner.name)
        note(f"Moved the old files of {owner.role} {owner.name} to {retired}.")
    _record(target, owner, directory)
    return directory


def _subdirectory(target: Target, owner: Owner) -> Path:
    return key_files.key_directory(target.name) / f"{owner.role}-{digest(owner.network)[:12]}"


def _record(target: Target, owner: Owner, directory: Path) -> None:
    top = key_files.key_directory(target.name)
    if directory != top and (first := _owner(top, owner.name)):
        warn(f"{top} has the key of {first}. The new {owner.role} uses {directory}.")
    with key_files.writing_to(directory):
        (directory / "owners").mkdir(0o700, exist_ok=True)
        replace_file(directory / "owners" / f"{owner.name}.json", owner.model_dump_json(indent=2).encode())


def _owner(directory: Path, name: str) -> Owner | None:
    signing = key_files.signing_key_paths(directory, name)
    encryption = key_files.encryption_key_paths(directory, name)
    is_member = any(map(os.path.lexists, (encryption.public, encryption.private)))
    if not is_member and not any(map(os.path.lexists, (signing.public, signing.private))):
        return None
    # Release 0.3.0 wrote no records. It gave operator members these names, and other members an encryption key.
    role = Role.MEMBER if is_member else Role.OPERATOR if name in ("operator", "dev-operator") else Role.USER
    return read_record(directory / "owners" / f"{name}.json", Owner, KEY_OWNER) or Owner(role=role, name=name)

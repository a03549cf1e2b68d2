"""Remembers where a member's and a user's key files are, in one file for each network. It stores no keys."""

from __future__ import annotations

import hashlib
import json
import os
from pathlib import Path
from typing import Annotated

from pydantic import AfterValidator, BaseModel, ValidationError
from pydantic.alias_generators import to_camel

from ccf_operator.cli.arguments.key_files import config_directory, writing_to
from ccf_operator.cli.arguments.target import Target
from ccf_operator.cli.arguments.user_files import read_bytes
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.member.durable_files import replace_file
from ccf_operator.model.stored_formats import SAVED_KEYS, NewerFormat

_AbsolutePath = Annotated[Path, AfterValidator(lambda path: path.absolute())]


class MemberFiles(BaseModel, alias_generator=to_camel, populate_by_name=True):
    """Holds the paths of one member's files. A key that is in an HSM has no path."""

    cert: _AbsolutePath
    key: _AbsolutePath | None = None
    enc_key: _AbsolutePath | None = None


class UserFiles(BaseModel):
    """Holds the paths of one user's files."""

    cert: _AbsolutePath
    key: _AbsolutePath


class SavedKeys(BaseModel):
    """Defines the stored format. `network` holds a context, a namespace and a name, or else a URL."""

    version: int = SAVED_KEYS.version
    network: dict[str, str] = {}
    member: MemberFiles | None = None
    user: UserFiles | None = None


async def load(target: Target) -> SavedKeys:
    """Return the saved paths, if any. Raises Failure if the file is invalid."""
    if not _directory().is_dir():  # This saves a kubectl call.
        return SavedKeys()
    return _read(await _network(target))


async def complete_member(target: Target, given: dict[str, Path | None]) -> dict[str, Path | None]:
    """Fill in the missing paths of `given`, whose keys are fields of MemberFiles. Raises Failure if one is needed.

    The certificate selects the member, so the saved keys are never used with another certificate.
    """
    if None in given.values() and (saved := (await load(target)).member) is not None:
        cert = given.get("cert") or saved.cert
        if cert.resolve() == saved.cert.resolve():
            given = {name: path or getattr(saved, name) for name, path in given.items()}
    if missing := [name for name, path in given.items() if path is None and name != "enc_key"]:
        command = target.command("keys save", "--cert", "FILE", "--key", "FILE", "--enc-key", "FILE")
        raise Failure(
            Exit.USAGE,
            f"Missing option '--{missing[0]}'. No such file is saved for this member of {target.label}.",
            f"Add the option, set CCF_MEMBER_{missing[0].upper()}, or save the paths of your files once: {command}",
        )
    return given


async def save_member(target: Target, cert: Path, key: Path | None, enc_key: Path | None) -> None:
    """Replace all saved paths of the member. Raises Failure."""
    await _update(target, member=MemberFiles(cert=cert, key=key, enc_key=enc_key))


async def save_user(target: Target, cert: Path, key: Path) -> None:
    """Replace the saved paths of the default user. Raises Failure."""
    await _update(target, user=UserFiles(cert=cert, key=key))


async def forget(target: Target) -> None:
    """Delete the saved paths, but not the files that they name. Raises Failure."""
    file = _file(await _network(target))
    with writing_to(file.parent):
        file.unlink(missing_ok=True)


async def _update(target: Target, **changes: BaseModel) -> None:
    network = await _network(target)
    with writing_to(_directory()):
        replace_file(_file(network), _read(network).model_copy(update=changes).model_dump_json(indent=2).encode())


def _read(network: dict[str, str]) -> SavedKeys:
    if not os.path.lexists(file := _file(network)):
        return SavedKeys(network=network)
    content = read_bytes(file, "the saved key paths")
    try:
        SAVED_KEYS.check_json(content, str(file))
        return SavedKeys.model_validate_json(content)
    except NewerFormat as error:
        raise Failure(Exit.USAGE, str(error), "Until then, name your key files with options.") from error
    except ValidationError:
        raise Failure(Exit.USAGE, f"{file} is damaged.", "Delete it, and save the paths again.") from None


async def _network(target: Target) -> dict[str, str]:
    """Identify a network in the same way whether flags or the kubeconfig select its context and namespace."""
    if target.url is not None:
        return {"url": target.url.removesuffix(":443")}
    config = json.loads(await target.kubectl.run("config", "view", "--output=json"))
    context = target.kubectl.context or config.get("current-context", "")
    namespaces = {one["name"]: one["context"].get("namespace") for one in config.get("contexts") or ()}
    namespace = target.kubectl.namespace or namespaces.get(context) or "default"
    return {"context": context, "namespace": namespace, "name": target.label}


def _directory() -> Path:
    return config_directory() / "networks"


def _file(network: dict[str, str]) -> Path:
    return _directory() / f"{hashlib.sha256(json.dumps(network, sort_keys=True).encode()).hexdigest()[:32]}.json"

"""Resolves and validates what a spec refers to: the constitution files and the members' certificates and keys."""

from __future__ import annotations

import base64
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, replace
from typing import Any

from ccf_operator.api.spec import CCFNetworkSpec, Member, PemSource, RecoveryRole
from ccf_operator.domain.observation import MemberFiles, SpecReferences
from ccf_operator.inputs import user_keys
from ccf_operator.inputs.user_text import BadInput, decode_text
from ccf_operator.model.text import to_json

SIZE_LIMIT = 900_000
"""The maximum total bytes of the constitution and the members' files and data. They share one ConfigMap with CCF's
configuration, and a ConfigMap holds at most 1 MiB."""

Data = Mapping[str, str | bytes]
"""The `data` and the `binaryData` of a ConfigMap."""


@dataclass(frozen=True, repr=False)
class _File:
    """A member's certificate or key as the user provided it, and what messages call it."""

    name: str
    content: str | bytes


def config_map_data(config_map: Mapping[str, Any]) -> Data:
    """Return all keys of a ConfigMap. kubectl stores a file that is not valid UTF-8 in `binaryData`."""
    binary = {key: base64.b64decode(value) for key, value in (config_map.get("binaryData") or {}).items()}
    return {**binary, **(config_map.get("data") or {})}


def needed_config_maps(spec: CCFNetworkSpec) -> frozenset[str]:
    """Return the names of the ConfigMaps that the spec refers to."""
    sources = [s for m in spec.members for s in (m.certificate, m.encryption_public_key) if s is not None]
    refs = {source.config_map_key_ref.name for source in sources if source.config_map_key_ref is not None}
    if spec.confidential is not None:
        refs.add(spec.confidential.security_policy.config_map_key_ref.name)
    return frozenset({spec.constitution.config_map_ref.name, *refs})


def resolve(spec: CCFNetworkSpec, config_maps: Mapping[str, Data | None]) -> SpecReferences:
    """Resolve the spec's references. `config_maps` has the data of each needed ConfigMap, or None if it is missing."""
    problems: list[str] = []
    files = _constitution_files(spec, config_maps, problems)
    constitution = tuple((key, _constitution_text(spec, key, content, problems)) for key, content in files)
    resolved = [_member(member, config_maps, problems) for member in spec.members]
    members = tuple(clean for clean, _ in resolved)
    problems.extend(_shared_certificates(members))
    with _collect_problems(problems):
        _refuse_private_key(to_json(spec.service_data), "the field serviceData")
    sizes = dict(_sizes(constitution, members))
    if (size := sum(sizes.values())) > SIZE_LIMIT:
        largest = max(sizes, key=sizes.__getitem__)
        problems.append(
            f"The constitution and the members' files and data total {size} bytes, but the first node's ConfigMap "
            f"holds at most {SIZE_LIMIT}. The largest item is {largest} with {sizes[largest]} bytes."
        )
    as_written = SpecReferences(
        tuple((key, _verbatim(content)) for key, content in files), tuple(written for _, written in resolved)
    )
    return SpecReferences(constitution, members, tuple(dict.fromkeys(problems)), as_written)


def _sizes(constitution: tuple[tuple[str, str], ...], members: tuple[MemberFiles, ...]) -> Iterator[tuple[str, int]]:
    """Yield a description of each file and its size in the ConfigMap, in bytes."""
    for key, text in constitution:
        yield f"{key} of the constitution", len(text.encode())
    for member in members:
        yield f"the certificate of member {member.name}", len(member.certificate.encode())
        yield f"the encryption key of member {member.name}", len((member.encryption_public_key or "").encode())
        if member.data is not None:
            yield f"the data of member {member.name}", len(to_json(member.data).encode())


def _constitution_files(
    spec: CCFNetworkSpec, config_maps: Mapping[str, Data | None], problems: list[str]
) -> tuple[tuple[str, str | bytes], ...]:
    name = spec.constitution.config_map_ref.name
    data = config_maps.get(name)
    if data is None:
        problems.append(f"ConfigMap {name} (constitution) does not exist.")
        return ()
    keys = list(spec.constitution.files) or sorted(key for key in data if key.endswith(".js"))
    if not keys:
        problems.append(f"ConfigMap {name} (constitution) has no key that ends in .js.")
    missing = [key for key in keys if key not in data]
    problems.extend(f"ConfigMap {name} (constitution) has no key {key}." for key in missing)
    return tuple((key, data[key]) for key in keys if key in data)


def _constitution_text(spec: CCFNetworkSpec, key: str, content: str | bytes, problems: list[str]) -> str:
    name = f"key {key} of ConfigMap {spec.constitution.config_map_ref.name} (constitution)"
    with _collect_problems(problems):
        text = decode_text(content, name)
        if not text.strip():
            raise BadInput(f"{name} is empty", "Add its JavaScript, or remove it from the constitution")
        _refuse_private_key(text, name)
        return text
    return ""


def _member(
    member: Member, config_maps: Mapping[str, Data | None], problems: list[str]
) -> tuple[MemberFiles, MemberFiles]:
    """Return the member with its files serialized for CCF, and the member with its files as they were written."""
    certificate = _file(member.certificate, f"certificate of member {member.name}", config_maps, problems)
    role = member.recovery_role.value if member.recovery_role is not None else None
    clean = MemberFiles(member.name, _certificate(certificate, problems), None, member.data, role)
    written = replace(clean, certificate=_verbatim(certificate.content if certificate else ""))
    if member.encryption_public_key is not None:
        key = _file(member.encryption_public_key, f"encryption key of member {member.name}", config_maps, problems)
        clean = replace(clean, encryption_public_key=_encryption_key(key, problems))
        written = replace(written, encryption_public_key=_verbatim(key.content if key else ""))
        if member.recovery_role is RecoveryRole.NON_PARTICIPANT:
            problems.append(
                f"Member {member.name} has an encryptionPublicKey and the recoveryRole NonParticipant, which CCF "
                "rejects. Remove one of the two."
            )
    with _collect_problems(problems):
        _refuse_private_key(to_json(member.data), f"the data of member {member.name}")
    return clean, written


def _certificate(file: _File | None, problems: list[str]) -> str:
    """Return a member's certificate as PEM, or an empty string if it cannot be parsed. Add any errors to `problems`.

    A certificate that parses is returned even if it fails validation, so that the status of an existing network can
    still show the member's name.
    """
    pem = ""
    if file is not None:
        with _collect_problems(problems):
            if user_keys.has_private_key(file.content):
                raise _exposed(file.name)
        with _collect_problems(problems):
            certificates = user_keys.read_certificates(file.content, file.name)
            pem = user_keys.certificate_pem(certificates[0])
            user_keys.check_single_identity(certificates, file.name)
            user_keys.member_key(certificates[0], file.name)
    return pem


def _encryption_key(file: _File | None, problems: list[str]) -> str:
    if file is not None:
        with _collect_problems(problems):
            if user_keys.has_private_key(file.content):
                raise _exposed(file.name)
            return user_keys.public_key_pem(user_keys.read_encryption_public_key(file.content, file.name))
    return ""


def _shared_certificates(members: tuple[MemberFiles, ...]) -> Iterator[str]:
    """Yield an error message for each member that has the same certificate as an earlier member.

    CCF identifies a member by its certificate, so it would ignore the second member.
    """
    owners: dict[str, str] = {}
    for member in members:
        if member.certificate and (owner := owners.setdefault(member.certificate, member.name)) != member.name:
            yield (
                f"Members {owner} and {member.name} have the same certificate, so CCF would add only {owner}. Give "
                "each member its own certificate."
            )


def _refuse_private_key(text: str, name: str) -> None:
    if user_keys.embeds_private_key(text):
        raise _exposed(name)


def _exposed(name: str) -> BadInput:
    return BadInput(
        f"{name} contains a private key",
        "Remove it and create a new key pair, because everyone who can read that object has had access to the key",
    )


def _file(source: PemSource, what: str, config_maps: Mapping[str, Data | None], problems: list[str]) -> _File | None:
    if source.value is not None:
        return _File(f"the {what} in spec.members", source.value)
    assert source.config_map_key_ref is not None
    name, key = source.config_map_key_ref.name, source.config_map_key_ref.key
    data = config_maps.get(name)
    if data is None:
        problems.append(f"ConfigMap {name} ({what}) does not exist.")
        return None
    if key not in data:
        problems.append(f"ConfigMap {name} ({what}) has no key {key}.")
        return None
    return _File(f"key {key} of ConfigMap {name} ({what})", data[key])


def _verbatim(content: str | bytes) -> str:
    return content if isinstance(content, str) else content.hex()


@contextmanager
def _collect_problems(problems: list[str]) -> Iterator[None]:
    try:
        yield
    except BadInput as error:
        problems.append(error.sentences)

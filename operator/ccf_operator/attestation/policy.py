"""Parses a member's attestation policy, which lists the code and firmware that the member accepts.

Parsing is strict, because a misspelled or repeated key must not weaken a check. No value means "accept anything".
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass

import yaml

from ccf_operator.attestation.report import TCB_LAYOUTS, Product, Tcb
from ccf_operator.inputs import limits, strict_yaml
from ccf_operator.inputs.strict_yaml import Invalid, boolean, mapping, require, text

_KEYS = ("hostData", "measurements", "minimumTcb", "acceptVirtual")
AGENT_KEYS = ("mode", "oldServiceDownFor", "otherUrls", "pollInterval", "acceptMinorityThreshold", "attestation")
"""The keys of a member agent's policy file, which holds an attestation policy under `attestation`."""


@dataclass(frozen=True)
class Policy:
    """Holds the values that a member accepts. An empty collection accepts nothing."""

    host_data: frozenset[bytes]
    measurements: frozenset[bytes]
    minimum_tcb: Mapping[Product, Tcb]
    accept_virtual: bool = False


def parse_policy(content: bytes, name: str) -> Policy:
    """Parse a policy file, or an agent's, in YAML or JSON. Raises BadInput. Error messages call the file `name`."""
    fix_if_empty = "List the values that you accept, starting with hostData"
    return strict_yaml.parse(content, name, limits.ATTESTATION_POLICY, _read_file, fix_if_empty)


def _read_file(root: yaml.Node) -> Policy:
    if isinstance(root, yaml.MappingNode) and any(text(key) == "attestation" for key, _ in root.value):
        return read_policy(mapping(root, "the agent's policy", AGENT_KEYS)["attestation"], "attestation")
    return read_policy(root)


def read_policy(node: yaml.Node, what: str = "the policy") -> Policy:
    """Read a policy from a YAML node, which error messages call `what`. Raises Invalid."""
    fields = mapping(node, what, _KEYS)
    accept_virtual = "acceptVirtual" in fields and boolean(fields["acceptVirtual"], "acceptVirtual")
    is_for_snp = not accept_virtual or "measurements" in fields or "minimumTcb" in fields
    require(node, what, fields, ("hostData", "measurements", "minimumTcb") if is_for_snp else ("hostData",))
    return Policy(
        host_data=_digests(fields["hostData"], "hostData", 64),
        measurements=_digests(fields["measurements"], "measurements", 96) if is_for_snp else frozenset(),
        minimum_tcb=_minimum_tcb(fields["minimumTcb"]) if is_for_snp else {},
        accept_virtual=accept_virtual,
    )


def _digests(node: yaml.Node, what: str, digits: int) -> frozenset[bytes]:
    if not isinstance(node, yaml.SequenceNode) or not node.value:
        raise Invalid(node.start_mark, f"{what} must be a list that is not empty", "List each value that you accept")
    for item in node.value:
        if not re.fullmatch(f"[0-9a-fA-F]{{{digits}}}", text(item)):
            problem = f"each item of {what} must be {digits} hexadecimal digits"
            raise Invalid(item.start_mark, problem, "Copy the complete value, without a prefix")
    return frozenset(bytes.fromhex(item.value) for item in node.value)


def _minimum_tcb(node: yaml.Node) -> dict[Product, Tcb]:
    minimum: dict[Product, Tcb] = {}
    for product, value in mapping(node, "minimumTcb", list(Product)).items():
        what, components = f"minimumTcb.{product}", TCB_LAYOUTS[Product(product)]
        fields = mapping(value, what, components)
        require(value, what, fields, components)
        minimum[Product(product)] = {name: _version(fields[name], f"{what}.{name}") for name in components}
    return minimum


def _version(node: yaml.Node, what: str) -> int:
    if not re.fullmatch("0|[1-9][0-9]{0,2}", text(node)) or int(node.value) > 255:
        raise Invalid(node.start_mark, f"{what} must be from 0 to 255", "Write a decimal number without leading zeros")
    return int(node.value)

"""Finds out which Secrets hold the keys of operator members, so that no pod gets one."""

from collections.abc import Set
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from ccf_operator.api.obstacle_status import ObstacleReason
from ccf_operator.domain.observation import Observation
from ccf_operator.domain.refused_secrets import secrets_of_nodes
from ccf_operator.domain.spec_digests import with_settings
from ccf_operator.kube.gateway import Gateway, Raw
from ccf_operator.model.allowed_secrets import secrets_in

MAX_AGE = timedelta(hours=1)
"""How long a network plans with the result that none of its Secrets is a member's. Each new pod is checked again."""


async def member_secrets_among(gateway: Gateway, namespace: str, names: Set[str]) -> frozenset[str]:
    """Return those of the names that are an operator member's Secret. Raises KubeError.

    That is a Secret which any network in the namespace names as its member's, or which the operator may read. The
    permission is given only for that purpose, and it remains if the editor of a network removes the reference.
    """
    if not names:
        return frozenset()
    named = {_member_secret(raw) for raw in await gateway.list_networks(namespace)}
    readable = {name for name in names if await gateway.may_read_secret(namespace, name)}
    if readable and await gateway.may_read_secret(namespace, None):
        readable.clear()  # A permission for all Secrets says nothing about one of them.
    return frozenset(name for name in names if name in named or name in readable)


def _member_secret(network: Raw) -> str | None:
    """Read the name from the JSON, because it also counts if the rest of that spec is unreadable."""
    member = network.get("spec", {}).get("governance", {}).get("operatorMember", {})
    name: str | None = member.get("secretRef", {}).get("name")
    return name


def _referenced_secrets(observation: Observation) -> frozenset[str]:
    """Return the names of the Secrets that the spec, the revision of the running nodes and the CCFArchive use."""
    names = secrets_of_nodes(observation.spec)
    if (current := observation.status.current_revision) is not None:
        names |= secrets_of_nodes(with_settings(observation.spec, current.settings))
    if observation.archive is not None:
        names |= secrets_in(observation.archive.spec.destination.model_dump(by_alias=True))
    return names


@dataclass
class MemberSecretReader:
    """Adds the members' Secrets to the observations of one network, without a request in each reconcile."""

    gateway: Gateway
    _cleared: tuple[int, frozenset[str]] | None = None
    """The generation of the spec and the Secrets for which the last read found no member's Secret."""
    _read_at: datetime | None = None

    async def with_member_secrets(self, observation: Observation) -> Observation:
        """Return the observation with the members' Secrets among those that its pods would use. Raises KubeError."""
        names = _referenced_secrets(observation)
        if self._is_still_cleared(observation, names):
            return observation
        found = await member_secrets_among(self.gateway, observation.namespace, names)
        self._cleared = None if found else (observation.generation, names)
        self._read_at = observation.now
        return replace(observation, allowed_secrets=replace(observation.allowed_secrets, of_members=found))

    def _is_still_cleared(self, observation: Observation, names: frozenset[str]) -> bool:
        if any(refusal.reason == ObstacleReason.SECRET_NOT_ALLOWED for refusal in observation.refusals):
            return False  # The check of a new pod may have found one.
        is_recent = self._read_at is not None and abs(observation.now - self._read_at) < MAX_AGE
        return is_recent and self._cleared == (observation.generation, names)

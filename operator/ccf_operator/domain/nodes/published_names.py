"""This module tracks the DNS names that nodes publish, in cluster DNS or under `spec.dnsSuffix`.

A node keeps the name that it started with, because CCF stores it in the ledger. While the suffix changes, nodes with
different suffixes therefore run together, and each needs its own record.

Records under a suffix appear late, because external-dns polls. CCF tolerates that: it resolves a name again for each
connection. However, a trusted node counts toward the quorum even if no peer can resolve its name. The operator
therefore asks the members to trust a joiner only after its name resolves.
"""

from __future__ import annotations

from collections.abc import Iterable
from datetime import datetime, timedelta

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.domain.observation import Observation, Resolution
from ccf_operator.model import names

REPORTED_AFTER = timedelta(seconds=90)
"""How long a running joiner can lack its record before the operator reports it. external-dns polls every minute."""


def published_host(observation: Observation, record: NodeRecord) -> str:
    """Return the DNS name that a node publishes, which does not depend on the current spec."""
    domain = observation.cluster_domain
    return names.host(record.name, observation.name, observation.namespace, domain, record.dns_suffix)


def suffixes_in_use(records: Iterable[NodeRecord]) -> tuple[str, ...]:
    """Return the suffixes that need DNS records. Terminated nodes count, because a lost node can return."""
    return tuple(sorted({record.dns_suffix for record in records if record.dns_suffix is not None}))


def awaits_record_since(record: NodeRecord) -> datetime | None:
    """Return since when a joiner has been running without a DNS record, or None if it does not wait for one."""
    return record.started_at if record.awaits_dns and record.stop is None and record.ended is None else None


def awaited_names(network: names.NetworkRef, records: Iterable[NodeRecord]) -> frozenset[str]:
    """Return the names to look up. Joiners that have not started are left out, because resolvers cache failures."""
    return frozenset(
        f"{record.name}.{names.nodes_domain(network.name, network.namespace, record.dns_suffix)}"
        for record in records
        if record.dns_suffix is not None and awaits_record_since(record) is not None
    )


def still_awaits_record(observation: Observation, record: NodeRecord) -> bool:
    """Return whether a joiner's name has yet to resolve. A node that has joined has shown that its peers reach it."""
    if not record.awaits_dns or record.joined_at is not None:
        return False
    return observation.names.of.get(published_host(observation, record)) is not Resolution.ADDRESS


def joiners_without_record(records: Iterable[NodeRecord], now: datetime) -> list[NodeRecord]:
    """Return the joiners that have lacked their DNS record for long enough to report."""
    return [it for it in records if (since := awaits_record_since(it)) is not None and now - since >= REPORTED_AFTER]


def describe_missing_record(observation: Observation, record: NodeRecord) -> str:
    """Describe a running joiner whose name does not resolve."""
    return (
        f"Node {record.name} cannot join until its name {published_host(observation, record)} resolves to an IPv4 "
        "address. The operator waits for external-dns to create the record."
    )

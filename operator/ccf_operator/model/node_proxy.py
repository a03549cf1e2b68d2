"""Decides whether CCF would contact other nodes through a proxy, in which case it cannot join them.

CCF joins and fetches snapshots with libcurl, always over HTTPS and at the DNS names that the nodes publish. It sets no
proxy option, so libcurl's variables decide. Their rules differ from those of Go, which `runtime.proxies` follows.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field

from ccf_operator.model.container_environment import UNREAD, Environment

PROXY_VARIABLES = ("https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY")
EXEMPTION_VARIABLES = ("no_proxy", "NO_PROXY")
"""Of each group, libcurl reads only the first variable that is not empty."""


@dataclass(frozen=True)
class ProxySettings:
    """The proxy variables of a container, without the proxy's URL, which can contain a password."""

    proxy_variable: str | None
    """The variable that sets the proxy, or None if only `envFrom` can set one."""
    exemption_variable: str | None
    """The variable in `env` that lists the exemptions, if any."""
    exemptions: str = field(repr=False)


@dataclass(frozen=True)
class MissingExemption:
    """The domains of nodes that a container may contact through a proxy."""

    settings: ProxySettings
    domains: tuple[str, ...]
    is_certain: bool
    """False if the answer depends on a Secret or a ConfigMap."""

    @property
    def value(self) -> str:
        """The text to add to the exemptions."""
        return ",".join(f".{domain}" for domain in self.domains)

    @property
    def variable(self) -> str:
        """The variable to add it to."""
        return self.settings.exemption_variable or "NO_PROXY"


def proxy_settings(environment: Environment) -> ProxySettings | None:
    """Return the settings that libcurl reads, or None if the container has no proxy."""
    if not any(map(environment.value, PROXY_VARIABLES)):
        return None
    return ProxySettings(
        proxy_variable=next(filter(environment.values.get, PROXY_VARIABLES), None),
        exemption_variable=next(filter(environment.values.get, EXEMPTION_VARIABLES), None),
        exemptions=next(filter(None, map(environment.value, EXEMPTION_VARIABLES)), ""),
    )


def missing_exemption(settings: ProxySettings | None, domains: Iterable[str]) -> MissingExemption | None:
    """Return what a container lacks to contact every node in `domains` directly, or None if it lacks nothing."""
    if settings is None or settings.exemptions == "*":  # In a list, an asterisk matches nothing.
        return None
    suffixes = tuple(_exempt_suffixes(settings.exemptions))
    missing = sorted({domain for domain in domains if not f".{domain}".lower().endswith(suffixes)})
    if not missing:
        return None
    is_certain = settings.proxy_variable is not None and UNREAD not in settings.exemptions
    return MissingExemption(settings, tuple(missing), is_certain)


def _exempt_suffixes(exemptions: str) -> Iterator[str]:
    """Yield each entry with one leading dot. libcurl compares whole labels, and knows no wildcards or ports."""
    for entry in exemptions.lower().split(","):
        name, *more = re.split(r"[ \t]+", entry.strip(" \t"))
        yield "." + name.removesuffix(".").removeprefix(".")
        if more:  # From 8.9, libcurl ignores the rest of a list after a name that no comma follows.
            return

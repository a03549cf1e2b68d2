import asyncio
import socket
from pathlib import Path
from typing import Any

import pytest

from ccf_operator.controller.observe.name_resolution import NameResolver, search_domain
from ccf_operator.domain.observation import NamesView, Resolution

FOUND_4 = [(socket.AF_INET, socket.SOCK_STREAM, 6, "", ("10.0.0.1", 0))]
FOUND_6 = [(socket.AF_INET6, socket.SOCK_STREAM, 6, "", ("fd00::7", 0, 0, 0))]


class Resolver:
    """Replaces the event loop's DNS resolver."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, answer: Any) -> None:
        self.asked: list[str] = []
        self.answer = answer
        monkeypatch.setattr(asyncio.get_running_loop(), "getaddrinfo", self.resolve, raising=False)

    async def resolve(self, host: str, port: object, **_how: object) -> Any:
        self.asked.append(host)
        if isinstance(self.answer, BaseException):
            raise self.answer
        return self.answer


async def wait_for_resolution(resolving: NameResolver, heard: asyncio.Event, name: str) -> NamesView:
    assert resolving.latest([name]).of == {}, "a pass does not wait for it"
    async with asyncio.timeout(30):
        await heard.wait()
    return resolving.latest([name])


@pytest.mark.parametrize(
    ("answer", "resolution"),
    [
        (FOUND_4, Resolution.ADDRESS),
        ([*FOUND_6, *FOUND_4], Resolution.ADDRESS),
        (FOUND_6, Resolution.NO_IPV4),
        (socket.gaierror(socket.EAI_NONAME, "not known"), Resolution.UNKNOWN),
        (socket.gaierror(socket.EAI_AGAIN, "try again"), Resolution.NO_ANSWER),
        (TimeoutError(), Resolution.NO_ANSWER),
        (OSError("no resolver"), Resolution.NO_ANSWER),
    ],
)
async def test_dns_results_and_errors_map_to_a_resolution(
    monkeypatch: pytest.MonkeyPatch, answer: Any, resolution: Resolution
) -> None:
    Resolver(monkeypatch, answer)
    heard = asyncio.Event()
    assert (await wait_for_resolution(NameResolver(heard.set), heard, "a.svc")).of == {"a.svc": resolution}


async def test_name_is_resolved_once_and_forgotten_when_no_longer_needed(monkeypatch: pytest.MonkeyPatch) -> None:
    resolver = Resolver(monkeypatch, FOUND_4)
    heard = asyncio.Event()
    resolving = NameResolver(heard.set)
    await wait_for_resolution(resolving, heard, "a.svc")
    resolving.latest(["a.svc"])
    assert resolver.asked == ["a.svc"]
    assert resolving.latest([]) == NamesView(), "no query is sent without a name to resolve"
    resolving.latest(["a.svc"])
    await asyncio.sleep(0)
    assert resolver.asked == ["a.svc", "a.svc"]


@pytest.mark.parametrize(
    ("configuration", "domain"),
    [
        ("nameserver 10.96.0.10\nsearch ns.svc.corp.example svc.corp.example corp.example\n", "corp.example"),
        ("search default.svc.cluster.local svc.cluster.local cluster.local eu.internal\n", "cluster.local"),
        ("search eu.internal\n", None),
        ("nameserver 1.1.1.1\n\n# search svc.no\n", None),
        ("", None),
    ],
)
def test_cluster_domain_is_read_from_the_resolver_search_list(configuration: str, domain: str | None) -> None:
    assert search_domain(configuration) == domain


async def test_missing_resolv_conf_gives_no_search_domain(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    Resolver(monkeypatch, FOUND_4)
    assert NameResolver(lambda: None, tmp_path / "missing").latest(["a"]).search_domain is None
    (tmp_path / "resolv.conf").write_text("search svc.corp.example\n")
    assert NameResolver(lambda: None, tmp_path / "resolv.conf").latest(["a"]).search_domain == "corp.example"

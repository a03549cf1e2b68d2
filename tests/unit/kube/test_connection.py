"""Tests the settings for connections to the API server. No test here opens a connection."""

import traceback

import certifi
import pytest

from ccf_operator.controller.watches.kopf_handlers import login_handler
from ccf_operator.kube import connection


@pytest.fixture
def token(tmp_path, monkeypatch):
    """The token file of a pod on a cluster whose API server has an IPv6 address."""
    path, authority = tmp_path / "token", certifi.where()
    path.write_text("first\n")
    monkeypatch.setattr(connection, "_IN_CLUSTER_TOKEN", path)
    monkeypatch.setattr("kubernetes.aio.config.incluster_config.SERVICE_TOKEN_FILENAME", str(path))
    monkeypatch.setattr("kubernetes.aio.config.incluster_config.SERVICE_CERT_FILENAME", authority)
    variables = {"KUBECONFIG": "", "KUBERNETES_SERVICE_HOST": "fd00::1", "KUBERNETES_SERVICE_PORT": "443"}
    for name, value in {**variables, "HTTPS_PROXY": "http://proxy.example", "NO_PROXY": "fd00::/108"}.items():
        monkeypatch.setenv(name, value)
    return path


@pytest.mark.parametrize(("no_proxy", "proxy"), [("fd00::/108", None), ("10.0.0.0/16", "http://proxy.example")])
async def test_a_pod_uses_the_proxy_unless_the_service_range_is_excluded(token, monkeypatch, no_proxy, proxy):
    monkeypatch.setenv("NO_PROXY", no_proxy)
    client = await connection.connect()
    assert (client.configuration.host, client.rest_client.proxy) == ("https://[fd00::1]:443", proxy)


async def test_kopf_gets_a_new_session_only_if_the_token_has_changed(token):
    login = login_handler()
    async with (await login()).aiohttp_session as session:
        assert session.headers["Authorization"] == "bearer first"
    assert await login() is None
    token.write_text("second")
    async with (await login()).aiohttp_session as session:
        assert session.headers["Authorization"] == "bearer second"


@pytest.mark.parametrize("proxy", ["socks5://me:hidden@proxy.example", "http://me:hidden/@proxy.example", "http://"])
async def test_an_unusable_proxy_is_reported_without_its_password(token, monkeypatch, proxy):
    monkeypatch.setenv("HTTPS_PROXY", proxy)
    await connection.connect()  # NO_PROXY applies, so the proxy does not matter.
    monkeypatch.setenv("NO_PROXY", ".svc")
    with pytest.raises(connection.BadProxy) as raised:
        await connection.connect()
    assert "hidden" not in "".join(traceback.format_exception(raised.value))

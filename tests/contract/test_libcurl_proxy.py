"""Compares our rule for proxy variables with libcurl, which CCF uses to join. All servers are on loopback."""

import shutil
import socketserver
import subprocess
import threading
from contextlib import contextmanager

import pytest

from ccf_operator.model.container_environment import environment_of
from ccf_operator.model.node_proxy import missing_exemption, proxy_settings
from ccf_operator.render.proxy_exemption import with_nodes_exempt
from support.specs.proxies import variables

DOMAIN = "bank-nodes.money.svc.cluster.test"
HOST = f"bank-0.{DOMAIN}"
EXEMPTIONS = (
    *("", ",", ".", "*", " * ", "other,*", f"*.{DOMAIN}", ".svc", "localhost,.svc,127.0.0.0/8", f"{DOMAIN}:8444"),
    *(DOMAIN, f".{DOMAIN}", f".{DOMAIN}.", f"..{DOMAIN}", DOMAIN.upper(), DOMAIN.removeprefix("bank-"), "test"),
    *(f"other.{DOMAIN}", f" other ,,\t.{DOMAIN} ", f"{DOMAIN} other", f"other;{DOMAIN}", f"{DOMAIN}\n"),
)
ENVIRONMENTS = (
    *({"HTTPS_PROXY": "{proxy}", "NO_PROXY": one} for one in EXEMPTIONS),
    *({name: "{proxy}"} for name in ("https_proxy", "all_proxy", "ALL_PROXY", "http_proxy", "HTTP_PROXY")),
    {"Https_Proxy": "{proxy}"},
    {"https_proxy": ""},
    {"https_proxy": "", "ALL_PROXY": "{proxy}"},
    {"HTTPS_PROXY": "{proxy}", "no_proxy": "other", "NO_PROXY": DOMAIN},
    {"HTTPS_PROXY": "{proxy}", "no_proxy": DOMAIN, "NO_PROXY": "other"},
    {"HTTPS_PROXY": "{proxy}", "no_proxy": "", "NO_PROXY": DOMAIN},
)


@contextmanager
def _closing_server():
    """Yield the port of a server that closes each connection."""
    with socketserver.TCPServer(("127.0.0.1", 0), socketserver.BaseRequestHandler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server.server_address[1]
        server.shutdown()


@pytest.fixture(scope="module")
def ports():
    with _closing_server() as node, _closing_server() as proxy:
        yield node, proxy


def uses_proxy(env, ports, host=HOST):
    node, proxy = ports
    command = [shutil.which("curl"), "--disable", "--silent", "--max-time", "30", "--write-out", "%{remote_port}"]
    command += ["--resolve", f"{host}:{node}:127.0.0.1", f"https://{host}:{node}/node/join"]
    values = environment_of({"env": env}).values
    values = {name: value.format(proxy=f"http://127.0.0.1:{proxy}") for name, value in values.items()}
    contacted = subprocess.run(command, env=values, capture_output=True, text=True, check=False).stdout
    return {node: False, proxy: True}[int(contacted)]


def is_missing(env):
    return missing_exemption(proxy_settings(environment_of({"env": env})), [DOMAIN]) is not None


@pytest.mark.parametrize("values", ENVIRONMENTS, ids=repr)
def test_exemption_is_missing_exactly_if_libcurl_uses_the_proxy(values, ports):
    assert is_missing(variables(**values)) is uses_proxy(variables(**values), ports)


@pytest.mark.parametrize("values", ENVIRONMENTS, ids=repr)
def test_rendered_variables_exempt_the_nodes_and_change_nothing_for_other_hosts(values, ports):
    own = variables(**values)
    rendered = with_nodes_exempt(own, [DOMAIN])
    assert not uses_proxy(rendered, ports)
    for host in ("other", "issuer.example"):
        assert uses_proxy(rendered, ports, host) is uses_proxy(own, ports, host)


def test_name_after_a_space_is_not_relied_on():
    """Whether libcurl reads it depends on its version."""
    assert is_missing(variables(HTTPS_PROXY="proxy", NO_PROXY=f"one two,{DOMAIN}"))

"""Tests how each HTTP client of the operator and its pods treats certificates and proxies.

All servers listen on loopback. Go never uses a proxy for a loopback address, so the clients address the servers as
0.0.0.0, which Linux routes to this computer.
"""

import json
import subprocess
import sys
import time
from pathlib import Path

import httpx

from e2e.cluster.layout import REPOSITORY
from integration import manifests
from integration.control_plane import running
from integration.mock_servers import forward_proxy, serving
from integration.old_certificates import old_certificates
from integration.operator_process import OPERATOR, operator

HOST = "0.0.0.0"
API = {"gateway", "watches"}
PROXIED = {*API, "traces", "s3_requests", "storage_library"}
CLIENTS = {*PROXIED, "governance"}


def run_python(*arguments, **environment):
    variables = {"PYTHONPATH": str(OPERATOR), **environment}
    return subprocess.run([sys.executable, "-P", *arguments], env=variables, capture_output=True, text=True)


class Server:
    """Records which clients reach it in each case."""

    def __init__(self):
        self.reached = set()

    def answer(self, request):
        self.reached.add(tuple(request.path.split("/")[1:3]))
        return 200, {"connection": "close"}, b"{}"

    def run(self, cases):
        """Return the clients that reached the server in each case, and all errors."""
        done = run_python(Path(__file__).with_name("each_client.py"), json.dumps([*cases.values()], default=str))
        assert done.returncode == 0, done.stderr
        reached = {name: {one for at, one in self.reached if at == str(index)} for index, name in enumerate(cases)}
        return reached, json.loads(done.stdout)


def test_clients_accept_old_certificates_but_verify_the_chain_the_name_and_the_expiry(tmp_path):
    server = Server()
    good, other = old_certificates(tmp_path / "good", "127.0.0.1"), old_certificates(tmp_path / "other", "api.test")
    expired = old_certificates(tmp_path / "expired", "127.0.0.1", expired=True)
    with (
        serving(server.answer, good.server_context()) as url,
        serving(server.answer, other.server_context()) as other_url,
        serving(server.answer, expired.server_context()) as expired_url,
    ):
        cases = {
            "valid": {"url": url, "authority": good.authority},
            "wrong CA": {"url": url, "authority": other.authority},
            "wrong name": {"url": other_url, "authority": other.authority},
            "expired": {"url": expired_url, "authority": expired.authority},
            "named": {"url": other_url, "authority": other.authority, "cluster": {"tls-server-name": "api.test"}},
        }
        reached, errors = server.run({name: {**case, "environment": {}} for name, case in cases.items()})
    assert reached == {"valid": CLIENTS, "wrong CA": set(), "wrong name": set(), "expired": set(), "named": API}, errors


def test_clients_follow_the_proxy_variables_except_for_ccf_nodes(tmp_path):
    server, files = Server(), old_certificates(tmp_path, HOST)
    with serving(server.answer, files.server_context()) as local:
        url, port = local.replace("127.0.0.1", HOST), local.rpartition(":")[2]
        with forward_proxy(url) as proxy:
            proxy.login = "me:p@ss"
            right, wrong = (proxy.url.replace("://", f"://me:{one}@") for one in ("p%40ss", "hidden"))
            # With the wrong password, only a client that bypasses the proxy reaches the server.
            environments = {
                "right password": {"HTTPS_PROXY": right},
                "wrong password": {"HTTPS_PROXY": wrong},
                "lowercase": {"HTTPS_PROXY": "", "https_proxy": wrong.removeprefix("http://")},
                "CIDR": {"HTTPS_PROXY": wrong, "NO_PROXY": ".svc, 0.0.0.0/8", "no_proxy": "other"},
                "everything": {"HTTPS_PROXY": wrong, "no_proxy": "*"},
                "port": {"HTTPS_PROXY": wrong, "NO_PROXY": f"{HOST}:{port}"},
                "other port": {"HTTPS_PROXY": wrong, "NO_PROXY": f"{HOST}:443"},
                "kubeconfig": {"HTTPS_PROXY": wrong},
            }
            cases = {
                name: {"url": url, "authority": files.authority, "environment": one}
                for name, one in environments.items()
            }
            cases["kubeconfig"]["cluster"] = {"proxy-url": right}
            reached, errors = server.run(cases)
    direct = CLIENTS - PROXIED
    assert reached == {
        **dict.fromkeys(("right password", "CIDR", "everything", "port"), CLIENTS),
        **dict.fromkeys(("wrong password", "lowercase", "other port"), direct),
        "kubeconfig": direct | API,
    }, errors
    assert "407" in errors["1/gateway"]
    assert "hidden" not in json.dumps(errors)


def test_the_operator_and_the_uninstall_hook_work_with_an_old_certificate_and_a_proxy(binaries, tmp_path):
    python, files = sys.executable, old_certificates(tmp_path, "api.test")
    with running(binaries, tmp_path / "api", "unused", f"--tls-sni-cert-key={files.certificate},{files.key}") as api:
        api.install_crds(REPOSITORY / "crds")
        done = api.kubectl("create", "-f", "-", stdin=json.dumps(manifests.minimal()))
        assert done.returncode == 0, done.stderr
        url, kubeconfig = api.url.replace("127.0.0.1", HOST), tmp_path / "kubeconfig"
        settings = json.loads(api.kubeconfig.read_text())
        cluster = {"server": url, "certificate-authority": files.authority.name, "tls-server-name": "api.test"}
        kubeconfig.write_text(json.dumps({**settings, "clusters": [{"name": "test", "cluster": cluster}]}))
        with forward_proxy(url) as proxy:
            variables = {"HTTPS_PROXY": proxy.url, "NO_PROXY": f"{HOST}/8"}
            hook = run_python("-m", "ccf_operator.uninstall", KUBECONFIG=str(kubeconfig), **variables)
            assert (hook.returncode, "default/bank" in hook.stderr, proxy.targets) == (1, True, []), hook.stderr

            variables |= {"NO_PROXY": ".svc", "CCF_OPERATOR_LEASE": "leader", "POD_NAMESPACE": "default"}
            with operator(kubeconfig, "default", tmp_path / "log", python, **variables) as started:
                # The operator counts a network only after it holds the Lease and a watch has delivered the network.
                deadline = time.monotonic() + 60
                while not _networks(started.health_port):
                    assert started.process.poll() is None, started.log.read_text()
                    assert time.monotonic() < deadline, started.log.read_text()
                    time.sleep(0.1)
            assert set(proxy.targets) == {url.removeprefix("https://")}


def _networks(port):
    try:
        return httpx.get(f"http://127.0.0.1:{port}/healthz", trust_env=False, verify=False).json()["networks"]
    except httpx.TransportError:
        return 0

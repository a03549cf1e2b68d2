"""Compares the operator's choice of a proxy with Go's. No test here opens a connection."""

import json
import subprocess

import yaml

from ccf_operator.runtime.proxies import proxy_for
from e2e.cluster.layout import REPOSITORY
from support.programs.go_programs import build_program

HOSTS = (
    *("10.0.0.1", "10.1.0.1", "127.0.0.2", "localhost", "[::1]", "[fd00::1]", "[fd00:1::1]", "[::ffff:10.0.0.1]"),
    *("example.com", "API.Example.com", "notexample.com", "example.com.", "kubernetes.default.svc", "bücher.example"),
)
URLS = [form.format(host) for host in HOSTS for form in ("https://{}", "https://{}:6443/api", "http://{}")]
NO_PROXY = (
    *("", ",", "*", " * ", "other,*", "*:443", ".", "*.", ":443", "other example.com", "https://example.com"),
    *("10.0.0.0/16", "10.0.9.9/16", "10.0.0.1/32", "0.0.0.0/0", "10.0.0.0/33", "10.0.0.0/255.0.0.0", "10.0.0.0/8:443"),
    *("fd00::/64", "FD00::/16", "::/0", "[fd00::]/64", "10.0.0.1", "10.0.0.1:443", "10.0.0.1:", "0.1", ".0.1", "10.*"),
    *("fd00::1", "FD00:0::1", "[fd00::1]", "[fd00::1]:6443", "::ffff:10.0.0.1", "example.com", ".example.com"),
    *("*.example.com", "*example.com", "EXAMPLE.COM", "example.com.", "example.com:6443", ".example.com:80", "com"),
    *("example.com:x", "bücher.example", "xn--bcher-kva.example", " .svc , 10.0.0.0/16 ,,\tfd00::/64\n"),
)
PROXIES = {"HTTPS_PROXY": "http://secure.example:3128", "HTTP_PROXY": "http://plain.example"}
ENVIRONMENTS = (
    *({**PROXIES, "NO_PROXY": one} for one in NO_PROXY),
    {},
    {"ALL_PROXY": "http://all.example"},
    {"HTTP_PROXY": "plain.example:3128"},
    {"HTTPS_PROXY": "me:secret@192.0.2.1:3128"},
    {"https_proxy": "https://lower.example", "no_proxy": "10.0.0.0/16"},
    {**PROXIES, "https_proxy": "http://lower.example", "NO_PROXY": ".svc", "no_proxy": "*"},
    {"HTTPS_PROXY": "", "https_proxy": "http://lower.example", "NO_PROXY": "", "no_proxy": ".svc"},
)


def test_the_operator_chooses_the_same_proxy_as_go():
    program, differences = build_program("httpproxy"), []
    for environment in ENVIRONMENTS:
        chosen = subprocess.run([program, *URLS], env=environment, capture_output=True, text=True, check=True)
        for url, expected in zip(URLS, chosen.stdout.splitlines(), strict=True):
            if proxy_for(url, environment) != (expected or None):
                differences.append((environment, url, expected))
    assert differences == []


def test_the_chart_gives_the_proxy_variables_to_the_operator_and_the_uninstall_hook(helm):
    proxy = {"name": "HTTPS_PROXY", "valueFrom": {"secretKeyRef": {"name": "proxy", "key": "url"}}}
    direct = {"name": "NO_PROXY", "value": "10.0.0.0/16,.svc"}
    limit = {
        "name": "LIMIT",
        "valueFrom": {"resourceFieldRef": {"containerName": "operator", "resource": "limits.cpu"}},
    }
    values = [proxy, direct, limit]
    chart = str(REPOSITORY / "charts/ccf-operator")
    rendered = helm("template", chart, "--set=crd.install=false", f"--set-json=extraEnv={json.dumps(values)}")
    given = {
        one["kind"]: [it for it in one["spec"]["template"]["spec"]["containers"][0]["env"] if it in values]
        for one in yaml.load_all(rendered, yaml.CSafeLoader)
        if one and one["kind"] in ("Deployment", "Job")
    }
    assert given == {"Deployment": values, "Job": [proxy, direct]}

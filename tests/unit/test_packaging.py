"""The two distributions and the charts agree with each other and with the source."""

import ast
import pkgutil
import re
import sys
import tomllib
from importlib.util import resolve_name

import pytest
import yaml
from packaging.requirements import Requirement

from ccf_operator import __version__
from ccf_operator.controller.settings import load
from hack import release
from support.docs.pages import ROOT

SOURCE = ROOT / "operator"
FULL = tomllib.loads((ROOT / "pyproject.toml").read_text())
PLUGIN = tomllib.loads((ROOT / "plugin/pyproject.toml").read_text())
REQUIRED = [Requirement(text) for text in PLUGIN["project"]["dependencies"]]
DISTRIBUTIONS = {
    "typing_extensions": "pydantic",
    "yaml": "pyyaml",
    "quickjs": "quickjs-ng",
    "pydantic_core": "pydantic",
    "prometheus_client": "prometheus-client",
}
"""Modules that are installed through a distribution with another name."""
MODULES = {
    ".".join(file.relative_to(SOURCE).with_suffix("").parts).removesuffix(".__init__"): file
    for file in (SOURCE / "ccf_operator").rglob("*.py")
}


def imports_of(module):
    """Include imports inside functions, and the parent packages, which Python imports first."""
    parent = module.rpartition(".")[0]
    package = module if MODULES[module].name == "__init__.py" else parent
    yield parent or module
    for node in ast.walk(ast.parse(MODULES[module].read_bytes())):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            origin = resolve_name("." * node.level + (node.module or ""), package)
            yield origin
            yield from (f"{origin}.{alias.name}" for alias in node.names)


def libraries_of_the_plugin():
    """Map each distribution that the plugin or the member agent can import to one module that imports it."""
    pending = [name for name in MODULES if name.startswith(("ccf_operator.cli", "ccf_operator.agent"))]
    seen, libraries = set(pending), {}
    while pending:
        module = pending.pop()
        for name in imports_of(module):
            top = name.partition(".")[0]
            if name in MODULES and name not in seen:
                seen.add(name)
                pending.append(name)
            elif top != "ccf_operator" and top not in sys.stdlib_module_names:
                libraries[DISTRIBUTIONS.get(top, top)] = module
    return libraries


def test_plugin_distribution_requires_exactly_the_imported_libraries():
    imported, required = libraries_of_the_plugin(), {one.name for one in REQUIRED}
    assert {name: module for name, module in imported.items() if name not in required} == {}
    assert required - set(imported) == {"tzdata"}  # zoneinfo imports it


def requirements_on(system, machine, requirements=REQUIRED):
    platform = {"sys_platform": system, "platform_machine": machine}
    return [item for item in requirements if item.marker is None or item.marker.evaluate(platform)]


@pytest.mark.parametrize(
    ("system", "machine", "has_wheel"),
    [
        ("linux", "x86_64", True),
        ("linux", "aarch64", True),
        ("linux", "ppc64le", False),
        ("darwin", "arm64", True),
        ("darwin", "x86_64", False),
        ("win32", "AMD64", True),
        ("win32", "ARM64", False),
    ],
)
def test_plugin_requires_the_javascript_engine_only_where_it_has_a_wheel(system, machine, has_wheel):
    assert ("quickjs-ng" in {item.name for item in requirements_on(system, machine)}) == has_wheel


def test_cli_extra_includes_the_requirements_of_the_plugin_distribution():
    full = FULL["project"]["dependencies"] + FULL["project"]["optional-dependencies"]["cli"]
    on_linux = requirements_on("linux", "x86_64")
    assert {Requirement(f"{item.name}{item.specifier}") for item in on_linux} <= set(map(Requirement, full))
    assert PLUGIN["project"]["requires-python"] == FULL["project"]["requires-python"]


@pytest.mark.parametrize(("system", "machine"), [("linux", "x86_64"), ("darwin", "x86_64"), ("win32", "AMD64")])
def test_release_lock_satisfies_the_plugin_distribution(system, machine):
    lines = re.findall(r"^(\S+==.*) \\$", (ROOT / "hack/requirements/plugin.lock").read_text(), re.MULTILINE)
    locked = requirements_on(system, machine, map(Requirement, lines))
    pinned = {one.name: str(one.specifier).removeprefix("==") for one in locked}
    required = requirements_on(system, machine)
    assert [one for one in required if one.name not in pinned or pinned[one.name] not in one.specifier] == []


def test_both_distributions_install_the_same_files():
    assert PLUGIN["tool"]["setuptools"]["package-data"] == FULL["tool"]["setuptools"]["package-data"]
    assert PLUGIN["project"]["scripts"].items() <= FULL["project"]["scripts"].items()


@pytest.mark.parametrize("script", ["ccf-member-agent", "ccf-operator", "kubectl-ccf", "kubectl_complete-ccf"])
def test_console_scripts_point_to_functions(script):
    assert callable(pkgutil.resolve_name(FULL["project"]["scripts"][script]))


def test_charts_distributions_and_readme_have_the_source_version():
    for directory in release.CHARTS:
        chart = yaml.safe_load((directory / "Chart.yaml").read_text())
        assert {chart["version"], chart["appVersion"], release.version()} == {__version__}
    for project in (FULL, PLUGIN):
        assert project["tool"]["setuptools"]["dynamic"]["version"] == {"attr": "ccf_operator.__version__"}
    for page in ("README.md", "docs/get-started/install.md"):
        assert set(re.findall(r"(?:ccf-operator:|TAG=)(\d\S+)", (ROOT / page).read_text())) == {__version__}


def test_the_operator_prints_its_version_without_any_settings(capsys, monkeypatch):
    monkeypatch.delenv("CCF_OPERATOR_IMAGE", raising=False)
    with pytest.raises(SystemExit) as end:
        load(["--version"])
    assert (end.value.code, capsys.readouterr().out) == (0, f"ccf-operator {__version__}\n")

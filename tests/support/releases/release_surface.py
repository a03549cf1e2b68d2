"""Extract the names that users can depend on from a checkout.

The same code runs on a release, to write its `surface.json`, and on today's tree, to compare with that file. So it
relies only on what every release has. `ccf_operator` must be importable from the checkout that is examined.
"""

from __future__ import annotations

import ast
import io
import json
import re
import tomllib
from collections.abc import Iterable, Iterator
from contextlib import redirect_stderr, redirect_stdout
from functools import cache
from pathlib import Path
from typing import Any
from unittest.mock import patch

import typer.main
import yaml

from ccf_operator.cli import app as plugin
from ccf_operator.cli.commands.status import Kubectl  # Its own module has another name in older releases.

_PRESERVE = "x-kubernetes-preserve-unknown-fields"

OFFLINE_COMMANDS = ("status --offline", "recovery plan", "recovery history", "timeline")
"""Commands whose JSON output depends only on the status."""


def surface(root: Path, statuses: Path) -> dict[str, list[str]]:
    """Return the public names by kind. The plugin's JSON keys are those that it prints for the files in `statuses`."""
    return {**_declared_names(root), "JSON keys": sorted(set(_printed_keys(statuses)))}


@cache
def _declared_names(root: Path) -> dict[str, list[str]]:
    package, chart = root / "operator" / "ccf_operator", root / "charts" / "ccf-operator"
    sources = {path.relative_to(package): path.read_text("utf-8") for path in package.rglob("*.py")}
    crds = _crds(root)
    commands = _all_commands().items()
    kinds: dict[str, Iterable[str]] = {
        "CRD names": (name for crd in crds for name in _crd_names(crd)),
        "CRD fields": crd_fields(root),
        "enum values": (f"{path}={value}" for path, field in _crd_fields(crds) for value in field.get("enum", ())),
        "reasons": (*_enum_values(sources, r"\w*Reason"), *_documented_reasons(root)),
        "conditions": _enum_values(sources, r"ConditionType|\w+Condition"),
        "labels": _labels(sources),
        "ports": _ports(sources),
        "chart values": (
            path for path, _ in _fields(json.loads((chart / "values.schema.json").read_bytes()), "values")
        ),
        "chart files": (
            str(path.relative_to(chart))
            for path in chart.rglob("*")
            if path.is_file() and path.relative_to(chart).parts[0] != "templates"
        ),
        "commands": (name for name, _ in commands),
        "flags": (flag for name, command in commands for flag in _flags(name, command)),
        "variables": re.findall(r'"(CCF_[A-Z_]+[A-Z]|KUBECTL|POD_[A-Z]+)"', "".join(sources.values())),
        "make targets": re.findall(r"(?m)^([a-z][\w-]*):(?!=)", (root / "Makefile").read_text()),
        "entry points": _entry_points(root, sources),
        "metrics": _metrics(root),
        "JSON keys in the source": _document_keys(sources),
    }
    if (package / "agent" / "options.py").exists():
        kinds |= _agent_names(root, sources)
    return {kind: sorted(set(names)) for kind, names in kinds.items()}


def _agent_names(root: Path, sources: dict[Path, str]) -> dict[str, Iterable[str]]:
    own = {path: text for path, text in sources.items() if path.parts[0] in ("agent", "member")}
    schema = json.loads((root / "charts" / "ccf-member-agent" / "values.schema.json").read_bytes())
    options = sources[Path("agent/options.py")]
    return {
        "agent commands and flags": re.findall(r'(?:command|add_argument)\(\s*"([a-z-]+)"', options),
        "agent enum values": _enum_values(own, "CheckName|Event|Mode|Problem|Stage|Verdict"),
        "agent metrics": re.findall(r'(?:_gauge\(|_flags\(|_PREFIX})\s*"?(\w+)"', sources[Path("agent/monitoring.py")]),
        "agent chart values": (path for path, _ in _fields(schema, "values")),
    }


def crd_fields(root: Path) -> list[str]:
    return [path for path, _ in _crd_fields(_crds(root))]


def untyped_fields(root: Path) -> list[str]:
    """Return the CRD fields that have no type, and so keep every field below them."""
    return [path for path, field in _crd_fields(_crds(root)) if set(field) == {"description", _PRESERVE}]


@cache
def _crds(root: Path) -> list[dict[str, Any]]:
    return [crd for path in root.glob("crds/*.yaml") for crd in yaml.load_all(path.read_bytes(), yaml.CSafeLoader)]


def _crd_names(crd: dict[str, Any]) -> Iterator[str]:
    names = crd["spec"]["names"]
    yield f"{names['kind']} is {crd['metadata']['name']}"
    for key in ("shortNames", "categories"):
        yield from (f"{names['kind']} {key} {name}" for name in names.get(key, ()))
    for version in crd["spec"]["versions"]:
        yield f"{names['kind']} version {version['name']}"
        yield from (f"{names['kind']} subresource {name}" for name in version.get("subresources", ()))


def _crd_fields(crds: list[dict[str, Any]]) -> Iterator[tuple[str, dict[str, Any]]]:
    for crd in crds:
        for version in crd["spec"]["versions"]:
            yield from _fields(version["schema"]["openAPIV3Schema"], crd["spec"]["names"]["kind"])


def _fields(schema: dict[str, Any], path: str) -> Iterator[tuple[str, dict[str, Any]]]:
    yield path, schema
    for name, field in schema.get("properties", {}).items():
        yield from _fields(field, f"{path}.{name}")
    for key, suffix in (("items", "[]"), ("additionalProperties", ".*")):
        if isinstance(schema.get(key), dict):
            yield from _fields(schema[key], path + suffix)


def _strings(node: ast.AST) -> list[str]:
    return [one.value for one in ast.walk(node) if isinstance(one, ast.Constant) and isinstance(one.value, str)]


def _enum_values(sources: dict[Path, str], class_names: str) -> Iterator[str]:
    trees = [ast.parse(text) for text in sources.values() if re.search(rf"class ({class_names})\(", text)]
    for node in (node for tree in trees for node in tree.body):
        if isinstance(node, ast.ClassDef) and re.fullmatch(class_names, node.name):
            yield from (text for member in node.body if isinstance(member, ast.Assign) for text in _strings(member))


def _documented_reasons(root: Path) -> list[str]:
    """Return the CamelCase words in the tables of the generated page. Some reasons of conditions are in no enum."""
    rows = re.findall(r"(?m)^\|.*", (root / "docs" / "reference" / "conditions.md").read_text())
    return re.findall(r"`([A-Z][a-z]+(?:[A-Z][a-z]*)*)`", "\n".join(rows))


def _constants(sources: dict[Path, str], file: str) -> dict[str, Any]:
    """Return the constants of `labels.py` or `names.py`, whichever package has it."""
    [path] = [path for path in sources if path.name == file and path.parts[0] in ("model", "render")]
    return vars(__import__(f"ccf_operator.{path.parts[0]}.{path.stem}", fromlist=["*"]))


def _labels(sources: dict[Path, str]) -> Iterator[str]:
    """Yield the keys of labels and annotations, and the finalizers."""
    for name, value in _constants(sources, "labels.py").items():
        if name.isupper() and isinstance(value, str) and "/" in value and "API_VERSION" not in name:
            yield value


def _ports(sources: dict[Path, str]) -> Iterator[str]:
    """Yield the numbers of the ports, and their names in pods."""
    for name, value in _constants(sources, "names.py").items():
        if name.endswith("_PORT"):
            yield f"{name.removesuffix('_PORT').lower()}={value}"
    trees = [ast.parse(text) for path, text in sources.items() if path.parts[0] == "render" and "containerPort" in text]
    for node in (node for tree in trees for node in ast.walk(tree)):
        if isinstance(node, ast.Dict) and "containerPort" in (keys := _keys(node)) and "name" in keys:
            yield from (f"name {text}" for text in _strings(keys["name"]))


def _keys(node: ast.Dict) -> dict[str, ast.expr]:
    pairs = zip(node.keys, node.values, strict=True)
    return {key.value: value for key, value in pairs if isinstance(key, ast.Constant) and isinstance(key.value, str)}


@cache
def _all_commands() -> dict[str, Any]:
    return dict(_commands(typer.main.get_command(plugin.app), "ccf"))


def _commands(command: Any, name: str) -> Iterator[tuple[str, Any]]:
    yield name, command
    if hasattr(command, "list_commands"):
        context = command.context_class(command)
        for child in command.list_commands(context):
            yield from _commands(command.get_command(context, child), f"{name} {child}")


def _flags(name: str, command: Any) -> Iterator[str]:
    """Yield each spelling of each option, its choices and its environment variable."""
    for option in command.params:
        for flag in (flag for flag in (*option.opts, *option.secondary_opts) if flag.startswith("-")):
            yield f"{name} {flag}"
            if flag.startswith("--"):
                choices = getattr(getattr(option, "type_descriptor", None) or option.type, "choices", None) or ()
                yield from (f"{name} {flag}={getattr(choice, 'value', choice)}" for choice in choices)
                yield from [f"{name} {flag} from {option.envvar}"] if option.envvar else []


def _entry_points(root: Path, sources: dict[Path, str]) -> Iterator[str]:
    project = tomllib.loads((root / "pyproject.toml").read_text())["project"]
    yield from project["scripts"]
    yield from (f"{project['name']}[{extra}]" for extra in project["optional-dependencies"])
    for path in sources:
        if path.name == "__main__.py":
            yield f"python -m {'.'.join(('ccf_operator', *path.parent.parts))}"


def _metrics(root: Path) -> Iterator[str]:
    """Yield the names and types from the generated page."""
    page = root / "docs" / "reference" / "metrics.md"
    for name, kind in re.findall(r"(?m)^\| `(\w+)[^|]*\| (\w+) \|", page.read_text() if page.exists() else ""):
        yield f"{name} {kind}"


def _printed_keys(statuses: Path) -> Iterator[str]:
    for file in sorted(statuses.glob("*.json")):
        status = json.loads(file.read_bytes())
        for line in OFFLINE_COMMANDS:
            name, _, flag = line.partition(" --")
            if (command := _all_commands().get(f"ccf {name}")) is not None:
                yield from _key_paths(_run(command, [f"--{flag}"] if flag else [], status), f"{name}: ")


def _run(command: Any, flags: list[str], status: dict[str, Any]) -> Any:
    """Return the JSON output of a command for a network with this status, or None if the command does not apply."""
    network = {"metadata": {"name": "bank", "namespace": "default", "uid": "uid"}, "spec": {}, "status": status}

    async def kubectl(_self: Kubectl, *arguments: str, stdin: str | None = None) -> str:
        return json.dumps(network if arguments[1].startswith("ccfnetwork") else {"items": []})

    with patch.object(Kubectl, "run", kubectl), redirect_stdout(io.StringIO()) as out, redirect_stderr(io.StringIO()):
        try:
            command.main(["bank", *flags, "--output", "json"], prog_name="ccf", standalone_mode=False)
        except plugin.Failure:
            return None
    return json.loads(out.getvalue())


def _key_paths(document: Any, path: str) -> Iterator[str]:
    if isinstance(document, list):
        for item in document:
            yield from _key_paths(item, f"{path}[]")
    elif isinstance(document, dict):
        for key, value in document.items():
            child = f"{path}.{key if re.fullmatch(r'[A-Za-z_]+', key) else '*'}"  # other keys are names or IDs
            yield child
            yield from _key_paths(value, child)


def _document_keys(sources: dict[Path, str]) -> Iterator[str]:
    """Yield the keys of the plugin's dict literals. This covers the commands that need running nodes."""
    trees = [ast.parse(text) for path, text in sources.items() if path.parts[0] == "cli"]
    for node in (node for tree in trees for node in ast.walk(tree)):
        is_write = isinstance(node, ast.Call) and getattr(node.func, "id", None) == "write"
        is_function = isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef)
        returns = ast.unparse(node.returns) if is_function and node.returns else ""
        if is_write or returns.startswith("dict[str, "):
            yield from (key for one in ast.walk(node) if isinstance(one, ast.Dict) for key in _keys(one))

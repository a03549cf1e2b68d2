"""Reads a JavaScript application from a directory, a bundle or a proposal. CCF stores it in the public ledger."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from pathlib import Path

from ccf_operator.ccf.governance.actions import set_js_app
from ccf_operator.ccf.governance.messages import Action
from ccf_operator.cli.arguments.mistaken_values import is_unicode
from ccf_operator.cli.arguments.user_files import check_total_size, name_of, read_bytes
from ccf_operator.cli.governance.app_check import ReportFault, endpoints_in
from ccf_operator.cli.governance.app_modules import possible_imports, static_imports
from ccf_operator.inputs import limits
from ccf_operator.inputs.user_keys import embeds_private_key
from ccf_operator.inputs.user_text import BadInput, decode_text, parse_json

_FORMS = "Specify a directory with app.json and src/, a bundle.json, or a proposal whose only action is set_js_app"
_BUILD = "If the application uses TypeScript or npm packages, build it first, usually with: npm run build"
_SUFFIXES = (".js", ".mjs")


def locate_app(path: Path) -> Path:
    """Return the build output of a project directory if there is one, and otherwise `path`."""
    for marker in (path / "dist/app.json", path / "dist/bundle.json", path / "app.json", path / "bundle.json"):
        if os.path.isfile(marker):
            return marker.parent if marker.name == "app.json" else marker
    return path


def read_app(path: Path, report: ReportFault) -> Action:
    """Return the action that installs the application. Raises BadInput, or Failure if a file cannot be read."""
    if not os.path.isdir(path):
        return _read_bundle(path)
    file = path / "app.json"
    if not os.path.isfile(file):
        raise BadInput(f"Directory {path} contains neither app.json nor dist/app.json", f"{_FORMS}. {_BUILD}")
    metadata = parse_json(_read(file), str(file))
    entries = {module for _, module, _ in endpoints_in(metadata, str(file))}
    return set_js_app(metadata, _read_modules(path / "src", entries, report))


def _read_bundle(file: Path) -> Action:
    name = name_of(file)
    match document := parse_json(_read(file), name):
        case {"actions": [{"name": "set_js_app", "args": dict(args)}]}:
            pass
        case _:
            args = {"bundle": document}
    bundle = args.get("bundle")
    if not isinstance(bundle, dict) or not isinstance(bundle.get("modules"), list):
        raise BadInput(f"{name} is not an application bundle", _FORMS)
    return {"name": "set_js_app", "args": args}


def _read_modules(root: Path, entries: set[str], report: ReportFault) -> dict[str, str]:
    """Read the application's own modules and everything that they import, sorted by name.

    Rollup writes dependencies to src/node_modules, so a file there or in a hidden directory counts if it is imported.
    """
    available = set(_javascript_files(root))
    if missing := entries - available:
        raise BadInput(f"An endpoint uses {min(missing)}, but {root} has no such JavaScript file", _BUILD)
    pending = entries | {name for name in available if not re.search(r"(^|/)(\.|node_modules/)", name)}
    modules: dict[str, str] = {}
    measured: set[str] = set()
    while pending:
        if not pending <= measured:
            measured |= pending
            check_total_size((root / name for name in measured), limits.PROPOSAL, f"the modules in {root}")
        name = pending.pop()
        if not is_unicode(name):
            raise BadInput(f"The name of {root / name} is not valid UTF-8", "Rename the file")
        if not Path(os.path.realpath(root / name)).is_relative_to(root.resolve()):
            raise BadInput(f"{root / name} links to a file outside {root}", "Replace the link with a copy of the file")
        source = modules[name] = _read(root / name)
        possible = possible_imports(name, source)
        if possible - available:
            _check_imports(root, name, source, available, report)
        pending |= (possible & available) - modules.keys()
    return dict(sorted(modules.items()))


def _check_imports(root: Path, name: str, source: str, available: set[str], report: ReportFault) -> None:
    try:
        imports = static_imports(name, source)
    except BadInput as fault:
        report(fault)
        return
    for absent in sorted(imports - available):
        report(BadInput(f"{root / name} imports {absent}, but {root} has no such JavaScript file", _BUILD))


def _javascript_files(root: Path) -> Iterator[str]:
    for directory, _, files in os.walk(root):
        yield from (Path(directory, file).relative_to(root).as_posix() for file in files if file.endswith(_SUFFIXES))


def _read(file: Path) -> str:
    text = decode_text(read_bytes(file, "the application", limits.PROPOSAL), name_of(file))
    if embeds_private_key(text):
        raise BadInput(f"{name_of(file)} contains a private key", "Remove it. CCF stores the application unencrypted")
    return text

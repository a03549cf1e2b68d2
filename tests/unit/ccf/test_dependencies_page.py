"""docs/development/ccf-dependencies.md lists every endpoint and ledger table of CCF that the code uses."""

import ast
import re
from collections.abc import Iterator
from pathlib import Path

import ccf_operator
from support.docs.pages import ROOT

PACKAGE = Path(ccf_operator.__file__).parent
PAGE = (ROOT / "docs/development/ccf-dependencies.md").read_text()
ROWS = [line.split("|")[1:-1] for line in PAGE.partition("## Dependencies")[2].splitlines() if line.startswith("| ")]
NAME = re.compile(r"(/(?:node|gov|app)/[^\s?,]+|public:ccf\.[\w.]*\w)(?:\?.*)?")


def strings(node: ast.AST) -> Iterator[str]:
    """Yield the string literals below a node. An f-string has `{}` in place of each value."""
    if isinstance(node, ast.JoinedStr):
        yield "".join(str(part.value) if isinstance(part, ast.Constant) else "{}" for part in node.values)
    elif isinstance(node, ast.Constant) and isinstance(node.value, str):
        yield node.value
    else:
        for child in ast.iter_child_nodes(node):
            yield from strings(child)


def without_parameter_names(path: str) -> str:
    return re.sub(r"\{\w*\}", "{}", path)


def used() -> set[str]:
    found = set()
    for file in PACKAGE.rglob("*.py"):
        source = file.read_text()
        if not re.search(r"/(node|gov|app)\b|public:ccf", source):
            continue
        for text in strings(ast.parse(source)):
            # This module adds the prefix to its paths later.
            is_relative = file.name == "messages.py" and re.match(r"/(?!gov)\w", text)
            if name := NAME.fullmatch(f"/gov{text}" if is_relative else text):
                found.add(without_parameter_names(name[1]))
    return found


def test_every_endpoint_and_table_is_listed() -> None:
    names = (name for row in ROWS for name in re.findall(r"`(?:[A-Z]+ )?([^`]+)`", row[0]))
    found = used()
    assert {"/node/state", "/gov/members/proposals/{}:withdraw", "public:ccf.gov.nodes.info"} <= found
    assert found - {without_parameter_names(name) for name in names} == set()


def test_every_listed_module_exists() -> None:
    modules = {name for row in ROWS for name in re.findall(r"`([^`]+)`", row[2])}
    assert len(modules) > 10
    assert {name for name in modules if not (PACKAGE / name).exists()} == set()

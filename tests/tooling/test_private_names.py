import ast
from collections.abc import Iterator
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]


def private_imports(source: str) -> Iterator[str]:
    """Yield private imports. import-linter checks only modules, and ruff allows private imports within a package."""
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.Import | ast.ImportFrom):
            package = f"{node.module}." if isinstance(node, ast.ImportFrom) else ""
            for name in (package + alias.name for alias in node.names):
                if any(part.startswith("_") and not part.endswith("__") for part in name.split(".")):
                    yield name


@pytest.mark.parametrize(
    ("source", "found"),
    [
        ("from kopf._core import reactor", ["kopf._core.reactor"]),
        ("import kopf._core", ["kopf._core"]),
        ("from ccf_operator.model.txid import TxID, _PATTERN", ["ccf_operator.model.txid._PATTERN"]),
        ("from __future__ import annotations", []),
    ],
)
def test_imports_with_a_leading_underscore_are_private_except_dunder_names(source: str, found: list[str]) -> None:
    assert list(private_imports(source)) == found


def test_the_operator_imports_no_private_name() -> None:
    files = list((ROOT / "operator").rglob("*.py"))
    assert files
    assert [(file.name, name) for file in files for name in private_imports(file.read_text())] == []

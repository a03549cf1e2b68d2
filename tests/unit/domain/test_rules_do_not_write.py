"""Only steps change a network's status. A rule may write only to an object that it has created or copied itself.

`lint-imports` checks the other half: no rule can import `Draft` or a step.
"""

import ast
import re
from pathlib import Path

import pytest

from ccf_operator import domain

NEW_OBJECT = re.compile(r"(_?[A-Z]\w*|new_node|.*\.model_copy)\(")
MUTATING_METHODS = {"append", "clear", "extend", "insert", "pop", "remove", "sort", "update"}


def foreign_writes(source):
    """Yield each write to a field of an object that the function did not create."""
    for function in (node for node in ast.walk(ast.parse(source)) if isinstance(node, ast.FunctionDef)):
        nodes = list(ast.walk(function))
        created = (node for node in nodes if isinstance(node, ast.Assign) and NEW_OBJECT.match(ast.unparse(node.value)))
        own = {"self", *(ast.unparse(node.targets[0]) for node in created)}
        for node in nodes:
            match node:
                case (
                    ast.Attribute(value=owner, ctx=ast.Store() | ast.Del())
                    | ast.Subscript(value=ast.Attribute(value=owner), ctx=ast.Store() | ast.Del())
                ):
                    pass
                case ast.Attribute(value=ast.Attribute(value=owner), attr=method) if method in MUTATING_METHODS:
                    pass
                case _:
                    continue
            if ast.unparse(owner) not in own:
                yield f"{function.name}: {ast.unparse(node)}"


def test_no_rule_mutates_its_arguments():
    writers = {"steps", "draft.py", "backups"}  # `backups` decides the status of other kinds, on its own copies.
    rules = (path for path in Path(domain.__path__[0]).rglob("*.py") if not writers & {*path.parts[-2:]})
    assert [write for path in rules for write in foreign_writes(path.read_text())] == []


@pytest.mark.parametrize(
    "body",
    [
        "record.stop = None",
        "context.status.nodes.append(record)",
        "del context.status.volumes[0]",
        "for node in context.status.nodes: node.stop = None",
        "copy = record.model_copy(); copy.ended.at = context.now",
    ],
)
def test_checker_detects_a_mutated_argument(body):
    assert list(foreign_writes(f"def rule(context, record):\n    {body}"))


def ignored_results(sources):
    """Yield each statement that calls a function which returns effects or events, and discards them."""
    nodes = [node for source in sources for node in ast.walk(ast.parse(source))]
    functions = (node for node in nodes if isinstance(node, ast.FunctionDef) and node.returns)
    deciders = {it.name for it in functions if re.search(r"\b(Effect|Event)\b", ast.unparse(it.returns))}
    for call in (node.value for node in nodes if isinstance(node, ast.Expr) and isinstance(node.value, ast.Call)):
        if ast.unparse(call.func).rpartition(".")[2] in deciders:
            yield ast.unparse(call)


def test_no_step_ignores_the_effects_or_events_of_a_rule():
    assert list(ignored_results(path.read_text() for path in Path(domain.__path__[0]).rglob("*.py"))) == []


def test_checker_detects_an_ignored_result():
    assert list(ignored_results(["def rule() -> list[Event]: ...", "rules.rule()"])) == ["rules.rule()"]

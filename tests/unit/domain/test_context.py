"""Who may write a status: the pipeline, and on a copy of their own some steps and a few modules for them."""

from __future__ import annotations

import ast
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any, get_args, get_type_hints, is_typeddict

import pytest

from ccf_operator import domain
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.pipeline import STEPS
from ccf_operator.domain.steps.summary import update_conditions

WRITERS = {
    "decisions/apply.py",
    "membership/joiner_records.py",
    "recovery/attempt_steps.py",
    "recovery/lifecycle.py",
    "restore/reset_status.py",
    "steps/nodes.py",
    "steps/records.py",
    "steps/scaling.py",
    "steps/service.py",
    "steps/status_repair.py",
}
CHANGE = {"append", "clear", "extend", "insert", "pop", "remove", "setdefault", "sort", "update"}

ROOT = Path(domain.__path__[0])
MODULES = {str(path.relative_to(ROOT)): ast.parse(path.read_text()) for path in sorted(ROOT.rglob("*.py"))}


def functions(*trees: ast.Module) -> Iterator[ast.FunctionDef]:
    return (node for tree in trees for node in ast.walk(tree) if isinstance(node, ast.FunctionDef))


def types(function: ast.FunctionDef) -> dict[str, str]:
    """The annotations of the parameters, by their names."""
    parameters = function.args.args + function.args.kwonlyargs
    return {it.arg: ast.unparse(it.annotation) if it.annotation is not None else "" for it in parameters}


def mutable(function: ast.FunctionDef) -> list[str]:
    return [name for name, kind in types(function).items() if kind.startswith("Mutable[")]


def bindings(function: ast.FunctionDef) -> Iterator[tuple[set[str], ast.expr]]:
    """The names that each statement binds, and what it binds them to."""
    for node in ast.walk(function):
        match node:
            case ast.Assign(targets=targets, value=source):
                pass
            case ast.NamedExpr(target=target, value=source):
                targets = [target]
            case ast.For(target=target, iter=source) | ast.comprehension(target=target, iter=source):
                targets = [target]
            case _:
                continue
        names = (one for target in targets for one in ast.walk(target) if isinstance(one, ast.Name))
        yield {name.id for name in names if isinstance(name.ctx, ast.Store)}, source


def given_names(function: ast.FunctionDef) -> set[str]:
    """Names of the parameters to be read, and of what is taken out of them, directly or by way of others."""
    names, before = set(types(function)) - set(mutable(function)), set[str]()
    bound_to = list(bindings(function))
    copies = {"WorkingCopy"}.union(*(bound for bound, source in bound_to if "WorkingCopy" in mentioned(source)))
    shared = [(bound, source) for bound, source in bound_to if not mentioned(source) & copies]
    while names != before:
        before = set(names)
        names.update(*(bound for bound, source in shared if mentioned(source) & names))
    return names


def own_names(function: ast.FunctionDef) -> set[str]:
    """Names of records that the function has made or copied; what is in these may still be shared."""
    bound = list(bindings(function))
    others = set(types(function)).union(*(names for names, source in bound if not is_new(source)))
    return {name for names, _ in bound for name in names} - others


def is_new(source: ast.expr) -> bool:
    match source:
        case ast.Call(func=ast.Attribute(attr="model_copy")):
            return True
        case ast.Call(func=ast.Name(id=name)):
            return name[0].isupper() or name == "new_node"
    return False


def mentioned(node: ast.AST) -> set[str]:
    return {one.id for one in ast.walk(node) if isinstance(one, ast.Name)}


def owner(node: ast.expr) -> str | None:
    """The name on which a chain of attributes, items and calls begins."""
    while isinstance(node, ast.Attribute | ast.Subscript | ast.Call):
        node = node.func if isinstance(node, ast.Call) else node.value
    return node.id if isinstance(node, ast.Name) else None


def called(call: ast.Call) -> str:
    return ast.unparse(call.func).rpartition(".")[2]


def changes(function: ast.FunctionDef, changers: Mapping[str, ast.FunctionDef]) -> Iterator[str]:
    """Where a function writes to what it was given to read, or hands that to one of the `changers` to be changed."""
    given, own = given_names(function), own_names(function)
    for node in ast.walk(function):
        match node:
            case ast.Attribute(ctx=ast.Store() | ast.Del()) | ast.Subscript(ctx=ast.Store() | ast.Del()):
                changed = node.value
            case ast.Call(func=ast.Attribute(value=ast.Attribute() as changed, attr=method)) if method in CHANGE:
                pass
            case ast.Call() if (changer := changers.get(called(node))) is not None:
                passed = dict(zip(types(changer), node.args, strict=False))
                changed = (passed | {it.arg or "": it.value for it in node.keywords})[mutable(changer)[0]]
            case _:
                continue
        if owner(changed) in given and ast.unparse(changed) not in own:
            yield f"{function.name}: {ast.unparse(node)}"


CHANGERS = {function.name: function for function in functions(*MODULES.values()) if mutable(function)}


def test_only_the_pipeline_and_the_writers_have_a_context_to_write_on() -> None:
    having = {name for name, tree in MODULES.items() if "Context" in mentioned(tree)}
    assert having == WRITERS | {"context.py", "pipeline.py"}


def parts(kind: Any) -> Iterator[Any]:
    """A type, and all that it is made of."""
    yield kind
    for inner in get_args(kind):
        yield from parts(inner)


def test_a_step_reads_what_earlier_ones_have_found_and_returns_fields_that_the_status_has() -> None:
    """The pipeline records these without validating them."""
    found: set[Any] = {ReadOnlyContext}
    fields = get_type_hints(NetworkStatus)
    for step in (*STEPS, update_conditions):
        *inputs, output = get_type_hints(step).values()
        assert set(inputs) <= found, step
        assert output is not type(None), step
        found.update(parts(output))
        for name, kind in (it for part in parts(output) if is_typeddict(part) for it in get_type_hints(part).items()):
            assert kind in (fields[name], *get_args(fields[name])), (step, name)


def test_who_is_given_one_to_read_changes_nothing_but_what_is_marked_so() -> None:
    readers = (it for it in functions(*MODULES.values()) if mutable(it) or "ReadOnlyContext" in types(it).values())
    assert [found for function in readers for found in changes(function, CHANGERS)] == []


def test_that_is_one_record_and_it_is_changed_when_the_call_returns() -> None:
    for name, function in CHANGERS.items():
        assert len(mutable(function)) == 1, name
        assert not any(isinstance(node, ast.Yield | ast.YieldFrom) for node in ast.walk(function)), name


def test_nobody_takes_the_attempt_or_the_status_beside_the_context_that_it_is_in() -> None:
    wholes = {"Attempt", "NetworkStatus"}
    for function in functions(*MODULES.values()):
        kinds = {kind.removeprefix("Mutable[").removesuffix("]") for kind in types(function).values()}
        assert not (kinds & wholes and kinds & {"Context", "ReadOnlyContext"}), function.name


def test_nothing_that_is_decided_is_dropped() -> None:
    decided = {"Change", "Event", "PlannedNode", "Stop", "Update"}
    deciders = {it.name for it in functions(*MODULES.values()) if it.returns and mentioned(it.returns) & decided}
    statements = (node.value for tree in MODULES.values() for node in ast.walk(tree) if isinstance(node, ast.Expr))
    assert [ast.unparse(it) for it in statements if isinstance(it, ast.Call) and called(it) in deciders] == []


@pytest.mark.parametrize(
    "body",
    [
        "context.status.phase = Phase.RUNNING",
        "context.status.nodes.append(record)",
        "for node in context.status.nodes: node.stop = None",
        "del context.status.volumes[0]",
        "status = context.status\n    first, last = status.nodes\n    last.stop = None",
        "record.stop = None",
        "context.status.volume(own.volume).set_aside = None",
        "copy = record.model_copy()\n    copy.ended.at = context.now",
        "detach_node(context.attempt.candidates[0])",
    ],
)
def test_a_change_is_found(body: str) -> None:
    source = f"def read(context: ReadOnlyContext, record: NodeRecord, own: Mutable[NodeRecord]) -> None:\n    {body}"
    assert list(changes(next(functions(ast.parse(source))), CHANGERS))

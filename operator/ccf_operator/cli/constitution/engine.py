"""Runs a constitution's functions as a CCF node does, over the tables of a sample service.

QuickJS is CCF's own engine. It is given no function of Python, so that it can be stopped when it takes too long: what a
node would answer is worked out before.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum
from importlib.resources import files
from typing import Any

import quickjs

SECONDS = 5
"""How long a function may take. A node gives it one second, unless the consortium has set another limit."""
MEMORY = 100 * 1024 * 1024
STACK = 1024 * 1024
"""As a node's own limits, in bytes."""

_CCF_OBJECT = (files("ccf_operator.cli.constitution") / "ccf_object.js").read_text(encoding="utf-8")
_UNTRIED = "untried: "
_WATCH = "(evaluation) => void evaluation.catch((error) => { globalThis.failure = String(error); })"
"""Notes what an evaluation of a module ends with: it is a promise, and says nothing by itself."""

Tables = Mapping[str, Mapping[str, bytes]]


class Function(StrEnum):
    """What a constitution exports."""

    VALIDATE = "validate"
    RESOLVE = "resolve"
    APPLY = "apply"


class Thrown(Exception):
    """An exception left the constitution, or it does not evaluate."""


@dataclass(frozen=True)
class Surroundings:
    """What a constitution finds. `ids`: of members, by their certificates (PEM); `checks_constitutions`:
    `ccf.gov` is there; `recovering`: a node refuses whatever gives members new recovery shares."""

    tables: Tables
    ids: Mapping[str, str]
    rsa_keys: Mapping[str, Mapping[str, str]]
    """The JSON Web Key of each RSA public key, by PEM."""
    checks_constitutions: bool
    recovering: bool


def call(source: str, function: Function, arguments: list[Any], found: Surroundings) -> Any:
    """What a constitution's function returns, as JSON has it; None for undefined. Raises Thrown."""
    context = _evaluated(source, function is Function.APPLY, found)
    try:
        answer = context.eval(f"JSON.stringify(constitution.{function}(...{json.dumps(arguments)}))")
    except quickjs.JSException as error:
        raise _thrown(str(error)) from None
    return None if answer is None else json.loads(answer)


def parameters(source: str, found: Surroundings) -> dict[Function, int | None]:
    """How many parameters each function has, None where it is not exported. Raises Thrown if it does not evaluate."""
    context = _evaluated(source, False, found)
    counts = {
        one: context.eval(f"typeof constitution.{one} === 'function' ? constitution.{one}.length : -1")
        for one in Function
    }
    return {one: None if count < 0 else int(count) for one, count in counts.items()}


def untried(reason: str) -> str | None:
    """The function of CCF that a constitution has called and the sample service does not have, where that is why an
    action failed."""
    _, found, name = reason.partition(_UNTRIED)
    return name.split()[0] if found else None


def _evaluated(source: str, apply: bool, found: Surroundings) -> quickjs.Context:
    context = quickjs.Context()
    context.set_memory_limit(MEMORY)
    context.set_max_stack_size(STACK)
    context.set_time_limit(SECONDS)
    given = {
        "tables": {
            name: {key: value.decode("latin-1") for key, value in rows.items()} for name, rows in found.tables.items()
        },
        "apply": apply,
        "checksConstitutions": found.checks_constitutions,
        "ids": found.ids,
        "rsaKeys": found.rsa_keys,
        "constitutions": [source],
        "recovering": found.recovering,
    }
    context.eval(f"({_CCF_OBJECT})({json.dumps(given)})")
    try:
        if (evaluation := context.module(source)) is not None:
            context.eval(_WATCH)(evaluation)
            while context.execute_pending_job():
                pass
        if (failure := context.eval("globalThis.failure")) is not None:
            raise _thrown(failure)
        # A module that was evaluated before is found by its name; this is how its exports are reached.
        context.module("import * as exported from '<input>'; globalThis.constitution = exported;")
    except quickjs.JSException as error:
        raise _thrown(str(error)) from None
    return context


def _thrown(error: str) -> Thrown:
    reason = error.partition("\n")[0]
    return Thrown(f"it takes longer than {SECONDS} seconds" if "interrupted" in reason else reason)

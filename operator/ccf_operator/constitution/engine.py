"""Runs a constitution's functions like a CCF node does, against tables that the caller provides.

It uses QuickJS, the same JavaScript engine as CCF. The time limit works only if the script cannot call Python
functions, so all values that a node would provide are computed in advance. It does not interrupt native loops, so the
operator uses this module only through `sandbox`.
"""

from __future__ import annotations

import json
import time
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from enum import StrEnum
from importlib.resources import files
from typing import Any

try:
    import quickjs

    IS_INSTALLED = True
except ImportError:  # The plugin omits the engine on platforms for which it has no wheel.
    IS_INSTALLED = False

MISSING = "The JavaScript engine is not installed."
INSTALL = "To add the engine, install a C compiler. Then, in the plugin's environment, run: pip install quickjs-ng"

SECONDS = 5
"""This is the time limit for one function. A CCF node allows one second, unless the consortium changes that."""
MEMORY = 100 * 1024 * 1024
STACK = 1024 * 1024
"""The memory and stack limits, in bytes, are the same as those of a CCF node."""

_CCF_OBJECT = (files("ccf_operator.constitution") / "ccf_object.js").read_text(encoding="utf-8")
_UNTRIED = "untried: "
_WATCH = "(evaluation) => void evaluation.catch((error) => { globalThis.failure = String(error); })"
"""Evaluating a module returns a promise. This script records its error, which would otherwise be lost."""
_EXPORTS = """var $state$ = {};
for (const [name, value] of [["ccf", ccf], ["snp_attestation", {}]])
  Object.defineProperty(globalThis, name, { get() { $state$.isGuessing = true; return value; }, set() {} });
$state$.placeholder = new Proxy(function () {}, {
  get: (_, name) => ({ [Symbol.toPrimitive]: () => "", *[Symbol.iterator]() {} })[name] ?? $state$.placeholder,
  apply: () => $state$.placeholder,
  construct: () => $state$.placeholder,
});
(evaluation) => {
  const isCallable = (value) => typeof value === "function" && !/^class[ {]/.test(value);
  const exports = Object.getOwnPropertyNames($state$.own).map((name) => {
    try { return [name, $state$.own[name] == null || isCallable($state$.own[name]) || !$state$.done]; }
    catch { return [name, $state$.isGuessing ?? null]; }
  });
  const isRelevant = (error) => !$state$.isGuessing || /^ReferenceError|top-level await/.test(error);
  // CCF runs no promise jobs, so only an evaluation that has already ended counts.
  Promise.race([evaluation, Promise.reject("CCF does not continue after a top-level await")])
    .then(() => null, (error) => (isRelevant(error) ? String(error) : null))
    .then((failure) => { $state$.report = JSON.stringify([exports, failure]); });
}"""

Tables = Mapping[str, Mapping[str, bytes]]
SINGLE_KEY = "\0" * 8
"""The key in a table that has only one row."""


class Function(StrEnum):
    """Lists the functions that a constitution exports."""

    VALIDATE = "validate"
    RESOLVE = "resolve"
    APPLY = "apply"


class Thrown(Exception):
    """Reports that the constitution threw an exception or could not be evaluated."""


class OutdatedShares(Thrown):
    """Reports that `apply` succeeded, but left shares that cannot decrypt the ledger (CCF facts §6.6)."""


@dataclass(frozen=True)
class Environment:
    """Describes the environment in which a constitution runs.

    `ids` maps certificates (PEM) to member IDs. `checks_constitutions` is true if `ccf.gov` exists. `recovering` is
    true if the node refuses operations that issue new recovery shares.
    """

    tables: Tables
    ids: Mapping[str, str]
    rsa_keys: Mapping[str, Mapping[str, str]]
    """The JSON Web Key of each RSA public key, by PEM."""
    checks_constitutions: bool
    recovering: bool
    has_all_tables: bool = True
    """If true, a missing table is empty. Otherwise, a function that reads one is reported as `untried`."""


def call(source: str, function: Function, arguments: list[Any], found: Environment) -> Any:
    """Call a constitution function and return its result as JSON data, or None for undefined.

    Raises Thrown if the function throws an exception, and its subclass OutdatedShares if it destroys the shares.
    """
    context = _evaluated(source, function is Function.APPLY, found)
    try:
        answer = context.eval(f"JSON.stringify(constitution.{function}(...{json.dumps(arguments)}))")
    except quickjs.JSException as error:
        raise _thrown(str(error)) from None
    finally:
        if not found.has_all_tables and (missing := context.eval("globalThis.missingTable")):
            raise Thrown(f"{_UNTRIED}{missing}")
    if context.eval("globalThis.hasOutdatedShares"):
        raise OutdatedShares("It issues recovery shares after a rekey, and those shares cannot decrypt the ledger.")
    return None if answer is None else json.loads(answer)


def parameters(source: str, found: Environment) -> dict[Function, int | None]:
    """Return each function's parameter count, or None if it is not exported. Raises Thrown if evaluation fails."""
    context = _evaluated(source, False, found)
    counts = {
        one: context.eval(f"typeof constitution.{one} === 'function' ? constitution.{one}.length : -1")
        for one in Function
    }
    return {one: None if count < 0 else int(count) for one, count in counts.items()}


def exported_functions(source: str) -> list[str]:
    """Return the names of the functions that a module exports when all tables are empty. Raises Thrown."""
    context = _evaluated(source, False, Environment({}, {}, {}, checks_constitutions=True, recovering=False))
    names = "Object.keys(constitution).filter((name) => typeof constitution[name] === 'function')"
    try:
        return list(json.loads(context.eval(f"JSON.stringify({names})")))
    except quickjs.JSException as error:
        raise _thrown(str(error)) from None


def module_exports(source: str, placeholders: Iterable[str] = ()) -> tuple[dict[str, bool | None], str | None]:
    """Return whether each export of an application's module can be a function, and the error that stopped its loading.

    An unset export is None. `placeholders` are variables that get a value which allows any use. An error that they or
    the absent service may cause is omitted. Raises Thrown for a compile error.
    """
    context = _context("", False, Environment({}, {}, {}, checks_constitutions=False, recovering=False))
    body = "//" + source if source.startswith("#!") else source
    body = "".join(f"const {name} = $state$.placeholder; $state$.isGuessing = true; " for name in placeholders) + body
    try:
        watch = context.eval(_EXPORTS)
        body = f"import * as $exports$ from '<input>'; $state$.own = $exports$; {body}\n;$state$.done = true"
        watch(context.module(body))
        _run_jobs(context, until="$state$.report")
        exports, failure = json.loads(context.eval("$state$.report"))
        return dict(exports), failure
    except quickjs.JSException as error:
        raise _thrown(str(error)) from None


def untried(reason: str) -> str | None:
    """Return the name of the unsupported CCF function that caused the error message `reason`, or None for other errors.

    The plugin simulates only some of the functions that CCF offers to a constitution. The others throw an error that
    contains their name.
    """
    _, found, name = reason.partition(_UNTRIED)
    return name.split()[0] if found else None


def _context(source: str, apply: bool, found: Environment) -> quickjs.Context:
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
    return context


def _evaluated(source: str, apply: bool, found: Environment) -> quickjs.Context:
    context = _context(source, apply, found)
    try:
        if (evaluation := context.module(source)) is not None:
            context.eval(_WATCH)(evaluation)
            _run_jobs(context)
        if (failure := context.eval("globalThis.failure")) is not None:
            raise _thrown(failure)
        # Importing the evaluated module by its name is the way to reach its exports.
        context.module("import * as exported from '<input>'; globalThis.constitution = exported;")
    except quickjs.JSException as error:
        raise _thrown(str(error)) from None
    return context


def _run_jobs(context: quickjs.Context, until: str = "false") -> None:
    """Run promise jobs until none is left or the expression is true. The context limits only each single job."""
    deadline = time.monotonic() + SECONDS
    while not context.eval(until) and context.execute_pending_job():
        if time.monotonic() > deadline:
            raise _thrown("interrupted")


def _thrown(error: str) -> Thrown:
    reason = error.partition("\n")[0]
    return Thrown(f"It runs for more than {SECONDS} seconds." if "interrupted" in reason else reason)

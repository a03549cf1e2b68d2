"""Finds what a module of a JavaScript application imports and exports.

The engine's binding has no module loader, so each module is compiled alone. A pattern finds possible imports, and the
engine confirms each one by failing to load it. Text in a comment or a string therefore never counts.
"""

from __future__ import annotations

import posixpath
import re
from dataclasses import dataclass, field

from ccf_operator.constitution import engine

_DECLARATION = re.compile(
    r"""\b(?P<keyword>import|export)\b\s*+
    (?:(?P<default>(?!(?:import|export)\b)[\w$]++)?[\s,]*+
       (?:\{(?P<list>[^{}]*+)\}|\*\s*+(?:as\s++(?P<all>[\w$]++))?)?\s*+from\s*+)?
    ["'](?P<path>[\w@./~\#][\w@./~\#:+$ -]*+)["']""",
    re.VERBOSE,
)
_COMMENT = re.compile(r"//.*|/\*(?s:.*?)\*/")
_BINDING = re.compile(r"""([\w$]+|".*?"|'.*?')(?:\s*as\b\s*([\w$]+|".*?"|'.*?'))?""")


@dataclass
class Module:
    """Describes the links of one module."""

    imports: dict[str, set[str]] = field(default_factory=dict)
    """The names that it needs, by module."""
    exports: dict[str, bool | None] | None = None
    """Whether each of its own exports can be a function. None if the module could not be analyzed."""
    failure: str | None = None
    reexports: set[str] = field(default_factory=set)
    star_sources: list[str] = field(default_factory=list)


def resolve(specifier: str, importer: str) -> str:
    """Return the module that CCF loads for an import. It adds no suffix and searches no packages."""
    if specifier.startswith("."):
        return posixpath.normpath(posixpath.join(posixpath.dirname(importer), specifier))
    return specifier.removeprefix("/")


def analyze(name: str, source: str) -> Module:
    """Return the links of a module. Raises `engine.Thrown` for a syntax error."""
    module = Module()
    marked = source
    while True:
        try:
            module.exports, module.failure = engine.module_exports(marked)
            return module
        except (engine.Thrown, ValueError, TypeError) as error:
            if marked is source and str(error).startswith("SyntaxError"):
                raise
            position = re.search(r"could not load module '@(\d+)@", str(error))
            if position and (found := _DECLARATION.match(source, int(position[1]))):
                source = _without_declaration(found, name, module)
            elif marked is not source:
                return module
        marked = _DECLARATION.sub(_with_position, source) + "\n"


def _with_position(found: re.Match[str]) -> str:
    return f"{found.string[found.start() : found.start('path')]}@{found.start()}@{found[0][-1]}"


def _without_declaration(found: re.Match[str], name: str, module: Module) -> str:
    """Record a declaration in `module`, and return the source without it."""
    source = found.string
    origin = resolve(found["path"], name)
    bindings = _BINDING.findall(_COMMENT.sub(" ", found["list"] or ""))
    if found["default"]:
        bindings.append(("default", found["default"]))
    module.imports.setdefault(origin, set()).update(theirs.strip("'\"") for theirs, _ in bindings)
    names = [found["all"]] if found["all"] else []
    names += [(ours or theirs).strip("'\"") for theirs, ours in bindings]
    if found["keyword"] == "import":  # With the variables at the end, the module stops at its first use of an import.
        source += "".join(f"\n;let {variable};" for variable in names)
    elif found["list"] is None and not names:
        module.star_sources.append(origin)
    else:
        module.reexports.update(names)
    return f"{source[: found.start()]};{source[found.end() :]}"

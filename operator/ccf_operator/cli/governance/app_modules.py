"""Finds what a module of a JavaScript application imports and exports.

The engine's binding has no module loader, so each module is compiled alone. A pattern finds possible imports, and the
engine confirms each one by failing to load it. Text in a comment or a string therefore never counts.
"""

from __future__ import annotations

import posixpath
import re
from dataclasses import dataclass, field

from ccf_operator.constitution import engine
from ccf_operator.inputs.user_text import BadInput

_DECLARATION = re.compile(
    r"""\b(?P<keyword>import|export)\b\s*+
    (?:(?P<default>(?!(?:import|export)\b)[\w$]++)?[\s,]*+
       (?:\{(?P<list>[^{}]*+)\}|\*\s*+(?:as\s++(?P<all>[\w$]++))?)?\s*+from\s*+)?
    ["'](?P<path>[\w@./~\#][\w@./~\#:+$ -]*+)["']""",
    re.VERBOSE,
)
_POSSIBLE_IMPORT = re.compile(r"""\b(?:from|import)[\s(]*["']([^"'\n\0]+)["']""")
# The first alternatives consume comments and strings, in which an import is only text.
_STATIC_IMPORT = re.compile(
    r"""//.*|/\*(?s:.*?)\*/|`[^`]*`|".*?"|'.*?'|^(?:import|export)\b(?:[\w$\s{},*]*\bfrom)?\s*["'](.+?)["']""",
    re.MULTILINE,
)
_COMMENT = re.compile(r"//.*|/\*(?s:.*?)\*/")
_BINDING = re.compile(r"""([\w$]+|".*?"|'.*?')(?:\s*as\b\s*([\w$]+|".*?"|'.*?'))?""")


@dataclass
class Module:
    """Describes the links of one module."""

    imports: dict[str, set[str]] = field(default_factory=dict)
    """The names that it needs, by module."""
    variables: list[str] = field(default_factory=list)
    """The local names of its imports."""
    exports: dict[str, bool | None] | None = None
    """Whether each of its own exports can be a function. None if the module could not be analyzed."""
    failure: str | None = None
    reexports: set[str] = field(default_factory=set)
    star_sources: list[str] = field(default_factory=list)


def _resolve(specifier: str, importer: str) -> str:
    """Return the module that CCF loads for an import. It adds no suffix and searches no packages."""
    if specifier.startswith("."):
        return posixpath.normpath(posixpath.join(posixpath.dirname(importer), specifier))
    return specifier.removeprefix("/")


def possible_imports(name: str, source: str) -> set[str]:
    """Return the modules that a module may load, also with `import()`. Comments and strings can add false results."""
    return {_resolve(specifier, name) for specifier in _POSSIBLE_IMPORT.findall(source)}


def static_imports(name: str, source: str) -> set[str]:
    """Return the modules that a module needs. Without the engine, only imports at the start of a line are found."""
    if engine.IS_INSTALLED:
        return set(analyze(name, source).imports)
    return {_resolve(specifier, name) for specifier in _STATIC_IMPORT.findall(source) if specifier}


def analyze(name: str, source: str) -> Module:
    """Return the links of a module. Raises BadInput for a syntax error."""
    module = Module()
    marked = source
    while True:
        try:
            # With the variables at the end, the module stops at its first use of an import.
            unset = "".join(f"\n;let {variable};" for variable in module.variables)
            module.exports, failure = engine.module_exports(marked + unset)
            if module.variables and "is not initialized" in (failure or ""):
                _, failure = engine.module_exports(marked, placeholders=module.variables)
            module.failure = failure
            return module
        except (engine.Thrown, ValueError, TypeError) as error:
            if marked is source and str(error).startswith("SyntaxError"):
                raise BadInput(f"Module {name} is not valid JavaScript: {error}", "Correct the module") from None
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
    origin = _resolve(found["path"], name)
    bindings = _BINDING.findall(_COMMENT.sub(" ", found["list"] or ""))
    if found["default"]:
        bindings.append(("default", found["default"]))
    module.imports.setdefault(origin, set()).update(theirs.strip("'\"") for theirs, _ in bindings)
    names = [found["all"]] if found["all"] else []
    names += [(ours or theirs).strip("'\"") for theirs, ours in bindings]
    if found["keyword"] == "import":
        module.variables += names
    elif found["list"] is None and not names:
        module.star_sources.append(origin)
    else:
        module.reexports.update(names)
    return f"{source[: found.start()]};{source[found.end() :]}"

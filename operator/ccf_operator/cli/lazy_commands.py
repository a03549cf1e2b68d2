"""A command group that imports a command's module only when the command is used.

The commands need pydantic, cryptography and httpx, which take most of the plugin's startup time. `--help` and
`--version` need none of them.
"""

from __future__ import annotations

import pkgutil
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, ClassVar

import typer
from typer.core import TyperCommand, TyperGroup


@dataclass(frozen=True)
class LazyCommand:
    """What the list of commands shows about a command, and where its code is."""

    target: str
    """`module:name` of a function or a `typer.Typer`, relative to `ccf_operator.cli.commands`."""
    summary: str
    """The first sentence of the command's own help. A test keeps the two equal."""

    def resolve(self) -> Any:
        """Import the module and return the function or the `typer.Typer`."""
        return pkgutil.resolve_name(f"ccf_operator.cli.commands.{self.target}")


class LazyGroup(TyperGroup):
    """A group whose commands come from `table`, which a subclass sets."""

    table: ClassVar[Mapping[str, LazyCommand]]

    def __init__(self, **settings: Any) -> None:
        super().__init__(**settings)
        self.commands = _Commands(self.table)  # type: ignore[assignment]

    def list_commands(self, ctx: Any) -> list[str]:
        return list(self.table)

    def format_commands(self, ctx: Any, formatter: Any) -> None:
        placeholders = [TyperCommand(name, help=command.summary) for name, command in self.table.items()]
        TyperGroup(commands=placeholders).format_commands(ctx, formatter)


class _Commands(Mapping[str, Any]):
    """Builds each command on first access, so that code that walks `group.commands` sees the real commands."""

    def __init__(self, table: Mapping[str, LazyCommand]) -> None:
        self._table = table
        self._built: dict[str, Any] = {}

    def __getitem__(self, name: str) -> Any:
        if name not in self._built:
            self._built[name] = _build(name, self._table[name].resolve())
        return self._built[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self._table)

    def __len__(self) -> int:
        return len(self._table)


def _build(name: str, target: Any) -> Any:
    parent = typer.Typer(rich_markup_mode=None)
    if isinstance(target, typer.Typer):
        parent.add_typer(target, name=name)
    else:
        parent.command(name)(target)
    return typer.main.get_group(parent).commands[name]

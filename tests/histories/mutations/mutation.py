"""Describes a change that breaks a rule, and the test that must then fail."""

import asyncio
import sys
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from inspect import iscoroutine, signature
from pathlib import Path
from pkgutil import resolve_name
from typing import Any
from unittest.mock import ANY

import pytest

from model.steps import scenarios

PACKAGE = "ccf_operator"


@dataclass(frozen=True)
class UnitTest:
    """A test, given by its module and name. It is called as pytest would, and nothing else in its module is used."""

    module: str
    name: str
    parameters: Mapping[str, Any] = field(default_factory=dict)

    @property
    def function(self) -> Callable[..., Any]:
        test: Callable[..., Any] = resolve_name(f"{self.module}:{self.name}")
        return test


@dataclass(frozen=True)
class Mutation:
    """Replacing `target` with `by` breaks `rule` as `how` describes, and makes `caught_by` fail.

    `target` is relative to the operator's package. It can name the definition or an import, and is replaced everywhere.
    """

    rule: int
    how: str
    target: str
    by: Any
    caught_by: scenarios.Scenario | UnitTest

    def __str__(self) -> str:
        return f"rule {self.rule}: {self.how}"

    def apply(self, monkeypatch: pytest.MonkeyPatch) -> None:
        """Replace the target in every module of the operator that has imported it, and in that of the test."""
        original = resolve_name(f"{PACKAGE}.{self.target}")
        monkeypatch.setattr(f"{PACKAGE}.{self.target}", self.by)
        modules = [vars(module) for name, module in sys.modules.items() if name.partition(".")[0] == PACKAGE]
        if isinstance(self.caught_by, UnitTest):
            modules.append(self.caught_by.function.__globals__)
        for attributes in modules:
            for name in [name for name, value in attributes.items() if value is original]:
                monkeypatch.setitem(attributes, name, self.by)

    async def show(self, tmp_path: Path) -> None:
        """Run the scenario, or the test."""
        if not isinstance(self.caught_by, UnitTest):
            self.caught_by()
            return
        test = self.caught_by.function
        available = {"tmp_path": tmp_path, "wording": ANY}  # a change of wording alone must not catch a mutation
        fixtures = {name: value for name, value in available.items() if name in signature(test).parameters}
        # A test can run its own event loop, which is not possible in the thread of this one.
        done = await asyncio.to_thread(test, **fixtures, **self.caught_by.parameters)
        if iscoroutine(done):
            await done

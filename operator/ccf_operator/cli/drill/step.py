"""Runs one step of a drill, and records its result."""

from __future__ import annotations

import time
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass

from rich.console import Console
from rich.text import Text

from ccf_operator.cli.cluster.kubectl import KubectlFailed, Object, cluster_failure
from ccf_operator.cli.errors import Failure
from ccf_operator.cli.preflight.findings import Result


@dataclass
class Step:
    """A step and its result. Scripts depend on `id`."""

    id: str
    title: str
    perform: Callable[[], Awaitable[str]]
    is_needed: bool = True
    """Whether the later steps depend on this one."""
    result: Result = Result.SKIPPED
    seconds: float = 0.0
    message: str = ""
    failure: Failure | None = None

    async def run(self, out: Console) -> None:
        """Perform the step, and record its result."""
        with suppress(OSError, SystemExit):  # A closed terminal or pipe must not prevent the cleanup.
            out.print(Text(self.title, style="head"), soft_wrap=True)
        began = time.monotonic()
        self.message = "The step was interrupted."
        try:
            self.message = await self.perform()
        except (Failure, KubectlFailed) as error:
            self.failure = error if isinstance(error, Failure) else cluster_failure(error)
            self.message = self.failure.why
        finally:
            self.seconds = round(time.monotonic() - began, 1)
        self.result = Result.FAILURE if self.failure else Result.PASS

    def document(self) -> Object:
        """Return the result for JSON or YAML output."""
        found = {"id": self.id, "title": self.title, "result": self.result.value, "seconds": self.seconds}
        return found | {"message": self.message, "fix": self.failure and self.failure.fix}

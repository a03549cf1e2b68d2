"""Writes the agent's log to standard error, with one JSON object on each line.

The keys are those of the operator's log. `runtime.logs` is not used, because members do not install its libraries.
"""

from __future__ import annotations

import json
import sys
from contextlib import suppress
from datetime import UTC, datetime
from functools import partial


def _write(level: str, event: str, **fields: object) -> None:
    line = {"timestamp": datetime.now(UTC).isoformat(timespec="milliseconds"), "level": level, "event": event, **fields}
    with suppress(OSError):  # a closed pipe must not stop the agent
        print(json.dumps(line), file=sys.stderr, flush=True)


info = partial(_write, "info")
warning = partial(_write, "warning")
error = partial(_write, "error")

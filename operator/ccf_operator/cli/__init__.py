"""The `kubectl ccf` plugin, which administrators and consortium members run on their own workstations."""

from __future__ import annotations

import gc
import io
import os
import sys
from importlib.util import find_spec


def main() -> None:
    """Run the `kubectl-ccf` program, and exit with a code from `ccf_operator.cli.errors.Exit`."""
    # Imported modules live until the process exits. Scanning them for garbage would only slow the command down.
    gc.disable()
    _require_libraries()
    _adapt_to_windows()
    from ccf_operator.cli.app import import_command, run

    import_command(sys.argv[1:])
    gc.freeze()
    gc.enable()
    raise SystemExit(run(sys.argv[1:]))


def complete() -> None:
    """Run the `kubectl_complete-ccf` program, which kubectl calls for shell completion."""
    _require_libraries()
    _adapt_to_windows()
    from ccf_operator.cli.completion import answer

    print(answer(sys.argv[1:]))


def _adapt_to_windows() -> None:
    """Write UTF-8 with LF line endings, as kubectl does, and clean up after Ctrl-Break as after Ctrl-C."""
    if sys.platform == "win32":
        import logging
        import signal

        from ccf_operator.runtime.signals import not_ignored

        for stream in (sys.stdout, sys.stderr):
            if isinstance(stream, io.TextIOWrapper):
                stream.reconfigure(encoding=None if os.environ.get("PYTHONIOENCODING") else "utf-8", newline="\n")
        for number in not_ignored("SIGBREAK"):
            signal.signal(number, lambda *_: signal.raise_signal(signal.SIGINT))
        # asyncio logs a harmless traceback when it closes a connection that the peer has reset.
        logging.getLogger("asyncio").addFilter(lambda record: "_call_connection_lost" not in record.getMessage())


def _require_libraries() -> None:
    """Exit with instructions if the operator's distribution was installed without its `cli` extra."""
    missing = [name for name in ("rich", "typer", "yaml") if find_spec(name) is None]
    if missing:
        print(
            f"kubectl-ccf cannot start because these Python modules are missing: {', '.join(missing)}.\n"
            "To install the plugin, run this in a clone of the repository, in a new virtual environment:\n"
            "    pip install ./plugin\n"
            "To add the plugin to this environment, which contains the operator, run this instead:\n"
            '    pip install ".[cli]"',
            file=sys.stderr,
        )
        raise SystemExit(1)

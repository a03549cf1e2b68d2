"""A pytest plugin that makes the tests independent of the signals, terminal and locale that pytest inherits."""

import locale
import os
import signal
import time
from contextlib import suppress

_TERMINAL_VARIABLES = (
    *("TERM", "COLUMNS", "LINES", "TERMINAL_WIDTH", "TTY_COMPATIBLE", "TTY_INTERACTIVE", "GITHUB_ACTIONS"),
    *("COLORTERM", "FORCE_COLOR", "NO_COLOR", "PY_COLORS", "PYTHON_COLORS"),
)
"""The variables that change the output of Rich, Typer and argparse."""
_LOCALE_VARIABLES = ("LANGUAGE", "PYTHONIOENCODING", "PYTHONUTF8")


def pytest_load_initial_conftests() -> None:
    """Fix the environment before any library reads it on import."""
    for name in (*_TERMINAL_VARIABLES, *_LOCALE_VARIABLES):
        os.environ.pop(name, None)
    os.environ.update(LC_ALL="C.UTF-8", TZ="UTC")
    with suppress(locale.Error):  # Older versions of macOS lack this locale.
        locale.setlocale(locale.LC_CTYPE, "")
    time.tzset()
    os.umask(0o022)
    _restore_signals()


def _restore_signals() -> None:
    """Stop ignoring and blocking signals, because child processes inherit both.

    SIGHUP stays as it is, so that `nohup` protects the run. To send it to a shell, start that with
    `env --default-signal`.
    """
    signal.pthread_sigmask(signal.SIG_SETMASK, ())
    signal.signal(signal.SIGINT, signal.default_int_handler)
    for number in (signal.SIGQUIT, signal.SIGTERM, signal.SIGCHLD, signal.SIGALRM, signal.SIGUSR1, signal.SIGXCPU):
        signal.signal(number, signal.SIG_DFL)

"""Reads the files that a command line names, within the size limits. `-` stands for the standard input."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from pathlib import Path

from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.inputs import limits
from ccf_operator.inputs.user_text import BadInput, decode_text, refuse_fenced_script, too_large
from ccf_operator.member import credentials

PIPED: ContextVar[dict[tuple[Path, str], bytes]] = ContextVar("piped")
"""What the running command has read from pipes, by path and purpose. A pipe gives its content only once."""


@contextmanager
def refusing_bad_input() -> Iterator[None]:
    """Convert a BadInput or LimitExceeded that is raised inside the context into a Failure (USAGE)."""
    try:
        yield
    except (BadInput, limits.LimitExceeded) as error:
        bad = error if isinstance(error, BadInput) else too_large(error)
        raise Failure(Exit.USAGE, bad.problem, bad.fix) from None


def name_of(file: Path) -> str:
    """Return the name of a file for use in messages: its path, or "The standard input" for `-`."""
    return "The standard input" if str(file) == "-" else str(file)


def read_bytes(file: Path, what: str, limit: limits.Limit = limits.KEY_FILE, fix: str | None = None) -> bytes:
    """Return the content of a file, or of the standard input for `-`.

    Raises Failure if the file cannot be read or exceeds `limit`. `what` describes the file in the error message, such
    as "the signature". `fix` replaces the default advice for a file that cannot be read.
    """
    piped = PIPED.get({})
    if (file, what) in piped:
        return piped[file, what]
    try:
        with refusing_bad_input():
            if str(file) == "-":
                content = limits.read_stream(sys.stdin.buffer, limit, name_of(file)) if sys.stdin is not None else b""
            else:
                content = limits.read_file(file, limit)
    except OSError as error:
        problem = f"Cannot read {what} from {file}: {error.strerror}"
        if "-----" in str(file):  # It can be a private key, so it is not shown.
            problem = f"The value for {what} is PEM text instead of a path"
        raise Failure(Exit.NOT_FOUND, problem, fix or f"Check the path of {what}") from error
    if str(file) == "-" or not os.path.isfile(file):
        piped[file, what] = content
    return content


def read_text(file: Path, what: str, limit: limits.Limit, fix: str | None = None) -> str:
    """Return the text of a file, which must not be empty. Raises Failure if the file is invalid."""
    with refusing_bad_input():
        text = decode_text(read_bytes(file, what, limit, fix), name_of(file))
    if not text.strip():
        raise Failure(Exit.USAGE, f"{name_of(file)} is empty", f"Provide a file that contains {what}")
    return text


def read_constitution_file(file: Path) -> str:
    """Return the JavaScript in one of a constitution's files. Raises Failure if the file is invalid."""
    script = read_text(file, "the constitution", limits.PROPOSAL)
    with refusing_bad_input():
        refuse_fenced_script(script, name_of(file))
    return script


def check_total_size(files: Iterable[Path], limit: limits.Limit, what: str) -> None:
    """Raise Failure if the regular files together exceed `limit`. This reads none of them."""
    with refusing_bad_input():
        limit.check(sum(os.path.getsize(file) for file in files if os.path.isfile(file)), f"The total size of {what}")


def script_files(paths: Iterable[Path]) -> list[Path]:
    """Replace each directory with its .js files in alphabetical order. Raises Failure if it has none."""
    files: list[Path] = []
    for path in paths:
        # Windows ignores case when it matches and sorts paths, but every member must get the same constitution.
        scripts = (file for file in path.glob("[!.]*") if file.suffix == ".js")
        found = sorted(scripts, key=str) if os.path.isdir(path) else [path]
        if not found:
            raise Failure(Exit.USAGE, f"Directory {path} contains no .js file.", "Check the path.")
        files += found
    check_total_size(files, limits.PROPOSAL, "the constitution's files")
    return files


def decode_binary(raw: bytes, name: str, fits: Callable[[bytes], bool]) -> bytes | None:
    """Call `credentials.decode_binary`, but raise Failure instead of BadInput."""
    with refusing_bad_input():
        return credentials.decode_binary(raw, name, fits)

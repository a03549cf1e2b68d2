"""Writing configuration files."""

from pathlib import Path


def put(path: Path, text: str) -> Path:
    """Write the file only if its content differs, and return its path.

    Some programs exit when their configuration file is rewritten.
    """
    if not path.exists() or path.read_text() != text:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
    return path

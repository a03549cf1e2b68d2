"""Imports the example client in docs/examples, which is not part of a package."""

import importlib.util
import sys
from pathlib import Path
from types import ModuleType

EXAMPLES = Path(__file__).resolve().parents[3] / "docs/examples"


def _load() -> ModuleType:
    spec = importlib.util.spec_from_file_location("following_client", EXAMPLES / "following_client.py")
    assert spec is not None
    assert spec.loader is not None
    module = sys.modules[spec.name] = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


following = _load()

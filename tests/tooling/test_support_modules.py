import re
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
IMPORT_OF_A_TEST = re.compile(r"^ *(?:from|import) (?!aiohttp\.)[\w., ]*\btest_\w+", re.MULTILINE)


def test_no_module_imports_a_test_module() -> None:
    files = [file for directory in ("tests", "e2e") for file in (ROOT / directory).rglob("*.py")]
    assert files
    assert [(file.name, found) for file in files for found in IMPORT_OF_A_TEST.findall(file.read_text())] == []


@pytest.mark.parametrize("level", ["unit", "histories"])
def test_only_a_level_itself_imports_its_modules(level: str) -> None:
    files = [file for directory in ("tests", "e2e", "hack") for file in (ROOT / directory).rglob("*.py")]
    importers = [file for file in files if re.search(rf"(?m)^ *(?:from|import) {level}\b", file.read_text())]
    assert importers
    assert [file for file in importers if not file.is_relative_to(ROOT / "tests" / level)] == []

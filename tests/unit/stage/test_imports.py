"""Imports delay a joiner's start, so `stage` loads the ledger reader and pydantic only when it needs them."""

from __future__ import annotations

import subprocess
import sys

import pytest

pytestmark = pytest.mark.component


def test_stage_does_not_import_the_ledger_reader_at_startup() -> None:
    program = "import sys, ccf_operator.stage.__main__; print(*sys.modules)"
    imported = subprocess.run(
        [sys.executable, "-c", program], capture_output=True, text=True, check=True
    ).stdout.split()
    assert "ccf_operator.stage.staging" in imported
    assert not {"cryptography", "ccf_operator.ccf.ledger.survey", "pydantic", "http.client"} & set(imported)

"""The operator does without the library for object stores: only the pods that copy pay for it."""

from __future__ import annotations

import subprocess
import sys

import pytest

pytestmark = pytest.mark.component


def test_the_operator_imports_no_object_store() -> None:
    program = "import sys, ccf_operator.controller.application, ccf_operator.stage.__main__; print(*sys.modules)"
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)
    assert "ccf_operator.controller.backups" in done.stdout.split()
    assert "obstore" not in done.stdout.split()

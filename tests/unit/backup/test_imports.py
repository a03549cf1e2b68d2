"""Only backup pods load the object storage library."""

import subprocess
import sys

import pytest

pytestmark = pytest.mark.component


def test_operator_does_not_import_the_object_storage_library() -> None:
    program = "import sys, ccf_operator.controller.application, ccf_operator.stage.__main__; print(*sys.modules)"
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)
    assert "ccf_operator.controller.backups" in done.stdout.split()
    assert "obstore" not in done.stdout.split()

"""Run `python -m e2e.demo [clean]`. The exit code is 0 on success, 1 after an error or refusal, and 130 on Ctrl-C."""

import sys
from pathlib import Path

sys.path.append(str(Path(__file__).parents[2] / "tests"))

from e2e.demo.setup import main

sys.exit(main(sys.argv[1:]))

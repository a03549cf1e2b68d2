"""Fuzzes one parser with atheris: `python -m fuzz TARGET DIRECTORY [libFuzzer options]`. See `make fuzz`.

DIRECTORY keeps the corpus of each target between runs, and any input that fails.
"""

import hashlib
import os
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

import atheris

with atheris.instrument_imports(include=["ccf_operator"]):
    from fuzz.targets import TARGETS


def main(name: str, directory: str, *options: str) -> None:
    target, corpus, scratch = TARGETS[name], Path(directory, name), Path(directory, "scratch", name)
    for needed in (corpus, scratch):
        needed.mkdir(parents=True, exist_ok=True)
    with TemporaryDirectory() as temporary:
        for seed in target.seeds(Path(temporary)):
            (corpus / hashlib.sha256(seed).hexdigest()).write_bytes(seed)
    defaults = ["-rss_limit_mb=1000", "-timeout=30", "-max_len=16384", "-print_final_stats=1"]
    arguments = [sys.argv[0], str(corpus), f"-artifact_prefix={os.path.join(directory, name)}-", *defaults, *options]
    atheris.Setup(arguments, lambda data: target.run(data, scratch))
    atheris.Fuzz()


if __name__ == "__main__":
    main(*sys.argv[1:])

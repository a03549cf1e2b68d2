"""Sends writes with `h2load`. A client in Python needs more CPU time for a request than the node that serves it."""

import json
import re
import subprocess
import tempfile
from collections.abc import Mapping
from dataclasses import dataclass

PACKAGE_OF = {"h2load": "nghttp2-client"}
CONNECTIONS = 16
PIPELINED = 32
"""The requests in flight on each connection."""
_TIMEOUT = 1800


@dataclass(frozen=True)
class Answers:
    """The numbers of requests that a node answered with 2xx and with 5xx."""

    accepted: int
    refused: int


def post(url: str, body: Mapping[str, str], seconds: int, per_second: float | None = None) -> Answers:
    """Post the body as JSON for some seconds, at most at the given rate. Raises RuntimeError if no request succeeds."""
    load = [f"--duration={seconds}", f"--clients={CONNECTIONS}", f"--max-concurrent-streams={PIPELINED}"]
    if per_second is not None:
        load.append(f"--rps={per_second / CONNECTIONS}")
    with tempfile.NamedTemporaryFile("w") as file:
        json.dump(body, file)
        file.flush()
        command = ["h2load", "--h1", *load, f"--data={file.name}", "--header=content-type: application/json", url]
        done = subprocess.run(command, capture_output=True, text=True, timeout=_TIMEOUT, check=False)
    # h2load also exits with 0 if requests fail.
    counts = re.search(r"^status codes: (\d+) 2xx, 0 3xx, 0 4xx, (\d+) 5xx", done.stdout, re.MULTILINE)
    if counts is None or not int(counts[1]):
        raise RuntimeError(f"the requests to {url} did not succeed:\n{done.stdout}{done.stderr}")
    return Answers(accepted=int(counts[1]), refused=int(counts[2]))

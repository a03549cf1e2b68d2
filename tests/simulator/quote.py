"""Attestation on the Virtual platform, where a quote is an unsigned claim (CCF facts §3, "Platform")."""

import base64
import functools
import hashlib
import json
import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from simulator.versions import Build

MEASUREMENT = "Insecure hard-coded virtual measurement v1"
FORMAT = "Insecure_Virtual"


def executable(build: Build) -> bytes:
    """Return the executable's bytes as the Dockerfile builds them. They differ for each build."""
    return Path(__file__).with_name("js_generic").read_bytes() + f"# {build.version} {build.sign_mode}\n".encode()


@functools.cache
def host_data(build: Build) -> str:
    """Return the SHA-256 of the executable. Set `CCF_SIM_HOST_DATA` to simulate a different binary."""
    return os.environ.get("CCF_SIM_HOST_DATA") or hashlib.sha256(executable(build)).hexdigest()


def quote_info(node_id: str, build: Build) -> dict[str, str]:
    """The `quote_info` of a node row."""
    quote = {
        "host_data": host_data(build),
        "measurement": MEASUREMENT,
        "report_data": base64.b64encode(bytes.fromhex(node_id)).decode(),
    }
    encoded = json.dumps(quote, separators=(",", ":")).encode()
    return {"endorsements": "", "format": FORMAT, "quote": base64.b64encode(encoded).decode()}


def claims(info: Mapping[str, Any]) -> dict[str, str]:
    """Return a quote's `host_data`, `measurement` and `report_data`. Raises ValueError."""
    try:
        said = json.loads(base64.b64decode(info["quote"]))
        return {name: str(said[name]) for name in ("host_data", "measurement", "report_data")}
    except (KeyError, TypeError) as error:
        raise ValueError("the quote does not parse") from error

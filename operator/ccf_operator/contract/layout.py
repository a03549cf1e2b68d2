"""This module defines the names and paths in a node's containers and on its volume.

The root of a volume holds one `gen-<n>` directory for each generation. The init container `stage` mounts the root
read-write and creates the node's directory. If the kubelet created that directory instead, a wrong subPath would look
like an empty ledger. CCF mounts the root read-only, and mounts its own generation read-write by subPath.
"""

from __future__ import annotations

import re

STAGE, CCF, SCANNER, SENDER = "stage", "ccf", "scanner", "sender"
"""Container names: a node's init container, its CCF container, a volume scanner, and a ledger history sender."""
SYNC = "sync"
"""The name of the sidecar container that syncs a node's ledger periodically."""

LEDGER, SNAPSHOTS, HISTORY = "ledger", "snapshots", "history"
"""The directories of a generation.

The node writes to `ledger` and `snapshots`. `history` holds the committed ledger files that precede the node's own.
"""

INCOMING = "incoming.ignored"
"""The directory in `history` for files that a backfill has received but not yet verified.

CCF ignores the directory because of its suffix. It must be inside `history`, because verified files are moved there by
renaming them, which works only within one mount.
"""

VERIFIED = "verified"
"""The directory on a volume that records what has been verified, so that the next reader can skip it."""

STAGE_VOLUME = "/volume"
"""The read-write mount of the volume's root in the `stage` container."""
WRITABLE = "/writable"
"""The directory under which a helper pod, such as a scrubber, mounts the parts of a volume that it may change.

Each part has the same path relative to this directory as it has relative to the volume's root.
"""
VOLUME = "/ledger/volume"
"""The read-only mount of the volume's root in the `ccf` container."""
CURRENT = "/ledger/current"
"""The read-write mount of the node's own generation in the `ccf` container."""
WORK = "/work"
"""CCF's working directory. It is temporary and is deleted with the pod (CCF facts §3)."""
CONFIG = "/config"
"""The mount of the node's ConfigMap."""

CONFIG_FILE = "config.json"
STAGE_FILE = "stage.json"
POLICY_FILE = "policy.rego"
"""The key of a saved security policy, which has its own ConfigMap."""
NODE_DATA_FILE = "node_data.json"
ONE_WORKER_KEY = "hasOneWorker"
"""The key of the node data that is true if the node has one worker thread. Members read it without cluster access."""
SERVICE_DATA_FILE = "service_data.json"
SERVICE_CERTIFICATE_FILE = "service_cert.pem"
"""The certificate of the service that a joining node joins."""
PREVIOUS_CERTIFICATE_FILE = "previous_service_cert.pem"
"""The certificate of the service that a candidate recovers."""

VERSION_ARGUMENTS = ("--version", "--config", f"{CONFIG}/{CONFIG_FILE}")
"""The arguments that make CCF print its version. CCF 7.0 requires `--config` even then, but does not open the file."""


def generation(number: int) -> str:
    """Return the directory of a generation, relative to the volume's root."""
    return f"gen-{number}"


def generation_number(directory: str) -> int | None:
    """Return the number of the generation with this directory name, or None if it is not such a name."""
    named = re.fullmatch(r"gen-(0|[1-9][0-9]*)", directory)
    return int(named[1]) if named else None


def ancestor_ledger(number: int) -> str:
    """Return the path at which CCF reads the ledger of an older generation on its volume."""
    return f"{VOLUME}/{generation(number)}/{LEDGER}"


def history(number: int) -> str:
    """Return the path at which CCF reads the ledger files that precede a generation's own files."""
    return f"{VOLUME}/{generation(number)}/{HISTORY}"


def in_config(file: str) -> str:
    """Return the path of a file from the node's ConfigMap."""
    return f"{CONFIG}/{file}"


def constitution_file(index: int) -> str:
    """Return the ConfigMap key of a constitution file.

    The key uses the file's index, because the name that the user chose could clash with another key in the ConfigMap.
    """
    return f"constitution_{index}.js"


def member_certificate(index: int) -> str:
    """Return the ConfigMap key of a member's certificate."""
    return f"member_{index}_cert.pem"


def member_encryption_key(index: int) -> str:
    """Return the ConfigMap key of a member's public encryption key."""
    return f"member_{index}_encryption_key.pem"


def member_data(index: int) -> str:
    """Return the ConfigMap key of a member's data."""
    return f"member_{index}_data.json"

"""This script generates the reference page of input limits from `ccf_operator.inputs.limits`.

Run: python -m hack.limits_page docs/reference/limits.md
"""

import sys

from ccf_operator.inputs import limits
from hack.written_page import write_page

_INTRODUCTION = """\
# Limits

This page is generated from the code by `make docs`.

The operator, its pods and `kubectl ccf` limit the size and nesting of their input, so that a wrong or damaged file
causes an error message instead of exhausting memory. The limits are not configurable.

| Input | Limit | Reason for the value |
|---|---|---|
"""

_CONSEQUENCES = """
Ledger files, ledger entries and snapshots have no size limit. They are read in pieces.

## What happens when a limit is exceeded

| Input | Result |
|---|---|
| A file that you give to `kubectl ccf` | The command fails with the name of the file and the limit. |
| A node's answer to the operator | The operator stops reading and treats the answer as unreadable. |
| A node's answer to `kubectl ccf` | The command fails. A message that you sent may still have taken effect. The \
plugin also rejects compressed answers, which CCF does not send. |
| A backup manifest | Verification and restore fail and name the limit. A backup whose manifest would be too large \
fails without storing it. To keep manifests small, set a larger `spec.ledger.chunkSize` before the ledger grows. |
| Node, service and signature records in a ledger entry, or a COSE signature | The ledger is reported as damaged at \
that entry, and the message names the limit. |
| A snapshot's receipt | The snapshot is not used. The node starts from another snapshot or from the ledger. |
| A checkpoint file | The checkpoint is ignored, and the ledger is verified from its first entry. |
| A pod's report | The operator treats the pod as if it had left no report. |

## Largest supported ledger

A ledger can have up to **200,000 files**. That is about **1 TB** with the default `spec.ledger.chunkSize` of 5MB, and
10 TB with 50MB. CCF [reads old files faster](../get-started/sizing.md#volumes) if there are fewer than about 20,000.
A larger `chunkSize` affects only new files. Each snapshot also closes a file, so a ledger with
frequent snapshots reaches the limit with fewer bytes. Backups and the archive fail at about 260,000 files, where a
manifest exceeds its limit.

Helpers were [measured](../development/benchmarks.md#many-ledger-files) with placeholder files, outside Kubernetes.
No test has used 1 TB of data, or 200,000 files with CCF or object storage.

- Backup and archiver pods get a memory limit of 512Mi instead of 256Mi if the ledger is larger than 100,000 times
  `chunkSize` when they start. If a smaller ledger has over 150,000 files, set that in `spec.pods.helperResources`.
- Followers and restore pods use the nodes' resources. If you limit their memory, allow at least 512Mi.
- Each backup lists all files and writes a complete manifest, of 50 MB at 200,000 files. A scheduled backup also
  downloads every kept manifest twice. Use a [continuous archive](../operate/archive-and-standby.md) instead of frequent
  backups.
- A claim must download the archive's newest records within 20 seconds each. An index is as large as a manifest.
"""


def page() -> str:
    """Return the page as Markdown."""
    listed = [one for one in vars(limits).values() if isinstance(one, limits.Limit)]
    rows = (f"| {one.subject[0].upper()}{one.subject[1:]} | {one.amount} | {one.reason} |\n" for one in listed)
    return "".join([_INTRODUCTION, *rows, _CONSEQUENCES])


if __name__ == "__main__":
    write_page(page(), sys.argv[1:])

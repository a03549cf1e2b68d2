"""This script generates the reference page of input limits from `ccf_operator.inputs.limits`.

Run: python -m hack.limits_page docs/reference/limits.md
"""

from __future__ import annotations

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

A backup pod has a memory limit of 256 MiB. It can run out of memory on a manifest that is within the limit above.
"""


def page() -> str:
    """Return the page as Markdown."""
    listed = [one for one in vars(limits).values() if isinstance(one, limits.Limit)]
    rows = (f"| {one.subject[0].upper()}{one.subject[1:]} | {one.amount} | {one.reason} |\n" for one in listed)
    return "".join([_INTRODUCTION, *rows, _CONSEQUENCES])


if __name__ == "__main__":
    write_page(page(), sys.argv[1:])

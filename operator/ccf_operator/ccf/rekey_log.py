"""Reads the traces that a rekey leaves in the nodes' logs (CCF facts §14.10)."""

import re
from collections.abc import Iterator

from ccf_operator.ccf.failure_log import parse_record

REFUSAL = "Initialisation of deserialise object failed"
"""What a node logs each time that it cannot decrypt an entry. A failed historical query logs it too."""

_REFUSAL = re.compile(REFUSAL)
_NEW_SECRET = re.compile(r"Added new ledger secret at seqno (\d{1,20})")


def has_refused_entry(output: str) -> bool:
    """Return whether a part of a node's log shows an entry that the node could not decrypt."""
    return any(_records(output, _REFUSAL))


def new_secret_seqnos(output: str) -> frozenset[int]:
    """Return the seqno from which each new ledger secret applies. The rekey's own entry is the one before it."""
    return frozenset(int(found[1]) for found in _records(output, _NEW_SECRET))


def _records(output: str, text: re.Pattern[str]) -> Iterator[re.Match[str]]:
    """Yield the records that have exactly this text. Other records can quote what a client has sent.

    A busy primary's log is large, so only the lines that contain the text are parsed.
    """
    for mention in text.finditer(output):
        start, end = output.rfind("\n", 0, mention.start()) + 1, output.find("\n", mention.end())
        record = parse_record(output[start : end if end >= 0 else None])
        if record is not None and (found := text.fullmatch(record.text)):
            yield found

"""Builds a volume whose ledger has many files."""

import json
from dataclasses import replace
from pathlib import Path

from ccf_operator.ccf.ledger.checkpoints import digest_all_bytes, verified_file
from ccf_operator.ccf.ledger.files import LedgerFile
from ccf_operator.ccf.ledger.lineage import read_lineage
from ccf_operator.ccf.ledger.survey import Survey
from ccf_operator.stage.checkpoint_file import write_verified
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.surveying import survey_and_checkpoint
from support.backups.copies import chunk, written_on
from support.ledgers.volumes import plan_json, silent


def write_long_ledger(volume: Path, files: int, *, signed: bool = False) -> Survey:
    """Write a verified `gen-0` with a few more than `files` files, and return the survey of its entries.

    Unless `signed` is set, sparse placeholders replace the second file. Only a reader that uses the checkpoint accepts
    them.
    """
    with written_on(volume) as service:
        for transactions in [1] * files if signed else [files, 1, 1]:
            chunk(service, transactions)
    (volume / "gen-0/manifest.json").write_text(json.dumps(plan_json(0, "Start")))
    lineage = read_lineage([volume / "gen-0/ledger"])
    found = survey_and_checkpoint(volume, lineage, silent, Reading())
    if signed:
        return found
    long = lineage.committed[1]
    long.path.unlink()
    known = [found.verified.files[0]]
    for seqno in range(long.first, long.first + files + 1):
        name = f"ledger_{seqno:010}-{seqno:010}.committed"  # As long as the names after a billion transactions.
        file = LedgerFile(long.directory, name, seqno, seqno, committed=True, recovery=False)
        with open(file.location, "wb") as opened:
            opened.truncate(100)
        digest = known[-1].digest if seqno > long.first else digest_all_bytes(file.path, lambda _offset: None)
        known.append(verified_file(file)._replace(digest=digest))
    known += found.verified.files[2:]
    checkpoints = tuple(replace(it, files=it.files + files) for it in found.verified.checkpoints if it.files > 1)
    write_verified(volume / "verified", replace(found.verified, files=known, checkpoints=checkpoints))
    return found

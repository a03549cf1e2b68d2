from __future__ import annotations

import json

import pytest

from ccf_operator.contract import backup_report, scan_report, scrub_report, stage_report


@pytest.mark.parametrize("module", [backup_report, scan_report, scrub_report, stage_report])
@pytest.mark.parametrize(
    "text",
    ["[]", "[" * 4000, '{"generation": 1e999, "tx_id": 1}', json.dumps({"error": "x" * 100_000})],
    ids=["array", "deep", "wrong numbers", "long"],
)
def test_malformed_or_oversized_report_parses_as_none(module, text: str) -> None:
    assert module.parse_report(text) is None


def test_backup_report_has_no_key_for_a_seqno_that_it_did_not_miss() -> None:
    assert "missed_seqno" not in backup_report.dump_report(backup_report.BackupReport())

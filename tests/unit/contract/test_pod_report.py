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


@pytest.mark.parametrize(
    ("created_at", "is_read"), [("2026-01-01T00:00:00Z", True), ("0001-01-01T00:00:00+01:00", False)]
)
def test_backup_report_with_a_time_out_of_range_parses_as_none(created_at: str, is_read: bool) -> None:
    existing = {"content": {}, "created_at": created_at, "network": "bank", "namespace": "a", "network_uid": "b"}
    assert (backup_report.parse_report(json.dumps({"removed": [], "existing": existing})) is not None) == is_read

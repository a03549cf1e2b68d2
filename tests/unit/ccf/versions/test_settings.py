"""Tests the detection of spec fields that a CCF version does not support."""

from typing import Any

import pytest

from ccf_operator.ccf.versions.settings import Objection, UnsupportedSetting, unsupported_settings
from ccf_operator.ccf.versions.version import CCFVersion
from support.specs.orders import spec

REQUEST_TARGET = "clientInterface.httpConfiguration.maxRequestTargetSize"


@pytest.mark.parametrize(
    ("fields", "version", "since"),
    [
        (
            {"clientInterface": {"httpConfiguration": {"maxRequestTargetSize": "1KB"}}},
            "7.0.15",
            {REQUEST_TARGET: "7.0.16"},
        ),
        ({"clientInterface": {"httpConfiguration": {"maxRequestTargetSize": "1KB"}}}, "6.0.28", {REQUEST_TARGET: None}),
        ({"clientInterface": {"httpConfiguration": {"maxRequestTargetSize": "1KB"}}}, "7.0.16", {}),
        ({"clientInterface": {"httpConfiguration": {"maxBodySize": "2MB"}}}, "6.0.0", {}),
        ({"jwt": {"keyRefreshMaxResponseSize": "2MB"}}, "7.0.6", {"jwt.keyRefreshMaxResponseSize": "7.0.7"}),
        ({"enclave": {"platform": "SNP"}}, "7.0.0", {"enclave.platform": None}),
        ({"enclave": {"platform": "Virtual"}}, "7.0.0", {}),
        ({"enclave": {"platform": "SNP"}}, "6.0.28", {}),
        ({"snapshots": {"timeInterval": "1h"}}, "6.0.28", {}),
        ({}, "6.0.0", {}),
    ],
)
def test_unsupported_setting_is_reported_with_the_first_version_that_supports_it(
    fields: dict[str, Any], version: str, since: dict[str, str | None]
) -> None:
    given = CCFVersion.parse(version)

    assert unsupported_settings(spec(**fields), given) == tuple(
        UnsupportedSetting(field, given, Objection.UNKNOWN, CCFVersion.parse(first) if first is not None else None)
        for field, first in since.items()
    )


@pytest.mark.parametrize(
    ("transaction", "message", "version", "fits"),
    [
        (None, None, "7.0.22", True),
        ("63MB", None, "7.0.22", True),
        ("64MB", None, "7.0.19", True),
        ("65537KB", None, "7.0.19", False),
        ("65534KB", None, "7.0.18", True),
        ("65535KB", None, "7.0.18", False),
        (None, "32767KB", "7.0.22", False),
        (None, "16MB", "7.0.12", True),
        ("1GB", "2GB", "7.0.13", True),
    ],
)
def test_max_transaction_size_must_fit_the_max_message_size(
    transaction: str | None, message: str | None, version: str, fits: bool
) -> None:
    wanted = spec(ledger={"maxTransactionSize": transaction}, memory={"maxMsgSize": message})

    objections = [one.objection for one in unsupported_settings(wanted, CCFVersion.parse(version))]
    assert objections == ([] if fits else [Objection.LARGER_THAN_MESSAGES])


@pytest.mark.parametrize(
    ("timeout", "version", "expected"),
    [("0s", "7.0.30", []), ("0s", "7.0.31", [Objection.ZERO]), ("1ms", "7.0.31", []), (None, "7.0.31", [])],
)
def test_stored_connection_timeout_of_zero_is_refused_only_by_recent_releases(
    timeout: str | None, version: str, expected: list[Objection]
) -> None:
    found = unsupported_settings(spec(clientConnectionTimeout=timeout), CCFVersion.parse(version))
    assert [one.objection for one in found] == expected


def test_unsupported_setting_message_names_the_field_and_both_versions(wording) -> None:
    [setting] = unsupported_settings(spec(ledger={"maxTransactionSize": "1MB"}), CCFVersion.parse("7.0.5"))
    for fact in ("spec.ledger.maxTransactionSize", "7.0.13", "7.0.5"):
        assert fact in str(setting)
    assert str(setting) == wording

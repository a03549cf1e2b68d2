"""Configuration keys that a CCF version does not support are detected and omitted."""

import pytest

from ccf_operator.ccf.versions.configuration_keys import CHANGES, COMMON, keys_of, known_part, releases_of
from ccf_operator.ccf.versions.releases import ALL
from ccf_operator.ccf.versions.version import CCFVersion
from support.specs.configuration_keys import unknown_keys

parse = CCFVersion.parse

CONFIGURATION = {
    "network": {
        "rpc_interfaces": {
            "client": {"bind_address": "a:1", "http_configuration": {"max_request_target_size": "32KB"}},
            "join": {"bind_address": "a:2", "enabled_operator_features": ["SnapshotRead"]},
        }
    },
    "command": {"start": {"members": [{"certificate_file": "a.pem"}, {"certificate_file": "b.pem"}]}},
    "snapshots": {"tx_count": 10, "backup_fetch": {"enabled": True}},
}


def test_no_key_is_listed_twice() -> None:
    listed = [*COMMON, *(key for change in CHANGES for key in change.keys)]
    assert len(listed) == len(set(listed))


def test_unsupported_keys_and_resulting_empty_sections_are_omitted() -> None:
    interfaces = {"client": {"bind_address": "a:1"}, "join": {"bind_address": "a:2"}}

    assert known_part(CONFIGURATION, parse("6.0.0")) == {
        "network": {"rpc_interfaces": interfaces},
        "command": CONFIGURATION["command"],
        "snapshots": {"tx_count": 10},
    }
    assert known_part(CONFIGURATION, parse("7.0.22")) == CONFIGURATION


@pytest.mark.parametrize(
    ("version", "unknown"),
    [
        ("7.0.22", set()),
        ("7.0.15", {"network.rpc_interfaces.*.http_configuration.max_request_target_size"}),
        (
            "7.0.0-dev7",
            {
                "network.rpc_interfaces.*.http_configuration.max_request_target_size",
                "snapshots.backup_fetch.enabled",
            },
        ),
    ],
)
def test_keys_that_a_version_does_not_support_are_listed(version: str, unknown: set[str]) -> None:
    assert unknown_keys(CONFIGURATION, parse(version)) == unknown


def test_key_lookup_returns_the_supporting_releases_and_rejects_unknown_keys() -> None:
    assert releases_of("ledger.chunk_size") is ALL
    assert parse("7.0.12") not in releases_of("ledger.max_transaction_size")
    with pytest.raises(KeyError):
        releases_of("ledger.chunk_bytes")


def test_renamed_keys_are_never_known_under_both_names() -> None:
    sealed, location = "output_files.sealed_ledger_secret_location", "sealing_recovery.location.name"
    for name in ("6.0.28", "7.0.0-dev11", "7.0.0-dev12", "7.0.0", "7.0.22"):
        assert len({sealed, location} & keys_of(parse(name))) == 1

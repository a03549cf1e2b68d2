"""The simulated CCF versions: their order, their configuration keys, and the version that an image reports."""

import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from simulator.config import ConfigError, parse
from simulator.versions import CONFIGURATION, DEFAULT, PRE_RELEASE, Behaviour, Build, LedgerSignMode, Version

PACKAGE = Path(__file__).parents[2] / "simulator"
SIMULATED = ("6.0.28", PRE_RELEASE, "7.0.0", "7.0.22")
VERSION = ("--version", "--config", "missing.json")


def test_versions_are_ordered_as_they_were_released() -> None:
    ordered = ["6.0.28", PRE_RELEASE, "7.0.0", "7.0.3", "7.0.22", "7.1.0"]
    assert sorted(reversed(ordered), key=Version.parse) == ordered
    assert [str(Version.parse(f"ccf-{one}")) for one in ordered] == ordered


@pytest.mark.parametrize("text", ["", "7", "7.0", "v7.0.0", "7.0.0-beta1", "7.0.0-rc1", "ccf-7.0.0-5-gabcdef"])
def test_invalid_version_is_refused(text: str) -> None:
    with pytest.raises(ValueError, match="no version"):
        Version.parse(text)


def test_every_version_difference_has_a_description_and_a_source() -> None:
    rows = [*(one.value for one in Behaviour), *CONFIGURATION.values()]
    assert all(row.what and row.source and (row.since or row.until or row.lts or "§" in row.source) for row in rows)


KEYS: dict[str, tuple[Any, str]] = {
    "snapshots.backup_fetch": ({"enabled": True}, "7.0.0 7.0.22"),
    "snapshots.time_interval": ("1h", "7.0.0 7.0.22"),
    "files_cleanup": ({"max_snapshots": 3}, "7.0.0 7.0.22"),
    "sealing_recovery": ({"location": {"name": "n", "address": "a:1"}}, "7.0.0 7.0.22"),
    "identity_history_fetch": ({"max_attempts": 1}, "7.0.22"),
    "jwt.key_refresh_max_response_size": ("1MB", "7.0.22"),
    "ledger.max_transaction_size": ("1MB", "7.0.22"),
    "pending_node_timeout": ("0s", "7.0.22"),
    "network.node_to_node_tls_interface": ({"bind_address": "127.0.0.1:1"}, "7.0.22"),
    "output_files.sealed_ledger_secret_location": ("x", f"6.0.28 {PRE_RELEASE}"),
    "network.acme": ({}, "6.0.28"),
    "network.rpc_interfaces.client.enabled_operator_features": (["SnapshotRead"], " ".join(SIMULATED)),
    "network.rpc_interfaces.client.enabled_operator_features ": (["LedgerChunkRead"], "6.0.28 7.0.0 7.0.22"),
    "network.rpc_interfaces.client.enabled_operator_features  ": (["SnapshotCreate"], "6.0.28 7.0.0 7.0.22"),
    "snapshots.read_only_directory": (None, " ".join(SIMULATED)),
}
"""A value for each key, and the versions that accept it."""


def configuration(version: str) -> dict[str, Any]:
    minimal: dict[str, Any] = {
        "network": {
            "node_to_node_interface": {"bind_address": "127.0.0.1:8081"},
            "rpc_interfaces": {"client": {"bind_address": "127.0.0.1:8080"}},
        },
        "command": {"type": "Start", "start": {"constitution_files": [], "members": []}},
    }
    if version.startswith("6"):
        minimal["enclave"] = {"platform": "Virtual", "type": "Release"}
    return minimal


def accepts(version: str, changed: dict[str, Any]) -> bool:
    try:
        parse(json.dumps(changed), build=Build.of(version))
    except ConfigError:
        return False
    return True


INFERRED = {"output_files.sealed_ledger_secret_location"}
"""It is inferred, not observed, that the versions which dropped these keys refuse them."""


@pytest.mark.parametrize("key", KEYS, ids=lambda key: f"inferred: {key}" if key in INFERRED else key)
def test_configuration_key_is_accepted_only_by_the_versions_that_support_it(key: str) -> None:
    value, versions = KEYS[key]
    accepting = []
    for version in SIMULATED:
        changed = inside = configuration(version)
        *parents, last = key.strip().split(".")
        for step in parents:
            inside = inside.setdefault(step, {})
        inside[last] = value
        if accepts(version, changed):
            accepting.append(version)
    assert accepting == versions.split()


def test_only_ccf_6_accepts_and_requires_the_enclave_section() -> None:
    with_enclave = configuration("6.0.28")
    assert [one for one in SIMULATED if accepts(one, with_enclave)] == ["6.0.28"]
    assert [one for one in SIMULATED if not accepts(one, configuration("7.0.0"))] == ["6.0.28"]


@pytest.mark.parametrize(
    ("version", "limit", "accepted"),
    [("7.0.18", "32770KB", True), ("7.0.18", "32769KB", False), ("7.0.19", "32MB", True), ("7.0.19", "32767KB", False)],
)
def test_message_limit_needs_a_margin_over_the_transaction_limit_before_7_0_19(
    version: str, limit: str, accepted: bool
) -> None:
    assert accepts(version, {**configuration(version), "memory": {"max_msg_size": limit}}) == accepted


def test_transactions_must_fit_into_messages() -> None:
    changed = {**configuration("7.0.22"), "memory": {"max_msg_size": "16MB"}}
    assert [one for one in SIMULATED if one[0] == "7" and not accepts(one, changed)] == ["7.0.22"]


def test_connection_timeout_of_zero_is_refused_since_7_0_31() -> None:
    changed = {**configuration("7.0.31"), "client_connection_timeout": "0s"}
    assert (accepts("7.0.30", changed), accepts("7.0.31", changed)) == (True, False)


def test_invalid_endpoint_pattern_is_refused_since_7_0_29() -> None:
    changed = configuration("7.0.29")
    changed["network"]["rpc_interfaces"]["client"]["accepted_endpoints"] = ["/app/("]
    assert (accepts("7.0.28", changed), accepts("7.0.29", changed)) == (True, False)


class TestImage:
    """The package as it is installed in an image, with the `build.json` that the Dockerfile writes."""

    @pytest.fixture
    def image(self, tmp_path: Path) -> Path:
        (tmp_path / "simulator").symlink_to(PACKAGE)
        return tmp_path

    def run(self, image: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
        environment = {**os.environ, "PYTHONPATH": str(image), "CCF_VERSION": "of the pod"}
        command = [sys.executable, "-P", "-m", "simulator", *arguments]
        return subprocess.run(command, capture_output=True, text=True, env=environment, check=False)

    @pytest.mark.parametrize("version", SIMULATED)
    def test_version_flag_prints_the_version_of_the_image(self, image: Path, version: str) -> None:
        (image / "build.json").write_text(json.dumps({"version": version, "sign_mode": "Dual"}))
        result = self.run(image, *VERSION)
        assert (result.returncode, result.stdout) == (0, f"CCF host: ccf-{version}\nPlatform: Virtual\n")

    @pytest.mark.parametrize(("version", "code"), [("6.0.28", 0), (PRE_RELEASE, 0), ("7.0.0", 106)])
    def test_version_flag_alone_is_refused_since_7_0_0(self, image: Path, version: str, code: int) -> None:
        (image / "build.json").write_text(json.dumps({"version": version}))
        assert self.run(image, "--version").returncode == code

    def test_image_without_build_json_has_the_default_version(self, image: Path) -> None:
        assert f"ccf-{DEFAULT}\n" in self.run(image, *VERSION).stdout

    def test_ccf_6_accepts_enclave_arguments_and_refuses_log_level(self, image: Path) -> None:
        (image / "build.json").write_text(json.dumps({"version": "6.0.28"}))
        assert self.run(image, "--config", "x", "--log-level", "Info").returncode == 109
        arguments = ("--enclave-file", "libjs_generic.virtual.so", "--enclave-log-level", "info")
        assert self.run(image, "--config", "x", *arguments).returncode == -6

    def test_version_flag_fails_if_build_json_has_an_invalid_version(self, image: Path) -> None:
        (image / "build.json").write_text(json.dumps({"version": "seven"}))
        assert self.run(image, *VERSION).returncode != 0


def test_cose_only_signing_is_refused_for_ccf_6() -> None:
    assert Build.of("7.0.0", "CoseOnly").sign_mode is LedgerSignMode.COSE_ONLY
    with pytest.raises(ValueError, match="always"):
        Build.of("6.0.28", "CoseOnly")

"""Today's member agent reads the state, the audit log and the policy of each released agent."""

import json
import shutil

import pytest

from ccf_operator.agent.__main__ import execute
from ccf_operator.agent.policy_file import parse_agent_policy
from ccf_operator.agent.state_directory import StateDirectory
from ccf_operator.model.durations import Duration
from support.consortium.views import identity
from support.releases.released import FIXTURES, RELEASES, lost, read

pytestmark = pytest.mark.parametrize("release", [one for one in RELEASES if one not in ("7e05a18", "b6311d00")])


@pytest.fixture
def directory(release, tmp_path) -> StateDirectory:
    return StateDirectory(shutil.copytree(FIXTURES / release / "agent" / "state", tmp_path / "state"))


def test_the_state_loses_no_value(release, directory) -> None:
    stored = directory.load_existing()
    files = [file for file in (directory.state_file, directory.times_file) if file.exists()]
    for file in files:
        file.unlink()
    directory.save(stored)
    for file in files:
        assert list(lost(read(release, f"agent/state/{file.name}"), json.loads(file.read_bytes()))) == []


def test_status_shows_the_same_state_and_last_decision(release, directory, capsys) -> None:
    released = read(release, "agent/status.json")
    del released["nextStep"]  # The wording can change.
    assert released["left"]
    assert released["lastDecision"]
    assert execute(["status", f"--state-dir={directory.path}"]) == 0
    assert list(lost(released, json.loads(capsys.readouterr().out))) == []


def test_a_released_share_is_remembered_and_the_audit_log_is_continued(directory, tmp_path, capsys) -> None:
    before = directory.audit_file.read_bytes()
    (certificate := tmp_path / "cert.pem").write_text(identity("another successor").certificate)

    assert execute(["reserve-share", f"--state-dir={directory.path}", "--force", str(certificate)]) == 1

    assert "already released" in capsys.readouterr().err
    after = directory.audit_file.read_bytes()
    assert after.startswith(before)
    assert json.loads(after.removeprefix(before))["event"] == "ShareReserved"


def test_the_policy_has_the_same_meaning(release) -> None:
    policy = parse_agent_policy((FIXTURES / release / "agent" / "policy.json").read_bytes(), "policy.json")
    written = read(release, "agent/policy.json")
    for key in written.keys() & {"oldServiceDownFor", "pollInterval", "maxBlindTime"}:
        written[key] = Duration(written[key]).total_seconds()
    understood = {
        "mode": policy.mode,
        "oldServiceDownFor": policy.old_service_down_for,
        "pollInterval": policy.poll_interval,
        "otherUrls": list(policy.other_urls),
        "siteUrls": list(policy.site_urls),
        "maxBlindTime": policy.max_blind_time,
        "acceptLoss": {"maxTransactions": policy.max_lost_transactions},
        "acceptMinorityThreshold": policy.accept_minority_threshold,
        "attestation": {
            "acceptVirtual": policy.attestation.accept_virtual,
            "hostData": [one.hex() for one in policy.attestation.host_data],
            "measurements": [one.hex() for one in policy.attestation.measurements],
            "minimumTcb": policy.attestation.minimum_tcb,
        },
    }
    assert list(lost(written, understood)) == []

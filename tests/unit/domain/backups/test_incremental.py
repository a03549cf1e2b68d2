from dataclasses import replace

import pytest

from ccf_operator.api.backup import CCFBackupSpec
from ccf_operator.domain.backups.records import trusted_manifest
from support.domain.backups.given_schedule import COPY, backup, hour

ELSEWHERE = {"persistentVolumeClaim": {"claimName": "elsewhere"}}
WANTED = CCFBackupSpec.model_validate(COPY)


def other(at, tx_id="2.20", spec=None, **fields):
    one = backup(at, tx_id, **{"manifest_digest": "other", "service_key": "current", **fields})
    return replace(one, spec=CCFBackupSpec.model_validate({**COPY, **(spec or {})}))


@pytest.mark.parametrize(
    ("another", "base"),
    [
        pytest.param(other(11), "other", id="further"),
        pytest.param(other("manual", completed=hour(1)), "other", id="further, with an earlier clock"),
        pytest.param(other(11, "2.5"), "first", id="later, but not as far"),
        pytest.param(other("manual", service_key="abandoned"), "first", id="further on another branch"),
        pytest.param(other(11, verdict="NotRead"), "first", id="not verified"),
        pytest.param(other(11, spec={"destination": ELSEWHERE}), "first", id="another destination"),
        pytest.param(other(11, spec={"network": "other"}), "first", id="another network"),
        pytest.param(other(1, verdict="Damaged", completed=hour(9)), "first", id="damage found before the base"),
        pytest.param(other(1, verdict="Damaged", completed=hour(10.1)), None, id="damage found since it was due"),
    ],
)
def test_incremental_base_is_the_furthest_trusted_backup_of_the_same_service(another, base):
    first = backup(10, "2.10", completed=hour(10.5), manifest_digest="first", service_key="current")
    assert trusted_manifest(WANTED, [first, another], "current") == base


def test_a_manual_backup_is_no_base_while_another_backup_is_damaged():
    assert trusted_manifest(WANTED, [other("manual"), other(1, verdict="Damaged")], "current") is None

"""Follows the last resort of docs/runbooks/shares-fail.md, as an administrator who is the only member."""

import json

import pytest

from ccf_operator.ccf.governance import actions
from ccf_operator.cli.errors import Exit
from e2e.harness.backup_volume import BACKUP_PVC
from e2e.harness.consortium import Consortium
from e2e.harness.documentation_reader import open_terminal, write_user_files
from support.consortium.members import generate_member
from support.docs.pages import Reading

BUCKET = "s3://backups/prod/bank --endpoint $ENDPOINT --secret backup-keys"
VOLUME = "pvc://kept/bank"


@pytest.fixture
def terminal(setting, tmp_path):
    with open_terminal(setting, tmp_path) as opened:
        opened.run(f"export XDG_CONFIG_HOME={tmp_path / 'config'}")
        opened.run("export CCF_MEMBER_CERT=cert.pem CCF_MEMBER_KEY=key.pem CCF_MEMBER_ENC_KEY=enc.pem")
        yield opened


@pytest.mark.extended(minutes=4)
def test_backup_from_before_the_rekey_opens_and_the_old_volumes_stay(network, terminal, tmp_path):
    page = Reading("runbooks/shares-fail.md", __file__)
    bank = network(nodes=1, consortium=Consortium(threshold=1, members=[generate_member("alice")]))
    write_user_files(bank, tmp_path)
    bank.open()
    bank.write()
    kept = len(bank.committed())
    bank.kubectl.apply(BACKUP_PVC)
    terminal.run("kubectl ccf cert bank > service_cert.pem")
    terminal.run(f"kubectl ccf backup bank --to {VOLUME} -o json > backup.json", within=300)
    backup = json.loads((tmp_path / "backup.json").read_text())["backup"]

    # The plugin refuses this proposal, so the member uses another client.
    bank.consortium.pass_actions(bank.interface(), [actions.trigger_ledger_rekey(), actions.set_recovery_threshold(1)])
    bank.write()
    terminal.run("kubectl ccf renew bank")  # The member's record now has a transaction that the backup lacks.
    bank.kill(*bank.trusted())
    bank.approve_if_required()
    refused = terminal.run('kubectl ccf reopen bank --known-service service_cert.pem || echo "exit $?"', within=300)
    assert page.page in refused
    assert f"exit {Exit.REFUSED:d}" in refused

    volumes = bank.volumes()
    terminal.run(f"BACKUP={backup}")
    for block in page.section("3. Restore the ledger from before the rekey"):
        terminal.run(block.text.replace(BUCKET, VOLUME), within=300)
    page.finish()
    bank.wait_for_phase("Running")
    assert set(bank.missing()) == set(bank.committed()[kept:])
    assert volumes < {pvc["metadata"]["name"] for pvc in bank.kubectl.list("pvc")}

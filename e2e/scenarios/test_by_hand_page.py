"""Follows docs/runbooks/recover-by-hand.md while no operator runs, as an administrator who is the only member."""

from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from e2e.harness.consortium import Consortium
from e2e.harness.documentation_reader import open_terminal, write_user_files
from e2e.harness.network import Network, Setting
from e2e.harness.operator import Operator
from e2e.harness.tx_ids import tx_id
from support.consortium.members import generate_member
from support.docs.pages import Reading
from support.docs.terminal import Terminal

NewNetwork = Callable[..., Network]


@pytest.fixture
def terminal(setting: Setting, tmp_path: Path) -> Iterator[Terminal]:
    with open_terminal(setting, tmp_path) as opened:
        yield opened


@pytest.mark.extended(minutes=4)
@pytest.mark.alone
def test_manual_recovery_loses_nothing_and_the_operator_resumes_management(
    network: NewNetwork, operator: Operator, terminal: Terminal, tmp_path: Path
) -> None:
    page = Reading("runbooks/recover-by-hand.md", __file__)

    def follow(section: str) -> str:
        return terminal.follow(page.section(section), within=300)

    bank = network(consortium=Consortium(threshold=1, members=[generate_member("alice")]))
    write_user_files(bank, tmp_path)
    bank.open()
    bank.write()
    last = bank.client.committed[-1].tx_id

    with operator.stopped():
        dead = bank.serving()[:2]
        bank.kill(*dead)
        ended = "--for=jsonpath={.status.containerStatuses[0].state.terminated.reason}"
        bank.kubectl.run("wait", "pod", *dead, ended, "--timeout=60s", timeout=90)
        assert "3 nodes count" in follow("1. Save the known state")
        assert follow("2. Confirm that the quorum is lost").count("<none>") == 1
        follow("3. Terminate the remaining nodes")
        follow("4. Start a candidate on each volume")
        results = follow("5. Compare the candidates").splitlines()[-3:]
        assert [line.split()[2] for line in results] == ["recoveries=1"] * 3
        assert tx_id(results[-1].split()[0]) >= tx_id(last)
        follow("6. Choose the winner")
        follow("7. Replace the other candidates with joiners")
        follow("8. Accept the service as members")
        assert follow("Check").count("Open") == 3

    follow("Return the network to the operator")
    page.finish()
    bank.let_members_recover(recoveries=2)
    assert bank.missing() == []
    assert bank.identity()["previous_service_cert.pem"].strip() == (tmp_path / "recovered_cert.pem").read_text().strip()

"""Members see the backups that a new service does not continue, and can still sign."""

import io

import pytest
from rich.console import Console

from ccf_operator.api.restore_status import BackupSearch
from ccf_operator.cli.governance.confirmation import show_service, show_service_summary
from ccf_operator.cli.sessions.service import check, expected_service, require_members_requested
from support.cli import phases
from unit.cli.sessions import cluster_session


@pytest.mark.parametrize("show", [show_service, show_service_summary], ids=["open", "vote"])
@pytest.mark.parametrize("result", ["Found", "Pending", "Failed", "FromANewerOperator", "Empty"])
def test_member_is_warned_unless_the_destination_is_empty(show, result):
    world = phases.awaiting_open()
    world.status.backup_searches = [BackupSearch(schedule="nightly", pod="search", result=result, since=world.now)]
    seen, output = phases.observe(world), io.StringIO()
    expected = expected_service(seen.network)
    checks = check(seen.network, expected, world.status.nodes[0].name, seen.node_answers)
    show(Console(file=output), cluster_session(seen.network, expected, checks=checks))
    assert ("nightly" in output.getvalue()) == (result != "Empty")
    require_members_requested(seen.network)

"""Creates an active site and its standby, and moves the service between them with the plugin."""

import json
from contextlib import suppress
from pathlib import Path
from subprocess import CompletedProcess

from e2e.harness.cli_user import prepare_cli_user
from e2e.harness.client import Written
from e2e.harness.kubectl import KubectlFailed
from e2e.harness.shared_bucket import WRITE
from e2e.harness.sites import Site
from e2e.harness.tx_ids import tx_id
from e2e.harness.waiting import eventually


def open_pair(active: Site, standby: Site) -> None:
    """Create both sites, start the client, and wait until the standby has caught up."""
    active.create_archive(WRITE)
    standby.stand_by()
    active.network.open_with_writer()
    standby.wait_until_following(active)


def fail_over(fenced: Site, standby: Site, directory: Path) -> set[Written]:
    """Promote a standby with one decision. Return the committed entries after the announced TxID."""
    standby.bucket.allow(standby.name, WRITE)
    user = prepare_cli_user(standby.network, directory)
    before = fenced.network.committed()
    applied = standby.network.kubectl.get("ccfarchive", standby.network.name)["status"]["txID"]
    answer = user.ccf("failover", standby.network.name, "--fenced-site", fenced.name, "--yes", "--output=json")
    announced = tx_id(json.loads(answer)["txID"])
    assert announced >= tx_id(applied)
    return {entry for entry in before if tx_id(entry.tx_id) > announced}


def switch_over(active: Site, standby: Site, directory: Path) -> str:
    """Let the standby write, and retry a switchover until it has shown that it can. Return the operator's answer."""
    standby.bucket.allow(standby.name, WRITE)
    user = prepare_cli_user(active.network, directory)
    command = ("switchover", active.network.name, "--to-site", standby.name, "--yes", "--output=json")

    def unless_refused() -> CompletedProcess[str]:
        done = user.run(*command)
        assert not done.stdout or json.loads(done.stdout)["state"] != "Refused", done.stdout
        return done

    done = eventually("the switchover is accepted", unless_refused, within=150, every=10)
    assert done.returncode == 0, done.stderr
    return str(json.loads(done.stdout)["message"])


def open_by_members(promoted: Site) -> None:
    """Open the recovered service without any approval, and wait until the client writes to it."""
    promoted.network.let_members_act_until(f"{promoted.name} serves", lambda it: it["phase"] == "Running", within=240)
    promoted.network.writer.wait_for_more()


def print_state(site: Site) -> None:
    """Add a site to the report of a failure, which otherwise covers one namespace and the shared operator."""
    for command in (
        ("get", "ccf,ccfarchives,ccfrecoverydecisions,pvc", "--output=yaml"),
        ("logs", "--selector=ccf.dev/archive-task", "--tail=50", "--prefix"),
        ("logs", "--selector=app.kubernetes.io/name=ccf-operator", "--tail=300"),
    ):
        with suppress(KubectlFailed):
            print(site.name, site.network.kubectl.run(*command))

"""Follows docs/runbooks/cluster-lost.md. Each cluster is a namespace with its own operator."""

from copy import deepcopy
from dataclasses import replace

import pytest

from e2e.harness.cli_user import prepare_cli_user
from e2e.harness.namespace_backup import back_up_namespace
from e2e.harness.shared_bucket import WRITE
from e2e.harness.sites import is_ready
from e2e.harness.tx_ids import tx_id
from e2e.harness.waiting import eventually
from support.required_actions import required

pytestmark = [pytest.mark.extended, pytest.mark.alone]

COPIED_POD_EXIT_CODE = 12


@pytest.fixture
def clusters(environment, operator, sites):
    """The cluster that is lost, and its replacement. Both use the same account in the bucket."""
    operator.scale(0)
    for site in sites:
        environment.install_own_operator(site.network.kubectl.namespace)
    old, new = sites
    return old, replace(new, name=old.name)


@pytest.fixture
def user(clusters, tmp_path):
    """The administrator of the new cluster."""
    _, new = clusters
    return prepare_cli_user(new.network, tmp_path)


def test_restored_namespace_recovers_the_whole_archive_and_the_original_stays_down(clusters, user, tmp_path):
    old, new = clusters
    old.create_archive(WRITE, named=False)
    old.network.open()
    write_and_archive(old)
    backup = back_up_namespace(old.network, tmp_path)
    write_and_archive(old)
    old.crash()

    backup.restore(new.network.setting)
    adopt(user)
    take_over(user, fenced_site="unnamed")
    approve(user)
    open_service(new)

    assert new.network.missing() == []
    write_and_archive(new)
    check_original_stays_down(old, new)


def test_network_rebuilt_from_manifests_recovers_the_whole_archive(clusters, user):
    old, new = clusters
    old.create_archive(WRITE, named=False)
    old.network.open()
    write_and_archive(old)
    old.crash()

    new.create_archive(WRITE, named=False)
    new.network.create()
    take_over(user, fenced_site="unnamed")
    open_service(new)

    assert new.network.missing() == []
    write_and_archive(new)
    check_original_stays_down(old, new)


def test_site_restored_without_its_bucket_keeps_its_ledger_when_the_bucket_returns(clusters, user, tmp_path):
    old, new = clusters
    old.create_archive(WRITE)
    old.network.open()
    write_and_archive(old)
    backup = back_up_namespace(old.network, tmp_path)
    only_in_archive = write_and_archive(old)
    old.crash()

    with new.bucket.outage():
        new.operator.scale(0)
        backup.restore(new.network.setting)
        check_copied_archivers_stop(new, backup)
        adopt(user)
        approve(user, reason="ArchiveUnreachable")
        approve(user)
        open_service(new)
        new.network.write()
        nodes = new.network.running_pod_uids()
        uploads = new.bucket.requests(new.name)["PutObject"]
    wait_until_failover_is_offered(user)
    new.network.write()
    assert new.bucket.requests(new.name)["PutObject"] == uploads

    take_over(user, fenced_site=old.name)
    write_and_archive(new)
    assert new.network.running_pod_uids() == nodes
    assert new.network.missing() == [only_in_archive]
    check_original_stays_down(old, new)


def check_copied_archivers_stop(site, backup):
    """The copy exits without an operator. The operator then deletes it, and a copy without that check too."""
    kubectl = site.network.kubectl
    [copy] = [one for one in backup.objects if one["metadata"]["labels"].get("ccf.dev/helper") == "archiver"]
    unchecked = deepcopy(copy)  # as release 0.5.0 created it
    unchecked["metadata"]["name"] += "-old"
    del unchecked["spec"]["containers"][0]["env"], unchecked["metadata"]["annotations"]["ccf.dev/original-pod-uid"]
    kubectl.apply(unchecked)

    def state_of(pod):
        return kubectl.get("pods", pod["metadata"]["name"])["status"]["containerStatuses"][0]["state"]

    ended = eventually("the copied archiver exits", lambda: state_of(copy).get("terminated"), within=90)
    assert ended["exitCode"] == COPIED_POD_EXIT_CODE, ended
    eventually("the copy without the check runs", lambda: state_of(unchecked).get("running"), within=90)
    site.operator.scale(1)
    eventually("the operator deletes both", lambda: not kubectl.list("pods", "ccf.dev/helper=archiver"), within=90)


def write_and_archive(site):
    """Commit an entry, and return it once the archive has it."""
    site.network.write(1)
    entry = site.network.client.committed[-1]
    site.wait_for_archive(
        f"the archive reaches {entry.tx_id}", lambda it: is_ready(it) and tx_id(it["txID"]) >= tx_id(entry.tx_id)
    )
    return entry


def adopt(user):
    user.bank.wait_for("adoption is offered", lambda it: required(it, "decision") == "Adopt")
    user.ccf("recovery", "adopt", "bank", "--yes")


def wait_until_failover_is_offered(user):
    user.bank.wait_for("a failover is offered", lambda it: "kubectl ccf failover" in it.get("nextStep", ""))


def take_over(user, fenced_site):
    wait_until_failover_is_offered(user)
    user.ccf("failover", "bank", "--fenced-site", fenced_site, "--reason", "The cluster is lost", "--yes")


def approve(user, reason="ApprovalRequired"):
    user.bank.wait_for(f"the reason is {reason}", lambda it: it["reason"] == reason)
    user.ccf("recovery", "approve", "bank", "--yes")


def open_service(site):
    site.network.let_members_act_until("the service opens", lambda it: it["phase"] == "Running")


def check_original_stays_down(old, new):
    """Restart the lost cluster's operator. Its members open any service that it offers, so it must offer none."""
    nodes = new.network.running_pod_uids()
    old.operator.scale(1)
    status = old.network.let_members_act_until("the original stops", lambda it: it["reason"] == "Superseded")
    assert (status["phase"], status["recoveries"]) == ("Blocked", 0)
    eventually("its nodes have stopped", lambda: not old.network.running_pod_uids(), within=60)
    write_and_archive(new)
    assert new.network.running_pod_uids() == nodes
    assert old.network.status()["reason"] == "Superseded"

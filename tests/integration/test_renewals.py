"""Tests certificate renewals by the operator member, and backups while one of its proposals waits for votes."""

from contextlib import suppress
from datetime import UTC, datetime, timedelta

import pytest

from ccf_operator.ccf.governance import gov_api
from ccf_operator.ccf.governance.actions import (
    certificate_time,
    set_all_nodes_certificate_validity,
    set_service_certificate_validity,
)
from ccf_operator.model.identity import expires_at, valid_from
from ccf_operator.model.txid import TxID
from integration.backups import backup, create_from_backup, unlabel_volumes, verified
from integration.operator_member import RENEWAL_WITHOUT_VOTE, SPEC, change_constitution, usable
from integration.orphaned_volumes import adoptable_volumes

SNAPSHOTS_NEED_VOTES = ('  "trigger_snapshot",\n', "")
WITH_REQUESTS, WITHOUT_REQUESTS = "7.0.34", "6.0.28"
"""Versions of CCF that can and cannot create a snapshot without a proposal."""


async def start(world, version=WITH_REQUESTS, **spec):
    await world.operator()
    await world.open(1, governance=SPEC, image=f"registry.example/ccf-simulator:{version}", ccfVersion=version, **spec)
    await world.watch.until("the operator member is active", usable)


async def set_age(world, age, days=365):
    """Give all certificates this age in days, and return their expiry time."""
    since = datetime.now(UTC).replace(microsecond=0) - timedelta(days=age)
    text = certificate_time(since.timestamp())
    actions = [
        set_service_certificate_validity(text, days),
        set_all_nodes_certificate_validity(text, days),
    ]
    node = world.node(world.watch.nodes(serving=True)[0]["name"])
    async with world.consortium.client(node, world.certificate()) as client:
        # Do not wait for the commit, because this client rejects a certificate that is not valid yet.
        with suppress(gov_api.NotCommitted):
            await client.pass_proposal(world.consortium.members, actions, commit_timeout=0)
    await world.trigger_reconcile()
    return since + timedelta(days=days, seconds=-1)


def condition(status, kind):
    return next(one for one in status["conditions"] if one["type"] == kind)


async def assert_backup_has_the_last_write(world):
    last = await world.write()
    made = await verified(world, await backup(world, "nightly"))
    assert TxID.parse(made["txID"]) >= TxID.parse(last.tx_id)
    assert condition(made, "Complete")["status"] == "True"


@pytest.mark.extended
@pytest.mark.parametrize("version", [WITH_REQUESTS, WITHOUT_REQUESTS])
async def test_backup_has_the_last_write_while_a_renewal_needs_votes(governed, version):
    await start(governed, version)
    await set_age(governed, 250)
    await governed.watch.until("the renewal waits", lambda s: s.status["operatorMember"].get("proposal"))
    await assert_backup_has_the_last_write(governed)


async def test_backup_has_the_last_write_although_snapshots_need_votes(governed):
    change_constitution(governed, SNAPSHOTS_NEED_VOTES)
    await start(governed)
    await assert_backup_has_the_last_write(governed)


@pytest.mark.extended
async def test_backup_is_not_complete_if_only_votes_could_close_the_open_chunk(governed):
    change_constitution(governed, SNAPSHOTS_NEED_VOTES)
    await start(governed, WITHOUT_REQUESTS)
    last = await governed.write()

    made = await verified(governed, await backup(governed, "nightly", progressDeadline="30s"))

    assert TxID.parse(made["txID"]) < TxID.parse(last.tx_id)
    complete = condition(made, "Complete")
    assert (complete["status"], complete["reason"]) == ("False", "EndsEarly")


@pytest.mark.extended
async def test_automatic_renewal_reports_when_the_copies_that_clients_saved_expire(governed):
    change_constitution(governed, RENEWAL_WITHOUT_VOTE)
    await start(governed)

    end = await set_age(governed, 345)

    await governed.watch.until("renewed", lambda s: condition(s.status, "CertificatesExpiring")["reason"] == "Renewed")
    assert expires_at(governed.certificate()) > end + timedelta(days=1)
    assert f"{end:%Y-%m-%d}" in condition(governed.watch.status, "CertificatesExpiring")["message"]


@pytest.mark.extended
async def test_certificates_that_are_not_valid_yet_are_reported_and_a_renewal_is_proposed(governed):
    await start(governed)

    await set_age(governed, -10)

    await governed.watch.until(
        "both renewals wait for votes",
        lambda s: len(s.status["operatorMember"].get("proposal", {}).get("what", ())) == 2,
    )
    assert valid_from(governed.certificate()) > datetime.now(UTC)
    assert condition(governed.watch.status, "CertificatesExpiring")["reason"] == "NotYetValid"


@pytest.mark.extended
async def test_restored_service_with_a_lower_maximum_validity_is_renewed(governed):
    world = governed
    change_constitution(world, RENEWAL_WITHOUT_VOTE)
    limits = {"maximumNodeCertificateValidityDays": 90, "maximumServiceCertificateValidityDays": 90}
    await start(world, certificates={"nodeValidityDays": 90, "serviceValidityDays": 90}, serviceConfiguration=limits)
    await assert_backup_has_the_last_write(world)
    await world.delete()
    await world.watch.until("the end of the network", lambda s: s.gone)
    await unlabel_volumes(world)
    for field in ("certificates", "serviceConfiguration"):
        del world.watch.versions[-1]["spec"][field]
    await create_from_backup(world)
    await world.decide("Adopt", (await world.watch.until("volumes are found", adoptable_volumes))["token"])
    await world.watch.until("approval is required", lambda s: s.status.get("reason") == "ApprovalRequired")
    await world.decide("Approve", world.watch.attempt["token"])
    await world.recovered(1)

    end = await set_age(world, 70, days=90)

    await world.watch.until("renewed", lambda s: condition(s.status, "CertificatesExpiring")["reason"] == "Renewed")
    assert end + timedelta(days=60) < expires_at(world.certificate()) <= datetime.now(UTC) + timedelta(days=90)

from __future__ import annotations

import pytest

from ccf_operator.api.node_status import Backfill
from ccf_operator.api.service_status import QuorumStatus, Verdict
from ccf_operator.domain.nodes.ledger_sources import uncompared_volumes
from ccf_operator.domain.observation import PersistentVolumeView
from ccf_operator.domain.volumes.retention import unneeded_generations
from ccf_operator.domain.volumes.surplus import MAX_LISTED, find_surplus_claims, needed_volume_records
from support.domain.given import at, attempt, claim, configuration, context, pod, record, spec, terminated, volume
from unit.domain.nodes.scrubbed_network import NODES, check, network


def healthy(spare=None, used=None, **fields):
    """Return a network with the spare volume v-s, whose host is gone. `used` changes the volume of a node."""
    volumes = [
        volume("v-a", **(used or {})),
        volume("v-b"),
        volume("v-s", machine="gone", persistent_volume="pv", **(spare or {})),
    ]
    known = {"quorum": QuorumStatus(verdict=Verdict.HEALTHY), "configuration": configuration("a", "b")}
    return network(volumes=volumes, **(known | fields))


def reported(status, **observed):
    return find_surplus_claims(context(status, **{"spec": spec(nodes=2), "hosts": (), **observed}))


def keeps_record_after_deletion(status, *, retained):
    claims = {name: claim(name) for name in ("v-a", "v-b")}
    disks = {"pv": PersistentVolumeView("pv", "uid", "Retain")} if retained else {}
    records = needed_volume_records(context(status, spec=spec(nodes=2), claims=claims, persistent_volumes=disks))
    return status.volume("v-s") in records


def test_redundant_volume_is_surplus_and_is_forgotten_after_its_deletion():
    assert reported(healthy()).names == ["v-s"]
    assert not keeps_record_after_deletion(healthy(), retained=True)


NEEDED = {
    "possibly opened": {"spare": {"possibly_opened": [1]}},
    "another branch": {"spare": {"service": "earlier"}},
    "dropped transactions": {"spare": {"kept_generations": [0]}},
    "recorded node": {"nodes": [*NODES, record("s", ended=terminated())]},
    "member without a record": {"configuration": configuration("a", "b", "s")},
    "attempt": {"attempt": attempt()},
    "no quorum": {"quorum": QuorumStatus(verdict=Verdict.LOST)},
    "damage": {"used": {"check": check(damage="A file is corrupted.")}},
    "unreadable": {"used": {"check": check(problem="I/O error")}},
    "comparison pending": {"used": {"deferred_generation": 0}},
    "backfill": {"nodes": [NODES[0], record("b", serving=True, backfill=Backfill())]},
}


@pytest.mark.parametrize("why", NEEDED)
def test_volume_that_may_be_needed_is_neither_surplus_nor_forgotten(why):
    assert reported(healthy(**NEEDED[why])) is None
    assert keeps_record_after_deletion(healthy(**NEEDED[why]), retained=True)


def test_volume_of_another_branch_is_forgotten_once_its_disk_is_gone():
    assert not keeps_record_after_deletion(healthy({"service": "earlier"}), retained=False)


@pytest.mark.parametrize("observed", [{"hosts": None}, {"pods": {"copier": pod("copier", claim="v-s")}}])
def test_volume_is_not_surplus_if_it_is_mounted_or_the_hosts_are_unknown(observed):
    assert reported(healthy(), **observed) is None


def test_report_is_bounded_and_its_command_reads_the_current_list():
    status = healthy()
    status.volumes += [volume(f"v-{number}") for number in range(104)]
    assert len(reported(status).names) == MAX_LISTED
    assert reported(status).command == (
        "kubectl -n default get ccfnetwork bank -o 'jsonpath={.status.surplusClaims.names[*]}'"
        " | xargs -r kubectl -n default delete pvc --ignore-not-found"
    )


def test_retired_node_whose_exit_is_unreported_holds_only_its_own_volume():
    status = healthy(nodes=[*NODES, record("r", stop="Retired")])
    status.volumes.append(volume("v-r", machine="gone", deferred_generation=0))
    assert reported(status).names == ["v-s"]
    assert not uncompared_volumes(status)


def test_spare_that_cannot_be_used_now_does_not_make_the_usable_ones_surplus():
    status = healthy({"move_failed_at": at(10**6), "left_at": at(1)})
    status.volumes += [volume("v-t"), volume("v-u")]
    assert reported(status, hosts=None) is None


def test_retention_leaves_the_generations_with_dropped_transactions():
    status = healthy(used={"lineage": [3], "kept_generations": [1]})
    assert unneeded_generations(status, record("a", generation=3)) == (0, 2)

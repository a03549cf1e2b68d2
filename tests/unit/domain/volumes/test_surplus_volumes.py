import pytest

from ccf_operator.api.attempt_status import Opening, PriorNetwork, Start
from ccf_operator.api.deletion_status import DeletionReason, ReportedDeletion
from ccf_operator.api.node_status import Backfill, WriteCheck, WriteCheckResult
from ccf_operator.api.service_status import QuorumStatus, Verdict
from ccf_operator.api.status import Outdated, Phase
from ccf_operator.api.volume_status import ReservedGeneration
from ccf_operator.domain.nodes.ledger_sources import uncompared_volumes
from ccf_operator.domain.observation import HostView, PersistentVolumeView
from ccf_operator.domain.volumes.redundancy import is_redundant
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


PRIOR_NETWORK = PriorNetwork(
    opening=Opening.POSSIBLE,
    attempt=1,
    public_key="1",
    certificate="PEM",
    recovery_count=1,
    configuration=configuration("a", "b"),
)
LOST_WRITES = WriteCheck(result=WriteCheckResult.MISSING, at=at(0), runtime_class="kata")

NEEDED = {
    "generation of an unknown node": {"spare": {"claimed": [ReservedGeneration(generation=1)]}},
    "attempt with the same members": {"attempt": attempt(members="ab")},
    "requested recovery": {"start": Start(token="start-1", attempt=1, decision="start", at=at(0))},
    "prior network": {"prior_networks": [PRIOR_NETWORK]},
    "outdated status": {"outdated": Outdated(since=at(0), next_node=100, next_volume=100)},
    "deletion": {"deletion": ReportedDeletion(reason=DeletionReason.CLAIMS_TERMINATING, objects=["v-a"])},
    "stopping node": {"nodes": [NODES[0], record("b", serving=True, stop="Retired")]},
    "lost writes": {"nodes": [NODES[0], record("b", serving=True, write_check=LOST_WRITES)]},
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


def test_retention_removes_nothing_while_a_comparison_is_pending():
    status = healthy(used={"lineage": [3], "deferred_generation": 3})
    assert unneeded_generations(status, record("a", generation=3)) == ()


def test_retention_removes_nothing_from_a_volume_without_a_record():
    assert unneeded_generations(healthy(), record("unknown", generation=3)) == ()


def test_volume_without_a_known_ledger_is_not_redundant():
    status = healthy({"lineage": []})
    assert not is_redundant(context(status), status.volume("v-s"))


def test_nothing_is_surplus_while_the_network_has_too_few_nodes():
    assert reported(healthy(), spec=spec(nodes=3)) is None


def test_nothing_is_surplus_unless_the_network_is_running():
    assert reported(healthy(phase=Phase.DELETING)) is None


@pytest.mark.parametrize(
    ("scrubbed", "is_surplus"),
    [(None, False), (check(whole_at=None), False), (check(), True)],
    ids=["no scrub", "partial scrub", "full scrub"],
)
def test_spare_of_a_single_node_is_surplus_only_after_a_full_scrub(scrubbed, is_surplus):
    status = healthy(used={"check": scrubbed}, nodes=NODES[:1], configuration=configuration("a"))
    surplus = reported(status, spec=spec(nodes=1))
    assert (surplus is not None and "v-s" in surplus.names) is is_surplus


def test_spare_is_kept_while_its_last_host_exists():
    status = healthy()
    status.volume("v-s").machine = "m1"
    assert reported(status) is None


def test_spare_is_kept_while_another_host_can_attach_it():
    assert reported(healthy(), hosts=(HostView("m2", {}),)) is None


def test_unbound_spare_does_not_make_a_bound_one_surplus():
    status = healthy()
    status.volumes += [volume("v-t"), volume("v-u")]
    for unbound in ("v-s", "v-t", "v-u"):
        claims = {one.name: claim(one.name) for one in status.volumes} | {unbound: claim(unbound, phase="Pending")}
        surplus = reported(status, hosts=None, claims=claims)
        assert surplus is None or surplus.names == [unbound]


def test_spare_without_a_pvc_or_with_a_newer_format_is_not_surplus():
    assert reported(healthy(), claims={name: claim(name) for name in ("v-a", "v-b")}) is None
    assert reported(healthy({"newer_layout": 99})) is None


def test_record_is_kept_while_its_pvc_exists():
    status = healthy()
    assert needed_volume_records(context(status, spec=spec(nodes=2))) == status.volumes


@pytest.mark.parametrize(
    "spare",
    [
        pytest.param({"uid": None}, id="its PVC is still being created"),
        pytest.param({"lineage": [], "possibly_opened": [1]}, id="a service may have opened on it"),
        pytest.param({"lineage": [], "kept_generations": [0]}, id="it holds only dropped transactions"),
    ],
)
def test_record_without_a_pvc_is_kept_while_it_may_be_needed(spare):
    assert keeps_record_after_deletion(healthy(spare), retained=True)

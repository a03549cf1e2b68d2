from dataclasses import replace

import pytest

from ccf_operator.api.archive import CCFArchiveSpec
from ccf_operator.api.node_status import StopReason
from ccf_operator.api.service_status import HighWaterMark, Participation
from ccf_operator.api.site_status import SiteStatus
from ccf_operator.api.volume_status import LedgerCheck
from ccf_operator.contract.archive import ArchiveOrder, Task
from ccf_operator.domain.archive.archiver import archiver_changes
from ccf_operator.domain.archive.pods import archive_pod
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import CreateNode, DeletePod
from ccf_operator.domain.observation import ArchiveView, ContainerView, RefusedEffect
from ccf_operator.domain.steady_state import steady_network
from ccf_operator.model.names import OPERATOR_PORT, NetworkRef
from ccf_operator.render.backup_pods import archive_task_pod
from ccf_operator.render.helper_pod_builder import fitted
from ccf_operator.render.network_policy import OperatorPods, network_policy
from model.site_history import Site, active_site
from support.domain import given
from support.domain.given_archive import ARCHIVE, BUCKET, task_pod

NETWORK = NetworkRef("bank", "default", given.UID)
DELETED = "deleted"


def archive(**fields):
    return ArchiveView("bank", CCFArchiveSpec.model_validate(ARCHIVE | fields))


def network(node=None, status=None, **observed):
    """Return a network whose primary is b. `node` changes that node's record."""
    fields = {name: {"serving": True, "joined_at": given.START, "machine": given.host_record(name)} for name in "abc"}
    fields["b"] |= node or {}
    mark = HighWaterMark(tx_id="2.20", service=given.OLD, seen_at=given.START)
    known = {"quorum": given.quorum_without("b", Participation.PRIMARY), "high_water_mark": mark} | (status or {})
    stored = given.status(*(given.record(name, **it) for name, it in fields.items()), **known)
    return given.context(stored, **{"after": 60, "archive": archive(), "answers": given.quorum(*"bac")} | observed)


def damaged(*nodes):
    """Return the status fields after a scrub found damage on the volumes of these nodes."""
    check = LedgerCheck(at=given.START, generation=0, damage="A chunk is corrupted.")
    return {"volumes": [given.volume(f"v-{name}", check=check if name in nodes else None) for name in "abc"]}


def changes(pod=None, **fields):
    """Return what happens to an archiver that was created alongside b, and the node of its replacement."""
    [create], changed = archiver_changes(network()), network(**fields)
    changed.observation.pods[create.pod] = task_pod(create.pod, claim="v-b", spec_digest=create.digest, **pod or {})
    return [
        DELETED if isinstance(it, DeletePod) else ArchiveOrder.model_validate_json(it.order_json).node
        for it in archiver_changes(changed)
    ]


UNSCHEDULABLE = {"scanner": ContainerView(), "phase": "Pending", "unschedulable": "full"}
OTHER_SECRET = {"s3": BUCKET | {"credentialsSecretRef": {"name": "other"}}}
ELECTED = {"quorum": given.quorum_without("c", Participation.PRIMARY)}
NO_QUOTA = {"refusals": (RefusedEffect(CreateNode("d"), "APIServer", "Pod d", "QuotaExceeded", "", given.START),)}
PENDING = replace(given.quorum("b")["b"], commit=None, awaited=True)
CASES = {
    "no change": ({}, []),
    "election soon after a move": ({"status": ELECTED}, []),
    "election": ({"status": ELECTED, "after": 301}, [DELETED, "c"]),
    "no primary": ({"status": {"quorum": given.quorum_without("a")}, "after": 301}, []),
    "no node responds": ({"answers": {}}, []),
    "node is replaced": ({"node": {"stop": StopReason.REPLACED}}, [DELETED, "a"]),
    "node terminates": ({"node": {"ended": given.terminated()}}, [DELETED, "a"]),
    "node is unresponsive": ({"answers": given.quorum("a", "c")}, [DELETED, "a"]),
    "response is pending": ({"answers": given.quorum("a", "c") | {"b": PENDING}}, []),
    "node is behind": ({"answers": given.quorum("a", "c") | given.quorum("b", commit="2.9")}, [DELETED, "a"]),
    "volume is damaged": ({"status": damaged("b")}, [DELETED, "a"]),
    "only an unresponsive node is intact": (
        {"status": damaged("a", "b"), "answers": given.quorum("b", "a")},
        [DELETED, "c"],
    ),
    "new primary is damaged": ({"status": ELECTED | damaged("c"), "after": 301}, []),
    "every volume is damaged": ({"status": damaged("a", "b", "c")}, []),
    "drain": ({"machines": {"b": given.machine("b", cordoned=True)}}, [DELETED, "a"]),
    "briefly unschedulable": ({"pod": UNSCHEDULABLE, "after": 5}, []),
    "unschedulable": ({"pod": UNSCHEDULABLE}, [DELETED, "c"]),
    "pod fails": ({"pod": {"scanner": given.ended_container(1)}}, [DELETED, "c"]),
    "missing node needs the quota": (NO_QUOTA | {"spec": given.spec(nodes=4)}, [DELETED]),
    "quota is too small anyway": (NO_QUOTA | {"spec": given.spec(nodes=4), "after": 121}, []),
    "additional node needs the quota": (NO_QUOTA, []),
    "recovery": ({"status": {"attempt": given.attempt()}}, [DELETED]),
    "superseded": ({"status": {"archive": SiteStatus(role="Superseded")}}, [DELETED]),
    "operator upgrade": ({"stage_image": "operator:2"}, [DELETED]),
    "other Secret": ({"archive": archive(destination=OTHER_SECRET)}, [DELETED]),
    "archive is deleted": ({"archive": None}, [DELETED]),
    "ReadWriteOncePod": ({"spec": given.spec(storage={"accessMode": "ReadWriteOncePod"})}, [DELETED]),
}


@pytest.mark.parametrize("case", CASES)
def test_archiver_moves_only_when_it_must(case):
    fields, expected = CASES[case]
    assert changes(**fields) == expected


def test_result_of_a_pod_survives_an_operator_upgrade_but_does_not_count_for_another_order():
    create, upgraded = archive_pod(network(), Task.CLAIM, attempt=1).wanted.create, network(stage_image="operator:2")
    done = given.ended_container(0, message='{"result": "Done"}')
    upgraded.observation.pods[create.pod] = task_pod(create.pod, "claim", spec_digest=create.digest, scanner=done)
    same, other = (archive_pod(upgraded, Task.CLAIM, attempt=number) for number in (1, 2))
    assert (same.final.result, same.wanted.outdated) == ("Done", False)
    assert (other.final, other.wanted.outdated) == (None, True)


@pytest.mark.parametrize(
    ("gigabytes", "chunk_size", "maximum", "limit"),
    [
        (499, "5MB", "1Gi", "256Mi"),
        (501, "5MB", "1Gi", "512Mi"),
        (501, "50MB", "1Gi", "256Mi"),
        (2, "10KB", "300Mi", "300Mi"),
    ],
)
def test_memory_limit_grows_only_for_a_long_ledger_and_within_a_limit_range(gigabytes, chunk_size, maximum, limit):
    of = network()
    spec = of.spec.model_copy(deep=True)
    spec.ledger.chunk_size = chunk_size
    of.status.volumes[0].check = LedgerCheck.model_construct(ledger_bytes=gigabytes * 10**9)
    create = archive_pod(of, Task.ARCHIVE, volume="v-b").wanted.create
    pod = archive_task_pod(spec, NETWORK, "operator:1", create, create.destination, of.status)
    limit_range = {"spec": {"limits": [{"type": "Container", "max": {"memory": maximum}}]}}
    [container] = fitted(pod, spec.pods, [limit_range])["spec"]["containers"]
    assert container["resources"]["limits"]["memory"] == limit


@pytest.mark.parametrize("task", Task)
def test_only_followers_write_a_volume_and_only_archivers_reach_the_operator_interface(task):
    azure = {"container": "backups", "storageAccount": "bank", "serviceAccountName": "uploader"}
    of = network(archive=archive(destination={"azure": azure}))
    create = archive_pod(of, task, volume=None if task is Task.CLAIM else "v-b").wanted.create
    pod = archive_task_pod(of.spec, NETWORK, "operator:1", create, of.observation.archive.spec.destination, of.status)
    labels, [container] = pod["metadata"]["labels"], pod["spec"]["containers"]
    assert (pod["spec"]["serviceAccountName"], labels["azure.workload.identity/use"]) == ("uploader", "true")
    assert all(mount.get("readOnly") for mount in container["volumeMounts"]) is (task is not Task.FOLLOW)

    operator = OperatorPods("system", {"app": "operator"})
    policy = network_policy(NETWORK, operator, None, peers_use_operator_interface=False, has_archive=True)
    rules = [rule for rule in policy["spec"]["ingress"] if any(it["port"] == OPERATOR_PORT for it in rule["ports"])]
    allowed = any(rule["from"][0]["podSelector"]["matchLabels"].items() <= labels.items() for rule in rules)
    assert allowed is (task is Task.ARCHIVE)


def test_active_site_and_standby_are_idle_only_while_their_pods_run():
    east = active_site()
    for site in (east, Site(east.bucket, "west", standby=True)):
        site.settle()
        observed = site.observe()
        assert steady_network(ReadOnlyContext(observed, site.status)) is not None
        pending = {name: replace(pod, scanner=ContainerView()) for name, pod in observed.pods.items()}
        assert steady_network(ReadOnlyContext(replace(observed, pods=pending), site.status)) is None

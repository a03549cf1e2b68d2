"""The rules of `kubectl ccf check`."""

import inspect
from datetime import UTC, datetime, timedelta
from unittest.mock import AsyncMock, Mock

import pytest

from ccf_operator import __version__
from ccf_operator.api import crd
from ccf_operator.api.backup import CCFBackupSpec, CCFBackupStatus
from ccf_operator.api.backup_location import Destination
from ccf_operator.api.backup_schedule import CCFBackupScheduleSpec, CCFBackupScheduleStatus
from ccf_operator.api.spec import Storage
from ccf_operator.api.status import NetworkStatus
from ccf_operator.cli.app import run
from ccf_operator.cli.cluster.operator_pods import OperatorPod
from ccf_operator.cli.commands.check import document, report
from ccf_operator.cli.display.terminal import plain
from ccf_operator.cli.errors import Exit
from ccf_operator.cli.preflight import architecture, installation, ledgers, members, placement, quota, storage
from ccf_operator.cli.preflight.admission import DryRunContext, judge_dry_run
from ccf_operator.cli.preflight.checklist import Checklist, Section
from ccf_operator.cli.preflight.findings import Finding, Refused, Result
from ccf_operator.cli.preflight.grouping import grouped
from ccf_operator.cli.preflight.pod_purposes import PURPOSES, describe_pods
from ccf_operator.cli.preflight.quota_usage import total, with_defaults
from ccf_operator.cli.preflight.sample_objects import archive_samples, fit, network_ref, samples, service_samples
from ccf_operator.model import labels
from ccf_operator.model.command_lines import NetworkCommands
from ccf_operator.render import backup_pods, helper_pods
from support.cli.kubectl_stub import stub
from support.cli.screens import reported
from support.specs.effective import effective_spec

PASS, WARNING, FAILURE, SKIPPED = Result
NOW = datetime(2026, 5, 1, tzinfo=UTC)
COMMANDS = NetworkCommands("bank", "prod")
FORBIDDEN = Refused('Error from server (Forbidden): pods is forbidden: User "bob" cannot create resource "pods"')
FILES = {"persistentVolumeClaim": {"claimName": "backups"}}
SNAPSHOT = {"volumeSnapshot": {}}


def member(name, **fields):
    return {"name": name, "certificate": {"value": "x"}, "encryptionPublicKey": {"value": "x"}, **fields}


def spec_with(**fields):
    required = {"image": "app:1", "members": [member("a")], "constitution": {"configMapRef": {"name": "rules"}}}
    return effective_spec(required | fields)


def rendered(spec, *destinations):
    wanted = [Destination.model_validate(one) for one in destinations]
    return {one.id: one.manifest for one in samples(spec, network_ref("bank", "prod", None), "operator:1", wanted, NOW)}


def rendered_with_archive(spec):
    store = Destination.model_validate({"s3": {"bucket": "ledgers", "serviceAccountName": "archive"}})
    found = archive_samples(spec, network_ref("bank", "prod", None), "operator:1", store)
    return rendered(spec) | {one.id: one.manifest for one in found}


def results(findings):
    assert all(one.fix for one in findings if one.result is not PASS)
    return [one.result for one in findings]


def condition(kind, status, reason="Reason"):
    return {"type": kind, "status": status, "reason": reason, "lastTransitionTime": NOW}


def test_every_role_has_a_dry_run():
    pods = [one for one in rendered(spec_with()).values() if one["kind"] == "Pod"]
    assert {one["metadata"]["labels"][labels.ROLE] for one in pods} == set(labels.Role)


def test_every_function_that_renders_a_helper_pod_has_a_dry_run(monkeypatch):
    uncalled = set()
    for module in (helper_pods, backup_pods):
        for name, function in inspect.getmembers(module, inspect.isfunction):
            if name.endswith("_pod") and not name.startswith("_") and function.__module__ == module.__name__:
                uncalled.add(name)

                def spy(*arguments, name=name, function=function, **options):
                    uncalled.discard(name)
                    return function(*arguments, **options)

                monkeypatch.setattr(module, name, spy)
    assert uncalled
    rendered_with_archive(spec_with(pods={"runtimeClassName": "sandbox"}))
    assert uncalled == set()


def test_helper_pods_are_fitted_and_fall_back_to_the_resources_of_the_nodes():
    spec = spec_with(pods={"resources": {"requests": {"cpu": "1"}}})
    ranges = [{"spec": {"limits": [{"type": "Container", "min": {"cpu": "200m"}}]}}]
    found = {one.id: fit(one, spec, ranges) for one in samples(spec, network_ref("a", "b", None), "op:1", [], NOW)}
    copier = found["pod.copier"]
    requests = [pod["spec"]["containers"][0]["resources"]["requests"] for pod in copier.forms]
    assert [one["cpu"] for one in requests] == ["200m", "1"] * 2
    assert found["pod.joiner"].fallbacks == ()


def test_backup_pods_follow_the_destination():
    bucket = {"s3": {"bucket": "ledgers", "serviceAccountName": "backups"}}
    pods = rendered(spec_with(), bucket)
    assert {pods[f"pod.{kind}"]["spec"]["serviceAccountName"] for kind in ("copier", "restorer")} == {"backups"}
    pods = rendered(spec_with(), SNAPSHOT)
    assert "pod.copier" not in pods
    assert "ephemeral" in pods["pod.verifier"]["spec"]["volumes"][0]


@pytest.mark.parametrize(
    ("check", "error", "context", "expected"),
    [
        ("pod.candidate", FORBIDDEN.message, {}, SKIPPED),
        ("pod.candidate", FORBIDDEN.message, {"as_operator": True}, FAILURE),
        ("pod.candidate", 'User "bob" cannot impersonate resource', {"as_operator": True}, SKIPPED),
        ("pod.candidate", "(Forbidden): cannot set blockOwnerDeletion if an ownerReference", {}, SKIPPED),
        ("pod.candidate", "(Forbidden): exceeded quota: q, requested: pods=1", {}, WARNING),
        ("pod.copier", "(Forbidden): exceeded quota: q, requested: pods=1", {}, FAILURE),
        ("pod.candidate", "(Forbidden): failed quota: q: must specify limits.cpu", {}, FAILURE),
        ("pod.scanner", "(Forbidden): maximum cpu usage per Container is 1, but limit is 2", {}, FAILURE),
        ("pod.scanner", "maximum cpu usage per Container is 1", {"unread_limit_ranges": FORBIDDEN}, SKIPPED),
        ("pod.scanner", "(InternalError): failed calling webhook", {}, FAILURE),
        ("pod.scanner", 'admission webhook "a" does not support dry run', {}, SKIPPED),
        ("pod.restorer", '(AlreadyExists): pods "a" already exists', {}, PASS),
        ("pod.joiner", 'serviceaccount "ccf" not found', {}, FAILURE),
        ("pod.joiner", 'serviceaccount "ccf" not found', {"unapplied": [("serviceaccount", "ccf")]}, SKIPPED),
        ("pod.joiner", 'serviceaccount "ccf" not found', {"unapplied": [("configmap", "ccf")]}, FAILURE),
        ("pod.joiner", "The connection to the server was refused", {}, FAILURE),
    ],
)
def test_refused_dry_run_is_classified_by_its_error_and_context(check, error, context, expected):
    assert results([judge_dry_run(check, "the pod", Refused(error), DryRunContext(**context))]) == [expected]


def quota_of(hard, used, **spec):
    return {"metadata": {"name": "q"}, "spec": {"hard": hard, **spec}, "status": {"used": used}}


def status_with(volumes=0, machines=()):
    return NetworkStatus.model_validate(
        {
            "service": {"publicKey": "key"},
            "volumes": [{"name": f"v{index}", "lineage": [0], "service": "key"} for index in range(volumes)],
            "nodes": [
                {"name": f"n{index}", "volume": f"v{index}", "generation": 0, "command": "Join", "plannedAt": NOW}
                | {"joinedAt": NOW, "nodeId": f"id{index}", "machine": {"name": name}}
                for index, name in enumerate(machines)
            ],
        }
    )


def quota_results(one, *, volumes=3, running=3, reserved=(), **fields):
    """Nodes request one CPU, and helper pods request 100m."""
    spec = spec_with(pods={"resources": {"requests": {"cpu": "1"}}}, **fields)
    objects = rendered(spec)
    for kind in ("comparer", "sender", "backfill"):
        objects[f"pod.{kind}"]["spec"]["containers"][0]["resources"] = {"requests": {"cpu": "100m"}}
    needs = quota.demand(spec, status_with(volumes), objects, [objects["pod.joiner"]] * running)
    return results(quota.judge_quotas([one], needs, reserved, NOW))


@pytest.mark.parametrize(
    ("hard", "used", "state", "expected"),
    [
        ({"requests.cpu": "3400m"}, {"requests.cpu": "3"}, {}, [PASS, PASS]),
        ({"requests.cpu": "3399m"}, {"requests.cpu": "3"}, {}, [FAILURE, PASS]),
        ({"cpu": "4"}, {"cpu": "4"}, {}, [FAILURE, PASS]),
        ({"cpu": "4"}, {"cpu": "3"}, {"volumes": 4}, [PASS, PASS]),
        ({"cpu": "4"}, {"cpu": "3"}, {"running": 0}, [FAILURE, PASS]),
        ({"pods": "3"}, {"pods": "3"}, {"storage": {"accessMode": "ReadWriteOncePod"}}, [PASS, PASS]),
        ({"count/pods": "6"}, {"count/pods": "3"}, {}, [FAILURE, PASS]),
        ({"configmaps": "5"}, {"configmaps": "5"}, {}, [PASS, PASS]),
        ({"configmaps": "4"}, {"configmaps": "2"}, {"running": 0}, [FAILURE, PASS]),
        ({"requests.storage": "49Gi"}, {"requests.storage": "30Gi"}, {}, [PASS, WARNING]),
        ({"requests.storage": "50Gi"}, {"requests.storage": "30Gi"}, {}, [PASS, PASS]),
        ({"persistentvolumeclaims": "2"}, {"persistentvolumeclaims": "0"}, {"volumes": 0}, [FAILURE, WARNING]),
        ({"configmaps": "5"}, {"configmaps": "5"}, {"reserved": [{"kind": "ConfigMap"}]}, [FAILURE, PASS]),
        ({"secrets": "1"}, {"secrets": "5"}, {}, [PASS, PASS]),
        ({"pods": "9"}, {}, {}, [SKIPPED, SKIPPED]),
    ],
)
def test_quota_check_reports_insufficient_headroom(hard, used, state, expected):
    assert quota_results(quota_of(hard, used), **state) == expected


@pytest.mark.parametrize(
    ("name", "hard", "used", "existing", "kind", "expected"),
    [
        ("services", "4", "0", 0, "ClusterIP", PASS),
        ("services", "4", "4", 4, "ClusterIP", PASS),
        ("services", "3", "3", 3, "ClusterIP", WARNING),
        ("services", "2", "2", 2, "ClusterIP", WARNING),
        ("count/services", "2", "1", 0, "ClusterIP", FAILURE),
        ("services.loadbalancers", "0", "0", 0, "NodePort", PASS),
        ("services.loadbalancers", "0", "0", 3, "LoadBalancer", WARNING),
        ("services.nodeports", "0", "0", 0, "ClusterIP", PASS),
        ("services.nodeports", "0", "0", 0, "LoadBalancer", WARNING),
        ("services.nodeports", "1", "0", 0, "NodePort", PASS),
    ],
)
async def test_services_get_a_dry_run_and_missing_ones_need_quota(name, hard, used, existing, kind, expected):
    network = network_ref("bank", "prod", None)
    current = [one.manifest for one in service_samples(spec_with(), network)]
    lists = {"services": current[:existing], "resourcequotas": [quota_of({name: hard}, {name: used})]}
    cluster = Mock(items=AsyncMock(side_effect=lambda kind, _: lists[kind]), try_create=AsyncMock(return_value={}))
    spec = spec_with(services={"governance": {"type": kind}})
    findings = await Checklist(cluster, Mock(), NOW)._services(network, spec, NetworkStatus(), None)
    assert results(findings) == [PASS, PASS, PASS, PASS, expected]
    tried = [call.args[0]["metadata"]["name"] for call in cluster.try_create.call_args_list]
    assert tried == [one["metadata"]["name"] for one in current]


@pytest.mark.parametrize(
    ("scope", "applies"),
    [
        ({"scopeName": "BestEffort", "operator": "Exists"}, False),
        ({"scopeName": "NotBestEffort", "operator": "Exists"}, True),
        ({"scopeName": "Terminating", "operator": "Exists"}, False),
        ({"scopeName": "NotTerminating", "operator": "Exists"}, True),
        ({"scopeName": "PriorityClass", "operator": "In", "values": ["high"]}, False),
        ({"scopeName": "PriorityClass", "operator": "NotIn", "values": ["high"]}, True),
        ({"scopeName": "PriorityClass", "operator": "DoesNotExist"}, True),
    ],
)
def test_scoped_quota_applies_only_to_matching_pods(scope, applies):
    scoped = quota_of({"pods": "1"}, {"pods": "0"}, scopeSelector={"matchExpressions": [scope]})
    assert quota_results(scoped)[0] is (FAILURE if applies else PASS)


def test_pod_usage_includes_defaults_sidecars_and_overhead():
    def cpu(value, **fields):
        return {"resources": {"requests": {"cpu": value}}, **fields}

    body = {"initContainers": [cpu("1", restartPolicy="Always"), cpu("3")], "containers": [{}], "overhead": {"cpu": 1}}
    limits = [{"type": "Container", "default": {"cpu": "5"}, "defaultRequest": {"cpu": "500m"}}]
    pod = with_defaults({"kind": "Pod", "metadata": {}, "spec": body}, [{"spec": {"limits": limits}}])
    usage = total(quota_of({}, {}), [pod], NOW)
    assert (usage["requests.cpu"], usage["limits.cpu"]) == (5, 11)
    assert total(quota_of({}, {}), [pod | {"status": {"phase": "Failed"}}], NOW) == {"count/pods": 1}


def test_an_invalid_quantity_is_a_failure():
    spec = spec_with(pods={"resources": {"requests": {"cpu": "many"}}})
    needs = quota.demand(spec, NetworkStatus(), rendered(spec), [])
    assert results(quota.judge_quotas([quota_of({"cpu": "1"}, {"cpu": "0"})], needs, [], NOW)) == [FAILURE]


def machines(zones):
    """Return one Kubernetes node for each letter, in that zone. `-` has no zone, and `!` is tainted."""
    return [
        {
            "metadata": {"name": str(index), "uid": "u", "labels": {labels.ZONE: zone} if zone != "-" else {}},
            "spec": {"taints": [{"key": "gpu", "effect": "NoSchedule"}] if zone == "!" else []},
            "status": {"conditions": [{"type": "Ready", "status": "True"}]},
        }
        for index, zone in enumerate(zones)
    ]


@pytest.mark.parametrize(
    ("zones", "pods", "used", "expected"),
    [
        ("aabc", {}, "", [PASS, PASS]),
        ("aabc", {}, "023", [PASS, PASS]),
        ("aabc", {}, "012", [PASS, WARNING]),
        ("aabc", {"hostSpread": "Preferred"}, "002", [WARNING, WARNING]),
        ("abc", {}, "", [WARNING, PASS]),
        ("aabb", {}, "", [PASS, WARNING]),
        ("ab!", {}, "", [FAILURE, WARNING]),
        ("aab!", {"tolerations": [{"key": "gpu", "operator": "Exists"}]}, "", [PASS, PASS]),
        ("a", {"hostSpread": "Preferred"}, "", [WARNING, WARNING]),
        ("----", {}, "", [PASS, WARNING]),
        ("----", {"zoneSpread": "Required"}, "", [PASS, FAILURE]),
        ("aabc", {"nodeSelector": {"pool": "ccf"}}, "", [FAILURE, SKIPPED]),
        (
            "aabc",
            {"topologySpreadConstraints": [{"topologyKey": "rack", "whenUnsatisfiable": "DoNotSchedule"}]},
            "",
            [FAILURE, PASS],
        ),
    ],
)
def test_placement_check_reports_too_few_hosts_or_zones(zones, pods, used, expected):
    spec = spec_with(pods=pods)
    found = placement.judge_placement(spec, rendered(spec)["pod.joiner"], status_with(machines=used), machines(zones))
    assert results(found) == expected


@pytest.mark.parametrize(
    ("zones", "pods", "used", "expected"),
    [
        ("aabbcc", {"zoneSpread": "Required"}, "", PASS),
        ("aabbcc!", {}, "", PASS),
        ("aabbcc!", {"zoneSpread": "Required"}, "", FAILURE),
        ("aabbcc!", {"zoneSpread": "Required"}, "01234", WARNING),
        ("aabbcc!", {"zoneSpread": "Required"}, "01246", PASS),
        ("aaaaab", {"zoneSpread": "Required"}, "", FAILURE),
        ("aaaaab", {"zoneSpread": "Required", "hostSpread": "Preferred"}, "", PASS),
        ("aabbcc-", {"zoneSpread": "Required"}, "", PASS),
    ],
)
def test_a_required_spread_limits_the_nodes_to_what_the_smallest_zone_allows(zones, pods, used, expected):
    spec = spec_with(nodes=5, pods=pods)
    found = placement.judge_placement(spec, rendered(spec)["pod.joiner"], status_with(machines=used), machines(zones))
    assert results(found)[0] is expected


ARCH = "kubernetes.io/arch"


def pools(amd64, arm64):
    """Return Kubernetes nodes of two architectures. Each argument lists their zones, as for `machines`."""
    found = machines(amd64 + arm64)
    for index, machine in enumerate(found):
        machine["metadata"]["labels"][ARCH] = "amd64" if index < len(amd64) else "arm64"
    return found


@pytest.mark.parametrize(
    ("cluster", "pods", "used", "expected"),
    [
        (pools("abc", ""), {}, "", []),
        (pools("abc", "a"), {}, "", [WARNING]),
        (pools("a" * 99, "a"), {}, "", [WARNING]),
        (pools("abc", "a"), {"nodeSelector": {ARCH: "amd64"}}, "", []),
        (pools("abc", "!"), {}, "", []),
        (pools("abc", "!"), {"tolerations": [{"operator": "Exists"}]}, "", [WARNING]),
        (pools("!", "abc"), {}, "", [FAILURE]),
        (pools("", "abc"), {}, "", [WARNING]),
        (pools("", "abc"), {}, "012", [WARNING]),
        (machines("abc"), {}, "", []),
        (FORBIDDEN, {}, "", []),
    ],
)
def test_pods_that_can_be_scheduled_on_another_architecture_are_reported(cluster, pods, used, expected):
    pod = rendered(spec_with(pods=pods))["pod.joiner"]
    assert results(architecture.judge_nodes(pod, status_with(machines=used), cluster)) == expected


def test_operator_is_reported_in_a_mixed_cluster_until_it_is_kept_on_x86_64():
    terms = {"nodeSelectorTerms": [{"matchExpressions": [{"key": ARCH, "operator": "In", "values": ["amd64"]}]}]}
    affinity = {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": terms}}
    mixed = pools("a", "a")
    assert results(architecture.judge_operator({"nodeName": "0"}, mixed)) == [WARNING]
    assert results(architecture.judge_operator({"nodeSelector": {ARCH: "arm64"}}, mixed)) == [WARNING]
    assert architecture.judge_operator({"nodeSelector": {ARCH: "amd64"}}, mixed) == []
    assert architecture.judge_operator({"nodeName": "0", "affinity": affinity}, mixed) == []
    assert architecture.judge_operator({}, FORBIDDEN) == []


def test_only_a_taint_keeps_confidential_helpers_off_another_architecture():
    pods = spec_with(pods={"nodeSelector": {ARCH: "amd64"}}).pods
    assert results(architecture.judge_confidential_helpers(pods, pools("a", "a"))) == [WARNING]
    assert architecture.judge_confidential_helpers(pods, pools("a", "!")) == []


def test_the_fix_for_crowded_nodes_is_a_rebalance():
    spec = spec_with(pods={"hostSpread": "Preferred"})
    found = placement.judge_placement(spec, rendered(spec)["pod.joiner"], status_with(machines="002"), machines("aabc"))
    assert [one.fix.splitlines()[-1].strip() for one in found] == [COMMANDS.plugin("rollout rebalance")] * 2


def test_storage_class_check_reports_a_missing_class_or_risky_settings():
    def default(name, created, **fields):
        marks = {"storageclass.kubernetes.io/is-default-class": "true"}
        return {"metadata": {"name": name, "annotations": marks, "creationTimestamp": created}, **fields}

    good = default("new", "2026", reclaimPolicy="Retain", volumeBindingMode="WaitForFirstConsumer")
    classes = [default("old", "2025", reclaimPolicy="Delete", volumeBindingMode="Immediate"), good]
    assert results(storage.judge_class(Storage(), classes)) == [PASS, PASS, PASS]
    assert results(storage.judge_class(Storage(storage_class_name="old"), classes)) == [PASS, WARNING, WARNING]
    assert results(storage.judge_class(Storage(storage_class_name="typo"), classes)) == [FAILURE, SKIPPED, SKIPPED]
    assert results(storage.judge_class(Storage(), [{"metadata": {"name": "a"}}])) == [FAILURE, SKIPPED, SKIPPED]
    assert results(storage.judge_class(Storage(), FORBIDDEN)) == [SKIPPED] * 3
    assert results(storage.judge_class(Storage(), Refused("timeout"))) == [FAILURE] * 3


@pytest.mark.parametrize(
    ("mode", "destination", "expected"),
    [("ReadWriteOnce", FILES, PASS), ("ReadWriteOncePod", SNAPSHOT, WARNING), ("ReadWriteOncePod", FILES, FAILURE)],
)
def test_read_write_once_pod_fails_with_file_backups_and_warns_with_snapshots(mode, destination, expected):
    found = storage.judge_access_mode(Storage(access_mode=mode), [Destination.model_validate(destination)])
    assert results([found]) == [expected]


def operator(version=__version__, ready=True, **fields):
    return OperatorPod("system", "operator", f"operator:{version}", None, ready=ready, **fields)


@pytest.mark.parametrize(
    ("pods", "expected"),
    [
        ([operator()], PASS),
        ([operator(namespaces=("other", "prod"))], PASS),
        ([operator(namespaces=("other",))], FAILURE),
        ([operator(ready=False)], FAILURE),
        ([operator(shard="0/2"), operator(shard="1/2")], PASS),
        ([operator(shard="0/2"), operator(shard="1/2", ready=False)], FAILURE),
        ([], FAILURE),
        (FORBIDDEN, SKIPPED),
    ],
)
def test_the_operator_must_watch_the_namespace(pods, expected):
    assert results([installation.judge_operator(pods, "prod")]) == [expected]


def test_crds_are_compared_with_the_operator_and_the_plugin():
    served = {
        one["spec"]["names"]["kind"]: one["spec"]["versions"][0]["schema"]["openAPIV3Schema"]
        for one in crd.definitions()
    }
    fields = served[labels.KIND]["properties"]["spec"]["properties"]
    assert results(installation.judge_crds(served, [operator()])) == [PASS, PASS, PASS]
    del served[labels.ARCHIVE_KIND]
    assert results(installation.judge_crds(served, [operator()])) == [PASS, PASS, PASS]
    fields["future"] = {"type": "string"}
    assert results(installation.judge_crds(served, [operator("9.0.0")])) == [PASS, PASS, WARNING]
    del fields["future"], fields["rollout"]
    assert results(installation.judge_crds(served, [operator()])) == [PASS, FAILURE, WARNING]
    assert results(installation.judge_crds(served, [operator("0.0.1", ready=False)])) == [PASS, SKIPPED, WARNING]
    del served[labels.BACKUP_KIND]
    assert results(installation.judge_crds(served, [operator()])) == [FAILURE, SKIPPED, SKIPPED]


@pytest.mark.parametrize(
    ("config_map", "started", "expected"),
    [
        (None, False, FAILURE),
        (None, True, WARNING),
        (FORBIDDEN, False, SKIPPED),
        ({"data": {"a.js": 5}}, False, FAILURE),
        ({"data": ["a.js"]}, False, FAILURE),
        ({"binaryData": {"a.js": "a"}}, False, FAILURE),
    ],
)
def test_missing_or_malformed_constitution_config_map_is_reported(config_map, started, expected):
    assert results([members.judge_files(spec_with(), {"rules": config_map}, started=started)]) == [expected]


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({"members": [member("a"), member("b")]}, WARNING),
        ({"members": [member("a"), member("b")], "recoveryThreshold": 1}, WARNING),
        ({"members": [member("a"), member("b"), member("c")]}, PASS),
        ({"members": [member("a"), member("b", recoveryRole="Owner")]}, WARNING),
        ({"members": [member("a", encryptionPublicKey=None)]}, FAILURE),
        ({"restore": {"source": FILES}}, SKIPPED),
    ],
)
def test_share_check_reports_too_few_recovery_members(fields, expected):
    assert results([members.judge_initial_shares(spec_with(**fields))]) == [expected]


def backup(days, verified="True", reason="Whole", key="key"):
    conditions = [condition("Complete", "True"), condition("Verified", verified, reason)]
    status = {"conditions": conditions, "completedAt": NOW - timedelta(days=days), "firstServiceKey": key}
    return CCFBackupSpec(network="bank", destination=FILES), CCFBackupStatus.model_validate(status)


def schedule(suspend=False, **status):
    spec = {"network": "bank", "destination": FILES, "schedule": "@daily", "retention": {"keepLast": 1}}
    return (
        CCFBackupScheduleSpec.model_validate(spec | {"suspend": suspend}),
        CCFBackupScheduleStatus.model_validate(status),
    )


REMEMBERED = schedule(verified={"name": "a", "txID": "2.9", "completedAt": NOW})


@pytest.mark.parametrize(
    ("backups", "schedules", "expected"),
    [
        ({}, {}, [WARNING, WARNING]),
        ({"a": backup(1)}, {"s": schedule()}, [PASS, PASS]),
        ({"a": backup(8)}, {"s": schedule(suspend=True)}, [WARNING, WARNING]),
        ({"a": backup(1, key="earlier network")}, {}, [WARNING, WARNING]),
        ({"a": backup(1, "Unknown", "NotRead")}, {}, [WARNING, WARNING]),
        ({"a": backup(2), "b": backup(1, "False", "Damaged")}, {}, [FAILURE, WARNING]),
        ({"a": backup(1), "b": backup(2, "False", "Damaged")}, {}, [PASS, WARNING]),
        ({}, {"s": REMEMBERED}, [PASS, PASS]),
        ({"a": backup(0, "False", "Damaged")}, {"s": REMEMBERED}, [FAILURE, PASS]),
        ({"a": backup(1)}, {"s": schedule(conditions=[condition("Overdue", "True")])}, [PASS, FAILURE]),
    ],
)
def test_backup_checks_report_missing_old_damaged_or_overdue_backups(backups, schedules, expected):
    found = ledgers.Backups(backups, schedules)
    assert results([ledgers.judge_verified(found, "key", NOW), ledgers.judge_schedules(found, COMMANDS)]) == expected


@pytest.mark.parametrize(
    ("status", "reason", "expected"),
    [
        ("True", "VolumesPresent", PASS),
        ("True", "VolumesDieWithClaims", WARNING),
        ("False", "LedgersDamaged", FAILURE),
        ("False", "NotOpenYet", SKIPPED),
        ("False", "LedgerUnchecked", WARNING),
        ("Unknown", "LedgerUnchecked", WARNING),
    ],
)
def test_volume_check_follows_the_recoverable_condition(status, reason, expected):
    found = NetworkStatus.model_validate({"conditions": [condition("Recoverable", status, reason)]})
    found.service.certificate = "PEM"
    assert results(reported(found)) == [expected]


@pytest.mark.parametrize(
    "text",
    [
        "kind: ConfigMap\nmetadata: {name: a}",
        "kind: CCFNetwork",
        "kind: CCFNetwork\nmetadata: {name: [a]}",
        "kind: CCFNetwork\nmetadata: {name: a, namespace: other}",
        "kind: [",
    ],
)
def test_an_unusable_manifest_is_refused_before_any_request(text, tmp_path, monkeypatch):
    monkeypatch.setenv("KUBECTL", stub(tmp_path).program)
    (tmp_path / "bank.yaml").write_text(text)
    assert run(["check", "-f", str(tmp_path / "bank.yaml"), "-n", "prod"]) == Exit.USAGE
    assert not (tmp_path / "calls").exists()


@pytest.mark.parametrize(
    ("kinds", "name", "expected"),
    [
        (["CcfNetwork", "ConfigMap"], [], ["CcfNetwork", "ConfigMap"]),
        (["CCFNetwrok"], ["bank"], ["CCFNetwrok"]),
        (["CCFNetwork"], ["other"], ["bank"]),
    ],
)
def test_a_manifest_without_the_network_reports_what_it_contains(kinds, name, expected, tmp_path, monkeypatch, capsys):
    monkeypatch.setenv("KUBECTL", stub(tmp_path).program)
    monkeypatch.chdir(tmp_path)
    (tmp_path / "a.yaml").write_text("\n---\n".join(f"kind: {kind}\nmetadata: {{name: bank}}" for kind in kinds))
    assert run(["check", *name, "-f", "a.yaml", "-n", "prod"]) == Exit.USAGE
    error = capsys.readouterr().err
    assert [word for word in expected if word in error] == expected


def dry_run(check, error=None):
    response = Refused(f'(Forbidden): pods "bank-{check[4:]}" is forbidden: {error}') if error else {}
    return judge_dry_run(check, describe_pods([check]), response, DryRunContext())


def test_every_pod_has_a_purpose():
    confidential = {"platform": "AKSVirtualNodes", "securityPolicy": {"configMapKeyRef": {"name": "p", "key": "p"}}}
    assert rendered_with_archive(spec_with(confidential=confidential)).keys() - {"storage.pvc"} == PURPOSES.keys()


def test_grouping_keeps_different_errors_and_results():
    errors = {"pod.copier": "a", "pod.probe": None, "pod.finder": "b", "pod.verifier": "a"}
    groups = grouped([dry_run(check, error) for check, error in errors.items()])
    assert [(one.result, [label for label, _ in one.lines]) for one in groups] == [
        (FAILURE, ["pod.*", "pod.finder"]),
        (PASS, ["pod.probe"]),
    ]


@pytest.mark.parametrize("error", [None, "exceeded quota: q, requested: pods=1"], ids=["accepted", "full quota"])
def test_dry_run_report_matches_the_golden_file_and_json_lists_every_pod(error, wording):
    sections = [Section("prod", "bank", [dry_run(check, error) for check in PURPOSES])]
    assert [one["id"] for one in document(sections)["findings"]] == list(PURPOSES)
    out = plain(100)
    with out.capture() as captured:
        for line in report(sections, verbose=True):
            out.print(line, crop=False)
    assert [line.rstrip() for line in captured.get().splitlines()] == wording


def test_findings_are_reported_as_json_and_as_text(wording):
    overdue = ledgers.Backups({}, {"nightly": schedule(conditions=[condition("Overdue", "True")])})
    findings = [Finding("pod.probe", PASS, "It works."), ledgers.judge_schedules(overdue, COMMANDS)]
    sections = [Section("prod", None, [FORBIDDEN.finding("operator.running")]), Section("prod", "bank", findings)]
    found = document(sections)
    assert found["summary"] == {"pass": 1, "warning": 0, "failure": 1, "skipped": 1}
    assert list(found["findings"][1]) == ["namespace", "network", "id", "result", "message", "fix"]
    out = plain(60)
    with out.capture() as captured:
        for line in report(sections, verbose=False):
            out.print(line, crop=False)
    assert [line.rstrip() for line in captured.get().splitlines()] == wording

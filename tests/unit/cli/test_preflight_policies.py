"""`kubectl ccf check` reports the policies that would stop a network, whether they refuse an object or change it."""

import copy
import json
from dataclasses import replace
from datetime import UTC, datetime
from unittest.mock import Mock, create_autospec

import pytest

from ccf_operator.cli.cluster.operator_pods import OperatorPod
from ccf_operator.cli.preflight.admission import DryRunContext
from ccf_operator.cli.preflight.admission_notes import SLOW_SECONDS, SPEED, WARNINGS, judge_speed, judge_warnings
from ccf_operator.cli.preflight.checklist import Checklist
from ccf_operator.cli.preflight.findings import Refused, Result
from ccf_operator.cli.preflight.guard_policy import check_guard
from ccf_operator.cli.preflight.manifest import Manifest
from ccf_operator.cli.preflight.node_updates import NODE_UPDATE, judge_update
from ccf_operator.cli.preflight.pod_changes import DEADLINE, TOLERATIONS
from ccf_operator.cli.preflight.pod_preferences import PREFERENCES
from ccf_operator.cli.preflight.reads import Cluster, DryRunNote
from ccf_operator.model import labels, patch_guard
from ccf_operator.render.helper_pod_builder import CORDONED
from model.placement_rules import PlacementRule
from support.specs.orders import confidential
from support.specs.proxies import PASSWORD, PROXY, from_secret, variables

PASS, WARNING, FAILURE, SKIPPED = Result
NOW = datetime(2026, 5, 1, tzinfo=UTC)
DENIED = Refused('admission webhook "policy.example" denied the request: The label team is required.')
FORBIDDEN = Refused('Error from server (Forbidden): User "bob" cannot create resource "things"')
OVER_QUOTA = Refused('Error from server (Forbidden): things "a" is forbidden: exceeded quota: counts')
NO_KIND = Refused('the server doesn\'t have a resource type "things"')
OPERATOR = OperatorPod("ops", "operator", "operator:1", None, ready=True, policy_labels=(("app", "operator"),))
POOL = {"key": "example.com/pool", "operator": "Exists", "effect": "NoSchedule"}
NODE = {
    "kind": "Pod",
    "metadata": {"name": "bank-0", "namespace": "prod", "uid": "1", "labels": {}},
    "spec": {"containers": [{"name": "ccf", "image": "app:1"}]},
}
SCHEDULE = {
    "metadata": {"name": "nightly"},
    "spec": {
        "network": "bank",
        "schedule": "0 0 * * *",
        "retention": {"keepLast": 1},
        "destination": {"volumeSnapshot": {}},
    },
}
EVERYTHING = {
    "recovery": {"snapshotBefore": {"policy": "Required"}},
    "restore": {"source": {"persistentVolumeClaim": {"claimName": "kept"}}},
    "lists": {f"{labels.SCHEDULE_PLURAL}.{labels.GROUP}": [SCHEDULE]},
}


def accept(raw):
    return raw


async def findings(admit, *, operator=OPERATOR, lists=None, existing=(), notes=(), **fields):
    """Check a network. `admit` is the cluster's admission, and `existing` lists the kinds whose objects exist."""
    members = [{"name": "a", "certificate": {"value": "x"}, "encryptionPublicKey": {"value": "x"}}]
    spec = {"image": "app:1", "members": members, "constitution": {"configMapRef": {"name": "rules"}}, **fields}
    network = {"kind": "CCFNetwork", "metadata": {"name": "bank", "namespace": "prod", "uid": "a" * 32}, "spec": spec}
    cluster = create_autospec(Cluster, instance=True)
    cluster.schemas.return_value = FORBIDDEN
    cluster.operator.return_value = [operator] if operator else FORBIDDEN
    cluster.get.side_effect = lambda kind, *_: network if kind in existing else None
    cluster.items.side_effect = lambda kind, *_: (lists or {}).get(kind, [])
    cluster.try_apply.side_effect = accept
    cluster.try_create.side_effect = cluster.try_patch.side_effect = lambda raw, *_: admit(copy.deepcopy(raw))
    cluster.take_notes.return_value = notes
    _, section = await Checklist(cluster, Manifest([network]), NOW).run("prod", None)
    return section.findings


async def new_problems(admit, **options):
    """Return the result of each check that passes without `admit`, and does not pass with it."""
    usual = await findings(accept, **options)
    return {one.id: one.result for one in await findings(admit, **options) if one not in usual and one.result != PASS}


def refusing(kind, refusal=DENIED):
    return lambda raw: refusal if raw["kind"] == kind else raw


def changing_pods(change):
    def admit(raw):
        if raw["kind"] == "Pod":
            change(raw["spec"])
        return raw

    return admit


@pytest.mark.parametrize(
    ("kind", "checks"),
    [
        ("PersistentVolumeClaim", {"storage.pvc", "storage.restored-pvc"}),
        ("ConfigMap", {"object.node-config", "object.service-identity"}),
        ("PodDisruptionBudget", {"object.trusted-budget", "object.recovery-budget"}),
        ("NetworkPolicy", {"object.network-policy"}),
        ("VolumeSnapshot", {"object.volume-snapshot", "backup.volume-snapshot"}),
        ("CCFBackup", {"backup.object"}),
        ("Service", {"service.client", "service.nodes", "service.governance", "service.primary"}),
    ],
)
async def test_refusal_of_each_kind_fails_and_a_missing_permission_is_skipped(kind, checks):
    assert await new_problems(refusing(kind), **EVERYTHING) == dict.fromkeys(checks, FAILURE)
    assert await new_problems(refusing(kind, FORBIDDEN), **EVERYTHING) == dict.fromkeys(checks, SKIPPED)


async def test_object_metadata_satisfies_a_required_label_on_every_object():
    def admit(raw):
        return raw if "team" in raw["metadata"].get("labels", ()) else DENIED

    assert await new_problems(admit, objectMetadata={"labels": {"team": "a"}}, **EVERYTHING) == {}


@pytest.mark.parametrize(("operator", "is_tried"), [(None, True), (replace(OPERATOR, policy_labels=()), False)])
async def test_network_policy_is_tried_unless_the_operator_creates_none(operator, is_tried):
    assert bool(await new_problems(refusing("NetworkPolicy"), operator=operator)) is is_tried


async def test_refused_optional_snapshot_is_a_warning():
    found = await new_problems(refusing("VolumeSnapshot"), recovery={"snapshotBefore": {"policy": "BestEffort"}})
    assert found == {"object.volume-snapshot": WARNING}


async def test_missing_snapshot_crd_is_reported_only_once_for_a_recovery():
    assert await new_problems(refusing("VolumeSnapshot", NO_KIND), **EVERYTHING) == {"backup.volume-snapshot": FAILURE}


async def test_existing_object_needs_no_quota():
    admit = refusing("NetworkPolicy", OVER_QUOTA)
    assert await new_problems(admit, existing=["networkpolicy"]) == {}
    assert await new_problems(admit) == {"object.network-policy": FAILURE}


@pytest.mark.parametrize(
    ("response", "result"),
    [
        (DENIED, WARNING),
        (OVER_QUOTA, PASS),
        (FORBIDDEN, PASS),
        (Refused("spec.ports[0].nodePort: Invalid value: 30000: provided port is already allocated"), PASS),
    ],
)
async def test_existing_service_that_could_not_be_recreated_is_a_warning(response, result):
    services = []
    await findings(lambda raw: services.append(raw) or raw if raw["kind"] == "Service" else raw)
    found = await findings(refusing("Service", response), lists={"services": services})
    assert [one.result for one in found if one.id.startswith("service.")] == [result] * 4


async def test_helper_pod_passes_with_the_tolerations_of_the_nodes():
    def admit(raw):
        return DENIED if CORDONED in raw.get("spec", {}).get("tolerations", ()) else raw

    assert await new_problems(admit) == {}


async def test_timeout_of_a_dry_run_names_webhooks():
    timeout = Refused("Error from server (Timeout): Timeout: request did not complete within requested timeout")
    [found] = (one for one in await findings(refusing("Pod", timeout)) if one.id == "pod.joiner")
    assert (found.result, "timeoutSeconds" in found.fix) == (FAILURE, True)


async def test_deadline_fails_for_nodes_and_warns_for_helper_pods():
    found = await findings(changing_pods(lambda spec: spec.update(activeDeadlineSeconds=3600)))
    assert [one.result for one in found if one.id == DEADLINE] == [FAILURE, WARNING]


def add_defaults(spec):
    """Do what the plugins DefaultTolerationSeconds and PodTolerationRestriction do."""
    for key in ("node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable"):
        if all(one.get("key") != key for one in spec["tolerations"]):
            default = {"key": key, "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 300}
            spec["tolerations"].append(default)
    spec["tolerations"].append({**POOL, "key": "node.kubernetes.io/memory-pressure"})


def add_extended_resource(spec):
    spec["containers"][0]["resources"] = {"limits": {POOL["key"]: "1"}}
    spec["tolerations"].append(POOL)


def merge(spec):
    """Drop the tolerations that another one covers, as the RuntimeClass plugin does."""
    if CORDONED in spec["tolerations"]:
        spec["tolerations"] = [CORDONED]


def drop_default_fields(spec):
    spec["tolerations"] = [{key: it for key, it in one.items() if it != "Equal"} for one in spec["tolerations"]]


def limit_tolerations(spec):
    for one in spec["tolerations"]:
        if one["effect"] == "NoExecute":
            one["tolerationSeconds"] = 300


def prepend_limited_toleration(spec):
    spec["tolerations"][:0] = [
        {**one, "tolerationSeconds": 1} for one in spec["tolerations"] if one["effect"] == "NoExecute"
    ]


@pytest.mark.parametrize(
    ("change", "is_reported"),
    [
        (add_defaults, False),
        (add_extended_resource, False),
        (merge, False),
        (drop_default_fields, False),
        (limit_tolerations, True),
        (prepend_limited_toleration, True),
        pytest.param(lambda spec: spec["tolerations"].clear(), True, id="remove"),
        pytest.param(lambda spec: spec["tolerations"].append(POOL), True, id="add"),
    ],
)
async def test_changed_tolerations_are_reported_unless_kubernetes_changes_them(change, is_reported):
    pods = {"tolerations": [{"key": "team", "operator": "Equal", "value": "a", "effect": "NoSchedule"}]}
    assert await new_problems(changing_pods(change), pods=pods) == ({TOLERATIONS: WARNING} if is_reported else {})


@pytest.mark.parametrize(
    ("classes", "is_reported"),
    [
        ([{"metadata": {"name": "sandbox"}, "scheduling": {"tolerations": [POOL]}}], False),
        ([{"metadata": {"name": "sandbox"}}], True),
        (FORBIDDEN, False),
    ],
)
async def test_tolerations_that_may_come_from_the_runtime_class_are_not_reported(classes, is_reported):
    admit = changing_pods(lambda spec: "runtimeClassName" in spec and spec["tolerations"].append(POOL))
    found = await new_problems(admit, pods={"runtimeClassName": "sandbox"}, lists={"runtimeclasses": classes})
    assert (TOLERATIONS in found) is is_reported


async def test_running_nodes_of_an_existing_network_are_patched():
    admit = changing_pods(lambda spec: spec["containers"][0].update(image="mirror.example/app:1"))
    found = await findings(admit, existing=[f"{labels.PLURAL}.{labels.GROUP}"], lists={"pods": [NODE]})
    assert [one.result for one in found if one.id == NODE_UPDATE] == [FAILURE]


@pytest.mark.parametrize(
    "response",
    [
        Refused('Error from server (NotFound): pods "bank-0" not found'),
        {"metadata": {"uid": "2"}, "spec": {"containers": [{"name": "ccf", "image": "app:2"}]}},
        {"metadata": {"uid": "1", "deletionTimestamp": "now"}, "spec": {**NODE["spec"], "activeDeadlineSeconds": 1}},
    ],
    ids=["deleted", "replaced", "stopping"],
)
def test_node_that_stops_during_the_check_has_no_finding(response):
    assert judge_update(NODE, response, DryRunContext()) is None


GUARD = {
    "metadata": {"name": "guard"},
    "spec": {
        "validations": [{"message": patch_guard.REFUSAL}],
        "matchConditions": [{"expression": f"'{OPERATOR.user}'"}],
    },
}
BINDING = {"policyName": "guard", "validationActions": ["Deny"]}


@pytest.mark.parametrize(
    ("policies", "bindings", "operator", "result"),
    [
        pytest.param([GUARD], [{"spec": BINDING}], OPERATOR, PASS, id="installed"),
        pytest.param([], FORBIDDEN, None, WARNING, id="no policy"),
        pytest.param(NO_KIND, NO_KIND, OPERATOR, WARNING, id="Kubernetes 1.29"),
        pytest.param([GUARD], [], OPERATOR, WARNING, id="no binding"),
        pytest.param(
            [GUARD], [{"spec": BINDING | {"validationActions": ["Warn"]}}], OPERATOR, WARNING, id="only warns"
        ),
        pytest.param([GUARD], [{"spec": BINDING}], None, SKIPPED, id="unknown operator"),
        pytest.param([GUARD], FORBIDDEN, OPERATOR, SKIPPED, id="bindings forbidden"),
        pytest.param(Refused("connection reset"), [], OPERATOR, SKIPPED, id="error"),
    ],
)
async def test_guard_is_absent_only_if_the_cluster_shows_that(policies, bindings, operator, result):
    cluster = create_autospec(Cluster, instance=True)
    cluster.items.side_effect = lambda kind, _: bindings if "bindings" in kind else policies
    assert (await check_guard(cluster, operator)).result is result


def test_warnings_that_differ_only_in_the_name_are_one_finding():
    notes = [DryRunNote("create", "Pod", name, (f"{name} has no probe",)) for name in ("bank-0", "bank-1")]
    assert len(judge_warnings([*notes, DryRunNote("create", "Service", "bank", ("Use a label.",))])) == 2


async def test_warnings_and_slow_admission_are_findings_of_the_network():
    found = await findings(accept, notes=[DryRunNote("create", "Pod", "bank-0", ("No probe.",), 10)])
    assert {one.id: one.result for one in found if one.id.startswith("admission.")} == {
        WARNINGS: WARNING,
        SPEED: WARNING,
    }


@pytest.mark.parametrize(
    ("read", "dry_runs", "is_slow"),
    [
        pytest.param(1, [11, 11], True, id="silent webhook"),
        pytest.param(1, [11, 1], False, id="busy computer"),
        pytest.param(2 * SLOW_SECONDS, [11, 11], False, id="slow credential plugin"),
    ],
)
async def test_admission_is_slow_if_each_dry_run_takes_much_longer_than_a_read(read, dry_runs, is_slow):
    durations, elapsed = iter([read, *dry_runs]), []

    async def run(*arguments, **options):
        elapsed.append(next(durations))
        return json.dumps({"items": []})

    cluster = Cluster(Mock(within=lambda _: Mock(run=run)), clock=lambda: sum(elapsed))
    await cluster.items("pods", "prod")
    for _ in dry_runs:
        await cluster.try_create(NODE, None)
    assert bool(judge_speed(cluster.take_notes())) is is_slow
    assert cluster.take_notes() == []


def refusing_node_pods(refusal_of):
    def admit(raw):
        is_node = raw["kind"] == "Pod" and raw["metadata"]["labels"][labels.ROLE] not in labels.READERS
        return (is_node and refusal_of(raw)) or raw

    return admit


@pytest.mark.parametrize("rule", PlacementRule)
async def test_refusal_of_only_the_preferred_host_is_one_warning(rule):
    admit = refusing_node_pods(lambda raw: (error := rule.error_for(raw)) and Refused(error.message))
    assert await new_problems(admit) == {PREFERENCES: WARNING}
    [warning] = (one for one in await findings(admit) if one.id == PREFERENCES)
    assert "adding a node and recovering a ledger" in warning.message
    assert rule.value in warning.message


async def test_refusal_of_only_the_preferred_zones_is_a_warning():
    admit = refusing_node_pods(lambda raw: labels.ZONE in str(raw["spec"]["affinity"]) and DENIED)
    assert await new_problems(admit) == {PREFERENCES: WARNING}


async def test_refusal_of_the_ordinary_candidate_fails_although_one_with_a_preferred_host_is_admitted():
    problems = await new_problems(
        refusing_node_pods(lambda raw: "podAntiAffinity" in raw["spec"]["affinity"] and DENIED)
    )
    assert problems["pod.candidate"] is FAILURE
    assert PREFERENCES not in problems


# Proxies

NODES = ".bank-nodes.prod.svc.cluster.local"
NOT_EXEMPT = variables(HTTPS_PROXY=PROXY, NO_PROXY="localhost,*.example.com")


def injecting(env, **fields):
    """Overwrite variables of every container, as Kyverno's sample policy add-pod-proxies does."""

    def change(spec):
        for container in spec["containers"]:
            merged = {one["name"]: one for one in (*env, *container.get("env", ()), *env)}
            container.update(env=list(merged.values()), **fields)

    return changing_pods(change)


async def proxy_findings(admit, **options):
    found = await findings(admit, **options)
    assert PASSWORD not in repr(found)
    return [one for one in found if one.id == "network.proxy"]


@pytest.mark.parametrize(
    ("admit", "fields", "results"),
    [
        (injecting(NOT_EXEMPT), {}, [FAILURE]),
        (injecting([from_secret("HTTPS_PROXY")]), {}, [FAILURE]),
        (injecting(NOT_EXEMPT), {"ccfVersion": "6.0.28"}, [WARNING]),
        (injecting([*variables(HTTPS_PROXY=PROXY), from_secret("NO_PROXY")]), {}, [WARNING]),
        (injecting([], envFrom=[{"configMapRef": {"name": "proxy"}}]), {}, [WARNING]),
        (injecting(variables(no_proxy=NODES), envFrom=[{"configMapRef": {"name": "proxy"}}]), {}, []),
        (injecting(variables(HTTPS_PROXY=PROXY, NO_PROXY=NODES)), {}, []),
        (injecting(variables(HTTPS_PROXY=PROXY, NO_PROXY=NODES)), {"dnsSuffix": "ccf.test"}, [FAILURE]),
        (accept, {"env": NOT_EXEMPT}, []),
        (accept, {"env": NOT_EXEMPT, "dnsSuffix": "ccf.test"}, []),
        (accept, {"env": NOT_EXEMPT, "operator": replace(OPERATOR, cluster_domain="corp.test")}, []),
        (injecting(NOT_EXEMPT), {"env": NOT_EXEMPT}, []),
        (injecting(variables(no_proxy="localhost")), {"env": NOT_EXEMPT}, [FAILURE]),
    ],
    ids=[
        *("injected", "proxy in a Secret", "CCF 6", "exemptions in a Secret", "envFrom", "envFrom and exempt"),
        *("exempt", "other suffix", "spec", "spec and suffix", "spec and cluster domain", "spec and injected"),
        "our variable is overwritten",
    ],
)
async def test_proxy_is_reported_unless_the_nodes_are_exempt(admit, fields, results):
    assert [one.result for one in await proxy_findings(admit, **fields)] == results


async def test_fix_for_an_injected_proxy_names_the_domain_that_the_operator_uses():
    [found] = await proxy_findings(injecting(NOT_EXEMPT), operator=replace(OPERATOR, cluster_domain="corp.test"))
    assert found.fix.startswith("Add .bank-nodes.prod.svc.corp.test to NO_PROXY in the webhook")


@pytest.mark.parametrize(
    ("admit", "env", "fix"),
    [(accept, NOT_EXEMPT, f"Add {NODES} to NO_PROXY in spec.env"), (injecting(NOT_EXEMPT), [], "Exclude the pods")],
    ids=["spec", "injected"],
)
async def test_confidential_pod_fails_with_a_fix_that_its_policy_allows(admit, env, fix):
    [found] = await proxy_findings(admit, env=env, confidential=confidential())
    assert found.result is FAILURE
    assert found.fix.startswith(fix)

"""The security, lifecycle and scheduling settings of a node's pod."""

from dataclasses import replace
from typing import Any

import pytest

from ccf_operator.api.node_status import Command
from ccf_operator.ccf.versions.version import CCFVersion
from ccf_operator.model import labels
from ccf_operator.render.pod import pod
from support.specs.orders import NODE, VOLUME, order_of

COMMANDS = list(Command)
ANTI_AFFINITY = "podAntiAffinity"
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"


def rendered(command: Command, /, **changes: Any) -> dict[str, Any]:
    return pod(order_of(command, **changes))


def containers(manifest: dict[str, Any]) -> list[dict[str, Any]]:
    return [*manifest["spec"]["initContainers"], *manifest["spec"]["containers"]]


def mounts(container: dict[str, Any]) -> dict[str, dict[str, Any]]:
    return {mount["mountPath"]: mount for mount in container["volumeMounts"]}


@pytest.mark.parametrize("command", COMMANDS)
def test_pod_meets_the_restricted_pod_security_standard(command: Command) -> None:
    manifest = rendered(command)

    assert manifest["spec"]["securityContext"]["runAsNonRoot"] is True
    assert manifest["spec"]["securityContext"]["seccompProfile"] == {"type": "RuntimeDefault"}
    for container in containers(manifest):
        assert container["securityContext"]["allowPrivilegeEscalation"] is False
        assert container["securityContext"]["capabilities"] == {"drop": ["ALL"]}
        assert container["securityContext"]["readOnlyRootFilesystem"] is True
    assert {next(iter(set(v) - {"name"})) for v in manifest["spec"]["volumes"]} <= {
        "configMap",
        "emptyDir",
        "persistentVolumeClaim",
    }


@pytest.mark.parametrize("command", COMMANDS)
def test_old_generations_cannot_be_written_by_ccf(command: Command) -> None:
    ccf = mounts(rendered(command)["spec"]["containers"][0])

    assert ccf["/ledger/volume"]["readOnly"] is True
    assert "subPath" not in ccf["/ledger/volume"]
    assert ccf["/ledger/current"]["subPath"] == "gen-5"
    assert not ccf["/ledger/current"].get("readOnly", False)


@pytest.mark.parametrize("command", COMMANDS)
def test_stage_mounts_the_entire_volume_and_the_pvc_is_listed_once(command: Command) -> None:
    manifest = rendered(command)

    stage = mounts(manifest["spec"]["initContainers"][0])["/volume"]
    assert "subPath" not in stage
    assert not stage.get("readOnly", False)
    claims = [v for v in manifest["spec"]["volumes"] if "persistentVolumeClaim" in v]
    assert [v["persistentVolumeClaim"]["claimName"] for v in claims] == [VOLUME]


@pytest.mark.parametrize("command", COMMANDS)
def test_pod_tolerates_an_unready_or_unreachable_host_indefinitely(command: Command) -> None:
    tolerations = rendered(command)["spec"]["tolerations"]

    for taint in ("node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable"):
        assert {"key": taint, "operator": "Exists", "effect": "NoExecute"} in tolerations


@pytest.mark.parametrize("command", COMMANDS)
def test_pod_never_restarts_and_has_a_finalizer(command: Command) -> None:
    manifest = rendered(command)

    assert manifest["spec"]["restartPolicy"] == "Never"
    assert manifest["metadata"]["finalizers"] == [labels.POD_FINALIZER]
    assert "livenessProbe" not in manifest["spec"]["containers"][0]


@pytest.mark.parametrize("command", COMMANDS)
def test_pod_has_a_dns_name_in_the_headless_service(command: Command) -> None:
    manifest = rendered(command)

    assert manifest["spec"]["hostname"] == NODE
    assert manifest["spec"]["subdomain"] == "bank-nodes"


def test_pod_gets_no_service_account_token_or_service_links() -> None:
    manifest = rendered(Command.START, pods={"serviceAccountName": "special"})

    assert manifest["spec"]["serviceAccountName"] == "special"
    assert manifest["spec"]["automountServiceAccountToken"] is False
    assert manifest["spec"]["enableServiceLinks"] is False
    assert all("env" not in container and "envFrom" not in container for container in containers(manifest))


def test_anti_affinity_is_required_for_nodes_by_default_and_preferred_for_candidates() -> None:
    node = rendered(Command.JOIN)["spec"]["affinity"][ANTI_AFFINITY]
    relaxed = rendered(Command.JOIN, pods={"hostSpread": "Preferred"})["spec"]["affinity"][ANTI_AFFINITY]
    candidate = rendered(Command.RECOVER)["spec"]["affinity"][ANTI_AFFINITY]

    assert set(node) == {REQUIRED}
    assert set(relaxed) == {PREFERRED}
    assert set(candidate) == {PREFERRED}


def test_anti_affinity_of_nodes_does_not_select_candidates() -> None:
    """Required anti-affinity is symmetric: a pod that matches a running pod's term cannot be scheduled on its host."""
    [term] = rendered(Command.START)["spec"]["affinity"][ANTI_AFFINITY][REQUIRED]
    candidate = rendered(Command.RECOVER)["metadata"]["labels"]

    [expression] = term["labelSelector"]["matchExpressions"]
    assert expression["operator"] == "In"
    assert candidate[expression["key"]] not in expression["values"]
    assert rendered(Command.JOIN)["metadata"]["labels"][expression["key"]] in expression["values"]


def test_zone_spread_is_required_only_on_request_and_never_for_candidates() -> None:
    def rule(command: Command, **changes: Any) -> str:
        [constraint] = rendered(command, **changes)["spec"]["topologySpreadConstraints"]
        return str(constraint["whenUnsatisfiable"])

    assert rule(Command.JOIN) == "ScheduleAnyway"
    assert rule(Command.JOIN, pods={"zoneSpread": "Required"}) == "DoNotSchedule"
    assert rule(Command.RECOVER, pods={"zoneSpread": "Required"}) == "ScheduleAnyway"


def test_every_container_requests_cpu_and_memory() -> None:
    for pods in ({}, {"resources": {"limits": {"memory": "1Gi"}}}):
        for container in containers(rendered(Command.START, pods=pods)):
            assert container["resources"]["requests"]["cpu"] not in (0, "0")
            assert container["resources"]["requests"]["memory"] not in (0, "0")


def test_pod_has_the_settings_from_the_spec() -> None:
    manifest = rendered(
        Command.START,
        command=["/app/ccf", "--worker"],
        logLevel="Debug",
        imagePullPolicy="Never",
        env=[{"name": "NODE_NAME", "value": "bank"}],
        imagePullSecrets=[{"name": "pull"}],
        pods={
            "nodeSelector": {"disk": "fast"},
            "priorityClassName": "high",
            "runAsUser": 4711,
            "tolerations": [{"key": "ledger", "operator": "Exists"}],
        },
    )
    ccf = manifest["spec"]["containers"][0]

    assert ccf["command"] == ["/app/ccf", "--worker"]
    assert ccf["args"] == ["--config", "/config/config.json", "--log-level", "Debug"]
    assert ccf["imagePullPolicy"] == "Never"
    assert ccf["env"] == [{"name": "NODE_NAME", "value": "bank"}]
    assert manifest["spec"]["imagePullSecrets"] == [{"name": "pull"}]
    assert manifest["spec"]["nodeSelector"] == {"disk": "fast"}
    assert manifest["spec"]["priorityClassName"] == "high"
    assert {manifest["spec"]["securityContext"][k] for k in ("runAsUser", "runAsGroup", "fsGroup")} == {4711}
    assert {"key": "ledger", "operator": "Exists"} in manifest["spec"]["tolerations"]


CUSTOM_SETTINGS = {
    "labels": {"example.com/team": "ledgers", labels.NETWORK: "another"},
    "annotations": {"karpenter.sh/do-not-disrupt": "true", labels.NETWORK_UID: "another"},
    "runtimeClassName": "kata-cc",
    "supplementalGroups": [109],
}


@pytest.mark.parametrize("command", Command)
def test_custom_pod_settings_are_added_without_overriding_those_of_the_operator(command: Command) -> None:
    plain, made = rendered(command), rendered(command, pods=CUSTOM_SETTINGS)
    assert made["metadata"]["labels"] == {"example.com/team": "ledgers", **plain["metadata"]["labels"]}
    assert made["metadata"]["annotations"]["karpenter.sh/do-not-disrupt"] == "true"
    assert made["metadata"]["annotations"][labels.NETWORK_UID] == plain["metadata"]["annotations"][labels.NETWORK_UID]
    assert made["spec"]["runtimeClassName"] == "kata-cc"
    assert made["spec"]["securityContext"] == {**plain["spec"]["securityContext"], "supplementalGroups": [109]}


def test_profiles_are_added_to_the_security_context_and_nothing_else_is() -> None:
    added = {
        "seccompProfile": {"type": "Localhost", "localhostProfile": "ccf.json"},
        "appArmorProfile": {"type": "RuntimeDefault"},
        "supplementalGroupsPolicy": "Strict",
    }
    made = rendered(Command.JOIN, pods={"securityContext": {**added, "runAsUser": 0, "runAsNonRoot": False}})
    assert made["spec"]["securityContext"] == {**rendered(Command.JOIN)["spec"]["securityContext"], **added}


@pytest.mark.parametrize(
    ("command", "given", "expected"),
    [
        (Command.JOIN, [], [("topology.kubernetes.io/zone", 1, "ScheduleAnyway")]),
        (
            Command.JOIN,
            [{"topologyKey": "rack", "whenUnsatisfiable": "DoNotSchedule"}],
            [("topology.kubernetes.io/zone", 1, "ScheduleAnyway"), ("rack", 1, "DoNotSchedule")],
        ),
        (
            Command.JOIN,
            [{"topologyKey": "topology.kubernetes.io/zone", "maxSkew": 2}],
            [("topology.kubernetes.io/zone", 2, "ScheduleAnyway")],
        ),
        (
            Command.RECOVER,
            [{"topologyKey": "rack", "whenUnsatisfiable": "DoNotSchedule"}],
            [("topology.kubernetes.io/zone", 1, "ScheduleAnyway"), ("rack", 1, "ScheduleAnyway")],
        ),
    ],
    ids=["by default", "over racks", "over zones, otherwise", "a candidate goes where its volume is"],
)
def test_custom_spread_constraints_are_merged_with_the_zone_constraint(
    command: Command, given: list[dict[str, Any]], expected: list[tuple[str, int, str]]
) -> None:
    spread = rendered(command, pods={"topologySpreadConstraints": given})["spec"]["topologySpreadConstraints"]
    assert [(one["topologyKey"], one["maxSkew"], one["whenUnsatisfiable"]) for one in spread] == expected


@pytest.mark.parametrize("command", COMMANDS)
def test_ignore_first_sigterm_adds_a_lifecycle_hook_except_for_candidates(command: Command) -> None:
    order = replace(order_of(command, ignoreFirstSigterm=True), ccf_version=CCFVersion.parse("7.0.22"))
    [container] = pod(order)["spec"]["containers"]

    assert ("lifecycle" in container) is (command is not Command.RECOVER)

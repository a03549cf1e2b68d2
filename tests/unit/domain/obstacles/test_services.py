"""Tests how the status and the check command report Services that are missing or unusable."""

import pytest

from ccf_operator.api.obstacle_status import ObstacleSource
from ccf_operator.api.status import NetworkStatus
from ccf_operator.cli.cluster.waiting import is_serving
from ccf_operator.cli.preflight.findings import Finding, Result
from ccf_operator.cli.preflight.reachability import judge_mesh, judge_service
from ccf_operator.cli.preflight.sample_objects import service_samples
from ccf_operator.domain.effects import ApplyPrimaryService, ApplyServices
from ccf_operator.domain.observation import EventView, RefusedEffect
from ccf_operator.domain.obstacles.sources import find_obstacles, refusal_events
from ccf_operator.kube.parsing.objects import service_view
from ccf_operator.model.names import NetworkRef
from support.domain import given
from unit.domain.presentation.running_network import conditions, running

EXPOSED = given.spec(services={key: {"type": "LoadBalancer"} for key in ("client", "governance", "primary")})
ADMITTED = Finding("service.client", Result.PASS, "")
FAULTS = {
    "LoadBalancerPending": lambda raw: raw["status"].clear(),
    "LoadBalancerPortError": lambda raw: raw["status"]["loadBalancer"]["ingress"][0].update(
        ports=[{"port": 8080, "error": "PortInUse"}]
    ),
    "ServiceTerminating": lambda raw: raw["metadata"].update(deletionTimestamp="2026-01-01T00:00:00Z"),
    "ServiceMissing": dict.clear,
}


def working(spec=EXPOSED):
    manifests = (one.manifest for one in service_samples(spec, NetworkRef("bank", "default", given.UID)))
    return {
        one["metadata"]["name"]: {**one, "status": {"loadBalancer": {"ingress": [{"hostname": "lb.example"}]}}}
        for one in manifests
    }


def observed(services, spec=EXPOSED, **fields):
    return {"spec": spec, "services": {name: service_view(raw) for name, raw in services.items() if raw}, **fields}


def health(found):
    return {kind for kind in ("Ready", "Reconciling", "Stalled", "ServicesReady") if found[kind].status == "True"}


@pytest.mark.parametrize("reason", FAULTS)
@pytest.mark.parametrize("name", ["bank", "bank-governance", "bank-primary"])
def test_unusable_service_is_in_progress_then_stalled_until_it_is_repaired(name, reason):
    services = working()
    FAULTS[reason](services[name])
    first = conditions(running(), **observed(services))
    assert health(first) == {"Reconciling"}
    assert (first["Ready"].reason, first["ServicesReady"].reason) == ("ServiceUnavailable", reason)
    assert f"Service {name} " in first["Ready"].message

    status = running(conditions=list(first.values()))
    assert is_serving(status)
    assert find_obstacles(given.context(status, after=9, **observed(services))) == []
    [obstacle] = find_obstacles(given.context(status, after=10, **observed(services)))
    assert (obstacle.object_name, obstacle.reason) == (name, reason)
    assert health(conditions(status, after=600, **observed(services))) == {"Stalled"}
    assert health(conditions(status, after=600, **observed(working()))) == {"Ready", "ServicesReady"}

    finding = judge_service(ADMITTED, name, services[name] or None, "bank", EXPOSED, status)
    assert (finding.result, finding.message) == (Result.FAILURE, obstacle.message)


@pytest.mark.parametrize(
    ("name", "fields", "is_ready"),
    [
        ("bank-nodes", {}, False),
        ("bank-governance", {}, True),
        ("bank-governance", {"networkPolicy": {"members": [{"podSelector": {}}]}}, False),
        ("bank-primary", {}, True),
        ("bank-primary", {"clientInterface": {"redirections": {"primaryAddress": "a.example:8080"}}}, False),
    ],
)
def test_taken_name_affects_health_only_if_the_service_is_needed(name, fields, is_ready):
    spec = given.spec(**fields)
    found = conditions(running(), **observed(working(spec) | {name: None}, spec, name_taken=(f"Service {name}",)))
    assert (health(found), found["ServicesReady"].reason) == ({"Ready" if is_ready else "Stalled"}, "NameTaken")
    finding = judge_service(ADMITTED, name, {"metadata": {"name": name}}, "bank", spec, NetworkStatus())
    assert finding.result is (Result.WARNING if is_ready else Result.FAILURE)


def test_refused_write_stalls_the_network_only_if_the_service_differs_from_the_spec():
    refused = RefusedEffect(
        ApplyServices(), ObstacleSource.API_SERVER, "Service bank", "QuotaExceeded", "", given.START
    )
    services = working()
    assert health(conditions(running(), **observed(services, refusals=(refused,)))) == {"Ready", "ServicesReady"}
    services["bank"]["spec"]["type"] = "ClusterIP"
    found = conditions(running(), **observed(services, refusals=(refused,)))
    assert (health(found), found["ServicesReady"].reason) == ({"Stalled"}, "QuotaExceeded")


@pytest.mark.parametrize("is_used", [False, True])
def test_quota_without_room_for_the_primary_service_matters_only_if_the_spec_uses_it(is_used):
    spec = EXPOSED if is_used else given.spec()
    refused = RefusedEffect(
        ApplyPrimaryService(), ObstacleSource.API_SERVER, "Service bank-primary", "QuotaExceeded", "", given.START
    )
    fields = observed(working(spec) | {"bank-primary": None}, spec, refusals=(refused,))
    context = given.context(running(), **fields)
    assert health(conditions(running(), **fields)) == ({"Stalled"} if is_used else {"Ready", "ServicesReady"})
    assert bool(find_obstacles(context)) == is_used
    assert bool(list(refusal_events(context))) == is_used


def test_services_are_not_reported_as_missing_before_the_first_node():
    assert conditions(NetworkStatus(), **observed({}))["ServicesReady"].status == "Unknown"


def test_condition_quotes_the_load_balancer_controller():
    services = working()
    services["bank"]["metadata"]["uid"], services["bank"]["status"] = "1", {}
    events = {"1": (EventView("SyncLoadBalancerFailed", "No address is left.", given.START, given.START),)}
    assert "No address is left." in conditions(running(), **observed(services, events=events))["Ready"].message


@pytest.mark.parametrize("proxy", ["istio-proxy", "linkerd-proxy"])
def test_check_warns_about_a_proxy_unless_it_is_a_native_sidecar(proxy):
    assert judge_mesh({"spec": {"containers": [{"name": "ccf"}], "initContainers": [{"name": proxy}]}}) == []
    [finding] = judge_mesh({"spec": {"containers": [{"name": "ccf"}, {"name": proxy}]}})
    assert proxy in finding.message

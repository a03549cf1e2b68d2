"""The API server accepts the additions to a node, and refuses those that could harm it."""

import json

import pytest

from ccf_operator.api.spec import CCFNetworkSpec
from integration.manifests import minimal
from support.specs.additions import ADDITIONS, AGENT, DEBUG, PODS, TOKEN
from support.specs.endpoint_patterns import MISREAD, REFUSED_AT_ADMISSION, USABLE


def pods(**changes):
    return {"pods": PODS | changes}


def sidecar(**changes):
    return pods(sidecars=[AGENT | changes])


def mount(**changes):
    return pods(volumeMounts=[{"name": "scratch", "mountPath": "/data"} | changes])


def interface(**changes):
    return {"extraInterfaces": [DEBUG | changes]}


def volume(**fields):
    return pods(volumes=[*PODS["volumes"], {"name": "more"} | fields])


REFUSED = {
    "PVC": (volume(persistentVolumeClaim={"claimName": "bank-ledger-0"}), "could reach a ledger"),
    "host path": (volume(hostPath={"path": "/var/lib"}), "could reach a ledger"),
    "volume name": (volume(name="ledger", emptyDir={}), "reserves"),
    "ledger in CCF": (mount(name="ledger"), "pods.volumes"),
    "ledger in a sidecar": (sidecar(volumeMounts=[{"name": "ledger", "mountPath": "/data"}]), "pods.volumes"),
    **{path: (mount(mountPath=path), "mountPath") for path in ("/", "/ledger/current/x", "//config", "/a/../work")},
    "subPath": (mount(subPath="../x"), "subPath"),
    "container name": (sidecar(name="ccf"), "reserves"),
    "quantity": (sidecar(resources={"requests": {"cpu": "much"}}), "quantity"),
    "our port in a sidecar": (sidecar(ports=[{"name": "web", "containerPort": 8080}]), "reserves"),
    "port of two sidecars": (pods(sidecars=[AGENT, AGENT | {"name": "other"}]), "own name and number"),
    "port of a sidecar": (interface(port=9100), "own name and number"),
    "port of two interfaces": ({"extraInterfaces": [DEBUG, DEBUG | {"name": "other"}]}, "own name and number"),
    "our port": (interface(port=8082), "reserves"),
    "our interface": (interface(name="operator"), "reserves"),
    "invalid expression": (interface(acceptedEndpoints=["a)|(.*"]), "acceptedEndpoints"),
    "session limits": (interface(maxOpenSessionsSoft=2000), "maxOpenSessionsHard"),
    "two values": ({"env": [TOKEN | {"value": "x"}]}, "valueFrom"),
    "no source": (sidecar(env=[{"name": "A", "valueFrom": {}}]), "secretKeyRef"),
    "our node data": ({"nodeData": {"name": "x"}}, "nodeData"),
}


def create(control_plane, changes, *flags):
    manifest = json.dumps(minimal(**ADDITIONS | changes))
    return control_plane.kubectl("create", "--dry-run=server", *flags, "-f", "-", stdin=manifest)


def test_additions_are_stored_unchanged(create_network):
    stored = create_network(minimal(**ADDITIONS))["spec"]
    assert CCFNetworkSpec.model_validate(stored) == CCFNetworkSpec.model_validate(minimal(**ADDITIONS)["spec"])


@pytest.mark.parametrize(("changes", "expected"), REFUSED.values(), ids=REFUSED)
def test_bad_addition_is_refused_even_without_strict_validation(control_plane, changes, expected):
    done = create(control_plane, changes, "--validate=false")
    assert done.returncode != 0
    assert expected in done.stderr


def test_pattern_that_ccf_cannot_use_is_refused_with_the_fix(control_plane):
    patterns = REFUSED_AT_ADMISSION + MISREAD
    networks = "\n".join(json.dumps(minimal(**interface(acceptedEndpoints=["/a", pattern]))) for pattern in patterns)
    done = control_plane.kubectl("create", "--dry-run=server", "-f", "-", stdin=networks)
    assert done.stderr.count(r"as in /app/accounts/\{id\}") == len(patterns)


def test_usable_patterns_are_admitted_up_to_the_size_limits(control_plane):
    patterns = [*USABLE, *["a" * 256] * 128][:128]
    interfaces = [{"name": f"i{n}", "port": 9000 + n, "acceptedEndpoints": patterns[n::8]} for n in range(8)]
    done = create(control_plane, {"extraInterfaces": interfaces})
    assert done.returncode == 0, done.stderr


def test_sidecar_has_no_privileges_hooks_or_probes(control_plane):
    fields = {"securityContext": {"privileged": True}, "lifecycle": {}, "readinessProbe": {}}
    done = create(control_plane, sidecar(**fields))
    assert all(f'unknown field "spec.pods.sidecars[0].{field}"' in done.stderr for field in fields)

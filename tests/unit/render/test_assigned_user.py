"""Pods whose user ID the platform assigns."""

from ccf_operator.api.node_status import Command
from ccf_operator.domain.spec_digests import pod_spec_digest, revision_digest
from ccf_operator.kube.parsing.pods import pod_view
from ccf_operator.render.helper_pods import scanner_pod
from ccf_operator.render.pod import pod
from support.specs import orders

PLATFORM = {"userAssignment": "Platform"}


def test_pods_set_no_ids_and_still_refuse_root() -> None:
    scanner = scanner_pod(orders.spec(pods=PLATFORM), orders.NETWORK, "stage", "claim", "claim-uid")
    for manifest in (scanner, *(pod(orders.order_of(command, pods=PLATFORM)) for command in Command)):
        spec = manifest["spec"]
        assert spec["securityContext"]["runAsNonRoot"] is True
        for part in (spec, *spec["containers"], *spec.get("initContainers", ())):
            assert not part["securityContext"].keys() & {"runAsUser", "runAsGroup", "fsGroup"}


def test_the_default_that_the_api_server_adds_to_existing_specs_replaces_no_node() -> None:
    before, after = orders.spec(pods={"runAsUser": 1000}), orders.spec(pods={"userAssignment": "Fixed"})
    assert (revision_digest(after), pod_spec_digest(after)) == (revision_digest(before), pod_spec_digest(before))


def test_the_assigned_user_is_read_from_the_ccf_container_and_not_from_a_sidecar() -> None:
    manifest = pod(orders.order_of(Command.START, pods=PLATFORM))
    manifest["metadata"] |= {"uid": "uid", "creationTimestamp": "2026-01-01T00:00:00Z"}
    containers = manifest["spec"]["containers"]
    containers.insert(0, {"name": "proxy", "securityContext": {"runAsUser": 1337}})
    assert pod_view(manifest).run_as_user is None
    containers[1]["securityContext"]["runAsUser"] = 1_000_680_000
    assert pod_view(manifest).run_as_user == 1_000_680_000

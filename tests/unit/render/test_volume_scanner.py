from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.model import labels
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.helper_pods import scanner_pod
from support.specs import orders

NETWORK = NetworkRef("b" * 40, "default", "0f1e2d3c-0000-0000-0000-000000000000")


def test_scanner_is_read_only_and_is_not_a_node_pod() -> None:
    made = scanner_pod(orders.spec(), NETWORK, "operator:1", "some-claim", "claim-uid")
    [container] = made["spec"]["containers"]
    [mount] = container["volumeMounts"]
    assert mount["readOnly"] is True
    assert container["securityContext"]["readOnlyRootFilesystem"] is True
    assert made["spec"]["securityContext"]["runAsNonRoot"] is True
    assert made["metadata"]["labels"][labels.NETWORK] == NETWORK.name
    assert labels.NODE not in made["metadata"]["labels"]
    assert "finalizers" not in made["metadata"]
    assert len(made["metadata"]["name"]) <= 63


def test_scanner_name_depends_on_the_pvc_uid() -> None:
    spec: CCFNetworkSpec = orders.spec()
    one, other = (
        scanner_pod(spec, NETWORK, "i", "claim", uid)["metadata"]["name"] for uid in ("a" * 36, "a" * 35 + "b")
    )
    assert one != other

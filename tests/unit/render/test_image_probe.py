from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.domain.effects import ProbeImage
from ccf_operator.domain.spec_digests import probe_digest
from ccf_operator.model import labels, names
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.helper_pods import image_probe_pod
from support.specs import orders

NETWORK = NetworkRef("b" * 40, "default", "0f1e2d3c-0000-0000-0000-000000000000")

COMMON = {"labels": {"team": "ledgers"}, "annotations": {"mesh.example/inject": "false"}, "runtimeClassName": "kata"}
"""Settings that apply to all pods of a network."""


def test_probe_uses_the_command_and_scheduling_of_a_node_and_mounts_nothing() -> None:
    wanted = orders.spec().model_dump(by_alias=True, exclude_none=True) | {
        "command": ["/app/bank"],
        "imagePullSecrets": [{"name": "registry"}],
        "pods": {"nodeSelector": {"disk": "fast"}, "tolerations": [{"operator": "Exists"}]} | COMMON,
    }
    spec = CCFNetworkSpec.model_validate(wanted)
    made = image_probe_pod(spec, NETWORK, ProbeImage(names.image_probe(NETWORK.name, probe_digest(spec))))
    [container] = made["spec"]["containers"]
    assert (container["image"], container["command"]) == (spec.image, ["/app/bank"])
    assert container["args"] == ["--version", "--config", "/config/config.json"]
    assert container["securityContext"]["readOnlyRootFilesystem"] is True
    assert made["spec"]["securityContext"]["runAsNonRoot"] is True
    assert made["spec"]["nodeSelector"] == {"disk": "fast"}
    assert made["spec"]["tolerations"] == [{"operator": "Exists"}]
    assert made["spec"]["imagePullSecrets"] == [{"name": "registry"}]
    assert made["spec"]["runtimeClassName"] == "kata"
    assert made["metadata"]["labels"]["team"] == "ledgers"
    assert made["metadata"]["annotations"]["mesh.example/inject"] == "false"
    assert "volumes" not in made["spec"]
    assert "finalizers" not in made["metadata"]
    assert labels.NODE not in made["metadata"]["labels"]
    assert made["metadata"]["name"] == names.image_probe(NETWORK.name, probe_digest(spec))
    assert len(made["metadata"]["name"]) <= 63

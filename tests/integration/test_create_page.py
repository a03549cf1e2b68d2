"""Follows docs/get-started/create-a-network.md against a real API server."""

import json

from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.domain.spec_references import resolve
from support.docs.pages import Reading
from support.docs.terminal import Terminal


def test_documented_commands_apply_a_network_whose_references_resolve(personal_environment, tmp_path):
    page = Reading("get-started/create-a-network.md", __file__)
    variables = {"CCF_IMAGE": "registry.example/app:1", "XDG_CONFIG_HOME": str(tmp_path / "config")}
    with Terminal(tmp_path, personal_environment | variables) as terminal:
        [generate_keys] = page.section("Collect the members' public files")
        for member in ("alice", "bob", "carol"):
            terminal.run(generate_keys.text.replace("name=alice", f"name={member}"))
        for section in ("Write the directory", "Apply the directory"):
            terminal.follow(page.section(section))
        page.finish()
        *others, network = json.loads(terminal.run("kubectl get -k bank -o json"))["items"]
        ask = "kubectl auth can-i --as=system:serviceaccount:ccf-operator:ccf-operator"
        requests = ("get secret/bank-operator", "get secret/other", "list secrets", "update secret/bank-operator")
        assert [terminal.run(f"{ask} {one} || true").strip() for one in requests] == ["yes", "no", "no", "no"]
    config_maps = [one for one in others if one["kind"] == "ConfigMap"]
    spec = CCFNetworkSpec.model_validate(network["spec"])
    references = resolve(spec, {one["metadata"]["name"]: one["data"] for one in config_maps})
    assert references.problems == ()
    assert spec.recovery.standing_approval.all_volumes_verified
    assert references.members[0].certificate == (tmp_path / "alice_cert.pem").read_text()

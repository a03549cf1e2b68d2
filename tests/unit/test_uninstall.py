from ccf_operator.uninstall import refusal


def test_uninstall_refusal_lists_the_networks_and_the_ways_to_proceed() -> None:
    message = refusal(["a/bank", "b/mint"], "helm rollback ccf-operator 7")
    assert "a/bank, b/mint" in message
    assert "kubectl delete ccfnetwork" in message
    assert "--no-hooks" in message
    assert message.endswith("helm rollback ccf-operator 7")

"""Tests the patterns of `allowedSecrets`, and the references that they apply to."""

from dataclasses import replace

import pytest

from ccf_operator.cli.preflight.omitted_settings import omitted_settings
from ccf_operator.model.allowed_secrets import AllowedSecrets
from support.domain.given import spec

KEYS = {"name": "keys"}
VOLUME = {"name": "volume", "secret": {"secretName": "keys"}}


@pytest.mark.parametrize(
    "part",
    [
        VOLUME,
        {"projected": {"sources": [{"configMap": {"name": "roots"}}, {"secret": KEYS}]}},
        {"csi": {"nodePublishSecretRef": KEYS}},
        {"env": [{"name": "TOKEN", "valueFrom": {"secretKeyRef": KEYS | {"optional": True}}}]},
        {"envFrom": [{"secretRef": KEYS}]},
        {"proxy": {"credentialsSecretRef": KEYS}},
    ],
)
def test_every_kind_of_reference_is_found(part: dict) -> None:
    assert AllowedSecrets.parse("none").refused("bank", [part]) == ["bank/keys"]


@pytest.mark.parametrize("text", ["*/*", "bank/*", "*/keys", "shop/*, bank/k*"])
def test_matching_secret_is_allowed(text: str) -> None:
    assert AllowedSecrets.parse(text).refused("bank", VOLUME) == []


@pytest.mark.parametrize("text", ["shop/*", "bank/key", "ank/keys", "bank/k.ys"])
def test_other_secret_is_refused(text: str) -> None:
    assert AllowedSecrets.parse(text).refused("bank", VOLUME) == ["bank/keys"]


@pytest.mark.parametrize("text", ["keys", "bank/", "a/b/c", "bank/[a-z]", "bank/keys,"])
def test_malformed_pattern_is_an_error(text: str) -> None:
    with pytest.raises(ValueError, match="NAMESPACE/NAME"):
        AllowedSecrets.parse(text)


@pytest.mark.parametrize("text", ["*/*", "bank/keys"])
def test_no_pattern_allows_the_secret_of_an_operator_member(text: str) -> None:
    allowed = replace(AllowedSecrets.parse(text), of_members=frozenset({"keys"}))
    assert allowed.refused("bank", VOLUME) == ["bank/keys (an operator member's key)"]


@pytest.mark.parametrize(("secret", "failures"), [("keys", ["network.secrets"]), ("other", [])])
def test_check_fails_if_the_nodes_use_the_secret_of_their_operator_member(secret: str, failures: list[str]) -> None:
    network = spec(pods={"volumes": [VOLUME]}, governance={"operatorMember": {"secretRef": {"name": secret}}})
    assert [finding.id for finding in omitted_settings(network)] == failures

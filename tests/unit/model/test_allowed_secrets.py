"""Tests the patterns of `allowedSecrets`, and the references that they apply to."""

from __future__ import annotations

import pytest

from ccf_operator.model.allowed_secrets import AllowedSecrets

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

"""Tests loading the settings. An error names the setting that is missing or invalid."""

import os
from unittest.mock import patch

import pytest

from ccf_operator.controller.replicas.sharding import Shard
from ccf_operator.controller.settings import BadSettings, Settings, load

REQUIRED = {"CCF_OPERATOR_IMAGE": "operator:1"}


def settings_of(variables: dict[str, str], *arguments: str) -> Settings:
    with patch.dict(os.environ, variables, clear=True):
        return load(arguments)


def test_only_the_image_is_required() -> None:
    settings = settings_of(REQUIRED)

    assert settings.image == "operator:1"
    assert settings.namespaces == ()
    assert settings.cluster_domain == "cluster.local"
    assert settings.log_format == "json"
    assert settings.health_port == 8080


def test_a_blank_variable_counts_as_absent() -> None:
    blank = {"CCF_OPERATOR_SHARD": "", "CCF_OPERATOR_HEALTH_PORT": " ", "CCF_OPERATOR_POD_LABELS": ""}

    assert settings_of({**REQUIRED, **blank}) == settings_of(REQUIRED)


def test_settings_are_read_from_environment_variables() -> None:
    settings = settings_of(
        {
            **REQUIRED,
            "CCF_OPERATOR_WATCH_NAMESPACES": " money, ,bank,money",
            "CCF_OPERATOR_ROLE_BINDING": "operator-networks",
            "CCF_OPERATOR_CLUSTER_DOMAIN": "cluster.example.",
            "CCF_OPERATOR_LOG_LEVEL": "DEBUG",
            "CCF_OPERATOR_LOG_FORMAT": "Console",
            "CCF_OPERATOR_HEALTH_PORT": "9090",
            "CCF_OPERATOR_SHARD": "1/2",
            "POD_NAME": "operator-abc",
            "POD_NAMESPACE": "operators",
            "NODE_NAME": "m7",
            "CCF_OPERATOR_POD_LABELS": "app.kubernetes.io/name=operator,app.kubernetes.io/instance=ops",
        }
    )

    assert settings.namespaces == ("bank", "money")
    assert settings.role_binding == "operator-networks"
    assert settings.cluster_domain == "cluster.example"
    assert (settings.log_level, settings.log_format) == ("debug", "console")
    assert settings.health_port == 9090
    assert settings.shard == Shard(1, 2)
    assert (settings.pod_name, settings.pod_namespace, settings.machine) == ("operator-abc", "operators", "m7")
    assert settings.pod_labels == {"app.kubernetes.io/name": "operator", "app.kubernetes.io/instance": "ops"}


@pytest.mark.parametrize("variables", [{}, {"CCF_OPERATOR_SHARD": "0/2"}])
def test_shard_flag_overrides_the_environment(variables: dict[str, str]) -> None:
    assert settings_of({**REQUIRED, **variables}, "--shard", "2/3").shard == Shard(2, 3)


def test_invalid_shard_flag_is_named_in_the_error(capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit, match="2"):
        settings_of(REQUIRED, "--shard", "2/2")
    error = capsys.readouterr().err.splitlines()[-1]
    assert "--shard" in error
    assert "INDEX/COUNT" in error


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("CCF_OPERATOR_IMAGE", ""),
        ("CCF_OPERATOR_LOG_LEVEL", "loud"),
        ("CCF_OPERATOR_LOG_FORMAT", "xml"),
        ("CCF_OPERATOR_HEALTH_PORT", "0"),
        *(("CCF_OPERATOR_LEASE_DURATION_SECONDS", value) for value in ("0", "2", "7.5", "15s", "301")),
        *(("CCF_OPERATOR_LEASE_RENEW_INTERVAL_SECONDS", value) for value in ("0", "3", "nan")),
        *(("CCF_OPERATOR_LEASE_POLL_INTERVAL_SECONDS", value) for value in ("-1", "3", "inf")),
        ("CCF_OPERATOR_SHARD", "2"),
        ("CCF_OPERATOR_SHARD", "2/2"),
        ("CCF_OPERATOR_HEALTH_PORT", "http"),
        ("CCF_OPERATOR_POD_LABELS", "operator"),
        ("CCF_OPERATOR_POD_LABELS", "app=operator"),  # Invalid without POD_NAMESPACE.
    ],
)
def test_invalid_variable_is_named_in_the_error(name: str, value: str) -> None:
    with pytest.raises(BadSettings, match=name):
        settings_of({**REQUIRED, name: value})

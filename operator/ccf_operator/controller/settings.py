"""Reads the operator's settings from environment variables and command-line arguments, which the chart sets."""

import argparse
from collections.abc import Sequence
from typing import Any, Literal, Self

from pydantic import Field, ValidationError, ValidationInfo, field_validator, model_validator
from pydantic_settings import BaseSettings, SettingsConfigDict

from ccf_operator import __version__
from ccf_operator.controller.replicas.election import MAX_DURATION, LeaseTimes
from ccf_operator.controller.replicas.sharding import ALL, Shard
from ccf_operator.model.allowed_secrets import ALL_SECRETS, AllowedSecrets


class BadSettings(ValueError):
    """A setting is missing or invalid."""


class Settings(BaseSettings):
    """The operator's startup settings. Each one comes from an environment variable."""

    model_config = SettingsConfigDict(
        frozen=True,
        extra="ignore",
        populate_by_name=True,
        str_strip_whitespace=True,
        case_sensitive=True,
        enable_decoding=False,  # lists and labels are written with commas, not as JSON
        validate_default=False,
    )

    image: str = Field(
        validation_alias="CCF_OPERATOR_IMAGE",
        description="the operator's own image, which node pods use to prepare their volumes",
    )
    namespaces: tuple[str, ...] = Field(
        default=(),
        validation_alias="CCF_OPERATOR_WATCH_NAMESPACES",
        description="comma-separated namespaces to watch, or empty for all namespaces",
    )
    role_binding: str = Field(
        default="",
        validation_alias="CCF_OPERATOR_ROLE_BINDING",
        description="the RoleBinding that grants the operator its permissions in each watched namespace, if any",
    )
    lease: str = Field(
        default="",
        validation_alias="CCF_OPERATOR_LEASE",
        description="the Lease for leader election in the operator's namespace, or empty for a single replica",
    )
    lease_duration: int = Field(
        default=LeaseTimes.duration,
        ge=1,
        le=MAX_DURATION,
        validation_alias="CCF_OPERATOR_LEASE_DURATION_SECONDS",
        description="the whole seconds without a renewal after which a passive replica takes the Lease",
    )
    lease_renew_interval: float = Field(
        default=LeaseTimes.renew_interval,
        ge=0.1,
        allow_inf_nan=False,
        validation_alias="CCF_OPERATOR_LEASE_RENEW_INTERVAL_SECONDS",
        description="the seconds between two renewals of the Lease",
    )
    lease_poll_interval: float = Field(
        default=LeaseTimes.poll_interval,
        ge=0.1,
        allow_inf_nan=False,
        validation_alias="CCF_OPERATOR_LEASE_POLL_INTERVAL_SECONDS",
        description="the seconds between two reads of the Lease by a passive replica",
    )
    shard: Shard = Field(
        default=ALL,
        validation_alias="CCF_OPERATOR_SHARD",
        description="the shard of networks to manage as INDEX/COUNT, starting at 0, or empty for all networks",
    )
    allowed_secrets: AllowedSecrets = Field(
        default=ALL_SECRETS,
        validation_alias="CCF_OPERATOR_ALLOWED_SECRETS",
        description="comma-separated NAMESPACE/NAME patterns of the Secrets that pods may use, or none",
    )
    has_patch_guard: bool = Field(
        default=False,
        validation_alias="CCF_OPERATOR_PATCH_GUARD",
        description="true if an admission policy refuses the operator's pod updates that would stop a node, or false "
        "to try each such update in a dry run first",
    )
    cluster_domain: str = Field(
        default="cluster.local", validation_alias="CCF_OPERATOR_CLUSTER_DOMAIN", description="the cluster's DNS domain"
    )
    log_level: Literal["debug", "info", "warning", "error"] = Field(
        default="info", validation_alias="CCF_OPERATOR_LOG_LEVEL", description="the lowest level that is logged"
    )
    log_format: Literal["json", "console"] = Field(
        default="json", validation_alias="CCF_OPERATOR_LOG_FORMAT", description="the format of log lines"
    )
    health_port: int = Field(
        default=8080,
        ge=1,
        le=65535,
        validation_alias="CCF_OPERATOR_HEALTH_PORT",
        description="the port that serves health probes and metrics",
    )
    traces_endpoint: str = Field(
        default="",
        validation_alias="OTEL_EXPORTER_OTLP_ENDPOINT",
        description="the OTLP/HTTP endpoint that receives traces, or empty to disable tracing",
    )
    pod_name: str = Field(
        default="ccf-operator",
        validation_alias="POD_NAME",
        description="the operator's identity in Events and in the Lease",
    )
    pod_namespace: str = Field(
        default="", validation_alias="POD_NAMESPACE", description="the namespace of the operator's pod and Lease"
    )
    pod_labels: dict[str, str] = Field(
        default={},
        validation_alias="CCF_OPERATOR_POD_LABELS",
        description="comma-separated KEY=VALUE labels that only the operator's pods have, which a NetworkPolicy uses "
        "to restrict access to the nodes' operator interface, or empty for no NetworkPolicy",
    )
    pod_ip: str = Field(
        default="",
        validation_alias="POD_IP",
        description="the primary address of the operator's pod, which shows whether the cluster prefers IPv6",
    )
    machine: str = Field(
        default="",
        validation_alias="NODE_NAME",
        description="the Kubernetes node that runs the operator, which is reported if no CCF node is reachable",
    )

    @property
    def lease_times(self) -> LeaseTimes:
        """The times of the leader election."""
        return LeaseTimes(self.lease_duration, self.lease_renew_interval, self.lease_poll_interval)

    @model_validator(mode="after")
    def _check_lease_times(self) -> Self:
        for name, interval in (("RENEW", self.lease_renew_interval), ("POLL", self.lease_poll_interval)):
            if self.lease_duration < 3 * interval:
                raise ValueError(
                    f"CCF_OPERATOR_LEASE_DURATION_SECONDS ({self.lease_duration}) must be at least three times "
                    f"CCF_OPERATOR_LEASE_{name}_INTERVAL_SECONDS ({interval:g})"
                )
        return self

    @model_validator(mode="before")
    @classmethod
    def _without_blanks(cls, given: dict[str, Any]) -> dict[str, Any]:
        return {name: value for name, value in given.items() if not isinstance(value, str) or value.strip()}

    @field_validator("namespaces", mode="before")
    @classmethod
    def _split(cls, given: Any) -> Any:
        return sorted({name.strip() for name in given.split(",")} - {""}) if isinstance(given, str) else given

    @field_validator("shard", mode="before")
    @classmethod
    def _as_shard(cls, given: Any) -> Any:
        return Shard.parse(given) if isinstance(given, str) else given

    @field_validator("allowed_secrets", mode="before")
    @classmethod
    def _as_patterns(cls, given: Any) -> Any:
        return AllowedSecrets.parse(given) if isinstance(given, str) else given

    @field_validator("pod_labels", mode="before")
    @classmethod
    def _as_labels(cls, given: Any, info: ValidationInfo) -> Any:
        if not isinstance(given, str):
            return given
        pairs = [pair.strip().partition("=") for pair in given.split(",")]
        if not all(key and value for key, _, value in pairs):
            raise ValueError("must be a comma-separated list of KEY=VALUE pairs")
        if not info.data.get("pod_namespace"):
            raise ValueError("POD_NAMESPACE must also be set, to the namespace of the operator's pods")
        return {key: value for key, _, value in pairs}

    @field_validator("log_level", "log_format", mode="before")
    @classmethod
    def _lowercase(cls, given: str) -> str:
        return given.lower()

    @field_validator("cluster_domain")
    @classmethod
    def _without_root(cls, given: str) -> str:
        return given.strip(".")


def load(arguments: Sequence[str]) -> Settings:
    """Read the settings from the environment and from `arguments`, which take precedence.

    An empty variable counts as unset. Raises BadSettings, which names the variable. Raises SystemExit for --help,
    --version and invalid arguments.
    """
    parser = argparse.ArgumentParser(prog="ccf-operator", epilog="All other settings come from environment variables.")
    parser.add_argument("--version", action="version", version=f"%(prog)s {__version__}")
    parser.add_argument(
        "--shard",
        dest="CCF_OPERATOR_SHARD",
        type=_shard_argument,
        default=argparse.SUPPRESS,
        metavar="INDEX/COUNT",
        help="Shard of networks to manage. INDEX starts at 0. Overrides CCF_OPERATOR_SHARD.",
    )
    try:
        return Settings(**vars(parser.parse_args(arguments)))
    except ValidationError as error:
        [first, *_] = error.errors()
        if not first["loc"]:  # The error concerns several variables, and its message names them.
            raise BadSettings(str(first["ctx"]["error"])) from error
        name = str(first["loc"][0])
        descriptions = {field.validation_alias: field.description for field in Settings.model_fields.values()}
        raise BadSettings(f"{name} ({descriptions[name]}): {first['msg']}") from error


def _shard_argument(text: str) -> Shard:
    try:
        return Shard.parse(text)
    except ValueError as error:  # argparse shows a custom message only for ArgumentTypeError.
        raise argparse.ArgumentTypeError(str(error)) from error

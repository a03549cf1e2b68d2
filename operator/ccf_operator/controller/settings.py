"""The operator's settings, from its environment and its command line; the chart sets them."""

from __future__ import annotations

import argparse
from collections.abc import Sequence
from typing import Any, Literal

from pydantic import Field, ValidationError, ValidationInfo, field_validator, model_validator
from pydantic_settings import BaseSettings, SettingsConfigDict

from ccf_operator import __version__
from ccf_operator.controller.replicas.sharding import ALL, Shard


class BadSettings(ValueError):
    """A setting is missing or makes no sense."""


class Settings(BaseSettings):
    """What the operator is told when it starts, by the variables of its environment."""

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
        description="the operator's own image, with which nodes stage their volumes",
    )
    namespaces: tuple[str, ...] = Field(
        default=(),
        validation_alias="CCF_OPERATOR_WATCH_NAMESPACES",
        description="the namespaces that it watches, with commas between; empty: all",
    )
    role_binding: str = Field(
        default="",
        validation_alias="CCF_OPERATOR_ROLE_BINDING",
        description="the RoleBinding that gives the operator its rights in each of them; empty: it has them otherwise",
    )
    lease: str = Field(
        default="",
        validation_alias="CCF_OPERATOR_LEASE",
        description="the Lease, in the operator's namespace, that one of several operators holds; empty: there is one",
    )
    shard: Shard = Field(
        default=ALL,
        validation_alias="CCF_OPERATOR_SHARD",
        description="which share of the networks it looks after, INDEX/COUNT from 0/COUNT on; empty: all",
    )
    cluster_domain: str = Field(
        default="cluster.local", validation_alias="CCF_OPERATOR_CLUSTER_DOMAIN", description="the cluster's DNS domain"
    )
    log_level: Literal["debug", "info", "warning", "error"] = Field(
        default="info", validation_alias="CCF_OPERATOR_LOG_LEVEL", description="how much it logs"
    )
    log_format: Literal["json", "console"] = Field(
        default="json", validation_alias="CCF_OPERATOR_LOG_FORMAT", description="for programs or for people"
    )
    health_port: int = Field(
        default=8080,
        ge=1,
        le=65535,
        validation_alias="CCF_OPERATOR_HEALTH_PORT",
        description="the port of its probes and metrics",
    )
    traces_endpoint: str = Field(
        default="",
        validation_alias="OTEL_EXPORTER_OTLP_ENDPOINT",
        description="the collector that gets traces, by OTLP over HTTP; empty: none are made",
    )
    pod_name: str = Field(default="ccf-operator", validation_alias="POD_NAME", description="signs events")
    pod_namespace: str = Field(default="", validation_alias="POD_NAMESPACE", description="where its Lease is")
    pod_labels: dict[str, str] = Field(
        default={},
        validation_alias="CCF_OPERATOR_POD_LABELS",
        description="labels that the operator's pods alone bear, KEY=VALUE with commas between: a NetworkPolicy then "
        "keeps everybody else from the nodes' operator interfaces; empty: none is made",
    )
    machine: str = Field(
        default="",
        validation_alias="NODE_NAME",
        description="the Kubernetes Node it runs on; people are told where it reaches no node from there",
    )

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

    @field_validator("pod_labels", mode="before")
    @classmethod
    def _as_labels(cls, given: Any, info: ValidationInfo) -> Any:
        if not isinstance(given, str):
            return given
        pairs = [pair.strip().partition("=") for pair in given.split(",")]
        if not all(key and value for key, _, value in pairs):
            raise ValueError("should be KEY=VALUE, with commas between")
        if not info.data.get("pod_namespace"):
            raise ValueError("POD_NAMESPACE must say where those pods are")
        return {key: value for key, _, value in pairs}

    @field_validator("log_level", "log_format", mode="before")
    @classmethod
    def _in_any_case(cls, given: str) -> str:
        return given.lower()

    @field_validator("cluster_domain")
    @classmethod
    def _without_root(cls, given: str) -> str:
        return given.strip(".")


def load(arguments: Sequence[str]) -> Settings:
    """Settings from the variables of this process, of which an empty one counts as absent, and the arguments of its
    command line, which win.

    Raises BadSettings, naming the variable; SystemExit for --help, --version and invalid arguments.
    """
    parser = argparse.ArgumentParser(prog="ccf-operator", epilog="All else is set by variables of the environment.")
    parser.add_argument("--version", action="version", version=f"%(prog)s {__version__}")
    parser.add_argument(
        "--shard",
        dest="CCF_OPERATOR_SHARD",
        type=_shard_argument,
        default=argparse.SUPPRESS,
        metavar="INDEX/COUNT",
        help="which share of the networks it looks after, from 0/COUNT on; in place of CCF_OPERATOR_SHARD",
    )
    try:
        return Settings(**vars(parser.parse_args(arguments)))
    except ValidationError as error:
        [first, *_] = error.errors()
        name = str(first["loc"][0])
        meant = {field.validation_alias: field.description for field in Settings.model_fields.values()}
        raise BadSettings(f"{name} ({meant[name]}): {first['msg']}") from error


def _shard_argument(text: str) -> Shard:
    try:
        return Shard.parse(text)
    except ValueError as error:  # argparse shows the words of no other error than its own
        raise argparse.ArgumentTypeError(str(error)) from error

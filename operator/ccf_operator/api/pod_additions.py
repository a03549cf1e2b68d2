"""These models define what users can add to the pod of a node: variables, volumes and sidecars.

They are subsets of the Kubernetes types. They omit every field that could reach the ledger volume, such as PVCs, host
paths and privileges, or that could hold up the pod, such as probes and lifecycle hooks.
"""

from __future__ import annotations

from typing import Annotated, Any, Literal, Self

from pydantic import Field, StringConstraints, model_validator

from ccf_operator.api.base import ApiModel
from ccf_operator.api.references import DataKeyRef, LocalRef, ObjectName
from ccf_operator.api.resources import Amount, ResourceRequirements

IMAGE_PATTERN = r"^\S+$"
VARIABLE_NAME_PATTERN = r"^[-._a-zA-Z][-._a-zA-Z0-9]*$"
NAME_PATTERN = r"^[a-z]([-a-z0-9]*[a-z0-9])?$"
PORT_NAME_PATTERN = r"^[a-z](-?[a-z0-9])*$"
_SEGMENT = r"[.]?[-_a-zA-Z0-9][-._a-zA-Z0-9]*"
MOUNT_PATH_PATTERN = f"^(/{_SEGMENT})+$"
SUB_PATH_PATTERN = f"^{_SEGMENT}(/{_SEGMENT})*$"

BY_NAME: dict[str, Any] = {"x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["name"]}
_BY_PATH: dict[str, Any] = {**BY_NAME, "x-kubernetes-list-map-keys": ["mountPath"]}

Image = Annotated[str, StringConstraints(pattern=IMAGE_PATTERN, min_length=1, max_length=1024)]
Port = Annotated[int, Field(ge=1024, le=65535)]
PortName = Annotated[str, StringConstraints(pattern=PORT_NAME_PATTERN, max_length=15)]
_Name = Annotated[str, StringConstraints(pattern=NAME_PATTERN, max_length=63)]
_Text = Annotated[str, StringConstraints(max_length=4096)]
_Optional = Annotated[bool | None, Field(description="If true, it does not have to exist.")]


class SecretKeySelector(DataKeyRef):
    """A key of a Secret."""

    optional: _Optional = None


class FieldSelector(ApiModel):
    """A field of the pod."""

    field_path: Literal["metadata.name", "metadata.namespace", "spec.nodeName", "status.podIP", "status.hostIP"] = (
        Field(description="Path of the field.")
    )


class VariableSource(ApiModel):
    """The source of a variable's value."""

    secret_key_ref: SecretKeySelector | None = Field(default=None, description="Key of a Secret.")
    field_ref: FieldSelector | None = Field(default=None, description="Field of the pod.")


class EnvironmentVariable(ApiModel):
    """An environment variable of a container."""

    name: Annotated[str, StringConstraints(pattern=VARIABLE_NAME_PATTERN, max_length=253)] = Field(
        description="Name of the variable."
    )
    value: _Text | None = Field(default=None, description="Value of the variable.")
    value_from: VariableSource | None = Field(default=None, description="Source of the value.")

    @model_validator(mode="after")
    def _one_of(self) -> Self:
        if (self.value is None) == (self.value_from is None):
            raise ValueError("Set exactly one of value and valueFrom.")
        return self


class ConfigMapVolume(LocalRef):
    """A volume with one file for each key of a ConfigMap."""

    optional: _Optional = None


class SecretVolume(ApiModel):
    """A volume with one file for each key of a Secret."""

    secret_name: ObjectName = Field(description="Name of the Secret.")
    optional: _Optional = None


class EmptyDirVolume(ApiModel):
    """A temporary directory."""

    medium: Literal["Memory"] | None = Field(default=None, description="If Memory, the directory is a tmpfs.")
    size_limit: Amount = Field(default=None, description="Size above which the kubelet evicts the pod.")


class Volume(ApiModel):
    """An additional volume of a node's pod."""

    name: _Name = Field(description="Name of the volume.")
    config_map: ConfigMapVolume | None = Field(default=None, description="ConfigMap that provides the files.")
    secret: SecretVolume | None = Field(default=None, description="Secret that provides the files.")
    empty_dir: EmptyDirVolume | None = Field(default=None, description="Directory that is deleted with the pod.")


class VolumeMount(ApiModel):
    """A mount of an additional volume."""

    name: str = Field(max_length=63, description="Name of a volume in `pods.volumes`.")
    mount_path: str = Field(pattern=MOUNT_PATH_PATTERN, max_length=256, description="Path in the container.")
    sub_path: Annotated[str, StringConstraints(pattern=SUB_PATH_PATTERN, max_length=256)] | None = Field(
        default=None, description="Part of the volume to mount."
    )
    read_only: bool | None = Field(default=None, description="If true, the mount is read-only.")


VolumeMounts = Annotated[list[VolumeMount], Field(max_length=16, json_schema_extra=_BY_PATH)]


class ContainerPort(ApiModel):
    """A TCP port of a sidecar."""

    name: PortName = Field(description="Name of the port.")
    container_port: Port = Field(description="TCP port number.")


class Sidecar(ApiModel):
    """A container that runs alongside CCF."""

    name: _Name = Field(description="Name of the container.")
    image: Image = Field(description="Container image.")
    image_pull_policy: Literal["Always", "IfNotPresent", "Never"] | None = Field(
        default=None, description="Pull policy of the image. Defaults to IfNotPresent."
    )
    command: list[_Text] = Field(default_factory=list, max_length=64, description="Replaces the image's entrypoint.")
    args: list[_Text] = Field(default_factory=list, max_length=64, description="Arguments of the entrypoint.")
    env: list[EnvironmentVariable] = Field(
        default_factory=list, max_length=64, description="Environment variables.", json_schema_extra=BY_NAME
    )
    ports: list[ContainerPort] = Field(
        default_factory=list,
        max_length=8,
        description="Ports that the NetworkPolicy opens to `networkPolicy.clients`.",
        json_schema_extra=BY_NAME,
    )
    resources: ResourceRequirements | None = Field(
        default=None, description="Resources, in addition to `pods.resources`."
    )
    volume_mounts: VolumeMounts = Field(default_factory=list, description="Volumes to mount.")

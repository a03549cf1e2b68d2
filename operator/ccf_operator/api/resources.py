"""These models define the resources of helper pods and sidecars."""

from __future__ import annotations

from typing import Annotated

from pydantic import Field, StringConstraints

from ccf_operator.api.base import ApiModel

QUANTITY_PATTERN = r"^([0-9]+([.][0-9]*)?|[.][0-9]+)([KMGTPE]i|[mkMGTPE]|[eE][0-9]{1,2})?$"

_Quantity = Annotated[int, Field(ge=0)] | Annotated[str, StringConstraints(pattern=QUANTITY_PATTERN)]
Amount = Annotated[_Quantity | None, Field(json_schema_extra={"maxLength": 32, "pattern": QUANTITY_PATTERN})]


class ResourceAmounts(ApiModel):
    """Amounts of the resources that a container uses."""

    cpu: Amount = Field(default=None, description="CPU, such as `250m`.")
    memory: Amount = Field(default=None, description="Memory, such as `256Mi`.")
    ephemeral_storage: Amount = Field(
        default=None, alias="ephemeral-storage", description="Local disk space, such as `1Gi`."
    )


class ResourceRequirements(ApiModel):
    """Resource requests and limits of a container."""

    requests: ResourceAmounts | None = Field(default=None, description="Resources to reserve.")
    limits: ResourceAmounts | None = Field(default=None, description="Maximum resources that a container can use.")

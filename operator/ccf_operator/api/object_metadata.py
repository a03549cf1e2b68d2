"""This model defines the labels and annotations that you add to all objects of a network."""

from __future__ import annotations

from typing import Annotated

from pydantic import Field, StringConstraints

from ccf_operator.api.base import ApiModel
from ccf_operator.api.pod_settings import MetadataValue

LABEL_VALUE_PATTERN = r"^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$"

VIRTUAL_NODE_PREFIX = "microsoft.containerinstance.virtualnode."
"""The prefix of the annotations that configure a confidential pod. Some change what its security policy must allow."""


class ObjectMetadata(ApiModel):
    """Labels and annotations for the objects that the operator creates for a network."""

    # No rollout tries a new value, so an invalid one must not wait in the spec until a recovery needs a pod.
    labels: dict[str, Annotated[str, StringConstraints(pattern=LABEL_VALUE_PATTERN, max_length=63)]] | None = Field(
        default=None, max_length=32, description="Additional labels, for example an owner that a policy requires."
    )
    annotations: dict[str, MetadataValue] | None = Field(
        default=None, max_length=32, description="Additional annotations."
    )

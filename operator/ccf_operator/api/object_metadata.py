"""This model defines the labels and annotations that you add to all objects of a network."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated

from pydantic import Field, StringConstraints

from ccf_operator.api.base import ApiModel
from ccf_operator.api.pod_settings import MetadataValue

LABEL_VALUE_PATTERN = r"^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$"

VIRTUAL_NODE_PREFIX = "microsoft.containerinstance.virtualnode."
"""The prefix of the annotations that configure a confidential pod. Some change what its security policy must allow."""

ANNOTATIONS_LIMIT = 250_000
"""The bytes that the user's annotations and an encoded security policy can have on one object. Kubernetes allows
256 KiB for all annotations, and the rest is for those that the operator adds."""


def annotation_bytes(annotations: Mapping[str, str]) -> int:
    """Return the size of annotations as the API server counts it."""
    return sum(len(f"{key}{value}".encode()) for key, value in annotations.items())


class ObjectMetadata(ApiModel):
    """Labels and annotations for the objects that the operator creates for a network."""

    # No rollout tries a new value, so an invalid one must not wait in the spec until a recovery needs a pod.
    labels: dict[str, Annotated[str, StringConstraints(pattern=LABEL_VALUE_PATTERN, max_length=63)]] | None = Field(
        default=None, max_length=32, description="Additional labels, for example an owner that a policy requires."
    )
    annotations: dict[str, MetadataValue] | None = Field(
        default=None, max_length=32, description="Additional annotations."
    )

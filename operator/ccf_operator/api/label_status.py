"""This model records the nodes whose labels the operator cannot change without stopping them."""

from __future__ import annotations

from pydantic import Field

from ccf_operator.api.base import StatusModel


class RefusedLabels(StatusModel):
    """The nodes that lack a change to their labels, because admission rewrites their pods in each update."""

    nodes: list[str] = Field(default_factory=list, description="Names of the nodes that still need the change.")
    first_replacement: int = Field(
        description="Number of the first node that was planned after the first refusal. It and all later nodes count "
        "as replacements."
    )
    stopped: bool = Field(
        default=False,
        description="Whether the labels of a replacement were refused too. The operator then replaces no node for "
        "this reason, until a replacement gets its labels.",
    )

"""Describes the chart's admission policies for `spec.deletionProtection`, which the operator and the plugin test."""

from ccf_operator.model.labels import GROUP

PROBE = f"{GROUP}/probe-deletion-protection"
"""The policy refuses a dry run that adds this annotation to a network. That test needs no permission to delete."""

INSTALL = (
    "Install the admission policies with the chart value deletionProtection.policies=Always. They require Kubernetes "
    "1.30 or later, and an installer who may manage them. An upgrade does not add them by default."
)


def is_refusal(error: str) -> bool:
    """Return whether an error from the API server comes from one of the policies."""
    return "ValidatingAdmissionPolicy" in error and "spec.deletionProtection" in error

"""The pod that asks the spec's image which version of CCF it holds, before there is a node of it."""

from __future__ import annotations

from typing import Any

from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.contract.layout import CCF
from ccf_operator.domain.effects import ProbeImage
from ccf_operator.domain.spec_digests import probe_digest
from ccf_operator.model import labels
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.pod import confined
from ccf_operator.render.short_lived_pod import RESOURCES, schedule_like_nodes, short_lived_pod


def image_probe_pod(spec: CCFNetworkSpec, network: NetworkRef, probe: ProbeImage) -> dict[str, Any]:
    """A pod that runs a node's command with `--version`, or the probe's, where a node may run; it mounts nothing."""
    made_of = probe_digest(spec)
    container: dict[str, Any] = {
        "name": CCF,
        "image": spec.image,
        "command": list(probe.command or spec.command),
        "args": [] if probe.command else ["--version"],
        "resources": RESOURCES,
        "securityContext": confined(),
        "terminationMessagePolicy": "FallbackToLogsOnError",
    }
    if spec.image_pull_policy is not None:
        container["imagePullPolicy"] = spec.image_pull_policy
    manifest = short_lived_pod(spec, network, name=probe.pod, role=labels.Role.PROBE, container=container)
    schedule_like_nodes(manifest, spec)
    manifest["metadata"]["annotations"][labels.SPEC_DIGEST] = made_of
    manifest["spec"]["terminationGracePeriodSeconds"] = 0
    if spec.pods.service_account_name is not None:  # which may bring secrets to pull the image with
        manifest["spec"]["serviceAccountName"] = spec.pods.service_account_name
    return manifest

"""Implements `policy template`, which prints the input for the generator of a confidential network's policy."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated, Any

import typer

from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.versions.releases import ASSUMED
from ccf_operator.ccf.versions.settings import version_problem
from ccf_operator.cli.arguments import completion_words
from ccf_operator.cli.arguments.manifest_file import manifest_name, parse_spec, read_manifests
from ccf_operator.cli.arguments.options import on_cluster
from ccf_operator.cli.arguments.version_option import supported_version
from ccf_operator.cli.cluster.kubectl import Kubectl
from ccf_operator.cli.cluster.network import load
from ccf_operator.cli.cluster.tolerant_reading import UPGRADE
from ccf_operator.cli.display.formatting import Format
from ccf_operator.cli.display.output import write
from ccf_operator.cli.display.terminal import warn
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.preflight import policy_template
from ccf_operator.cli.preflight.manifest import parse_manifest
from ccf_operator.domain.default_durability import with_default_durability
from ccf_operator.domain.image_versions import version_of_image

policy = typer.Typer(no_args_is_help=True, help="Prepare the security policy of a confidential network.")

Name = Annotated[
    str | None,
    typer.Argument(
        metavar="NETWORK",
        help="Name of the CCFNetwork. You can omit it if the manifest contains only one network.",
        autocompletion=completion_words.networks,
    ),
]
File = Annotated[
    list[Path] | None,
    typer.Option(
        *("--filename", "-f"),
        metavar="FILE",
        help="Read the network from this manifest, and do not contact the cluster. Specify - to read the standard "
        "input. You can repeat this option.",
    ),
]
Version = Annotated[
    str | None,
    typer.Option(
        "--ccf-version",
        metavar="VERSION",
        help="CCF version in the image. The default is spec.ccfVersion, or the version that the operator detected.",
    ),
]


@policy.command("template")
@on_cluster
async def template(kubectl: Kubectl, name: Name = None, filename: File = None, ccf_version: Version = None) -> None:
    """Print the input for Microsoft's policy generator.

    Pass the output to 'az confcom acipolicygen --virtual-node-yaml'. The resulting policy fits every node of the
    network. Generate a new policy whenever the output changes, for example after you change the image, the command,
    the environment variables or the log level.
    """
    wanted = supported_version(ccf_version) if ccf_version is not None else None
    if filename:
        name, raw = _from_manifest(filename, name)
        spec, status = parse_spec(raw, name, Exit.USAGE, "Correct the manifest."), NetworkStatus()
    elif name is not None:
        network = await load(kubectl, name)
        # A field that this plugin does not know could change the pod, so it is an error here.
        spec, status = parse_spec(network.spec, name, Exit.CLUSTER, UPGRADE), network.status
    else:
        raise Failure(Exit.USAGE, "No network is specified.", "Specify its name, or its manifest with --filename.")
    if not spec.is_confidential:
        why = f"CCFNetwork {name} does not set spec.confidential, so its pods have no security policy."
        fix = "Add spec.confidential to the manifest, and pass it with --filename. The ConfigMap need not exist yet."
        raise Failure(Exit.USAGE, why, fix)
    if wanted is None and spec.ccf_version is not None:
        wanted = supported_version(spec.ccf_version, "spec.ccfVersion:")
    version = wanted or version_of_image(spec, status.images)
    if problem := version_problem(spec, version):
        if version is not None:
            raise Failure(Exit.USAGE, f"The operator would start no node of CCFNetwork {name}.", problem)
        warn(problem)
    spec = with_default_durability(spec, status)
    write(policy_template.template(spec, version or ASSUMED), Format.YAML)
    if version is None and policy_template.depends_on_version(spec):
        warn(
            "The template assumes the newest major version of CCF, because the version in the image is unknown. Other "
            "major versions have other arguments. Specify the version with --ccf-version."
        )
    images = {"spec.image": spec.image, **{f"the image of sidecar {one.name}": one.image for one in spec.pods.sidecars}}
    for field, image in images.items():
        if not policy_template.is_pinned(image):
            warn(
                f"The image {image} is not pinned by digest. If its tag moves, the policy denies every new node, "
                f"including those of a recovery. Add @sha256:DIGEST to {field}."
            )
    if spec.dns_suffix is None:
        warn(
            "spec.dnsSuffix is not set. Confidential pods have no cluster DNS by default, so the nodes may not find "
            "each other. Set it before you create the network. It does not change the policy."
        )


def _from_manifest(files: list[Path], name: str | None) -> tuple[str, Any]:
    """Return the name and the raw spec of the selected network. Raises Failure unless exactly one matches."""
    source = manifest_name(files)
    networks = parse_manifest(read_manifests(files, lenient=True), source, "default", enforced=False).networks
    matching = [one for one in networks if name in (None, one["metadata"]["name"])]
    if len(matching) == 1:
        return matching[0]["metadata"]["name"], matching[0].get("spec")
    if not networks:
        raise Failure(Exit.USAGE, f"{source} contains no CCFNetwork.", "Provide the manifest of the network.")
    problem = "more than one matching CCFNetwork" if matching else f"no CCFNetwork named {name!r}"
    names = ", ".join(one["metadata"]["name"] for one in networks)
    why = f"{source} contains {problem}. It contains these networks: {names}."
    raise Failure(Exit.USAGE, why, "Specify a name that occurs exactly once in the manifest.")

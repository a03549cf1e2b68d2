"""An existing cluster needs the operator's image and a CCF image.

The demo uses an image that you name. Otherwise, it builds the image from this checkout, and then pushes it to your
registry or loads it into kind or minikube.
"""

import shlex
import shutil
import subprocess
import tempfile
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from e2e.cluster import build_context
from e2e.demo.consent import Target
from e2e.harness.environment import ROOT, NotReady, Say
from e2e.harness.kubectl import Object

BUILDERS = ("docker", "podman", "buildah")


@dataclass(frozen=True)
class Source:
    """An image that the demo can build, and the variable that names a prebuilt image instead."""

    name: str
    variable: str
    dockerfile: Path


OPERATOR = Source("ccf-operator", "OPERATOR_IMAGE", ROOT / "Dockerfile")
CCF = Source("ccf-simulator", "CCF_IMAGE", ROOT / "tests/simulator/Dockerfile")


@dataclass(frozen=True)
class Image:
    """The plan for one image. The demo builds it only if `build` is set, and pushes it unless `loader` is set."""

    reference: str
    build: tuple[str, ...] = ()
    loader: tuple[str, ...] = ()
    """The command that loads an archive into the cluster. The archive's path is appended."""

    def describe(self) -> str:
        """Return a sentence for the prompt."""
        if not self.build:
            return f"Use the image {self.reference}."
        repository = self.reference.rpartition(":")[0]
        delivery = f"load it with {self.loader[0]}" if self.loader else "push it"
        return f"Build the image {repository} for the cluster's architecture with {self.build[0]}, and {delivery}."


def plan(source: Source, target: Target, variables: Mapping[str, str], nodes: Sequence[Object] = ()) -> Image:
    """Decide how the Kubernetes `nodes` get an image, without running anything. Raises NotReady if there is no way."""
    if named := variables.get(source.variable):
        if source is OPERATOR and ":" not in named.rpartition("/")[2]:
            raise NotReady(f"{source.variable}={named} must include a tag or a digest.")
        return Image(named)
    registry = variables.get("DEMO_REGISTRY", "").rstrip("/")
    loader = () if registry else _loader(source, target)
    builder = _builder(source, variables)
    options = shlex.split(variables.get("DEMO_BUILD_OPTIONS", ""))
    if not any(option.startswith(("--platform", "--arch")) for option in options):
        options.append(f"--platform=linux/{_architecture(source, nodes)}")
    if source is CCF and variables.get("CCF_VERSION"):
        options.append(f"--build-arg=CCF_VERSION={variables['CCF_VERSION']}")
    # The tag depends on the content, so that a Kubernetes node never reuses an outdated image from its cache.
    digest = build_context.digest(ROOT, source.dockerfile, {"options": shlex.join(options)})
    reference = f"{registry or 'localhost'}/{source.name}:demo-{digest[:12]}"
    verb = "bud" if builder == "buildah" else "build"
    return Image(reference, (builder, verb, *options, f"--file={source.dockerfile}", f"--tag={reference}"), loader)


def provide(image: Image, say: Say) -> None:
    """Build the image and deliver it to the cluster, unless it is prebuilt. Raises NotReady if a command fails."""
    if not image.build:
        return
    builder = image.build[0]
    say(f"Building {image.reference}.")
    _run(*image.build, str(ROOT))
    if not image.loader:
        say(f"Pushing {image.reference}.")
        _run(builder, "push", image.reference)
        return
    say(f"Loading {image.reference} with {image.loader[0]}.")
    # Both loaders accept an archive from any builder. Loading by name would require Docker.
    with tempfile.TemporaryDirectory(prefix="ccf-demo-") as directory:
        archive = f"{directory}/image.tar"
        if builder == "buildah":
            _run(builder, "push", image.reference, f"docker-archive:{archive}:{image.reference}")
        else:
            _run(builder, "save", "--output", archive, image.reference)
        _run(*image.loader, archive)


def _architecture(source: Source, nodes: Sequence[Object]) -> str:
    """Return the architecture of the Kubernetes nodes that accept the demo's pods, or CCF's if no node is known."""
    usable = [node for node in nodes if _accepts_pods(node)] or nodes
    found = sorted({node["status"]["nodeInfo"]["architecture"] for node in usable} - {""})
    if len(found) > 1:
        raise NotReady(
            f"The demo builds the {source.name} image for one architecture, but the cluster has {' and '.join(found)} "
            f"nodes. Set {source.variable} to an image that supports all of them, or use another cluster."
        )
    return found[0] if found else "amd64"


def _accepts_pods(node: Object) -> bool:
    return all(taint["effect"] == "PreferNoSchedule" for taint in node["spec"].get("taints", []))


def _loader(source: Source, target: Target) -> tuple[str, ...]:
    alternatives = (
        "Set DEMO_REGISTRY to a registry that you can push to and that the cluster can pull from, or set "
        f"{source.variable} to an image that the cluster can pull."
    )
    if target.is_minikube:
        loader = ("minikube", "image", "load", f"--profile={target.context}")
    elif target.context.startswith("kind-"):
        loader = ("kind", "load", "image-archive", f"--name={target.context.removeprefix('kind-')}")
    else:
        raise NotReady(
            f"The demo cannot load the {source.name} image, because context {target.context} is not a kind or "
            f"minikube cluster. {alternatives}"
        )
    if shutil.which(loader[0]) is None:
        raise NotReady(
            f"The demo cannot load the {source.name} image, because {loader[0]} is not on the PATH. {alternatives}"
        )
    return loader


def _builder(source: Source, variables: Mapping[str, str]) -> str:
    chosen = variables.get("DEMO_BUILDER")
    if chosen and chosen not in BUILDERS:
        raise NotReady(f"DEMO_BUILDER={chosen} is not supported. Use one of these: {', '.join(BUILDERS)}.")
    allowed = (chosen,) if chosen else BUILDERS
    for builder in allowed:
        if shutil.which(builder):
            return builder
    raise NotReady(
        f"The demo cannot build the {source.name} image. Install {' or '.join(allowed)}, or set {source.variable} to "
        "an image that the cluster can pull."
    )


def _run(*command: str) -> None:
    if subprocess.run(command, stdin=subprocess.DEVNULL, check=False).returncode != 0:
        raise NotReady(f"This command failed, and its output is above: {shlex.join(command)}")

"""Builds container images with buildah, and loads them into containerd.

The archives are cached by a digest of their inputs, so an unchanged image is not rebuilt. If `micromamba` is installed,
the base image is made from Debian's and conda-forge's packages, which needs no registry. Otherwise, it is pulled.
Releases up to 0.9.0 get Debian's own Python, because they need `os.memfd_create`, which conda-forge's builds lack.
"""

import configparser
import fcntl
import hashlib
import json
import os
import shutil
import tarfile
import tempfile
import uuid
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from enum import Enum, auto
from pathlib import Path

from e2e.cluster import build_context, containers, debian, machine, python
from e2e.cluster.commands import attempt, file_system_type, run, version_in
from e2e.cluster.layout import PERMANENT_MACHINES, Machine, cache_directory, machines, state_directory
from e2e.cluster.say import ClusterError, say

_BASE_RELEASE = "bookworm"
# usr-is-merged replaces a package that depends on all of Perl. It requires a merged /usr, which the hook sets up.
_BASE_PACKAGES = ("usr-is-merged", "ca-certificates")
_DEBIAN_PYTHON_PACKAGES = ("python3", "python3-pip", "python3-venv", "python-is-python3")
_BASE_HOOKS = "/usr/share/mmdebstrap/hooks/merged-usr"
_BASE_NAME = "localhost/ccf-operator-base"
_PUBLISHED_BASE = f"docker.io/library/python:{python.VERSION}-slim"
_EARLIER_RELEASES_BASE = "ARG BASE=python:3.13-slim"
_ARCHIVES_KEPT = 3
_BUILD_TRIES = 4
# By default, buildah raises these limits, which not every host allows.
_BUILD_LIMITS = ("--ulimit=nofile=4096:4096", "--ulimit=nproc=4096:4096")
AUTHORITIES = Path("/etc/ssl/certs/ca-certificates.crt")
_PIP_FILES = ("/etc/pip.conf", "~/.pip/pip.conf", "~/.config/pip/pip.conf")
_PIP_SETTINGS = ("index-url", "extra-index-url", "trusted-host", "proxy", "timeout", "default-timeout", "retries")


class Base(Enum):
    """Where the Python of a base image comes from."""

    CONDA_FORGE = auto()
    DEBIAN = auto()
    PUBLISHED = auto()


def reference(name: str) -> str:
    """The full name of an image: `ccf-operator:e2e` is `docker.io/local/ccf-operator:e2e`."""
    tagged = name if ":" in name.rpartition("/")[2] else f"{name}:latest"
    return tagged if "/" in tagged else f"docker.io/local/{tagged}"


def build(name: str, context: Path, dockerfile: Path, arguments: Mapping[str, str]) -> Path:
    """Build an image and return its docker archive. The argument BASE defaults to a Debian image with Python."""
    debian.ensure_packages()
    directory = cache_directory() / "images"
    directory.mkdir(parents=True, exist_ok=True)
    with _one_at_a_time(directory / "lock"):
        given = dict(arguments)
        base = None if "BASE" in given else base_for(dockerfile.read_text())
        if base is not None:
            given["BASE"] = base_reference(base)
        archive = directory / f"{_file_name(name)}-{build_context.digest(context, dockerfile, given)}.tar"
        if not archive.exists():
            _ensure_netavark()
            if base is not None:
                _ensure_base(base)
            say(f"building image {reference(name)}")
            _build(reference(name), context, dockerfile, given, archive)
        archive.touch()
        (directory / f"{_file_name(name)}.newest").write_text(archive.name)
        _prune_archives(directory, name)
    return archive


def load(image: str) -> str:
    """Load an archive, or the latest build of a name, into every running Kubernetes node. Return its full name."""
    archive = Path(image)
    if not archive.is_file():
        newest = cache_directory() / "images" / f"{_file_name(image)}.newest"
        if not newest.exists():
            raise ClusterError(f"there is no image archive {image}, and no image of that name was built")
        archive = newest.parent / newest.read_text()
    full_name, digest = identity(archive)
    running = [one for one in machines() if machine.is_running(one)]
    if not running:
        raise ClusterError("no machine runs: `e2e/cluster/cluster up` first")
    with ThreadPoolExecutor(len(running)) as pool:
        imported = list(pool.map(lambda one: containers.load_image(one, archive, full_name, digest), running))
    names = [one.name for one, new in zip(running, imported, strict=True) if new]
    say(f"{full_name}: loaded into {', '.join(names)}" if names else f"{full_name}: already there")
    return full_name


def tag(image: str, name: str) -> str:
    """Tag an image on every running Kubernetes node, and return the full new name. Both names can be short."""
    new = reference(name)
    for one in machines():
        if machine.is_running(one):
            containers.tag_image(one, _stored_name(one, image), new)
    say(f"{image} is {new} as well")
    return new


def share(image: str) -> None:
    """Copy an image from the first Kubernetes node to those that the current shape has added."""
    source = PERMANENT_MACHINES[0]
    name = _stored_name(source, image)
    # A name that `tag` has added has no recorded digest, so such an image is copied every time.
    digest = containers.loaded_digest(source, name) or f"unknown-{uuid.uuid4()}"
    added = [one for one in machines() if one not in PERMANENT_MACHINES]
    lacking = [one for one in added if containers.loaded_digest(one, name) != digest]
    if not lacking:
        return
    with tempfile.TemporaryDirectory(dir=state_directory()) as directory, ThreadPoolExecutor(len(lacking)) as pool:
        archive = Path(directory) / "image.tar"
        containers.export_image(source, name, archive)
        list(pool.map(lambda one: containers.load_image(one, archive, name, digest), lacking))
    say(f"{name}: copied to {', '.join(one.name for one in lacking)}")


def full_names(image: str) -> tuple[str, ...]:
    """Return the fully qualified names to which a pod's image name can refer."""
    tagged = image if ":" in image.rpartition("/")[2] else f"{image}:latest"
    return (tagged, f"docker.io/{tagged}", f"docker.io/library/{tagged}", f"docker.io/local/{tagged}")


def _stored_name(one: Machine, image: str) -> str:
    """Return the full name under which a Kubernetes node stores an image."""
    held = [name for name in containers.images(one) if name in full_names(image)]
    if not held:
        raise ClusterError(f"{one.name} has no image {image}")
    return held[0]


def _file_name(name: str) -> str:
    return reference(name).replace("/", "_").replace(":", "_")


def identity(archive: Path) -> tuple[str, str]:
    """Return the name and content digest of the only image in a docker archive. Raises ClusterError."""
    advice = "Create the archive with: docker save --output FILE NAME:TAG"
    try:
        with tarfile.open(archive) as tar:
            stream = tar.extractfile("manifest.json")
            manifests = json.load(stream) if stream is not None else None
    except OSError as error:
        raise ClusterError(f"cannot read the image archive {archive}: {error.strerror or error}") from error
    except (tarfile.TarError, EOFError, KeyError, ValueError) as error:
        raise ClusterError(f"{archive} is not a complete docker archive. {advice}") from error
    match manifests:
        case [{"RepoTags": [str(name), *_], "Config": str(digest)}]:
            return name, digest
    raise ClusterError(f"{archive} must contain exactly one image, and that image needs a name. {advice}")


def _ensure_netavark() -> None:
    """Install netavark for a buildah that is newer than Debian 12's. Debian 13's requires it, but never runs it here.

    It is not among the cluster's usual packages, because Ubuntu 22.04 does not have it.
    """
    if version_in(run(["buildah", "--version"])) >= (1, 29):
        debian.ensure_packages({"/usr/lib/podman/netavark": "netavark"})


def _buildah(*words: str | Path) -> list[str | Path]:
    storage = cache_directory() / "buildah"
    # Overlays cannot be stacked on an overlay, which is what a container's own root often is.
    below = file_system_type(cache_directory())
    driver = "vfs" if below == "overlayfs" else "overlay"
    kept_here = ("--root", storage / "root", "--runroot", storage / "run")
    return ["buildah", *kept_here, "--storage-driver", driver, *words]


def _bud(full_name: str, *words: str | Path) -> list[str | Path]:
    networks = cache_directory() / "buildah" / "cni"
    return _buildah("bud", "--isolation", "chroot", "--cni-config-dir", networks, "--tag", full_name, *words)


def _run_build(command: list[str | Path]) -> None:
    for _ in range(_BUILD_TRIES - 1):
        try:
            run(command)
            return
        except ClusterError as error:
            # buildah re-executes itself from a sealed memfd. Under load, the kernel sometimes refuses the seal.
            if "sealing memfd copy" not in str(error):
                raise
    run(command)


def _build(full_name: str, context: Path, dockerfile: Path, arguments: Mapping[str, str], archive: Path) -> None:
    with tempfile.TemporaryDirectory() as scratch:
        pip = Path(scratch) / "pip.conf"
        pip.write_text(pip_configuration(os.environ))
        command = _bud(full_name, "--layers", "--pull-never")
        command += _BUILD_LIMITS
        command += ["--volume", f"{pip}:/etc/pip.conf:ro"]
        if AUTHORITIES.exists():
            command += ["--volume", f"{AUTHORITIES}:{AUTHORITIES}:ro"]
        ignore = dockerfile.with_name(f"{dockerfile.name}.dockerignore")
        if ignore.exists():
            command += ["--ignorefile", ignore]
        for key, value in arguments.items():
            command += ["--build-arg", f"{key}={value}"]
        _run_build([*command, "--file", dockerfile, context])
    _push(full_name, archive)


def _push(full_name: str, archive: Path) -> None:
    partial = archive.with_suffix(".partial")
    partial.unlink(missing_ok=True)
    run(_buildah("push", full_name, f"docker-archive:{partial}:{full_name}"))
    partial.rename(archive)


def base_for(dockerfile: str) -> Base | None:
    """Return the base image for the text of a Dockerfile, or None if it has no argument BASE."""
    if "ARG BASE" not in dockerfile:
        return None
    if _EARLIER_RELEASES_BASE in dockerfile:
        return Base.DEBIAN
    return Base.CONDA_FORGE if shutil.which("micromamba") else Base.PUBLISHED


def _base_command(base: Base) -> list[str]:
    packages = _BASE_PACKAGES + (_DEBIAN_PYTHON_PACKAGES if base is Base.DEBIAN else ())
    left_out = [f"--dpkgopt=path-exclude=/usr/share/{name}/*" for name in ("doc", "man", "locale", "info")]
    return [
        "mmdebstrap",
        "--variant=minbase",
        f"--hook-dir={_BASE_HOOKS}",
        f"--include={','.join(packages)}",
        f"--keyring={debian.KEYRING}",
        *left_out,
        _BASE_RELEASE,
    ]


def base_reference(base: Base) -> str:
    """Return the full name of a base image. The tag of one that is made here is a digest of its inputs."""
    if base is Base.PUBLISHED:
        return _PUBLISHED_BASE
    inputs = json.dumps([*_base_command(base), python.VERSION])
    return f"{_BASE_NAME}:{hashlib.sha256(inputs.encode()).hexdigest()[:12]}"


def _ensure_base(base: Base) -> None:
    name = base_reference(base)
    if attempt(_buildah("images", "--quiet", name)):
        return
    if base is Base.PUBLISHED:
        run(_buildah("pull", name))
        return
    say(f"making the base image {name}")
    with tempfile.TemporaryDirectory(dir=cache_directory()) as scratch:
        run([*_base_command(base), f"{scratch}/base.tar"])
        lines = ["FROM scratch", "ADD base.tar /"]
        if base is Base.CONDA_FORGE:
            python.install(Path(scratch))
            lines.append("COPY usr/local /usr/local")
        lines += ["ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", 'CMD ["python3"]']
        (Path(scratch) / "Dockerfile").write_text("\n".join(lines))
        _run_build(_bud(name, scratch))


def pip_configuration(environment: Mapping[str, str]) -> str:
    """Return a pip.conf with the host's index settings. Environment variables override pip's files."""
    parser = configparser.RawConfigParser()
    parser.read([os.path.expanduser(file) for file in _PIP_FILES])
    found = {key: parser.get("global", key) for key in _PIP_SETTINGS if parser.has_option("global", key)}
    for key in _PIP_SETTINGS:
        variable = "PIP_" + key.upper().replace("-", "_")
        if variable in environment:
            found[key] = environment[variable]
    lines = [f"{key} = {value}" for key, value in found.items()]
    return "\n".join(["[global]", *lines, f"cert = {AUTHORITIES}", ""])


def _prune_archives(directory: Path, name: str) -> None:
    archives = sorted(directory.glob(f"{_file_name(name)}-*.tar"), key=lambda path: path.stat().st_mtime)
    for archive in archives[:-_ARCHIVES_KEPT]:
        archive.unlink()


@contextmanager
def _one_at_a_time(path: Path) -> Iterator[None]:
    with path.open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield

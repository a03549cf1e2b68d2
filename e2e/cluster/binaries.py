"""Builds Kubernetes, etcd, CoreDNS, Helm and the pause program from Go modules.

If `micromamba` is installed, Kubernetes and Helm come from conda-forge, which takes seconds instead of 15 minutes. The
cache directory is named after a digest of all inputs, and gets that name only when it is complete.
"""

import fcntl
import hashlib
import json
import os
import re
import shutil
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from pathlib import Path

from e2e.cluster.commands import run
from e2e.cluster.layout import SOURCE, cache_directory
from e2e.cluster.say import ClusterError, say

_DEFAULT_VERSION = "1.34.4"
_NEWEST_VERSION = "1.37.2"
_KUBERNETES_PROGRAMS = (
    "kube-apiserver",
    "kube-controller-manager",
    "kube-scheduler",
    "kubelet",
    "kube-proxy",
    "kubectl",
)
_VERSION_PACKAGE = "k8s.io/component-base/version"
_PROGRESS_INTERVAL = 15.0

# Every Go program of the tests is built with these settings, so that the standard library is compiled only once.
# Debug information and frequent garbage collection take about a third of the compiler's time.
GO_ENVIRONMENT = {"CGO_ENABLED": "0", "GOFLAGS": "-mod=readonly -buildvcs=false", "GOGC": "400", "GOMEMLIMIT": "2GiB"}
GO_BUILD = ("go", "build", "-trimpath", "-gcflags=all=-dwarf=false")


@dataclass(frozen=True)
class Module:
    """One Go module under go/ and the programs built in it: file name -> package."""

    name: str
    programs: dict[str, str]
    variables: dict[str, str]
    conda_packages: tuple[str, ...] = ()
    """The conda-forge packages, as name=version, that provide some of the programs."""
    # This field repeats what go.mod pins, so the cache key omits it.
    build_in: str | None = field(default=None, repr=False)
    """A required module to build in, so that its own go.mod and go.sum apply, including `replace` directives."""

    @property
    def directory(self) -> Path:
        return SOURCE / "go" / self.name

    @property
    def linker_flags(self) -> str:
        return " ".join(["-s", "-w", *(f"-X {name}={value}" for name, value in self.variables.items())])

    def source_of(self, required: str) -> Path:
        """Download a required module, verify it against go.sum, and return its directory."""
        found = run(["go", "mod", "download", "-json", required], cwd=self.directory, env=GO_ENVIRONMENT)
        return Path(json.loads(found)["Dir"])


def _kubernetes(name: str, version: str) -> Module:
    """Return a module that builds the programs of the Kubernetes release that its go.mod pins."""
    major, minor, _patch = version.split(".")
    stamped = {"gitVersion": f"v{version}", "gitMajor": major, "gitMinor": minor}
    return Module(
        name,
        {program: f"k8s.io/kubernetes/cmd/{program}" for program in _KUBERNETES_PROGRAMS},
        {f"{_VERSION_PACKAGE}.{variable}": value for variable, value in stamped.items()},
    )


_DEFAULT = _kubernetes("kubernetes", _DEFAULT_VERSION)
MODULES = (
    replace(
        _DEFAULT,
        programs={"etcd": "go.etcd.io/etcd/server/v3", **_DEFAULT.programs},
        conda_packages=("kubernetes-server=1.34.3", "kubernetes-node=1.34.3", "kubernetes-client=1.34.3"),
    ),
    Module("coredns", {"coredns": "ccf.dev/e2e/cluster/coredns"}, {}),
    Module("helm", {"helm": "helm.sh/helm/v4/cmd/helm"}, {}, ("kubernetes-helm=4.2.0",)),
    Module("pause", {"pause": "ccf.dev/e2e/cluster/pause"}, {}),
)
NEWEST = _kubernetes("kubernetes-1.37", _NEWEST_VERSION)


def binaries_directory(modules: Sequence[Module] = MODULES) -> Path:
    """Return the cache directory of the programs, which may not exist yet."""
    digest = hashlib.sha256()
    for module in modules:
        digest.update(repr(module).encode())
        for path in sorted(filter(Path.is_file, module.directory.rglob("*"))):
            digest.update(path.name.encode() + b"\0" + path.read_bytes() + b"\0")
    return cache_directory() / "binaries" / digest.hexdigest()[:16]


def ensure_binaries(modules: Sequence[Module] = MODULES) -> Path:
    """Build the programs unless they are cached, and return their directory."""
    directory = binaries_directory(modules)
    if directory.is_dir():
        return directory
    directory.parent.mkdir(parents=True, exist_ok=True)
    with _locked(directory.parent / "lock"):
        if directory.is_dir():
            return directory
        if shutil.which("go") is None:
            raise ClusterError("Go is not installed: the cluster's programs are built from Go modules")
        say(f"preparing {', '.join(one.name for one in modules)}: this takes minutes, and the result is cached")
        with _completed_as(directory) as partial:
            for module in modules:
                installed = _install(module, partial)
                if missing := {name: package for name, package in module.programs.items() if name not in installed}:
                    _build(replace(module, programs=missing), partial)
    return directory


def cluster_binaries(version: str | None = None) -> Path:
    """Return the directory of the cluster's programs for a Kubernetes version, by default `KUBERNETES_VERSION`.

    The newest version is always compiled. Versions other than that and the default one come only from conda-forge. All
    versions share etcd, CoreDNS and Helm.
    """
    version = (version or os.environ.get("KUBERNETES_VERSION", "")).removeprefix("v")
    if version in ("", _minor_of(_DEFAULT_VERSION)):
        return ensure_binaries()
    if version in (_NEWEST_VERSION, _minor_of(_NEWEST_VERSION)):
        compiled = ensure_binaries([NEWEST])
        return _with_shared_programs(compiled.name, lambda into: _link(compiled.iterdir(), into))
    if not re.fullmatch(r"1\.\d+(\.\d+)?", version):
        raise ClusterError(f"KUBERNETES_VERSION={version} is not a version such as 1.29 or 1.29.4")
    return _with_shared_programs(version, lambda into: _install_version(version, into))


def _minor_of(version: str) -> str:
    return version.rpartition(".")[0]


def _with_shared_programs(name: str, add_kubernetes: Callable[[Path], None]) -> Path:
    """Return a cached directory with the default programs, in which `add_kubernetes` provides those of Kubernetes."""
    default = binaries_directory()
    directory = default.with_name(f"{default.name}-{name}")
    if directory.is_dir():
        return directory
    ensure_binaries()
    with _locked(directory.parent / "lock"):
        if not directory.is_dir():
            with _completed_as(directory) as partial:
                add_kubernetes(partial)
                _link((one for one in default.iterdir() if one.name not in _KUBERNETES_PROGRAMS), partial)
    return directory


def _link(programs: Iterable[Path], into: Path) -> None:
    for program in programs:
        (into / program.name).hardlink_to(program)


def _install_version(version: str, into: Path) -> None:
    if shutil.which("micromamba") is None:
        raise ClusterError(f"Kubernetes {version} comes from conda-forge: install micromamba")
    packages = tuple(f"kubernetes-{part}={version}" for part in ("server", "node", "client"))
    _install_from_conda(replace(_DEFAULT, conda_packages=packages), into)


@contextmanager
def _completed_as(directory: Path) -> Iterator[Path]:
    """Yield an empty directory, and rename it to `directory` if the block succeeds. The caller holds the lock."""
    for interrupted in directory.parent.glob("partial-*"):
        shutil.rmtree(interrupted)
    partial = Path(tempfile.mkdtemp(prefix="partial-", dir=directory.parent))
    try:
        yield partial
        partial.chmod(0o755)
        partial.rename(directory)
    finally:
        shutil.rmtree(partial, ignore_errors=True)


def _install(module: Module, into: Path) -> set[str]:
    """Install a module's programs from conda-forge. Return their names, or an empty set if that is not possible."""
    if not module.conda_packages or shutil.which("micromamba") is None:
        return set()
    try:
        return _install_from_conda(module, into)
    except ClusterError as error:
        say(f"{module.name}: it is compiled instead, as {error}")
        return set()


def _install_from_conda(module: Module, into: Path) -> set[str]:
    say(f"{module.name}: installing {', '.join(module.conda_packages)} from conda-forge")
    with tempfile.TemporaryDirectory(dir=into) as root:
        prefix = Path(root) / "environment"
        create = ["micromamba", "create", "--yes", "--quiet", f"--root-prefix={root}", f"--prefix={prefix}"]
        run([*create, "--override-channels", "--channel=conda-forge", *module.conda_packages])
        found = {name for name in module.programs if (prefix / "bin" / name).is_file()}
        for name in found:
            shutil.copy(prefix / "bin" / name, into / name)
    return found


def _build(module: Module, into: Path) -> None:
    packages = list(module.programs.values())
    say(f"{module.name}: fetching modules")
    directory = module.source_of(module.build_in) if module.build_in else module.directory
    total = len(run(["go", "list", "-deps", *packages], cwd=directory, env=GO_ENVIRONMENT).split())
    say(f"{module.name}: compiling {', '.join(module.programs)} ({total} packages)")
    began = time.monotonic()
    command = [*GO_BUILD, "-v", "-ldflags", module.linker_flags, "-o", f"{into}/", *packages]
    with subprocess.Popen(
        command,
        cwd=directory,
        env={**os.environ, **GO_ENVIRONMENT},
        stdout=subprocess.DEVNULL,
        stderr=subprocess.PIPE,
        text=True,
    ) as build:
        assert build.stderr is not None
        lines: list[str] = []
        reader = threading.Thread(target=lambda stream: lines.extend(stream), args=(build.stderr,), daemon=True)
        reader.start()
        while True:
            try:
                build.wait(_PROGRESS_INTERVAL)
                break
            except subprocess.TimeoutExpired:
                say(f"{module.name}: {len(lines)} of at most {total} packages compiled")
        reader.join()
    if build.returncode != 0:
        raise ClusterError(f"{module.name} does not build:\n{''.join(lines[-15:])}")
    for name, package in module.programs.items():
        built = into / _program_name(package)
        if built.name != name:
            built.rename(into / name)
    say(f"{module.name}: built in {time.monotonic() - began:.0f} s")


def _program_name(package: str) -> str:
    """The file name `go build` gives a package's program: its last element that is not a major version."""
    *parents, last = package.split("/")
    return parents[-1] if last[:1] == "v" and last[1:].isdigit() else last


@contextmanager
def _locked(path: Path) -> Iterator[None]:
    with path.open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield

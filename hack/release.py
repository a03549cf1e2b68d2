"""Build a release: the image, the single-file plugin, its krew manifest, the charts, install.yaml and SBOMs.

Run: python -m hack.release build/release

Two runs on the same commit produce identical files. The plugin contains native code, so it works only with the platform
and the Python version that built it.

`BUILDAH_OPTIONS` is passed to buildah, which builds the image. For a reproducible image, pin the base image by digest
with `--build-arg BASE=…`. `OPERATOR_IMAGE` sets the image that install.yaml refers to.
"""

import gzip
import hashlib
import io
import os
import platform
import runpy
import shlex
import shutil
import subprocess
import sys
import tarfile
import tempfile
from collections.abc import Mapping
from pathlib import Path

import yaml

from hack import install_manifest

ROOT = Path(__file__).resolve().parents[1]
CHARTS = (ROOT / "charts" / "ccf-operator", ROOT / "charts" / "ccf-member-agent")
DOWNLOADS = "https://registry.example/ccf-operator/releases"
"""The default URL from which users download releases. `RELEASE_URL` overrides it."""
_EPOCH = "315532800"
"""The Unix time of 1980-01-01, which is the earliest time that a zip file can store."""
_UMASK = 0o022
"""The umask of the build tools. It is fixed because file modes are part of the plugin and the image."""
_INSTALLER_FILES = ("RECORD", "INSTALLER", "REQUESTED", "direct_url.json")
"""Package metadata that depends on where the package was installed."""


def version() -> str:
    """Return the version to release."""
    return str(runpy.run_path(str(ROOT / "operator/ccf_operator/__init__.py"))["__version__"])


def archive(files: Mapping[str, bytes], executable: frozenset[str] = frozenset()) -> bytes:
    """Return a .tar.gz archive that depends only on the names and contents of its files."""
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w", format=tarfile.USTAR_FORMAT) as tar:
        for name, content in sorted(files.items()):
            entry = tarfile.TarInfo(name)
            entry.size, entry.mode, entry.mtime = len(content), 0o755 if name in executable else 0o644, int(_EPOCH)
            tar.addfile(entry, io.BytesIO(content))
    return gzip.compress(packed.getvalue(), mtime=0)


def chart(directory: Path) -> bytes:
    """Return a packaged chart for `helm install`."""
    files = (file for file in directory.rglob("*") if file.is_file())
    return archive({str(file.relative_to(directory.parent)): file.read_bytes() for file in files})


def image() -> bytes:
    """Return the operator's image as an archive for `docker load` or `skopeo copy docker-archive:…`."""
    with tempfile.TemporaryDirectory() as directory:
        made = Path(directory) / "image.tar"
        command = ["buildah", "bud", *shlex.split(os.environ.get("BUILDAH_OPTIONS", "")), "--timestamp", _EPOCH]
        command += ["--tag", f"docker-archive:{made}:ccf-operator:{version()}", str(ROOT)]
        subprocess.run(command, stdout=sys.stderr, umask=_UMASK, check=True)
        return made.read_bytes()


def plugin() -> bytes:
    """Return `kubectl-ccf` as one executable file that contains every dependency except Python."""
    with tempfile.TemporaryDirectory() as directory:
        work = Path(directory)
        source, site, made = work / "source", work / "site", work / "kubectl-ccf"
        (source / "plugin").mkdir(parents=True)
        for name in ("pyproject.toml", "setup.py"):
            shutil.copy(ROOT / "plugin" / name, source / "plugin")
        shutil.copytree(
            ROOT / "operator", source / "operator", ignore=shutil.ignore_patterns("__pycache__", "*.egg-info")
        )
        _python("pip", "wheel", "--no-deps", "--no-build-isolation", "--wheel-dir", str(work), str(source / "plugin"))
        into = ("pip", "install", "--no-compile", "--target", str(site))
        _python(*into, "--require-hashes", "--only-binary", ":all:", "-r", str(ROOT / "hack/requirements/plugin.lock"))
        _python(*into, "--no-deps", "--no-index", "--find-links", str(work), f"kubectl-ccf=={version()}")
        shutil.rmtree(site / "bin", ignore_errors=True)
        shutil.rmtree(site / "botocore/data")  # The request signer does not need the service models.
        for name in _INSTALLER_FILES:
            for file in site.glob(f"*.dist-info/{name}"):
                file.unlink()
        interpreter = f"/usr/bin/env python{sys.version_info.major}.{sys.version_info.minor}"
        build = ("--site-packages", str(site), "--entry-point", "ccf_operator.cli:main", "--python", interpreter)
        _python("shiv.cli", *build, "--reproducible", "--compressed", "--output-file", str(made))
        return made.read_bytes()


def krew_manifest(archive_name: str, digest: str) -> str:
    """Return the manifest for `kubectl krew install --manifest`."""
    machine = {"x86_64": "amd64", "aarch64": "arm64"}.get(platform.machine(), platform.machine())
    where = {
        "selector": {"matchLabels": {"os": platform.system().lower(), "arch": machine}},
        "uri": f"{os.environ.get('RELEASE_URL', DOWNLOADS)}/v{version()}/{archive_name}",
        "sha256": digest,
        "bin": "kubectl-ccf",
    }
    manifest = {
        "apiVersion": "krew.googlecontainertools.github.com/v1alpha2",
        "kind": "Plugin",
        "metadata": {"name": "ccf"},
        "spec": {
            "version": f"v{version()}",
            "shortDescription": "Inspect and manage CCF networks",
            "description": "Shows the status and next steps of CCF networks, and signs members' governance requests.",
            "caveats": f"This plugin requires Python {sys.version_info.major}.{sys.version_info.minor}.",
            "platforms": [where],
        },
    }
    return yaml.safe_dump(manifest, sort_keys=False)


def bill_of_materials(lock: Path) -> bytes:
    """Return a CycloneDX SBOM of the packages in a lock file."""
    sbom = _python("cyclonedx_py", "requirements", "--output-reproducible", "--output-format", "JSON", str(lock))
    return sbom if sbom.endswith(b"\n") else sbom + b"\n"


def main(directory: Path) -> None:
    """Replace the directory's contents with the release files and their SHA256SUMS."""
    try:
        install = install_manifest.build(
            os.environ.get("OPERATOR_IMAGE") or f"{install_manifest.REPOSITORY}:{version()}"
        )
    except ValueError as problem:
        sys.exit(f"OPERATOR_IMAGE is invalid: {problem}")
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    packed = f"kubectl-ccf-{platform.system().lower()}-{platform.machine()}.tar.gz"
    program = archive({"kubectl-ccf": plugin()}, executable=frozenset({"kubectl-ccf"}))
    files = {
        f"ccf-operator-{version()}-image.tar": image(),
        packed: program,
        "ccf.yaml": krew_manifest(packed, hashlib.sha256(program).hexdigest()).encode(),
        **{f"{source.name}-{version()}.tgz": chart(source) for source in CHARTS},
        "install.yaml": install.encode(),
        "deletion-protection.yaml": install_manifest.deletion_policies().encode(),
        "ccf-operator.cdx.json": bill_of_materials(ROOT / "requirements.lock"),
        "kubectl-ccf.cdx.json": bill_of_materials(ROOT / "hack/requirements/plugin.lock"),
    }
    for name, content in files.items():
        (directory / name).write_bytes(content)
    sums = "".join(f"{hashlib.sha256(content).hexdigest()}  {name}\n" for name, content in sorted(files.items()))
    (directory / "SHA256SUMS").write_text(sums)
    print(sums, end="")


def _python(module: str, *arguments: str) -> bytes:
    environment = {**os.environ, "SOURCE_DATE_EPOCH": _EPOCH, "PIP_DISABLE_PIP_VERSION_CHECK": "1"}
    return subprocess.run(
        [sys.executable, "-m", module, *arguments], env=environment, stdout=subprocess.PIPE, umask=_UMASK, check=True
    ).stdout


if __name__ == "__main__":
    main(Path(sys.argv[1]))

"""Builds the Flux controllers and Argo CD from the Go modules that e2e/cluster/go pins."""

from dataclasses import dataclass
from pathlib import Path

from e2e.cluster.binaries import Module, ensure_binaries
from e2e.cluster.debian import ensure_packages

# kustomize-controller does not compile with the library versions that the other two controllers require.
_FLUX = tuple(
    Module(name, {one: f"github.com/fluxcd/{one}" for one in controllers}, {})
    for name, controllers in (
        ("flux", ("source-controller", "helm-controller")),
        ("flux-kustomize", ("kustomize-controller",)),
    )
)

_ARGOCD_SOURCE = "github.com/argoproj/argo-cd/v3"
_HELM_SOURCE = "helm.sh/helm/v3"
_KUSTOMIZE_SOURCE = "sigs.k8s.io/kustomize/kustomize/v5"
_ARGOCD = Module("argocd", {"argocd": f"{_ARGOCD_SOURCE}/cmd"}, {}, build_in=_ARGOCD_SOURCE)
# Argo CD runs these two programs. Its image contains the same minor versions.
_RENDERERS = (
    Module("argocd-helm", {"helm": f"{_HELM_SOURCE}/cmd/helm"}, {}, ("kubernetes-helm=3.18.5",), build_in=_HELM_SOURCE),
    Module("argocd-kustomize", {"kustomize": _KUSTOMIZE_SOURCE}, {}, ("kustomize=5.7.1",), build_in=_KUSTOMIZE_SOURCE),
)


@dataclass(frozen=True)
class Programs:
    """The directory that contains a tool's programs, and the files that define its CRDs."""

    directory: Path
    crds: list[Path]


def flux() -> Programs:
    """Build source-controller, kustomize-controller and helm-controller, unless they are cached."""
    directory = ensure_binaries(_FLUX)
    sources = [module.source_of(package) for module in _FLUX for package in module.programs.values()]
    return Programs(directory, sorted(crd for source in sources for crd in source.glob("config/crd/bases/*.yaml")))


def argocd() -> Programs:
    """Build argocd, helm and kustomize, unless they are cached, and install Redis."""
    ensure_packages({"redis-server": "redis-server"})
    directory = ensure_binaries([_ARGOCD, *_RENDERERS])
    return Programs(directory, [argocd_manifests() / f"crds/{kind}-crd.yaml" for kind in ("application", "appproject")])


def argocd_manifests() -> Path:
    """Return the directory of Argo CD's installation manifests."""
    return _ARGOCD.source_of(_ARGOCD_SOURCE) / "manifests"

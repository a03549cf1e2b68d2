"""An upgrade needs no permission for admission policies, unless the release already has them."""

import json
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest

from integration.conftest import CHART, Helm
from integration.control_plane import ControlPlane, running
from support.releases.released_checkouts import unpack

GROUPS = ["", "apps", "batch", "policy", "networking.k8s.io", "rbac.authorization.k8s.io", "apiextensions.k8s.io"]
POLICIES = "validatingadmissionpolicies,validatingadmissionpolicybindings"
OPT_IN = "deletionProtection.policies=Always"
VERSION_0_2 = "3a9ebfb9"
VERSION_0_3 = "d4580347"
VERSION_0_6 = "349473bb"
INSTALLER = "--kube-as-user=installer"
READER = "--kube-as-user=reader"
MANAGER = "--kube-as-user=manager"
EDITOR = "--kube-as-user=editor"
NEVER = "--set=deletionProtection.policies=Never"


@pytest.fixture(scope="module")
def cluster(binaries: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ControlPlane]:
    """A cluster with four installers. `reader` may read policies, `editor` may change them, and `manager` add them."""
    with running(binaries, tmp_path_factory.mktemp("installers"), "unused") as started:
        if "ValidatingAdmissionPolicy" not in started.kubectl("api-resources").stdout:
            pytest.skip("This Kubernetes version has no admission policies.")
        install = {"apiGroups": GROUPS, "resources": ["*"], "verbs": ["*"]}
        read = {"apiGroups": ["*"], "resources": ["*"], "verbs": ["get"]}
        manage = {"apiGroups": ["admissionregistration.k8s.io"], "resources": POLICIES.split(","), "verbs": ["*"]}
        edit = manage | {"verbs": ["update", "patch"]}
        view = read | {"verbs": ["get", "list"]}  # A binding's author must be able to list its parameters.
        extra = {"installer": [], "reader": [read], "editor": [view, edit], "manager": [view, manage]}
        for user, more in extra.items():
            rules = [install, *more]
            role = {"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole", "metadata": {"name": user}}
            started.kubectl("create", "-f-", stdin=json.dumps(role | {"rules": rules})).check_returncode()
            started.kubectl("create", "clusterrolebinding", user, f"--clusterrole={user}", f"--user={user}")
        yield started


@dataclass
class Release:
    """A release without CRDs, so that the tests can share a cluster."""

    helm: Helm
    cluster: ControlPlane
    directory: Path

    @property
    def target(self) -> tuple[str, ...]:
        return self.directory.name, f"--kubeconfig={self.cluster.kubeconfig}"

    def deploy(self, *flags: str, commit: str | None = None) -> str:
        chart = CHART if commit is None else unpack(commit, self.directory, "charts") / "charts/ccf-operator"
        return self.helm("upgrade", "--install", *self.target, str(chart), "--set=crd.install=false", *flags)

    def manages_policies(self) -> bool:
        return "kind: ValidatingAdmissionPolicy" in self.helm("get", "manifest", *self.target)

    def has_patch_guard(self) -> bool:
        name = f"default-{self.directory.name}-ccf-operator-patch-guard"
        return self.cluster.kubectl("get", POLICIES, name).returncode == 0

    def relies_on_patch_guard(self) -> bool:
        deployment = self.cluster.kubectl("get", "deployment", f"{self.directory.name}-ccf-operator", "-ojson")
        deployment.check_returncode()
        return "CCF_OPERATOR_PATCH_GUARD" in deployment.stdout


@pytest.fixture
def release(helm: Helm, cluster: ControlPlane, tmp_path_factory: pytest.TempPathFactory) -> Release:
    return Release(helm, cluster, tmp_path_factory.mktemp("release"))


def test_installer_without_policy_permissions_upgrades_repeatedly(release: Release) -> None:
    release.deploy(INSTALLER, commit=VERSION_0_2)
    for mode in (["--reuse-values"], ["--reset-then-reuse-values"], []):
        assert OPT_IN in release.deploy(INSTALLER, *mode)


@pytest.mark.parametrize("user", [INSTALLER, READER])
def test_upgrade_succeeds_after_a_failed_upgrade_to_0_3(release: Release, user: str) -> None:
    release.deploy(user, commit=VERSION_0_2)
    with pytest.raises(AssertionError, match="forbidden"):
        release.deploy(user, commit=VERSION_0_3)
    assert OPT_IN in release.deploy(user)


@pytest.mark.parametrize("commit", [VERSION_0_3, None])
def test_release_with_policies_keeps_managing_them(release: Release, commit: str | None) -> None:
    release.deploy(commit=commit)
    release.deploy()
    assert "does not manage the admission policies" not in release.deploy()
    assert release.manages_policies()
    assert release.relies_on_patch_guard() is (commit is None)


def test_administrator_opts_in_once(release: Release) -> None:
    release.deploy(commit=VERSION_0_2)
    release.deploy(f"--set={OPT_IN}")
    release.deploy()
    assert release.manages_policies()


@pytest.mark.parametrize("user", [INSTALLER, READER])
def test_policies_remain_when_an_installer_takes_over_from_an_administrator(release: Release, user: str) -> None:
    release.deploy()
    before = release.cluster.kubectl("get", POLICIES, "-oname").stdout
    release.deploy(user, NEVER)
    release.deploy(user)
    assert release.cluster.kubectl("get", POLICIES, "-oname").stdout == before


def test_upgraded_release_keeps_the_patch_guard_after_one_opt_in_and_leaves_it_on_uninstall(release: Release) -> None:
    release.deploy(commit=VERSION_0_6)
    release.deploy(MANAGER, f"--set={OPT_IN}")
    release.deploy(MANAGER, "--reset-values")
    assert (release.has_patch_guard(), release.relies_on_patch_guard()) == (True, True)
    release.helm("uninstall", *release.target, READER, "--no-hooks")
    assert release.has_patch_guard()


def test_release_without_policies_is_upgraded_without_the_patch_guard(release: Release) -> None:
    release.deploy(INSTALLER, NEVER, commit=VERSION_0_6)
    assert OPT_IN in release.deploy(INSTALLER)
    assert (release.has_patch_guard(), release.relies_on_patch_guard()) == (False, False)


def test_installer_who_may_not_create_policies_still_upgrades(release: Release) -> None:
    release.deploy(commit=VERSION_0_6)
    assert OPT_IN in release.deploy(EDITOR)
    assert release.manages_policies()
    assert (release.has_patch_guard(), release.relies_on_patch_guard()) == (False, False)


def test_upgrade_without_a_cluster_renders_the_policies(helm: Helm) -> None:
    assert "kind: ValidatingAdmissionPolicy" in helm("template", str(CHART), "--is-upgrade", "--set=crd.install=false")


def test_installer_upgrades_a_0_3_release_from_before_the_cluster_served_policies(release: Release) -> None:
    """On Kubernetes 1.29, version 0.3.0 created the same objects as with `Never`."""
    release.deploy(INSTALLER, NEVER, commit=VERSION_0_3)
    role = f"clusterrole/default-{release.directory.name}-ccf-operator-machines"
    backdate = [
        {"op": "replace", "path": "/metadata/managedFields/0/time", "value": "2020-01-01T00:00:00Z"},
        # The API server ignores a change of only the time.
        {"op": "remove", "path": "/metadata/managedFields/0/fieldsV1/f:rules"},
    ]
    release.cluster.kubectl("patch", role, "--type=json", "-p", json.dumps(backdate)).check_returncode()
    assert OPT_IN in release.deploy(INSTALLER)

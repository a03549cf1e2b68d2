"""These functions install and remove the demo on a cluster that it did not create.

The demo labels the objects that it creates, and deletes only objects with that label. It uses `kubectl create`, so it
never overwrites an object. Its operator manages only the demo's namespace, so it cannot affect your networks.
"""

import json
from collections.abc import Mapping
from typing import Any

import yaml

from e2e.demo import images, manifests
from e2e.demo.cleanup import REMOVAL_TIMEOUT, clean
from e2e.demo.consent import Target, confirm
from e2e.demo.manifests import LABEL, OWNER
from e2e.demo.screen import Screen
from e2e.harness.environment import CHART, ROOT, NotReady, Say
from e2e.harness.kubectl import Kubectl, KubectlFailed, Object

OPERATOR_NAMESPACE = "ccf-demo-operator"
RELEASE = "ccf-operator-demo"
OWNED = f"--selector={LABEL}={OWNER}"
NETWORKS = "ccfnetworks.ccf.dev"
DEFAULT_CLASS = "storageclass.kubernetes.io/is-default-class"
READY_TIMEOUT = 300
"""Seconds to wait for the operator, including the time to pull its image."""

OperatorName = tuple[str, str]
"""The namespace and the name of an operator's Deployment."""


def approve_installation(target: Target, variables: Mapping[str, str], screen: Screen) -> None:
    """Prompt for everything that `install` may do. Raises NotConfirmed, or NotReady if no CCF image is available."""
    namespace = target.kubectl.namespace
    changes = [
        f"Delete namespaces {namespace} and {OPERATOR_NAMESPACE}, if an earlier run of the demo created them.",
        f"Create namespace {namespace} with a three-node CCF network, whose PVCs request 10Gi each. The demo stops one "
        "of these CCF nodes, and later two more.",
        f"Create a Secret in {namespace} with a newly generated key for the operator, and a Role and a RoleBinding "
        "that let the operator read only that Secret.",
        f"Create three member agents in {namespace}, which run the operator's image. Each has a StatefulSet, a 1Gi "
        "PVC, a ConfigMap, a Service, a ServiceAccount without permissions, and a Secret with newly generated keys.",
        "Create the ccf.dev CRDs that are missing. Existing CRDs stay unchanged.",
        f"Create namespace {OPERATOR_NAMESPACE} with an operator that manages only {namespace}, and its ClusterRoles "
        "and bindings. If an operator already manages all namespaces, the demo uses that operator instead.",
        images.plan(images.CCF, target, variables).describe(),
    ]
    try:
        changes.append(images.plan(images.OPERATOR, target, variables).describe())
    except NotReady as problem:
        changes.append(f"Stop without any change unless an operator is already installed. {problem}")
    confirm(target, changes, variables, screen)


def install(target: Target, variables: Mapping[str, str], screen: Screen, say: Say) -> tuple[str, OperatorName]:
    """Prepare an empty namespace that an operator manages. Return the CCF image and that operator.

    Raises NotReady. All checks run before the first change.
    """
    kubectl = target.kubectl
    _check_namespaces(kubectl)
    _check_storage_class(kubectl, variables.get("STORAGE_CLASS"))
    operator = _cluster_wide_operator(kubectl)
    _check_crd_version(kubectl)
    helm = manifests.find_helm()
    nodes = _visible_nodes(kubectl)
    ccf = images.plan(images.CCF, target, variables, nodes)
    objects = []
    if operator is None:
        image = images.plan(images.OPERATOR, target, variables, nodes)
        objects = [_namespace(OPERATOR_NAMESPACE), *_render_operator(helm, kubectl, image.reference, variables)]
        images.provide(image, say)
    else:
        say(f"Using the operator that is already installed: Deployment {operator[1]} in namespace {operator[0]}.")
    images.provide(ccf, say)
    _remove_workloads(kubectl, screen)
    _create_missing_crds(kubectl, say)
    manifests.create(kubectl, [_namespace(kubectl.namespace)])
    if operator is None:
        say(f"Installing the operator in namespace {OPERATOR_NAMESPACE}.")
        manifests.create(kubectl, objects)
    return ccf.reference, operator or (OPERATOR_NAMESPACE, RELEASE)


def wait_for_operator(kubectl: Kubectl, operator: OperatorName) -> None:
    """Wait until the operator is ready. Raises NotReady."""
    namespace, name = operator
    arguments = ("rollout", "status", f"deployment/{name}", f"--timeout={READY_TIMEOUT}s")
    try:
        kubectl.within(namespace).run(*arguments, timeout=READY_TIMEOUT + 30)
    except KubectlFailed as problem:
        raise NotReady(
            f"The operator in namespace {namespace} did not become ready. Check that the cluster can pull its image, "
            f"and that no CRDs of an older release are installed. kubectl reported: {problem}"
        ) from problem


def remove(target: Target, variables: Mapping[str, str], screen: Screen) -> None:
    """Prompt, and then delete what the demo created. CRDs stay if anything else uses them."""
    kubectl = target.kubectl
    changes = [
        f"Delete namespaces {kubectl.namespace} and {OPERATOR_NAMESPACE} with all their contents, including the member "
        "agents and all PVCs, if the demo created them.",
        "Delete the ClusterRoles and ClusterRoleBindings that the demo created.",
        "Delete the CRDs that the demo created, unless another operator or resource uses them.",
    ]
    confirm(target, changes, variables, screen)
    _remove_workloads(kubectl, screen)
    crds = _names(kubectl, "crd", OWNED)
    if crds and (_other_operators(kubectl) or _items(kubectl, ",".join(sorted(_ccf_crds(kubectl))), "-A")):
        screen.text("The demo's CRDs were kept, because another operator or resource uses them.")
    else:
        if NETWORKS in crds:  # An uninstalled release can have left the policy that asks for this confirmation.
            kubectl.run("annotate", "crd", NETWORKS, "ccf.dev/allow-deletion=true", "--overwrite")
        kubectl.delete("crd", crds)
    screen.text("The demo is removed. Images remain, and so do PersistentVolumes whose reclaim policy is Retain.")


def _check_namespaces(kubectl: Kubectl) -> None:
    foreign = _names(kubectl, "namespaces") - _names(kubectl, "namespaces", OWNED)
    for name in (kubectl.namespace, OPERATOR_NAMESPACE):
        if name in foreign:
            raise NotReady(
                f"Namespace {name} already exists without the label {LABEL}={OWNER}, so the demo does not use or "
                "delete it. Use another cluster, or delete the namespace if you no longer need it."
            )


def _check_storage_class(kubectl: Kubectl, name: str | None) -> None:
    classes = {one["metadata"]["name"]: one["metadata"].get("annotations", {}) for one in _items(kubectl, "sc")}
    available = f"Set STORAGE_CLASS to one of these: {', '.join(classes)}" if classes else "Create a StorageClass."
    if name and name not in classes:
        raise NotReady(f"StorageClass {name} does not exist. {available}")
    if not name and not any(annotations.get(DEFAULT_CLASS) == "true" for annotations in classes.values()):
        raise NotReady(f"The cluster has no default StorageClass. {available}")


def _visible_nodes(kubectl: Kubectl) -> list[Object]:
    """Return the Kubernetes nodes. The demo does not require the permission to list them."""
    try:
        return _items(kubectl, "nodes")
    except KubectlFailed as problem:
        if "Forbidden" not in str(problem):
            raise
        return []


def _other_operators(kubectl: Kubectl) -> list[Object]:
    """Return the operator Deployments that the demo did not create. Chart values can change their names and labels."""
    deployments = _items(kubectl, "deployments", "-A", f"--selector={LABEL}!={OWNER}")
    return [one for one in deployments if "CCF_OPERATOR_IMAGE" in manifests.variables(one)]


def _cluster_wide_operator(kubectl: Kubectl) -> OperatorName | None:
    """Return an installed operator that would manage the demo's network. Raises NotReady if it is not running."""
    for deployment in _other_operators(kubectl):
        watched = manifests.variables(deployment).get("CCF_OPERATOR_WATCH_NAMESPACES", "")
        namespace, name = deployment["metadata"]["namespace"], deployment["metadata"]["name"]
        if kubectl.namespace in watched.split(","):
            raise NotReady(
                f"Operator {name} in namespace {namespace} lists {kubectl.namespace} in watchNamespaces, so the demo "
                "cannot use that namespace. Use another cluster, or remove the namespace from that list."
            )
        if watched:
            continue
        if not deployment.get("status", {}).get("readyReplicas"):
            raise NotReady(
                f"Operator {name} in namespace {namespace} manages all namespaces, but it is not ready. Repair or "
                "uninstall it, and run the demo again."
            )
        return namespace, name
    return None


def _check_crd_version(kubectl: Kubectl) -> None:
    """Raise NotReady if the installed CRD belongs to a release that lacks a setting of the demo's network."""
    if NETWORKS not in _ccf_crds(kubectl):
        return
    policy = ".spec.versions[*].schema.openAPIV3Schema.properties.spec.properties.networkPolicy"
    newest_setting = f"{{{policy}.properties.allowUnenforced.type}}"
    if not kubectl.run("get", "crd", NETWORKS, f"--output=jsonpath={newest_setting}").strip():
        raise NotReady(
            f"The CRD {NETWORKS} is from a release before 0.9.0, which the demo needs. Upgrade the operator and its "
            "CRDs. If an earlier demo created them, remove that demo instead."
        )


def _render_operator(helm: str, kubectl: Kubectl, image: str, variables: Mapping[str, str]) -> list[Object]:
    values = {
        "image": manifests.image_values(image),
        "watchNamespaces": [kubectl.namespace],
        "clusterDomain": variables.get("CLUSTER_DOMAIN", "cluster.local"),
        "crd": {"install": False},
    }
    return manifests.render(helm, kubectl.within(OPERATOR_NAMESPACE), CHART, RELEASE, values)


def _create_missing_crds(kubectl: Kubectl, say: Say) -> None:
    installed = _ccf_crds(kubectl)
    crds = [yaml.safe_load(file.read_text()) for file in sorted((ROOT / "crds").glob("*.yaml"))]
    if missing := [one for one in crds if one["metadata"]["name"] not in installed]:
        say(f"Creating CRDs: {', '.join(one['metadata']['name'] for one in missing)}.")
        manifests.create(kubectl, missing)


def _ccf_crds(kubectl: Kubectl) -> set[str]:
    return {name for name in _names(kubectl, "crd") if name.endswith(".ccf.dev")}


def _remove_workloads(kubectl: Kubectl, screen: Screen) -> None:
    """Delete the demo's network first, because its finalizer needs the operator. Then delete the demo's operator."""
    owned = _names(kubectl, "namespaces", OWNED)
    if kubectl.namespace in owned:
        if NETWORKS in _ccf_crds(kubectl):
            with screen.waiting("Waiting for the operator to delete the demo's network"):
                timeout = f"--timeout={REMOVAL_TIMEOUT:g}s"
                kubectl.delete_networks(_names(kubectl, NETWORKS), timeout, timeout=REMOVAL_TIMEOUT + 30)
        # An operator that never started cannot remove the finalizer from its RoleBinding.
        for binding in _names(kubectl, "rolebindings", OWNED):
            kubectl.run("patch", "rolebinding", binding, "--type=merge", '--patch={"metadata":{"finalizers":null}}')
        clean(kubectl, screen)
    if OPERATOR_NAMESPACE in owned:
        clean(kubectl.within(OPERATOR_NAMESPACE), screen)
    kubectl.run("delete", "clusterrolebindings,clusterroles", OWNED)


def _namespace(name: str) -> Object:
    return {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}}


def _items(kubectl: Kubectl, kinds: str, *options: str) -> list[Any]:
    return list(json.loads(kubectl.run("get", kinds, *options, "--output=json"))["items"])


def _names(kubectl: Kubectl, kind: str, *options: str) -> set[str]:
    return {line.partition("/")[2] for line in kubectl.run("get", kind, *options, "--output=name").split()}

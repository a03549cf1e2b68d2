"""Creates the network that `kubectl ccf init --unattended` writes, for the demo, the benchmarks and the scenarios."""

from collections.abc import Mapping

from ccf_operator.api.pod_settings import Spread
from ccf_operator.cli.new_network.blueprint import Blueprint, InitialMember, network_manifest
from ccf_operator.cli.new_network.options import read_constitution
from ccf_operator.cli.new_network.secret_access import secret_access
from e2e.harness.consortium import Consortium
from e2e.harness.environment import OPERATOR_NAMESPACE, RELEASE
from e2e.harness.kubectl import Object
from e2e.harness.network import Network, Setting
from support.consortium.members import generate_operator_member


def recommended_network(
    setting: Setting,
    *,
    nodes: int = Network.nodes,
    storage_class: str | None = None,
    host_spread: Spread = Spread.PREFERRED,
    has_requests: bool = False,
) -> Network:
    """Return a network with three members and the built-in constitution. It is not created yet.

    It differs from what `init --unattended` writes only where a small, disposable cluster requires that: in the
    spread, the resource requests, the StorageClass, the deletion protection and `networkPolicy.allowUnenforced`.
    """
    operator = generate_operator_member("operator")
    consortium = Consortium(operator=operator, constitution=read_constitution(()))
    members = [
        InitialMember(one.name, one.certificate_pem, one.encryption_public_key_pem) for one in consortium.members
    ]
    members.append(InitialMember(operator.name, operator.certificate_pem, encryption_key=None, is_operator=True))
    blueprint = Blueprint(
        Network.name,
        setting.kubectl.namespace,
        setting.image,
        nodes,
        members,
        consortium.constitution,
        is_unattended=True,
        command=setting.command,
        storage_class=storage_class,
    )
    spec = network_manifest(blueprint)["spec"]
    spec["pods"]["hostSpread"] = host_spread.value
    if not has_requests:
        del spec["pods"]["resources"]
    spec["deletionProtection"] = False
    return Network(setting, nodes=nodes, consortium=consortium, spec=spec)


def operator_member_objects(
    network: Network, operator: tuple[str, str] = (OPERATOR_NAMESPACE, RELEASE)
) -> list[Object]:
    """Return the operator member's Secret, and the objects in the network's namespace that let the operator read it.

    `operator` is the namespace and the name of the operator's Deployment.
    """
    member = network.consortium.operator
    assert member is not None
    name = network.spec["governance"]["operatorMember"]["secretRef"]["name"]
    keys = {"type": "kubernetes.io/tls", "stringData": {"tls.crt": member.certificate_pem, "tls.key": member.key_pem}}
    namespace, deployment = operator
    field = "--output=jsonpath={.spec.template.spec.serviceAccountName}"
    account = (namespace, network.kubectl.within(namespace).run("get", "deployment", deployment, field) or "default")
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, **keys}
    return [secret, *secret_access(network.name, name, [account])]


def open_recommended(
    setting: Setting,
    *,
    nodes: int = Network.nodes,
    storage_class: str | None = None,
    host_spread: Spread = Spread.PREFERRED,
    has_requests: bool = False,
    changes: Mapping[str, object] | None = None,
) -> Network:
    """Open the recommended network in the setting's namespace, with active members and the journal application.

    The default StorageClass is the local test cluster's with ext4, which `Synchronous` durability needs. `changes`
    replace fields of the spec.
    """
    storage_class = storage_class or setting.faults.ext4_volumes()
    network = recommended_network(
        setting, nodes=nodes, storage_class=storage_class, host_spread=host_spread, has_requests=has_requests
    )
    network.spec |= changes or {}
    network.kubectl.apply(*operator_member_objects(network))
    network.open()
    network.kubectl.run(
        "wait", f"ccf/{network.name}", "--for=condition=OperatorMemberUsable", "--timeout=60s", timeout=90
    )
    return network

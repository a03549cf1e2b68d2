"""`python -m ccf_operator.uninstall` fails if the operator still manages any network.

The chart runs it before an uninstall. Without the operator, a deleted network is stuck on its finalizer, and a network
that loses quorum is not recovered.
"""

import asyncio
import os
import sys

from ccf_operator.kube.errors import NotServed
from ccf_operator.kube.gateway import Gateway


async def remaining(gateway: Gateway, namespaces: list[str]) -> list[str]:
    """Return `namespace/name` for each network in these namespaces, or in all namespaces if the list is empty.

    The result is empty if the CRD is not installed. Raises KubeError if the request fails. Networks may exist in that
    case, so the uninstall must not continue.
    """
    try:
        if namespaces:
            lists = [await gateway.list_networks(namespace) for namespace in namespaces]
        else:
            lists = [await gateway.list_networks()]
    except NotServed:
        return []
    return [f"{n['metadata']['namespace']}/{n['metadata']['name']}" for found in lists for n in found]


async def release_role_bindings(gateway: Gateway, binding: str) -> None:
    """Remove the finalizer from the operator's RoleBindings, because nothing else will. Raises KubeError."""
    for found in await gateway.list_role_bindings(binding) if binding else ():
        await gateway.remove_rights_finalizer(found["metadata"]["namespace"], binding, str(found["metadata"]["uid"]))


def refusal(networks: list[str], keep: str) -> str:
    """Return the message that explains why the uninstall is refused. `keep` is the command that cancels it.

    After a refused uninstall, Helm leaves the release in the state `uninstalling` and refuses to upgrade it.
    """
    return (
        f"The operator was not uninstalled, because it still manages these networks: {', '.join(networks)}.\n"
        "To stop a network permanently and keep its volumes, set its spec.deletionProtection to false, and then run: "
        "kubectl delete ccfnetwork --namespace NAMESPACE NAME\n"
        "To uninstall anyway and leave the networks unmanaged, run helm uninstall again with --no-hooks.\n"
        f"To keep the operator, run this command before the next upgrade: {keep}"
    )


async def main() -> int:
    """Print a message and return exit code 1 if any network exists. Otherwise return 0."""
    namespaces = [n.strip() for n in os.environ.get("CCF_OPERATOR_WATCH_NAMESPACES", "").split(",") if n.strip()]
    async with await Gateway.connect() as gateway:
        networks = await remaining(gateway, namespaces)
        if not networks:
            await release_role_bindings(gateway, os.environ.get("CCF_OPERATOR_ROLE_BINDING", ""))
    if networks:
        print(refusal(networks, os.environ.get("CCF_OPERATOR_KEEP", "helm rollback")), file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(asyncio.run(main()))

"""Builds the names and addresses of a network's objects.

Every name is a DNS label of at most 63 characters if the network name has at most 40. Node and volume names contain
five characters of the CCFNetwork's UID and a counter that only increases. A network that is recreated with the same
name therefore never reuses a name, and CCF never sees the same address twice (CCF facts §0.8).
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
lazy import hashlib

CLIENT_PORT = 8080
"""RPC interface `client`, endorsed by the service."""
OPERATOR_PORT = 8443
"""RPC interface `operator`, endorsed by the node."""
JOIN_PORT = 8444
"""RPC interface `join`, endorsed by the service. Joining nodes and snapshot downloads use it."""
NODE_PORT = 8081
"""Node-to-node traffic."""
STAGE_PORT = 8082
"""The port on which `stage` reports its progress while it reads the ledger."""

HISTORY_PORT = 8083
"""The port on which a joiner's `stage` receives the ledger files that its volume lacks."""

UID_CHARACTERS = 5

_STAGING_SUFFIX = "-stage"
MAX_DNS_SUFFIX = 80
"""The longest DNS suffix. With the longest network name and namespace, a node's name then fits in 253 characters."""


@dataclass(frozen=True)
class NetworkRef:
    """Identifies the CCFNetwork that rendered objects belong to."""

    name: str
    namespace: str
    uid: str


def node_name(network: str, uid: str, counter: int) -> str:
    """Return the name of a node, its pod and its ConfigMap: `<network>-<UID prefix>-<counter>`."""
    return f"{network}-{uid[:UID_CHARACTERS]}-{counter}"


def volume_name(network: str, uid: str, counter: int) -> str:
    """Return the name of a volume's PVC: `<network>-ledger-<UID prefix>-<counter>`."""
    return f"{network}-ledger-{uid[:UID_CHARACTERS]}-{counter}"


def node_counter(name: str, network: str, uid: str) -> int | None:
    """Return the counter in the name of a node or its staging pod, or None if this network has no such name."""
    return _counter(node_of_pod(name), f"{network}-{uid[:UID_CHARACTERS]}-")


def volume_counter(name: str, network: str, uid: str) -> int | None:
    """Return the counter in a volume's name, or None if the name does not belong to a volume of this network."""
    return _counter(name, f"{network}-ledger-{uid[:UID_CHARACTERS]}-")


def _counter(name: str, prefix: str) -> int | None:
    digits = name.removeprefix(prefix)
    if not name.startswith(prefix) or not digits.isascii() or not digits.isdigit():
        return None
    return int(digits)


def staging_pod(node: str) -> str:
    """Return the name of the pod that prepares the volume of a node without an init container."""
    return f"{node}{_STAGING_SUFFIX}"


def node_of_pod(pod: str) -> str:
    """Return the name of the node that a node's own pod or its staging pod belongs to."""
    return pod.removesuffix(_STAGING_SUFFIX)


def volume_scanner(network: str, claim_uid: str) -> str:
    """Return the name of the pod that inspects the contents of a PVC."""
    return f"{network}-scan-{_short_digest(claim_uid)}"


def _short_digest(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()[:8]


def history_sender(receiver: str) -> str:
    """Return the name of the pod that sends missing ledger files to the pod `receiver`."""
    return f"{receiver}-history"


def backfill(node: str, failures: int) -> str:
    """Return the name of the pod that receives the ledger before a node's snapshot. Each retry gets a new name."""
    return f"{node}-backfill-{failures}"


def comparer(node: str) -> str:
    """Return the name of the pod that compares a candidate's previously verified ledger files."""
    return f"{node}-compare"


def scrubber(node: str) -> str:
    """Return the name of the pod that verifies the ledger on a node's volume."""
    return f"{node}-scrub"


def write_checker(node: str) -> str:
    """Return the name of the scrubber that only checks that a node's writes reach its volume."""
    return f"{node}-check"


def spare_scrubber(volume: str, generation: int) -> str:
    """Return the name of the pod that verifies the ledger up to this generation on a volume without a node."""
    return f"{volume}-gen-{generation}-scrub"


def image_probe(network: str, digest: str) -> str:
    """Return the name of the pod that reads an image's CCF version. `digest` covers all inputs of the pod."""
    return f"{network}-version-{digest[:8]}"


def host_data_probe(network: str, digest: str) -> str:
    """Return the name of the pod that reads the digest of an image's application. `digest` is as in `image_probe`."""
    return f"{network}-digest-{digest[:8]}"


def client_service(network: str) -> str:
    """Return the name of the Service that clients use."""
    return network


def governance_service(network: str) -> str:
    """Return the name of the Service that members use."""
    return f"{network}-governance"


def primary_service(network: str) -> str:
    """Return the name of the Service that leads to the primary."""
    return f"{network}-primary"


def nodes_service(network: str) -> str:
    """Return the name of the headless Service through which the nodes find each other."""
    return f"{network}-nodes"


def identity_config_map(network: str) -> str:
    """Return the name of the ConfigMap with the service certificates, which clients mount."""
    return f"{network}-service-identity"


def policy_copy(network: str, uid: str, host_data: str) -> str:
    """Return the name of the ConfigMap in which the operator keeps the security policy with this digest."""
    return f"{network}-policy-{uid[:UID_CHARACTERS]}-{host_data[:16]}"


def trusted_budget(network: str) -> str:
    """Return the name of the PodDisruptionBudget for the trusted nodes."""
    return f"{network}-trusted"


def recovery_budget(network: str) -> str:
    """Return the name of the PodDisruptionBudget for the recovery candidates and the winner."""
    return f"{network}-recovery"


def network_policy(network: str) -> str:
    """Return the name of the NetworkPolicy that covers all pods of the network."""
    return f"{network}-access"


def nodes_domain(network: str, namespace: str, suffix: str) -> str:
    """Return the DNS domain of a network's nodes. It is unique, so networks can share a suffix."""
    return f"{nodes_service(network)}.{namespace}.{suffix}"


def _published_domain(network: str, namespace: str, cluster_domain: str, suffix: str | None) -> str:
    return nodes_domain(network, namespace, suffix or f"svc.{cluster_domain}")


def published_domains(network: str, namespace: str, cluster_domain: str, suffixes: Iterable[str | None]) -> set[str]:
    """Return the DNS domains of nodes that have these suffixes. None stands for cluster DNS."""
    return {_published_domain(network, namespace, cluster_domain, suffix) for suffix in suffixes}


def host(node: str, network: str, namespace: str, cluster_domain: str, suffix: str | None = None) -> str:
    """Return the DNS name of a node under `suffix`, or in cluster DNS if there is no suffix."""
    return f"{node}.{_published_domain(network, namespace, cluster_domain, suffix)}"


def authority(host: str, port: int) -> str:
    """Return `host:port` for an IP address or a DNS name. An IPv6 address is put in brackets."""
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def copier(backup_uid: str, attempt: int) -> str:
    """Return the name of the pod that copies a ledger for a backup. It omits the backup's name, which can be long."""
    return f"backup-{hashlib.sha256(backup_uid.encode()).hexdigest()[:10]}-{attempt}"


def verifier(backup_uid: str, attempt: int) -> str:
    """Return the name of the pod that verifies a backup."""
    return f"verify-{copier(backup_uid, attempt)}"


def finder(backup_uid: str, attempt: int) -> str:
    """Return the name of the pod that looks up the stored copy of a backup."""
    return f"find-{copier(backup_uid, attempt)}"


def archive_pod(network: str, uid: str, task: str, volume: str | None) -> str:
    """Return the name of the pod that runs a task of the archive, on a volume if the task needs one."""
    return f"{network}-{task}-{_short_digest(f'{uid}/{volume}')}"


def standby_volume(network: str, uid: str, attempt: int, index: int) -> str:
    """Return the name of a PVC that follows the archive until the recovery attempt with this number."""
    return f"{network}-{uid[:UID_CHARACTERS]}-standby-{attempt}-{index}"


def standby_attempt(name: str, network: str, uid: str) -> int | None:
    """Return the attempt number in the name of a standby's PVC, or None for any other name."""
    return _counter(name.rpartition("-")[0], f"{network}-{uid[:UID_CHARACTERS]}-standby-")


def restored_volume(network: str, uid: str) -> str:
    """Return the name of the PVC onto which a network's backup is restored."""
    return f"{network}-{uid[:UID_CHARACTERS]}-restored"


def restorer(network: str, uid: str) -> str:
    """Return the name of the pod that restores a backup onto a volume."""
    return f"{network}-{uid[:UID_CHARACTERS]}-restore"


def searcher(network: str, digest: str) -> str:
    """Return the name of the pod that searches a location for backups."""
    return f"{network}-{digest}-search"

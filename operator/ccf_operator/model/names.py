"""Names and addresses of everything that belongs to one network.

Every name is a DNS label of at most 63 characters, given a network name of at most 40. Node and volume names hold five
characters of the network object's UID and a number that only grows: a network that is deleted and made anew under the
same name never meets a name of its predecessor, and CCF never sees an address twice (CCF facts §0.8).
"""

from __future__ import annotations

import hashlib
import re
from dataclasses import dataclass

CLIENT_PORT = 8080
"""RPC interface `client`, endorsed by the service."""
OPERATOR_PORT = 8443
"""RPC interface `operator`, endorsed by the node."""
JOIN_PORT = 8444
"""RPC interface `join`, endorsed by the service: for nodes that join and for whoever fetches snapshots."""
NODE_PORT = 8081
"""Node-to-node traffic."""
STAGE_PORT = 8082
"""Where `stage` tells how far it has come, while it reads."""

HISTORY_PORT = 8083
"""Where the `stage` of a joiner receives what its volume lacks of the ledger."""

UID_CHARACTERS = 5


@dataclass(frozen=True)
class NetworkRef:
    """The network object that everything rendered belongs to."""

    name: str
    namespace: str
    uid: str


def node_name(network: str, uid: str, counter: int) -> str:
    """Name of a node, its pod and its ConfigMap: `<net>-<five of the UID>-<n>`."""
    return f"{network}-{uid[:UID_CHARACTERS]}-{counter}"


def volume_name(network: str, uid: str, counter: int) -> str:
    """Name of a volume's claim: `<net>-ledger-<five of the UID>-<n>`."""
    return f"{network}-ledger-{uid[:UID_CHARACTERS]}-{counter}"


def node_counter(name: str, network: str, uid: str) -> int | None:
    """The number in a node's name; None if the name is not one of this network's node names."""
    return _counter(name, f"{network}-{uid[:UID_CHARACTERS]}-")


def volume_counter(name: str, network: str, uid: str) -> int | None:
    """The number in a volume's name; None if the name is not one of this network's volume names."""
    return _counter(name, f"{network}-ledger-{uid[:UID_CHARACTERS]}-")


def _counter(name: str, prefix: str) -> int | None:
    digits = name.removeprefix(prefix)
    if not name.startswith(prefix) or not digits.isascii() or not digits.isdigit():
        return None
    return int(digits)


def volume_scanner(network: str, claim_uid: str) -> str:
    """The pod that reads what a claim's volume shows by itself."""
    return f"{network}-scan-{_short_digest(claim_uid)}"


def earlier_volume_scanner(network: str, claim_uid: str) -> str:
    """The name that earlier operators gave that pod."""
    return f"{network}-explore-{_short_digest(claim_uid)}"


def _short_digest(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()[:8]


def history_sender(receiver: str) -> str:
    """The pod that sends another one what its volume lacks of the ledger."""
    return f"{receiver}-history"


def backfill(node: str, failures: int) -> str:
    """The pod that receives the ledger before a node's snapshot, after so many others have failed."""
    return f"{node}-backfill-{failures}"


def comparer(node: str) -> str:
    """The pod that compares, beside a candidate, the files of its ledger that were verified before."""
    return f"{node}-compare"


def scrubber(node: str) -> str:
    """The pod that verifies the ledger on a node's volume."""
    return f"{node}-scrub"


def spare_scrubber(volume: str, generation: int) -> str:
    """The pod that verifies the ledger which ends in this generation, on a volume without a node."""
    return f"{volume}-gen-{generation}-scrub"


def is_spare_scrubber(name: str) -> bool:
    """Return whether `spare_scrubber` produced this name."""
    return re.search(r"-gen-\d+-scrub$", name) is not None


def image_probe(network: str, digest: str) -> str:
    """The pod that asks an image for its version; `digest` stands for all that the pod is made of."""
    return f"{network}-version-{digest[:8]}"


def host_data_probe(network: str, digest: str) -> str:
    """The pod that asks an image for the digest of its application; `digest` as of `image_probe`."""
    return f"{network}-digest-{digest[:8]}"


def client_service(network: str) -> str:
    """The Service that clients use."""
    return network


def nodes_service(network: str) -> str:
    """The headless Service under which the nodes find each other."""
    return f"{network}-nodes"


def identity_config_map(network: str) -> str:
    """The ConfigMap with the service's certificates, for clients to mount."""
    return f"{network}-service-identity"


def trusted_budget(network: str) -> str:
    """The PodDisruptionBudget of the trusted nodes."""
    return f"{network}-trusted"


def recovery_budget(network: str) -> str:
    """The PodDisruptionBudget of candidates and winner."""
    return f"{network}-recovery"


def network_policy(network: str) -> str:
    """The NetworkPolicy of all pods of the network."""
    return f"{network}-access"


def host(node: str, network: str, namespace: str, cluster_domain: str) -> str:
    """The DNS name under which a node is published."""
    return f"{node}.{nodes_service(network)}.{namespace}.svc.{cluster_domain}"


def address(node: str, network: str, namespace: str, cluster_domain: str, port: int) -> str:
    """`host:port` under which a port of a node is published."""
    return f"{host(node, network, namespace, cluster_domain)}:{port}"


def authority(host: str, port: int) -> str:
    """`host:port` of an address or a name, an IPv6 address in brackets."""
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def copier(backup_uid: str, attempt: int) -> str:
    """The pod that copies a ledger for a backup; its name says nothing, for that of the backup may be too long."""
    return f"backup-{hashlib.sha256(backup_uid.encode()).hexdigest()[:10]}-{attempt}"


def verifier(backup_uid: str, attempt: int) -> str:
    """The pod that reads a backup back."""
    return f"verify-{copier(backup_uid, attempt)}"


def restored_volume(network: str, uid: str) -> str:
    """The claim of the volume that a backup is put on for a network."""
    return f"{network}-{uid[:UID_CHARACTERS]}-restored"


def restorer(network: str, uid: str) -> str:
    """The pod that puts a backup on a volume."""
    return f"{network}-{uid[:UID_CHARACTERS]}-restore"

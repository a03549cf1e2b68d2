"""Defines how a member names a service: as a CCFNetwork in a cluster, or with --url."""

from __future__ import annotations

import hashlib
import json
import os
import re
from collections.abc import Sequence
from dataclasses import dataclass, replace

from ccf_operator.cli.cluster.kubectl import Kubectl
from ccf_operator.cli.display.cluster_flags import with_flags
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.model.command_lines import plugin_command, shell_words

FIND_NODE_IDS = "Ask the cluster administrator for the IDs. They are in status.nodes of the CCFNetwork."
_LOCAL_SERVER = re.compile(r"https://(localhost|127\.[\d.]+|0\.0\.0\.0|\[::1\]):\d+")


def digest(value: object) -> str:
    """Return a hash of a JSON value, for use in a file name."""
    return hashlib.sha256(json.dumps(value, sort_keys=True).encode()).hexdigest()[:32]


@dataclass(frozen=True)
class Target:
    """Holds the service that a command line names. `name` can be None only if `url` is set.

    With `url`, no status shows which nodes the operator created or which have terminated. The member names them
    instead, in `trust` and `remove`.
    """

    kubectl: Kubectl
    name: str | None
    url: str | None = None
    trust: frozenset[str] = frozenset()
    remove: frozenset[str] = frozenset()

    @property
    def label(self) -> str:
        """Return the name of the network, or else the URL."""
        return self.name or self.url or ""

    async def identify(self) -> dict[str, str]:
        """Return the network's cluster, namespace and name, or else its URL. Raises Failure or KubectlFailed.

        An address identifies a cluster, so its CA can be rotated. Local clusters and tunnels change and share their
        ports, so their CA identifies them instead, with their name because minikube's clusters share a CA.
        """
        if self.url is not None:
            return {"url": self.url.removesuffix(":443")}
        config = json.loads(await self.kubectl.config)
        contexts = {entry["name"]: entry["context"] for entry in config.get("contexts") or ()}
        clusters = {entry["name"]: entry["cluster"] for entry in config.get("clusters") or ()}
        context = contexts.get(self.kubectl.context or config.get("current-context"), {})
        cluster = clusters.get(context.get("cluster"), {})
        server = cluster.get("server", "").rstrip("/").removesuffix(":443")
        server = re.sub("[^/]*@", "", server)  # The result is stored and printed, so omit a password.
        ca_file = cluster.get("certificate-authority", "")
        authority = ca_file if os.path.isabs(ca_file) else cluster.get("certificate-authority-data")
        if authority and _LOCAL_SERVER.fullmatch(server):
            server = f"{context['cluster']}-{digest(authority)}"
        namespace = self.kubectl.namespace or context.get("namespace") or "default"
        return {"cluster": server, "namespace": namespace, "name": self.label}

    def command(self, verb: str, *arguments: str) -> str:
        """Return a plugin command for the same service. `verb` can include a group, as in `prepare open`."""
        words = [*verb.split(), *([self.name] if self.name else []), *arguments]
        if self.url is None:
            return with_flags(plugin_command(*words))
        return shell_words("kubectl-ccf", *words, "--url", self.url)  # kubectl may not be installed

    def with_nodes(self, trust: Sequence[str] | None, remove: Sequence[str] | None = None) -> Target:
        """Add the values of --trust-node and --remove-node. Raises Failure if they are invalid."""
        trusted, removed = self._node_ids("--trust-node", trust), self._node_ids("--remove-node", remove)
        if both := trusted & removed:
            raise Failure(Exit.USAGE, f"You cannot both trust and remove node {min(both)}.", FIND_NODE_IDS)
        return replace(self, trust=trusted, remove=removed)

    def _node_ids(self, flag: str, values: Sequence[str] | None) -> frozenset[str]:
        if values and self.url is None:
            why = f"{flag} requires --url. With cluster access, the plugin takes the nodes from the network's status."
            raise Failure(Exit.USAGE, why, f"Omit {flag}.")
        for value in values or ():
            # Anyone can generate a key whose ID starts with a given short prefix.
            if not re.fullmatch("[0-9a-fA-F]{64}", value):
                why = f"{flag} requires all 64 hexadecimal digits of a node ID, not {value!r}."
                raise Failure(Exit.USAGE, why, FIND_NODE_IDS)
        return frozenset(value.lower() for value in values or ())

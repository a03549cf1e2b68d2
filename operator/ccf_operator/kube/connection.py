"""Connects to the API server with the pod's ServiceAccount or with a kubeconfig."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Any
from urllib.request import getproxies

from kubernetes.aio import config
from kubernetes.aio.client.api_client import ApiClient
from kubernetes.aio.client.configuration import Configuration

_IN_CLUSTER_TOKEN = Path("/var/run/secrets/kubernetes.io/serviceaccount/token")


def in_cluster() -> bool:
    """Return whether this process runs in a pod with a ServiceAccount token."""
    return "KUBERNETES_SERVICE_HOST" in os.environ and _IN_CLUSTER_TOKEN.exists()


async def connect(kubeconfig: str | None = None, context: str | None = None) -> Any:
    """Return a `kubernetes.aio` API client. Close it with `await client.close()`.

    The order of precedence is `kubeconfig`, `KUBECONFIG`, the pod's ServiceAccount and `~/.kube/config`. Raises
    `kubernetes.aio.config.ConfigException` if none is usable.
    """
    # Start from an empty configuration. Calling the class directly would copy a shared default.
    configuration: Any = type.__call__(Configuration)
    loader: Any = config
    path = kubeconfig or os.environ.get("KUBECONFIG")
    if path is None and in_cluster():
        loader.load_incluster_config(client_configuration=configuration)
    else:
        await loader.load_kube_config(
            config_file=path, context=context, client_configuration=configuration, persist_config=False
        )
    # With trust_env, aiohttp looks up the proxy and .netrc in a thread for every request. That takes a sixth of a busy
    # operator's time, so enable it only if a proxy is set.
    configuration.client_session_kwargs = {"trust_env": not getproxies().keys().isdisjoint({"http", "https"})}
    client = ApiClient(configuration=configuration)
    client.user_agent = "ccf-operator"
    return client

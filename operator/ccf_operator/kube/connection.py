"""Connects to the API server with the pod's ServiceAccount or with a kubeconfig.

Every connection to the API server gets its credentials, its TLS settings and its proxy from this module.
"""

import os
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any
from urllib.parse import unquote, urlsplit

import aiohttp
from kubernetes.aio import config
from kubernetes.aio.client.api_client import ApiClient
from kubernetes.aio.client.configuration import Configuration
from kubernetes.aio.client.rest import RESTClientObject

from ccf_operator.kube.request_queue import CONNECTIONS
from ccf_operator.runtime.proxies import proxy_for

_IN_CLUSTER_TOKEN = Path("/var/run/secrets/kubernetes.io/serviceaccount/token")


class BadProxy(ValueError):
    """The proxy for the API server cannot be used. The message never contains the proxy's credentials."""


def in_cluster() -> bool:
    """Return whether this process runs in a pod with a ServiceAccount token."""
    return "KUBERNETES_SERVICE_HOST" in os.environ and _IN_CLUSTER_TOKEN.exists()


async def connect(kubeconfig: str | None = None, context: str | None = None) -> Any:
    """Return a `kubernetes.aio` API client. Close it with `await client.close()`.

    The order of precedence is `kubeconfig`, `KUBECONFIG`, the pod's ServiceAccount and `~/.kube/config`. Raises
    `kubernetes.aio.config.ConfigException` if none is usable, and BadProxy.
    """
    client = ApiClient(configuration=await _configuration(kubeconfig, context))
    client.user_agent = "ccf-operator"
    return client


@dataclass(frozen=True)
class WatchLogin:
    """The settings of `connect` for kopf, which needs its own session. Equal objects have the same credentials."""

    server: str
    authorization: str | None = field(repr=False)
    client_certificate: str | None
    configuration: Any = field(repr=False, compare=False)

    @classmethod
    async def load(cls) -> WatchLogin:
        """Read the current credentials. Raises the same errors as `connect`."""
        configuration = await _configuration(None, None)
        authorization = await configuration.get_api_key_with_prefix("BearerToken")
        return cls(configuration.host, authorization and authorization.strip(), configuration.cert_file, configuration)

    def open_session(self) -> aiohttp.ClientSession:
        """Return a new session. The caller closes it."""
        configuration = self.configuration

        async def add_options(
            request: aiohttp.ClientRequest, send: aiohttp.ClientHandlerType
        ) -> aiohttp.ClientResponse:
            # aiohttp accepts these options only for single requests.
            request.server_hostname = configuration.tls_server_name
            request.update_proxy(request.proxy, None, configuration.proxy_headers)
            return await send(request)

        return aiohttp.ClientSession(
            connector=aiohttp.TCPConnector(limit=0, ssl=RESTClientObject(configuration).ssl_context),
            headers={"Authorization": self.authorization} if self.authorization else {},
            proxy=configuration.proxy,
            middlewares=(add_options,),
        )


async def _configuration(kubeconfig: str | None, context: str | None) -> Any:
    # Start from an empty configuration. Calling the class directly would copy a shared default.
    configuration: Any = type.__call__(Configuration)
    loader: Any = config
    path = kubeconfig or os.environ.get("KUBECONFIG") or None
    if path is None and in_cluster():
        # This addresses the API server as KUBERNETES_SERVICE_HOST, usually an IP address that needs no DNS.
        loader.load_incluster_config(client_configuration=configuration)
    else:
        await loader.load_kube_config(
            config_file=path, context=context, client_configuration=configuration, persist_config=False
        )
    configuration.connection_pool_maxsize = CONNECTIONS
    configuration.disable_strict_ssl_verification = True  # See `runtime.tls.without_strict_profile`.
    configuration.client_session_kwargs = {"trust_env": False}  # aiohttp's rules for NO_PROXY are not kubectl's.
    # As in kubectl, a kubeconfig's proxy-url overrides all variables.
    if proxy := configuration.proxy or proxy_for(configuration.host):
        configuration.proxy, configuration.proxy_headers = _without_credentials(proxy)
    return configuration


def _without_credentials(proxy: str) -> tuple[str, dict[str, str]]:
    """Move the credentials from a proxy's URL to a header, because aiohttp quotes that URL in its errors."""
    try:
        url = urlsplit(proxy)
        if url.scheme in ("http", "https") and url.hostname and url.port != 0:
            address = f"{url.scheme}://{url.netloc.rpartition('@')[2]}"
            if url.username is None:
                return address, {}
            login = aiohttp.encode_basic_auth(unquote(url.username), unquote(url.password or ""))
            return address, {"Proxy-Authorization": login}
    except ValueError:
        pass  # The error's text can quote the password.
    raise BadProxy(
        "The proxy for the API server is not a valid HTTP or HTTPS URL. Set HTTPS_PROXY, or proxy-url in the "
        "kubeconfig, to a URL such as http://proxy.example:3128. To connect directly, add the API server to NO_PROXY."
    )

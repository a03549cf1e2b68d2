"""Creates the HTTP session that sends traces, with the operator's rules for proxies and certificates."""

from typing import Any

import requests
from requests.adapters import HTTPAdapter
from urllib3.util import create_urllib3_context

from ccf_operator.runtime.proxies import proxy_for
from ccf_operator.runtime.tls import without_strict_profile


class _Adapter(HTTPAdapter):
    def __init__(self) -> None:
        super().__init__()
        self._context = without_strict_profile(create_urllib3_context())  # The library adds the trusted CAs.

    def build_connection_pool_key_attributes(self, request: Any, verify: Any, cert: Any = None) -> Any:
        host, pool = super().build_connection_pool_key_attributes(request, verify, cert)
        return host, {**pool, "ssl_context": self._context} if request.url.startswith("https:") else pool

    def send(self, request: Any, *arguments: Any, **options: Any) -> requests.Response:
        proxy = proxy_for(request.url)
        options["proxies"] = {"all": proxy} if proxy else {}
        return super().send(request, *arguments, **options)


def collector_session() -> requests.Session:
    """Return a session for the OTLP exporter."""
    session = requests.Session()
    for prefix in ("http://", "https://"):
        session.mount(prefix, _Adapter())
    return session

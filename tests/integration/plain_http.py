"""An HTTP client for the health and metrics ports of an operator under test."""

import ssl

import httpx


def plain_client() -> httpx.AsyncClient:
    """Return a client that trusts no CA. Loading the default CAs for each poll would keep a CPU busy."""
    return httpx.AsyncClient(verify=ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), trust_env=False, timeout=60)

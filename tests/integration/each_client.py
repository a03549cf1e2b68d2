"""Sends one request with each HTTP client of the operator and its pods.

Usage: each_client.py CASES, a JSON list of objects with `url`, `authority` (a file) and `environment`. Each request
goes to the path /INDEX/CLIENT. The program prints the errors as JSON, and the test's server records what arrives.
"""

import asyncio
import json
import os
import sys
import tempfile
from datetime import timedelta
from pathlib import Path

import obstore
from obstore.store import HTTPStore
from opentelemetry.exporter.otlp.common import http as otlp_http

from ccf_operator.backup.http_options import client_options
from ccf_operator.backup.s3_requests import Connection
from ccf_operator.ccf.governance import gov_api
from ccf_operator.contract.backup_order import AUTHORITIES, Location
from ccf_operator.controller.watches.kopf_handlers import login_handler
from ccf_operator.kube.gateway import Gateway
from ccf_operator.runtime import tracing


async def gateway(url, authority):
    async with await Gateway.connect() as connected:
        await connected.served_resources()


async def watches(url, authority):
    login = await login_handler()()
    async with login.aiohttp_session as session:
        await session.get(f"{login.server}/api")


async def governance(url, authority):
    async with gov_api.GovernanceClient(url.removeprefix("https://"), authority.read_text()) as client:
        await client.get("/gov")


async def traces(url, authority):
    os.environ["OTEL_EXPORTER_OTLP_CERTIFICATE"] = str(authority)
    otlp_http._MAX_RETRIES = 1  # Do not wait to retry a refused connection.
    provider = tracing.configure(url)
    with tracing.span("test"):
        pass
    provider.shutdown()


async def s3_requests(url, authority):
    Connection(_storage_options(url, authority), timedelta(0)).send("a test", "GET", url, {})


async def storage_library(url, authority):
    store = HTTPStore(url, client_options=_storage_options(url, authority), retry_config={"max_retries": 0})
    await obstore.get_async(store, "object")


def _storage_options(url, authority):
    return client_options(Location("", "bucket", url), url, authority.parent, timedelta(seconds=60))


def main(cases):
    errors = {}
    for index, case in enumerate(cases):
        for client in (gateway, watches, governance, traces, s3_requests, storage_library):
            url = f"{case['url']}/{index}/{client.__name__}"
            with tempfile.TemporaryDirectory() as directory:
                authority, kubeconfig = Path(directory, AUTHORITIES), Path(directory, "kubeconfig")
                authority.write_text(Path(case["authority"]).read_text())
                cluster = {"server": url, "certificate-authority": str(authority), **case.get("cluster", {})}
                settings = {
                    "current-context": "test",
                    "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
                    "clusters": [{"name": "test", "cluster": cluster}],
                    "users": [{"name": "test", "user": {"token": "token"}}],
                }
                kubeconfig.write_text(json.dumps(settings))
                os.environ.clear()
                os.environ.update(case["environment"], KUBECONFIG=str(kubeconfig))
                try:
                    asyncio.run(client(url, authority))
                except Exception as error:
                    errors[f"{index}/{client.__name__}"] = f"{error} {error!r}"
    print(json.dumps(errors))


if __name__ == "__main__":
    main(json.loads(sys.argv[1]))

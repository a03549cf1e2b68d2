#!/usr/bin/env bash
# kopf goes on from a streamed list that broke off as if it had been complete.
#
# With `settings.watching.initial_streaming` the objects that exist come as the first events of a watch
# (`sendInitialEvents=true`), in no order of their versions; a bookmark says when that is all. kopf 1.45.2, Python 3.11, and a
# server that ends the first watch after one of two objects, before the bookmark:
#
#   request 1   watch, sendInitialEvents=true
#   request 2   watch, resourceVersion=9, which is that of the one object; no sendInitialEvents
#   handled     first
#
# The second object is older, so no watch from version 9 shows it: no handler hears of it until it changes. Exits 0 as long as
# that is so.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
python3 -m venv "$folder/venv"
"$folder/venv/bin/pip" install --quiet --disable-pip-version-check kopf==1.45.2
"$folder/venv/bin/python" - <<'END'
import asyncio
import json

import kopf
from aiohttp import web

VERSIONS = {"first": "9", "second": "5"}
KINDS = {"namespaces": "Namespace", "pods": "Pod"}
PAGES = {
    "/api": {"versions": ["v1"]},
    "/apis": {"groups": []},
    "/api/v1": {
        "resources": [
            {"name": name, "singularName": kind.lower(), "kind": kind, "namespaced": kind == "Pod", "verbs": ["list", "watch", "patch"]}
            for name, kind in KINDS.items()
        ]
    },
}
watches, handled = [], []


async def main():
    watched_again, over = asyncio.Event(), asyncio.Event()

    async def answer(request):
        if request.path != "/api/v1/pods":
            return web.json_response(PAGES.get(request.path, {"items": [], "metadata": {}}))
        watches.append(dict(request.query))
        stream = web.StreamResponse()
        await stream.prepare(request)
        existing = list(VERSIONS) if "sendInitialEvents" in request.query else []
        for name in existing[:1] if len(watches) == 1 else existing:
            metadata = {"name": name, "namespace": "default", "uid": name, "resourceVersion": VERSIONS[name]}
            event = {"type": "ADDED", "object": {"apiVersion": "v1", "kind": "Pod", "metadata": metadata}}
            await stream.write(json.dumps(event).encode() + b"\n")
        if len(watches) > 1:
            watched_again.set()
            await over.wait()
        return stream

    application = web.Application()
    application.router.add_get("/{path:.*}", answer)
    server = web.AppRunner(application)
    await server.setup()
    await web.TCPSite(server, "127.0.0.1", 0).start()
    registry, settings = kopf.OperatorRegistry(), kopf.OperatorSettings()
    settings.watching.initial_streaming = settings.scanning.disabled = True

    @kopf.on.login(registry=registry)
    def login(**_):
        return kopf.ConnectionInfo(server=f"http://127.0.0.1:{server.addresses[0][1]}")

    @kopf.on.event("v1", "pods", registry=registry)
    async def pod(name, **_):
        handled.append(name)

    operator = asyncio.create_task(
        kopf.operator(registry=registry, settings=settings, standalone=True, clusterwide=True, stop_flag=over)
    )
    await asyncio.wait_for(watched_again.wait(), 30)
    await asyncio.sleep(1)
    over.set()
    await operator
    await server.cleanup()


asyncio.run(main())
print(f"kopf {kopf.__version__}", *watches[:2], f"handled: {handled}", sep="\n")
assert watches[0].get("sendInitialEvents") == "true"
assert watches[1].get("resourceVersion") == "9" and "sendInitialEvents" not in watches[1], "it lists anew by now"
assert handled == ["first"]
END

"""Entry point of the operator: `python -m ccf_operator [--shard INDEX/COUNT]`; see `controller.settings`."""

from __future__ import annotations

import asyncio
import asyncio.sslproto
import gc
import resource
import sys

from ccf_operator.controller.settings import BadSettings, load
from ccf_operator.model import logs, tracing

TLS_BUFFER_BYTES = 16 * 1024
"""Of each connection. Python's own default of 256 KiB is for bulk data, and a node at rest says a few hundred bytes."""
GC_THRESHOLD = 20_000
"""Objects made between two collections of garbage. At Python's 700 each list of pods brings several, and outlives them
into the old generation."""


def _prepare_for_many_connections() -> None:
    """Each node at rest holds one, and containers are often started with 1024 open files allowed at first."""
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    asyncio.sslproto.SSLProtocol.max_size = TLS_BUFFER_BYTES


def main() -> int:
    """Run until told to stop; 2 where the settings make no sense."""
    try:
        settings = load(sys.argv[1:])
    except BadSettings as error:
        print(f"ccf-operator: {error}", file=sys.stderr)
        return 2
    origin = {"shard": str(settings.shard)} if settings.shard.count > 1 else {}
    logs.configure(settings.log_level, settings.log_format, **origin)
    if settings.traces_endpoint:
        tracing.configure(settings.traces_endpoint)
    _prepare_for_many_connections()
    from ccf_operator.controller.application import serve

    gc.freeze()  # what was imported stays for ever: no collection of garbage need walk through it
    gc.set_threshold(GC_THRESHOLD)
    asyncio.run(serve(settings))
    return 0


if __name__ == "__main__":
    sys.exit(main())

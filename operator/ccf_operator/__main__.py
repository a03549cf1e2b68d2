"""The operator's entry point: `python -m ccf_operator [--shard INDEX/COUNT]`. See `controller.settings`."""

import asyncio
import asyncio.sslproto
import gc
import resource
import sys

from ccf_operator.controller.settings import BadSettings, load
from ccf_operator.runtime import logs, tracing

TLS_BUFFER_BYTES = 16 * 1024
"""The buffer size of each TLS connection. Python's default of 256 KiB suits bulk data, but an idle node sends only a
few hundred bytes."""
GC_THRESHOLD = 20_000
"""The number of allocations between two garbage collections. At Python's default, each pod list triggers several
collections and survives into the oldest generation."""


def _prepare_for_many_connections() -> None:
    """Raise the limit on open files, which often starts at 1024, because each idle node needs a connection."""
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    asyncio.sslproto.SSLProtocol.max_size = TLS_BUFFER_BYTES


def main() -> int:
    """Run the operator until it is stopped. Return exit code 2 if the settings are invalid."""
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
    from ccf_operator.kube.connection import BadProxy

    gc.freeze()  # Imported objects live until exit, so the garbage collector does not need to scan them.
    gc.set_threshold(GC_THRESHOLD)
    try:
        asyncio.run(serve(settings))
    except BadProxy as error:
        print(f"ccf-operator: {error}", file=sys.stderr)
        return 2
    return 0


if __name__ == "__main__":
    sys.exit(main())

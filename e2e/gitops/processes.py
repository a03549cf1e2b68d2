"""Runs servers in the test cluster's network namespace, which has its own loopback interface and no default route."""

import os
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path

from e2e.cluster.layout import NETNS
from e2e.harness.waiting import eventually

_IN_NAMESPACE = ("ip", "netns", "exec", NETNS)


@contextmanager
def serving(
    command: Sequence[str | Path], *, port: int, log: Path, variables: Mapping[str, str] | None = None
) -> Iterator[None]:
    """Start a server, and wait until it listens on `port`. It stops after the block, or when this process is killed.

    It inherits only PATH, so it finds none of the developer's credentials. Its home is the directory of `log`.
    """
    home = str(log.parent)
    environment = {"PATH": os.environ["PATH"], "HOME": home, "TMPDIR": home, **(variables or {})}
    assert not _listens(port), f"port {port} is already in use in the network namespace {NETNS}"
    words = [*_IN_NAMESPACE, "setpriv", "--pdeathsig", "KILL", *command]
    with (
        log.open("ab") as output,
        subprocess.Popen(words, env=environment, stdin=subprocess.DEVNULL, stdout=output, stderr=output) as server,
    ):
        try:
            eventually(
                f"port {port} is open (see {log})", lambda: server.poll() is not None or _listens(port), within=90
            )
            assert server.poll() is None, f"{command[0]} has exited: {log.read_text()[-1000:]}"
            yield
        finally:
            server.kill()


def _listens(port: int) -> bool:
    return bool(
        subprocess.check_output([*_IN_NAMESPACE, "ss", "--no-header", "--listening", "--tcp", f"sport = {port}"])
    )

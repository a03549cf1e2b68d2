"""Run `python -m e2e.vm`. The exit code is 0 only if every check in guest.sh passes."""

import argparse
import os
import platform
import subprocess
import sys

from e2e.cluster import debian
from e2e.cluster.layout import REPOSITORY
from e2e.cluster.say import ClusterError, say
from e2e.vm import disk, emulator

_RESULTS = REPOSITORY / "build" / "vm"
_PASSED = "All checks passed in the virtual machine."
_GUEST_MINUTES = 15


def run(release: str, slowdown: int) -> None:
    """Build and boot the virtual machine. Raises ClusterError unless its checks pass."""
    if platform.machine() != "x86_64":
        raise ClusterError("The virtual machine runs the host's programs and images, so the host must be x86-64.")
    os.umask(0o022)
    debian.ensure_packages({**debian.PACKAGE_OF, "qemu-system-x86_64": "qemu-system-x86", "rsync": "rsync"})
    _RESULTS.mkdir(parents=True, exist_ok=True)
    root = disk.install_debian(release)
    image, console_log = _RESULTS / "disk.img", _RESULTS / "console.log"
    disk.write(root, image)
    minutes = _GUEST_MINUTES * slowdown
    say(f"booting with a clock that runs {slowdown} times slower; the limit is {minutes} minutes")
    if not _passes(["timeout", "--foreground", f"{minutes}m", *emulator.command(root, image, console_log, slowdown)]):
        raise ClusterError(
            f"The checks did not pass. The boot messages are in {console_log}, and the cluster's logs are in the ext4 "
            f"image {image}. If a step timed out, raise SLOWDOWN."
        )
    image.unlink()
    say("the virtual machine has stopped")


def _passes(command: list[str]) -> bool:
    has_passed = False
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, errors="replace") as guest:
        assert guest.stdout is not None
        for line in guest.stdout:
            print(line, end="", flush=True)
            if line.strip() == _PASSED:
                has_passed = True
    return has_passed


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m e2e.vm", description=__doc__)
    parser.add_argument("--debian", choices=("bookworm", "trixie"), default="bookworm")
    parser.add_argument("--slowdown", type=int, choices=range(1, 51), metavar="1..50", default=10)
    arguments = parser.parse_args()
    try:
        run(arguments.debian, arguments.slowdown)
    except ClusterError as error:
        sys.exit(str(error))


if __name__ == "__main__":
    main()

"""Does the work of an init process if the agent is the first process of a container.

That process inherits the background processes of HSM clients. Unless it reaps them, each one keeps a process ID.
"""

import os
import signal

_SIGNALS = {signal.SIGCHLD, signal.SIGTERM, signal.SIGINT}


def continue_in_child() -> None:
    """Return in a child process. The parent reaps orphans, forwards signals, and exits with the child's exit code."""
    mask = signal.pthread_sigmask(signal.SIG_BLOCK, _SIGNALS)
    if (agent := os.fork()) == 0:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)
        return
    while True:
        exited, status = os.waitpid(-1, os.WNOHANG)
        if exited == agent:
            code = os.waitstatus_to_exitcode(status)
            os._exit(code if code >= 0 else 128 - code)
        if exited == 0 and (received := signal.sigwait(_SIGNALS)) != signal.SIGCHLD:
            os.kill(agent, received)

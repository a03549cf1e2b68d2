"""The `ccf-member-agent` program."""

import os
import signal
import sys
from collections.abc import Sequence

from ccf_operator.agent.options import parser
from ccf_operator.inputs.user_text import BadInput
from ccf_operator.runtime.signals import not_ignored
lazy from ccf_operator.agent import commands, policy_draft
lazy from ccf_operator.agent.init_process import continue_in_child


def execute(arguments: Sequence[str]) -> int:
    """Run a command, and return its exit code: 2 for bad input, and 1 for any other failure."""
    options = parser().parse_args(arguments)
    handlers = {
        "run": commands.run,
        "draft-policy": policy_draft.print_draft,
        "status": commands.status,
        "trust": commands.trust,
        "reserve-share": commands.reserve_share,
    }
    try:
        return handlers[options.command](options)
    except BadInput as error:
        print(f"Error: {error}.", file=sys.stderr)
        return 2
    except BrokenPipeError:  # the reader of the output, such as `head`, has exited
        return 1
    except OSError as error:
        if "state_dir" not in options:
            print(f"Error: Cannot write the policy: {error.strerror or error}.", file=sys.stderr)
            return 1
        fix = "Check that it is a directory, that this user can write to it, and that the disk has space"
        print(f"Error: Cannot use {options.state_dir}: {error.strerror or error}. {fix}.", file=sys.stderr)
        return 1


def main() -> None:
    """Run the program."""
    if sys.platform == "win32":
        sys.exit("Error: The member agent does not run on Windows. Run it in WSL or in a Linux container.")
    # Unlike the default action, an exception also stops an external command. The loop installs its own handlers later.
    for number in not_ignored("SIGTERM", "SIGINT"):
        signal.signal(number, lambda received, _frame: sys.exit(128 + received))
    if os.getpid() == 1:
        continue_in_child()
    code = execute(sys.argv[1:])
    if sys.argv[1] == "run" and code == 0:
        os._exit(0)  # a normal exit would wait for a DNS lookup that hangs in a thread
    sys.exit(code)


if __name__ == "__main__":
    main()

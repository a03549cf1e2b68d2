"""Kills member agents with SIGKILL at each step of a recovery, and restarts them as a supervisor would."""

import shlex
import signal
from collections.abc import Sequence

from e2e.harness.agents import Agent

STEPS = frozenset({"proposal", "ballot", "decryption", "recovery_share", "sent"})
"""An agent dies while it signs each type of message, while it decrypts its share, and after it has sent the share."""

# The agent runs this script instead of using its keys, so the script's parent is the agent. `mkdir` fails if the agent
# has already died at this step. The agent's self-tests have no step: they sign no governance message, and they decrypt
# without an audit entry.
_SCRIPT = """
cd "$(dirname "$0")"
cat > input
if [ "$1" = sign ]; then
    step=$(grep -a -o -m 1 -E 'recovery_share|ballot|proposal' input | head -n 1)
    set -- dgst -sha384 -sign key.pem input
else
    step=$(tail -n 1 state/audit.jsonl | grep -q '"Signing"' && echo decryption)
    set -- pkeyutl -decrypt -inkey enc_key.pem -in input \\
        -pkeyopt rsa_padding_mode:oaep -pkeyopt rsa_oaep_md:sha256 -pkeyopt rsa_mgf1_md:sha256
fi
if [ -n "$step" ] && mkdir "crashes/$step"; then
    kill -KILL "$PPID"
    exit 1
fi
exec openssl "$@"
"""


class Crashes:
    """Kills each agent once at each of the `STEPS` that it reaches, from its next start."""

    def __init__(self, agents: Sequence[Agent]) -> None:
        self._agents = agents
        self._earlier_shares = {agent: _shares_sent(agent) for agent in agents}
        for agent in agents:
            (agent.directory / "crashes").mkdir()
            (script := agent.directory / "keys.sh").write_text(_SCRIPT)
            command = shlex.join(["sh", str(script)])
            agent.key_options = [f"--sign-command={command} sign", f"--decrypt-command={command} decrypt"]

    def supervise(self) -> None:
        """Kill each agent that has just sent its share, and start those that are dead. Call this repeatedly."""
        for agent in self._agents:
            marker = agent.directory / "crashes" / "sent"
            if not marker.exists() and _shares_sent(agent) > self._earlier_shares[agent]:
                marker.mkdir()
                agent.kill()
            if agent.process is not None and agent.process.poll() == -signal.SIGKILL:
                agent.start()

    def steps(self) -> set[str]:
        """Return the steps at which an agent has died."""
        return {step.name for agent in self._agents for step in (agent.directory / "crashes").iterdir()}


def _shares_sent(agent: Agent) -> int:
    return sum(entry["message"] == "recovery_share" for entry in agent.audit("Sent"))

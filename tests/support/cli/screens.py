"""Renders the status screen as plain text."""

from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.cli.cluster.network import Network
from ccf_operator.cli.cluster.staleness import Staleness
from ccf_operator.cli.display.cluster_flags import selecting, with_flags
from ccf_operator.cli.display.output import Commands
from ccf_operator.cli.display.terminal import plain
from ccf_operator.cli.preflight.findings import Finding
from ccf_operator.cli.preflight.reported import with_reported
from ccf_operator.cli.views.advice import advise
from ccf_operator.cli.views.screen import screen
from support.cli.phases import ObservedNetwork
from support.domain.given import spec as default_spec


def shown(
    observed: ObservedNetwork, width: int = 80, *flags: str, staleness: Staleness | None = None, verbose: bool = True
) -> str:
    out = plain(width)
    with selecting(flags), out.capture() as captured:
        out.print(
            screen(observed.network, observed.node_answers, observed.now, staleness=staleness, verbose=verbose),
            crop=False,
        )
    return "".join(f"{line.rstrip()}\n" for line in captured.get().splitlines())


def advised_commands(network: Network, *flags: str) -> list[str]:
    """Return the commands in the screen's "Next" section."""
    parts = [part for part in advise(network) if isinstance(part, Commands)]
    with selecting(flags):
        return [with_flags(command) for part in parts for command, _ in part.commands]


def reported(status: NetworkStatus, spec: CCFNetworkSpec | None = None) -> list[Finding]:
    """Return the findings that `check` takes from a status."""
    return with_reported([], spec or default_spec(), status, is_disposable=False)

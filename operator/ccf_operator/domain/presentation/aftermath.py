"""Names what is left to do after a recovery has opened the service.

This is part of the message. An empty `status.nextStep` must keep meaning that the service needs nothing.
"""

from collections.abc import Iterator
from datetime import timedelta

from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.presentation.message import listed
from ccf_operator.domain.recovery.data_loss.verdict import last_recovery
from ccf_operator.model import names

SHOWN_FOR = timedelta(days=1)


def describe_aftermath(context: ReadOnlyContext) -> Iterator[str]:
    """Yield what follows from a recent recovery, for the message of a service that has a quorum."""
    past = last_recovery(context.status)
    if past is None or context.now - past.ended_at >= SHOWN_FOR:
        return
    config_map = names.identity_config_map(context.name)
    yield f"Since the recovery, clients need the new service certificate from ConfigMap {config_map}."
    if tainted := sorted(name for name, one in (context.observation.machines or {}).items() if one.out_of_service):
        yield (
            f"The out-of-service taint is still on {listed('Kubernetes node', tainted)}. If a host has booted again, "
            "remove its taint. Delete its Node only if it can never boot, because that drops the taint. Keep the PVCs."
        )

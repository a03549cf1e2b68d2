"""Support for tests that roll out a new image."""

from ccf_operator.api.rollout_status import RolloutPhase
from integration.world.network_watch import NetworkWatch

NEW_IMAGE = "registry.example/ccf-app:7.0.1"


def complete(watch: NetworkWatch) -> bool:
    """Return whether the rollout has replaced all nodes."""
    return (watch.status.get("rollout") or {}).get("phase") == RolloutPhase.COMPLETE

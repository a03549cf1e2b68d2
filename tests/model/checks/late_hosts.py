"""Checks that a host which is merely late costs neither a joiner, a volume nor a rollout."""

from ccf_operator.api.attempt_status import CandidateResult
from ccf_operator.api.node_status import Command
from ccf_operator.api.rollout_status import RolloutPhase
from model.kubernetes_model import Violation


def check_nothing_is_blamed(statuses):
    """Check the statuses of a history whose only trouble was that its joiners had to wait for new hosts."""
    for status in statuses:
        if status.join_failures is not None:
            raise Violation(f"a late host counts as a failure: {status.join_failures.message}")
        if aside := [volume.name for volume in status.volumes if volume.set_aside is not None]:
            raise Violation(f"healthy volumes are set aside: {aside}")
        if status.rollout is not None and status.rollout.phase is RolloutPhase.STOPPED:
            raise Violation(f"a late host stops the rollout: {status.message}")


def check_verified_volumes_are_kept(statuses):
    """Check that no joiner of a recovery got an empty volume while one that a candidate had recovered was unused."""
    for status in statuses:
        if status.attempt is None or status.attempt.winner is None:
            continue
        nodes = [node for node in status.live_nodes() if node.attempt == status.attempt.number and node.stop is None]
        verified = {it.volume for it in status.attempt.candidates if it.result is CandidateResult.RECOVERED}
        unused = verified - {node.volume for node in nodes}
        empty = [node.name for node in nodes if node.command is Command.JOIN and node.generation == 0]
        if unused and empty and len(nodes) >= len(status.attempt.configuration):
            raise Violation(f"{empty} got empty volumes, although {sorted(unused)} are verified and unused")

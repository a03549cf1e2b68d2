"""Builds the note about the PVCs that a standby or a superseded network must keep."""

from ccf_operator.domain.archive.kept_volumes import kept_volumes
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.presentation.loss_summary import LOSS_RUNBOOK
from ccf_operator.domain.presentation.message import listed
from ccf_operator.domain.presentation.takeover_summary import may_replace_owner
from ccf_operator.domain.volumes.dropped import describe_generations


def describe_kept_volumes(context: ReadOnlyContext) -> str | None:
    """Name the PVCs that may hold lost transactions, unless this network is about to recover from them."""
    status = context.status
    if not (status.is_standby or status.is_superseded) or status.promotion is not None:
        return None
    if may_replace_owner(context):
        return None
    places = [_describe_place(name, generations) for name, generations in kept_volumes(context).items()]
    if not places:
        return None
    return (
        f"Keep {listed('PVC', places)}, which may hold the only copy of lost transactions. To read them, see "
        f"{LOSS_RUNBOOK}."
    )


def _describe_place(volume: str, generations: list[int]) -> str:
    directories = describe_generations(generations)
    return f"{volume} ({directories})" if directories else volume

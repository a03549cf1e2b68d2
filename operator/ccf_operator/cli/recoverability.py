"""Who could recover a service today: whose shares there are, and how many of those may be absent."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from ccf_operator.api.spec import RecoveryRole
from ccf_operator.ccf.states import MemberStatus
from ccf_operator.cli.consortium import ConsortiumMember
from ccf_operator.model.plurals import counted


@dataclass(frozen=True)
class Recoverability:
    """What is said of it, in a sentence, and the style that says how bad it is."""

    words: str
    style: str

    @property
    def is_warning(self) -> bool:
        """Whether a recovery is impossible, or one absence would make it so."""
        return self.style in ("warn", "bad")


def recoverability(people: Sequence[ConsortiumMember], threshold: int | None) -> Recoverability:
    """Whether the active members could recover the service, and still could without any one of them.

    The share of an owner suffices alone; of participants it takes as many as the threshold.
    """
    active = [one for one in people if one.status == MemberStatus.ACTIVE]
    holders = [one for one in active if one.recovery in (RecoveryRole.PARTICIPANT, RecoveryRole.OWNER)]
    if threshold is None:
        return Recoverability("how many recovery shares are needed is not known", "dim")
    if not _suffice(holders, threshold):
        words = f"nobody could recover the service: {counted(len(holders), 'active member')} hold a share"
        return Recoverability(f"{words}, and {threshold} must; have more members acknowledge its state", "bad")
    needed = [one.name for one in holders if not _suffice([it for it in holders if it is not one], threshold)]
    if needed:
        words = f"if {' or '.join(needed)} is absent, nobody can recover the service"
        return Recoverability(f"{words}: add recovery members, or lower the threshold by a proposal", "warn")
    return Recoverability("the service can be recovered, whichever one member is absent", "good")


def _suffice(holders: Sequence[ConsortiumMember], threshold: int) -> bool:
    roles = [one.recovery for one in holders]
    return RecoveryRole.OWNER in roles or roles.count(RecoveryRole.PARTICIPANT) >= threshold

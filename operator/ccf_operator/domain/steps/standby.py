"""Steps that make a network a standby, and keep it following the archive."""

from dataclasses import replace
from datetime import timedelta

from ccf_operator.api.event_reasons import EventReason
from ccf_operator.domain.adoption.orphaned_volumes import has_started_network
from ccf_operator.domain.archive import standby
from ccf_operator.domain.archive.followed_owner import automatic_promotion, followed_owner
from ccf_operator.domain.archive.pods import has_moved
from ccf_operator.domain.archive.site_changes import Forgotten, PromotionBegan, StandbyRestarted, StoodBy
from ccf_operator.domain.archive.takeover import has_stopped, local_volumes
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.effects import CreateClaim
from ccf_operator.domain.helper_pods.lifecycle import helper_pod_changes
from ccf_operator.domain.helper_pods.policy import Kind
from ccf_operator.domain.modes import Mode, mode_of
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.domain.steps.promotion import (
    complete_promotion,
    read_promotion_claim,
    withdraw_promotion,
    yield_to_owner,
)
from ccf_operator.domain.steps.site_change import change_site
from ccf_operator.domain.steps.site_role import recall_role
from ccf_operator.domain.steps.status_repair import reset_status

LAST_REQUEST = timedelta(seconds=30)
"""How long after an abort a request of the deleted claim pod can still arrive."""


def correct_role(draft: Draft) -> None:
    """Drop the role of a standby that has been promoted since, and restore a role that the status lacks."""
    status, (latest, is_unused) = draft.status, standby.latest_volume_set(draft)
    has_run = has_started_network(status) or standby.has_node_pods(draft)
    if status.is_standby and (has_run or latest + (not is_unused) > status.counters.next_attempt):
        change_site(draft, Forgotten())
    is_newer = not has_run or (latest >= status.counters.next_attempt and not standby.has_node_pods(draft))
    if is_unused and is_newer and not status.is_standby:
        reset_status(draft, "This site has become a standby.")
        change_site(draft, StandbyRestarted())
        status.rollout = None
        status.counters.next_attempt = latest
    recall_role(draft)


def reconcile_standby(draft: Draft) -> None:
    """Make the network a standby if the spec asks for it, and advance a promotion."""
    status = draft.status
    if not status.is_standby and _may_stand_by(draft):
        _stand_by(draft)
    if not status.is_standby:
        return
    if has_moved(draft):
        withdraw_promotion(draft, "The CCFArchive's spec.destination has changed.")
        change_site(draft, StandbyRestarted(draft.site.memory))
    _read_followers(draft)
    read_promotion_claim(draft)
    complete_promotion(draft)


def ensure_standby_pods(draft: Draft) -> None:
    """Request the PVCs and the followers of a standby, and the claim of its promotion."""
    promotion, pod = draft.status.promotion, standby.promotion_pod(draft)
    finished = standby.finished_volumes(draft, promotion) if promotion is not None else {}
    abort = draft.status.decision(promotion.aborted_by) if promotion is not None else None
    wanted = [pod.wanted] if pod is not None and (abort is None or draft.now - abort.at > LAST_REQUEST) else []
    for volume, one in standby.followers(draft).items():  # A follower that stopped for another claim must continue.
        wanted.append(one.wanted if pod is not None or volume in finished else replace(one.wanted, keep=False))
    if promotion is None or (promotion.claimed_at is not None and not local_volumes(draft, promotion)):
        draft.add(*(CreateClaim(volume) for volume in standby.standby_volumes(draft) if draft.claim(volume) is None))
    draft.add(*helper_pod_changes(draft.observation, wanted, Kind.FOLLOWER, Kind.ARCHIVE_CLAIMER, Kind.HANDOVER))


def _may_stand_by(draft: Draft) -> bool:
    status = draft.status
    if status.orphaned_volumes is not None or not has_stopped(draft):
        return False
    return mode_of(draft) is Mode.STANDBY or (status.is_superseded and bool(draft.spec.standby or status.promotion))


def _stand_by(draft: Draft) -> None:
    status = draft.status
    old = ", ".join(volume.name for volume in status.volumes)
    kept = f"It keeps these PVCs, and uses them again only if it takes their service back: {old}." if old else None
    reset_status(draft, "This site has become a standby.")
    change_site(draft, StoodBy())
    status.rollout = None
    status.counters.next_attempt = max(status.counters.next_attempt, standby.latest_volume_set(draft)[0] + 1)
    draft.add(Event(EventReason.STANDBY, join_sentences("This network is now a standby.", kept)))


def _read_followers(draft: Draft) -> None:
    is_promoting = draft.status.promotion is not None
    if not is_promoting and not any(follower.pod for follower in standby.followers(draft).values()):
        draft.site.epoch = None  # The next followers may read another archive.
    if (seen := followed_owner(draft, draft.site)) is None:
        return
    if is_promoting:
        yield_to_owner(draft, seen.ownership)
        return
    change_site(draft, seen)
    if (promotion := automatic_promotion(draft, seen)) is not None:
        change_site(draft, PromotionBegan(promotion))

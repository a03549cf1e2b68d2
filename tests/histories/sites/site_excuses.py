"""Decides whether a fork is one that the administrator was warned of, or that the manual states as an exception."""

from enum import StrEnum
from typing import TYPE_CHECKING

from ccf_operator.contract.archive import Task
from model.bucket_model import Bucket
from model.site_history import Site

if TYPE_CHECKING:
    from histories.sites.two_sites import TwoSites

GENERAL_WARNING = "A site that has left this location cannot notice the failover"
LOCATION_WARNING = "If it returns without this destination"
COPY_WARNING = "can still open"


class Excuse(StrEnum):
    LEFT = "the replaced site has left the location"
    DOUBTFUL_LOCATION = "the failover warned of a copied or stopped location"
    UNMARKED = "the restore warned that the original can still open"
    UNREAD = "an unnamed site found its bucket unreadable or empty"
    ROLLED_BACK = "the bucket lost the takeover while the replaced site still ran"
    UNFENCED = "a site that was not fenced has its own recovery"


class ExcusedFork(Exception):
    """A fork has happened, for the reason in the first argument. The history ends there."""


class Excuses:
    def __init__(self, sites: TwoSites) -> None:
        self._sites = sites
        self.granted: set[Excuse] = set()
        self.unmarked: set[Site] = set()
        """The sites whose restore was approved with the warning, and which have not taken the archive over since."""
        self._unread: set[Site] = set()
        """The unnamed sites that could not read their archive when they last chose a ledger."""
        self._written: dict[Site, Bucket | None] = {}
        """The location to which each site last wrote as its destination, or None if it has stopped archiving."""
        self._replaced_at: dict[Site, Bucket] = {}
        """Where a failover with the general warning has replaced a site that has not noticed it yet."""
        self._was_warned = False
        self._were_apart = False

    def find(self) -> Excuse | None:
        if self._sites.other(self._sites.invariants.promoted) in self._unread:
            return Excuse.UNREAD
        return Excuse.UNMARKED if self.unmarked else min(self.granted, default=None)

    def forget(self, site: Site) -> None:
        """Forget a network that is gone with its volumes. No earlier warning applies to the next one."""
        self.granted.clear()
        self.unmarked.clear()
        self._unread.clear()
        self._replaced_at.clear()
        self._written.pop(site, None)
        self._was_warned = False
        self._were_apart = False

    def record_upload(self, site: Site, bucket: Bucket) -> None:
        self._written[site] = bucket
        if bucket not in self._sites.administrator.deleted_objects:
            return
        for replaced, location in self._replaced_at.items():
            # A named successor writes the takeover again, because its volumes remember the former owners.
            is_erased = location is bucket and (site is replaced or site.name is None)
            if (
                is_erased
                and replaced.status.service.public_key in self._sites.invariants.unfenced
                and replaced.leader()
            ):
                self.granted.add(Excuse.ROLLED_BACK)

    def record_stopped_archive(self, site: Site) -> None:
        self._written[site] = None

    def record_approval(self, site: Site, text: str) -> None:
        if COPY_WARNING in text and "fork" in text and not self._sites.has_standby:  # A standby is not the original.
            self.unmarked.add(site)

    def record_takeover(self, site: Site, bucket: Bucket, text: str) -> None:
        other = self._sites.other(site)
        if bucket.has_conditional_writes:
            self.unmarked.clear()
        self._replaced_at.pop(site, None)
        self._was_warned |= LOCATION_WARNING in text
        if GENERAL_WARNING in text:
            self._replaced_at[other] = bucket

    def record_choice(self, site: Site) -> None:
        self._unread.discard(site)
        attempt = site.status.attempt
        has_failed = attempt.claim is not None and attempt.claim.problem and self._sites.invariants.is_hindered(site)
        is_unreadable = site.connection.is_down or Task.CLAIM in site.paused_tasks or has_failed
        if site.name is None and site.archive is not None and (is_unreadable or not self._sites.archived(site)):
            self._unread.add(site)

    def update(self) -> None:
        sites = self._sites
        self._were_apart |= len(set(map(sites.location, sites.in_use))) > 1
        if self._was_warned and self._were_apart:
            self.granted.add(Excuse.DOUBTFUL_LOCATION)
        for site, bucket in list(self._replaced_at.items()):
            if site.status.is_standby and sites.location(site) is bucket:
                del self._replaced_at[site]
            elif self._has_left(site, bucket):
                self.granted.add(Excuse.LEFT)

    def _has_left(self, site: Site, bucket: Bucket) -> bool:
        """A changed manifest does not make a named site leave while its service is down."""
        if self._written.get(site, bucket) is not bucket:
            return True
        return self._sites.location(site) is not bucket and (site.name is None or site in self._sites.serving())

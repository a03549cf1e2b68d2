"""The invariants that span two sites.

They compare the model's ledgers with the text that the administrator read before each decision. They do not rely on
the operator's own record of roles, claims or approvals.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from ccf_operator.api.decision import Action, DecisionState
from ccf_operator.backup.archive import records
from ccf_operator.backup.archive.records import Claim, Handover
from unit.simulation.ccf_model import (
    OPEN,
    Entry,
    Log,
    Process,
    has_opened,
    previous_service,
    read_lineage,
    recoveries_in,
    service_of,
    status_of,
)
from unit.simulation.kubernetes_model import Violation
from unit.simulation.member_endpoint import requested_service
from unit.simulation.site_history import Site

if TYPE_CHECKING:
    from unit.simulation.two_sites import TwoSites


class ApprovedFork(Exception):
    """The administrator accepted the risk of a fork, and it happened. No promise applies afterwards."""


@dataclass(frozen=True)
class Commit:
    """Where a client saw a transaction committed."""

    site: str
    service: str
    seqno: int


@dataclass(frozen=True)
class Consent:
    """The possible loss that a site showed before a decision, which covers only the transactions of that time."""

    action: Action
    site: str
    text: str
    entries: frozenset[Entry]


def serving_node(site: Site) -> Process | None:
    """Return the primary of an open service that has a quorum, whatever the status says."""
    for process in site.ccf.processes.values():
        if process.leads and _is_open(process) and site.ccf.leader(service_of(process.log)) is process:
            return process
    return None


def is_ready(site: Site) -> bool:
    return any(condition.type == "Ready" and condition.status == "True" for condition in site.status.conditions)


def local_ledgers(site: Site) -> list[Log]:
    """Return the ledgers on a site's PVCs."""
    return [
        read_lineage(volume.generations[number] for number in (*volume.lineages.get(last, ()), last)) or []
        for volume in site.cluster.claims.values()
        for last in volume.generations
    ]


def _is_open(process: Process) -> bool:
    return status_of(process.log[: process.commit]) == OPEN


class SiteInvariants:
    def __init__(self, sites: TwoSites) -> None:
        self._sites = sites
        self.promoted = sites.sites[0]
        """The site that the latest failover or handover gave the service to, at any location."""
        self.latest_location = sites.bucket
        """The location to which that site has last written."""
        self.unfenced: set[str | None] = set()
        """The services that were open when the administrator falsely confirmed that their site was fenced."""
        self.may_fork = False
        """Whether the administrator has knowingly risked a fork."""
        self._committed: dict[Entry, Commit] = {}
        """The client transactions that every later service must have."""
        self._consents: list[Consent] = []
        self._failovers: dict[str, list[Consent]] = {site.name: [] for site in sites.sites}
        """The Failover decisions whose claims have not been written. They approve nothing yet."""
        self._seen: dict[str | None, int] = {}
        """The highest committed seqno of each service that has opened."""
        self._offered: set[str] = set()
        self._available: dict[str, set[Entry]] = {}
        """For each recovered service, what its site's volumes and archive held when the operator chose it."""
        self._hindered: set[Site] = set()
        """The sites whose current recovery has met a fault that can put a ledger out of reach."""
        self._was_warned = False
        self._were_apart = False
        """Whether the sites have ever lacked a common location. Until then, no warning excuses a fork."""

    def record_consent(self, site: Site, action: Action, sentences: list[str]) -> None:
        consent = Consent(action, site.name, " ".join(sentences), frozenset(self._committed))
        (self._failovers[site.name] if action is Action.FAILOVER else self._consents).append(consent)

    def record_hindrance(self, site: Site) -> None:
        self._hindered.add(site)

    def check(self) -> None:
        """Check what must hold at every moment."""
        sites = self._sites
        self._were_apart |= len(set(map(sites.location, sites.sites))) > 1
        self._read_uploads()
        self.may_fork |= self._was_warned and self._were_apart
        for site in sites.sites:
            self._record_faults(site)
            self._check_offer(site)
            self._record_commits(site)

    def _read_uploads(self) -> None:
        by_name = {site.name: site for site in self._sites.sites}
        for bucket in self._sites.locations:
            while bucket.uploaded:
                path, content = bucket.uploaded.pop(0)
                if not path.removeprefix("archive/").isdigit():
                    continue
                record = records.load(content, path)
                writer = by_name[record.head.ownership.owner.name.partition("/")[0]]  # A closing claim adds its cause.
                if isinstance(record.change, Handover):
                    self.promoted = by_name[record.change.to_site]
                    self._sites.note(writer, "handover written")
                elif isinstance(record.change, Claim) and record.change.fenced_epoch is not None:
                    self._record_takeover(writer)
                if writer is self.promoted and bucket is self._sites.location(writer):
                    self.latest_location = bucket

    def _record_takeover(self, site: Site) -> None:
        if failovers := self._failovers[site.name]:
            self.promoted = site
            self._was_warned |= any("fork" in consent.text for consent in failovers)
            self._consents += failovers
            failovers.clear()
            self._sites.note(site, "failover claimed")

    def _record_faults(self, site: Site) -> None:
        is_cut_off = site.archive is None or site.connection.is_down or site.connection.is_read_only
        if is_cut_off or site.paused_tasks or not all(machine.works for machine in site.cluster.machines.values()):
            self._hindered.add(site)
        elif site.status.attempt is None and site.status.promotion is None:
            self._hindered.discard(site)

    def _record_commits(self, site: Site) -> None:
        for process in site.ccf.processes.values():
            if not (process.leads and _is_open(process)) or (service := service_of(process.log)) in self.unfenced:
                continue
            ledger = process.log[: process.commit]
            if service not in self._seen:
                self._record_opening(site, process)
            for seqno, entry in enumerate(ledger[self._seen[service] :], self._seen[service] + 1):
                if entry.what.startswith("write"):
                    self._committed[entry] = Commit(site.name, service, seqno)
            self._seen[service] = max(self._seen[service], len(ledger))

    def _record_opening(self, site: Site, primary: Process) -> None:
        self._check_successor(site, primary.log)
        service = service_of(primary.log)
        self._seen[service] = max(seqno for seqno, entry in enumerate(primary.log) if entry.service)
        self._sites.note(site, "service opened", f"{service[:8]} after seqno {self._seen[service]}")
        if lost := self._committed.keys() - set(primary.log):
            self._sites.note(site, "approved loss", sorted(self._committed[entry].seqno for entry in lost))
        for entry in lost:
            del self._committed[entry]

    def _check_offer(self, site: Site) -> None:
        attempt = site.status.attempt
        if attempt is None or attempt.winner is None or not (winner := site.ccf.processes[attempt.winner.node]).alive:
            return
        service = service_of(winner.log)
        if service not in self._available:
            self._available[service] = set(self._sites.archived(site)).union(*local_ledgers(site))
        if service == requested_service(site.status) and service not in self._offered:
            self._offered.add(service)
            self._check_successor(site, winner.log)
            is_reported = attempt.approval is not None and attempt.approval.possible_loss
            if self._committed.keys() - set(winner.log) and not is_reported:
                raise Violation(f"unreported loss: {site.name} tells its members that nothing is lost")

    def _check_successor(self, site: Site, ledger: Log) -> None:
        """Check a service that the members are asked to open, or have opened."""
        running = {
            service_of(process.log)
            for process in self._sites.other(site).ccf.processes.values()
            if process.alive
            # A new, unopened service can get the key of the first one, because the model derives keys from names.
            if recoveries_in(process.log) or has_opened(process.log)
        }
        if (running - self.unfenced) & {*self._offered, *self._seen}:
            raise self._fork(f"fork: {site.name} offers a service while the other site has one")
        kept = set(ledger)
        for entry, commit in self._committed.items():
            if entry in kept:
                continue
            consents = [consent for consent in self._consents if entry in consent.entries]
            what = f"seqno {commit.seqno} of service {commit.service[:8]}"
            if not any(_covers(consent, commit, site, ledger) for consent in consents):
                message = f"silent loss: {site.name} offers a service without {what}"
                raise self._fork(message) if commit.site != site.name else Violation(message)
            is_waived = site in self._hindered and any(consent.action is Action.APPROVE for consent in consents)
            if entry in self._available.get(service_of(ledger), ()) and not is_waived:
                where = "archive" if entry in self._sites.archived(site) else "volumes"
                raise Violation(f"better ledger in the {where}: {site.name} discards {what}")

    def _fork(self, message: str) -> Exception:
        return ApprovedFork(message) if self.may_fork else Violation(message)

    def check_keeps_serving(self, site: Site, primary: Process | None) -> None:
        """Check a reconcile before which `primary` served. Only a decision at its own site may stop the service."""
        if primary is None or primary.alive or serving_node(site) or service_of(primary.log) in self.unfenced:
            return
        is_ordered = any(
            decision.spec.action in (Action.START, Action.SWITCHOVER) and decision.state != DecisionState.REFUSED
            for decision in site.decisions
        )
        if not (service_of(primary.log) in site.given_up and (is_ordered or site.status.start or site.status.attempt)):
            raise Violation(f"healthy service stopped: {site.name} reports {site.status.reason}")

    def check_nothing_is_lost(self) -> None:
        [site] = self._sites.serving()
        if lost := self._committed.keys() - set(serving_node(site).log):
            raise Violation(f"silent loss: the final ledger lacks {len(lost)} transactions")


def _covers(consent: Consent, commit: Commit, site: Site, ledger: Log) -> bool:
    """Return whether the approved text says that `site` may continue with `ledger`, which lacks this transaction."""
    if consent.action is Action.FAILOVER:
        return f"transactions that site {commit.site} committed after" in consent.text
    is_known = commit.site == site.name or commit.service == previous_service(ledger)
    return consent.site == site.name and bool(consent.text) and (is_known or commit.service[:8] in consent.text)

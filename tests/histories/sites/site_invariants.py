"""The invariants that span two sites.

They compare the model's ledgers with the text that the administrator read before each decision. They do not rely on
the operator's own record of roles, claims or approvals.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING

from ccf_operator.api.decision import Action, DecisionState
from ccf_operator.api.status import NetworkStatus
from ccf_operator.backup.archive import records
from ccf_operator.backup.archive.record_listing import RECORD_PATH, record_path
from ccf_operator.backup.archive.records import Claim, Handover, Head, Record
from ccf_operator.domain.backup_text import restored_backups
from histories.sites.site_excuses import COPY_WARNING, ExcusedFork, Excuses
from model.bucket_model import Bucket
from model.ccf_model import (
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
from model.checks.loss_verdicts import NONE_FOUND, NONE_LOST, shown_verdict
from model.checks.member_endpoint import requested_service
from model.kubernetes_model import Claim as Volume
from model.kubernetes_model import Violation
from model.site_history import Site

if TYPE_CHECKING:
    from histories.sites.two_sites import TwoSites

IGNORE_WARNING = "loses every transaction of their service"


@dataclass(frozen=True)
class Commit:
    """Where a client saw a transaction committed."""

    site: Site
    uid: str
    service: str
    seqno: int


@dataclass(frozen=True)
class Consent:
    """The possible loss that a site showed before a decision, which covers only the transactions of that time."""

    action: Action
    site: Site
    uid: str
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


def ledgers_on(volumes: dict[str, Volume]) -> list[Log]:
    return [
        read_lineage(volume.generations[number] for number in (*volume.lineages.get(last, ()), last)) or []
        for volume in volumes.values()
        for last in volume.generations
        if volume.generations.keys() >= set(volume.lineages.get(last, ()))
    ]


def _is_open(process: Process) -> bool:
    return status_of(process.log[: process.commit]) == OPEN


class SiteInvariants:
    def __init__(self, sites: TwoSites) -> None:
        self._sites = sites
        self.promoted = sites.sites[0]
        """The site that the latest failover, handover or replacement gave the service to, at any location."""
        self.latest_location = sites.bucket
        """The location to which that site has last written."""
        self.unfenced: set[str | None] = set()
        """The services that were open when the administrator falsely confirmed that their site was fenced."""
        self.excuses = Excuses(sites)
        self._committed: dict[Entry, Commit] = {}
        """The client transactions that every later service must have."""
        self._consents: list[Consent] = []
        self._failovers: dict[Site, list[Consent]] = {site: [] for site in sites.sites}
        """The Failover decisions whose claims have not been written. They approve nothing yet."""
        self._seen: dict[str | None, int] = {}
        """The highest committed seqno of each service that has opened."""
        self._offered: set[str] = set()
        self._incomplete: set[str | None] = set()
        """The services that opened without a transaction that a client saw committed."""
        self._available: dict[str, set[Entry]] = {}
        """For each recovered service, what its site's volumes and archive held when the operator chose it."""
        self._hindered: set[Site] = set()
        """The sites whose current recovery has met a fault that can put a ledger out of reach."""
        self._networks: dict[str, tuple[Site, str]] = {}
        """The site and the cluster of each CCFNetwork, by UID."""
        self._entitled: set[str] = set()
        """The clusters that have taken an archive over after a Failover decision or a handover."""
        self._branches: dict[str, set[Entry]] = {}
        """The committed entries of each service, including those of its ancestors."""
        self._challenged: set[Site] = set()
        """The unmarked restores whose original has run with access to its bucket since the approval."""

    def record_consent(self, site: Site, action: Action, sentences: list[str]) -> None:
        consent = Consent(action, site, site.cluster.network_uid, " ".join(sentences), frozenset(self._committed))
        if action is Action.FAILOVER:
            self._failovers[site].append(consent)
            self._check_names_archived_branch(consent)
            return
        self._consents.append(consent)
        if action is Action.APPROVE and site is not self._sites.clone:
            self.excuses.record_approval(site, consent.text)

    def record_hindrance(self, site: Site) -> None:
        self._hindered.add(site)

    def is_hindered(self, site: Site) -> bool:
        return site in self._hindered

    def forget(self, site: Site) -> None:
        """Forget the decisions of a cluster that is gone with its volumes."""
        self.excuses.forget(site)
        self._failovers[site].clear()
        self._challenged.discard(site)

    def check(self) -> None:
        """Check what must hold at every moment."""
        sites = self._sites
        for site in sites.sites:
            self._networks[site.cluster.network_uid] = site, site.cluster_name
        for bucket in sites.locations:
            while bucket.uploaded:
                path, content = bucket.uploaded.pop(0)
                if RECORD_PATH.fullmatch(path):
                    self._read_upload(bucket, records.load(content, path))
        self.excuses.update()
        for site in sites.in_use:
            self._record_faults(site)
            self._record_repeated_claim(site)
            if site is sites.clone:
                self._check_clone(site)
            else:
                self._check_offer(site)
                self._record_commits(site)
                self._check_verdict(site)

    def _read_upload(self, bucket: Bucket, record: Record) -> None:
        owner = record.head.ownership.owner
        writer, cluster = self._networks[owner.uid]
        if writer.name is None and owner.name is not None:
            raise Violation(f"unnamed network has a name: {writer.region} writes as {owner.name}")
        if isinstance(record.change, Handover):
            self.promoted = self._sites.other(writer)
            self._sites.note(writer, "handover written")
        elif isinstance(record.change, Claim) and record.change.fenced_epoch is not None and self._failovers[writer]:
            self._entitled.add(cluster)
            self._record_takeover(writer, bucket)
        self._check_may_write(bucket, record.head)
        if bucket is self._sites.location(writer):
            self.excuses.record_upload(writer, bucket)
            if writer is self.promoted and record.head.service is not None:
                self.latest_location = bucket

    def _check_may_write(self, bucket: Bucket, head: Head) -> None:
        """Only the archive of a network that was deleted can pass to another one without a decision."""
        if (before := _head_at(bucket, record_path(head.number - 1))) is None:
            return
        writer, cluster = self._networks[head.ownership.owner.uid]
        if writer.name is not None and before.ownership.handed_to == writer.name:
            self._entitled.add(cluster)
        own_or_deleted = {head.ownership.owner.uid}.union(*(site.deleted_uids for site in self._sites.sites))
        if before.ownership.owner.uid not in own_or_deleted and cluster not in self._entitled:
            raise Violation(f"archive taken without a failover: {writer.region} writes record {head.number}")

    def _record_repeated_claim(self, site: Site) -> None:
        """A failover writes no record if the log already ends with a claim of the same network."""
        bucket = self._sites.location(site)
        if bucket is None or not self._failovers[site] or site.status.promotion is None:
            return
        head = _head_at(bucket, max(filter(RECORD_PATH.fullmatch, bucket.objects), default=""))
        if head is not None and head.ownership.awaits_service and head.ownership.owner.uid == site.cluster.network_uid:
            self._record_takeover(site, bucket)

    def _record_takeover(self, site: Site, bucket: Bucket) -> None:
        failovers = self._failovers[site]
        self.promoted = site
        self.excuses.record_takeover(site, bucket, " ".join(consent.text for consent in failovers))
        self._consents += failovers
        failovers.clear()
        self._challenged.discard(site)
        self._sites.note(site, "failover claimed while serving" if serving_node(site) else "failover claimed")

    def _check_names_archived_branch(self, failover: Consent) -> None:
        """A failover at a site that serves keeps that ledger, and discards whatever else the archive has."""
        if (primary := serving_node(failover.site)) is None:
            return
        archived = self._sites.archived(failover.site)
        is_discarded = any(entry.what.startswith("write") for entry in set(archived) - set(primary.log))
        if is_discarded and service_of(archived)[:8] not in failover.text:
            raise Violation(f"unnamed branch: {failover.site.region} discards service {service_of(archived)[:8]}")

    def _check_clone(self, site: Site) -> None:
        if site.status.attempt is None or not requested_service(site.status):
            return
        approvals = (it for it in self._consents if it.action is not Action.IGNORE)
        texts = (it.text for it in approvals if self._networks[it.uid] == (site, site.cluster_name))
        if not any(COPY_WARNING in text for text in texts):
            raise Violation(f"fork: the clone at {site.region} offers a service without a warning")
        self._sites.counts["clone offered with a warning"] += 1

    def _record_faults(self, site: Site) -> None:
        is_cut_off = site.archive is None or site.connection.is_down or site.connection.is_read_only
        if is_cut_off or site.paused_tasks or not all(machine.works for machine in site.cluster.machines.values()):
            self._hindered.add(site)
        elif site.status.attempt is None and site.status.promotion is None:
            self._hindered.discard(site)
        is_at_work = site not in self._sites.offline and (site.processes() or site.status.attempt)
        if (is_at_work or serving_node(site)) and not site.connection.is_down:
            self._challenged |= self.excuses.unmarked - {site}

    def _record_commits(self, site: Site) -> None:
        for process in site.ccf.processes.values():
            if not (process.leads and _is_open(process)) or (service := service_of(process.log)) in self.unfenced:
                continue
            ledger = process.log[: process.commit]
            if service not in self._seen:
                self._record_opening(site, process)
            for seqno, entry in enumerate(ledger[self._seen[service] :], self._seen[service] + 1):
                if entry.what.startswith("write"):
                    self._committed[entry] = Commit(site, site.cluster.network_uid, service, seqno)
                    self._branches[service].add(entry)
            self._seen[service] = max(self._seen[service], len(ledger))

    def _record_opening(self, site: Site, primary: Process) -> None:
        self._check_successor(site, primary.log)
        service = service_of(primary.log)
        self._seen[service] = max(seqno for seqno, entry in enumerate(primary.log) if entry.service)
        self._branches[service] = set(primary.log)
        self._sites.note(site, "service opened", f"{service[:8]} after seqno {self._seen[service]}")
        if lost := self._committed.keys() - set(primary.log):
            self._incomplete.add(service)
            self._sites.note(site, "approved loss", sorted(self._committed[entry].seqno for entry in lost))
        for entry in lost:
            del self._committed[entry]

    def _check_verdict(self, site: Site) -> None:
        verdict, service = shown_verdict(site.status)
        if verdict in (NONE_LOST, NONE_FOUND) and service in self._incomplete:
            raise Violation(f"false verdict: {site.region} says that service {service[:8]} lost nothing")

    def _check_offer(self, site: Site) -> None:
        attempt = site.status.attempt
        if attempt is None or attempt.winner is None or not (winner := site.ccf.processes[attempt.winner.node]).alive:
            return
        service = service_of(winner.log)
        if service not in self._available:
            self._available[service] = set(self._sites.archived(site)).union(*ledgers_on(site.cluster.claims))
            self.excuses.record_choice(site)
        if service == requested_service(site.status) and service not in self._offered:
            self._offered.add(service)
            self._check_successor(site, winner.log)
            is_reported = attempt.approval is not None and attempt.approval.possible_loss
            if self._committed.keys() - set(winner.log) and not is_reported:
                raise Violation(f"unreported loss: {site.region} tells its members that nothing is lost")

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
            raise self.fork(f"fork: {site.region} offers a service while the other site has one")
        kept = set(ledger)
        for entry, commit in self._committed.items():
            if entry in kept:
                continue
            consents = [consent for consent in self._consents if entry in consent.entries]
            what = f"seqno {commit.seqno} of service {commit.service[:8]}"
            if not any(self._covers(consent, entry, site, ledger) for consent in consents):
                message = f"silent loss: {site.region} offers a service without {what}"
                raise self.fork(message) if commit.site is not site else Violation(message)
            if entry not in self._available.get(service_of(ledger), ()):
                continue
            if (why := self._why_discarded(site, ledger, entry, consents)) is None:
                where = "archive" if entry in self._sites.archived(site) else "volumes"
                raise Violation(f"better ledger in the {where}: {site.region} discards {what}")
            self._sites.counts[f"excused choice: {why}"] += 1

    def _why_discarded(self, site: Site, ledger: Log, entry: Entry, consents: list[Consent]) -> str | None:
        """Return why a recovery may lack an entry that its volumes or its archive have."""
        approvals = [consent for consent in consents if consent.action is Action.APPROVE and consent.site is site]
        if approvals and site in self._hindered:
            return "a fault hid the better ledger"
        is_backup = site.spec.restore.backup is not None if site.spec.restore else bool(restored_backups(site.status))
        if is_backup and any("The archive " in approval.text for approval in approvals):
            return "the administrator chose a backup"
        writes = {kept for kept in ledger if kept.what.startswith("write")}
        if any(writes - branch for consent in consents for branch in self._named_branches(consent, entry)):
            return "the ledger had forked, and the approval names the other branch"
        return None

    def _named_branches(self, consent: Consent, entry: Entry) -> list[set[Entry]]:
        return [branch for key, branch in self._branches.items() if key[:8] in consent.text and entry in branch]

    def _covers(self, consent: Consent, entry: Entry, site: Site, ledger: Log) -> bool:
        """Return whether the approved text says that `site` may continue with `ledger`, which lacks this entry."""
        commit = self._committed[entry]
        is_named = bool(self._named_branches(consent, entry))
        is_tail = commit.service == previous_service(ledger)
        if consent.action is Action.FAILOVER:
            owner = f"site {commit.site.name}" if commit.site.name else "the archive's owner"
            is_own_branch = commit.uid == consent.uid and not is_tail
            return is_named or (f"transactions that {owner} committed after" in consent.text and not is_own_branch)
        if consent.action is Action.IGNORE:
            return consent.site is site is commit.site and IGNORE_WARNING in consent.text
        is_original = COPY_WARNING in consent.text and commit.site.name == site.name
        is_known = is_named or is_tail or is_original or commit.site is site
        return consent.site is site and bool(consent.text) and is_known

    def fork(self, message: str) -> Exception:
        excuse = self.excuses.find()
        return ExcusedFork(excuse, message) if excuse is not None else Violation(message)

    def _has_rival(self, site: Site) -> bool:
        """Return whether a site that serves from copied volumes must give way to the owner of its archive."""
        if (bucket := self._sites.location(site)) is None:
            return False
        head = _head_at(bucket, max(filter(RECORD_PATH.fullmatch, bucket.objects), default=""))
        if head is None or site.copied_from is None or site.cluster_name in self._entitled:
            return False
        owner = head.ownership.owner.uid
        is_active = site is self._sites.clone or site in self._challenged
        return owner != site.cluster.network_uid and (is_active or owner != site.copied_from)

    def check_keeps_serving(self, site: Site, primary: Process | None) -> None:
        """Check a reconcile before which `primary` served. Only a rival or a local decision may stop the service."""
        if primary is None or primary.alive or serving_node(site) or service_of(primary.log) in self.unfenced:
            return
        if self._has_rival(site):
            self._sites.note(site, "stopped for a rival")
            return
        is_ordered = any(
            decision.spec.action in (Action.START, Action.SWITCHOVER) and decision.state != DecisionState.REFUSED
            for decision in site.decisions
        )
        if not (service_of(primary.log) in site.given_up and (is_ordered or site.status.start or site.status.attempt)):
            raise Violation(f"healthy service stopped: {site.region} reports {site.status.reason}")

    def check_nothing_is_lost(self) -> None:
        [site] = self._sites.serving()
        if lost := self._committed.keys() - set(serving_node(site).log):
            raise Violation(f"silent loss: the final ledger lacks {len(lost)} transactions")

    def check_forgets_archive(self, site: Site, before: NetworkStatus) -> None:
        """When a serving network stops being a site, no volume may be left that would make it one again."""
        if before.archive is None or site.status.archive is not None or not is_ready(site):
            return
        if site.archive is None:
            self.excuses.record_stopped_archive(site)
        volumes = {volume.name for volume in site.status.volumes}
        self._sites.note(site, "archive forgotten" + (" with spare volumes" if len(volumes) > site.spec.nodes else ""))
        if remembering := volumes & site.volumes_with_memory():
            raise Violation(f"stopped archive is remembered: by {sorted(remembering)}")

    def check_stays_unnamed(self) -> None:
        [site] = self._sites.serving()
        if site.name is None and site.status.archive is not None:  # A pod that reads the owner may await its retry.
            self._sites.pass_time(130)
            for _ in range(6):
                self._sites.reconcile(site)
        if site.name is None and site.status.archive is not None:
            raise Violation(f"unnamed network has a role: {site.region} stays {site.role}")


def _head_at(bucket: Bucket, path: str) -> Head | None:
    return records.load(bucket.objects[path], path).head if path in bucket.objects else None

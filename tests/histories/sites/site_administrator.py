"""The administrator of two sites, who follows whatever their statuses advise, and confirms only what is true."""

from collections.abc import Callable
from copy import deepcopy
from typing import TYPE_CHECKING

from ccf_operator.api.decision import Action
from ccf_operator.api.reasons import Reason
from ccf_operator.api.site_status import SiteRole
from ccf_operator.backup.archive.record_listing import RECORD_PATH
from ccf_operator.contract.archive import Task
from ccf_operator.domain.observation import DecisionView
from histories.sites.site_excuses import Excuse
from model.bucket_model import Bucket
from model.ccf_model import has_opened, service_of
from model.kubernetes_model import IMAGE, IMAGES
from model.site_history import Site
from model.site_objects import ClusterBackup, manifests_of, restore

if TYPE_CHECKING:
    from histories.sites.two_sites import TwoSites


def edit_spec(site: Site, **fields: object) -> None:
    if (spec := site.spec.model_copy(update=fields)) != site.spec:
        site.spec = spec
        site.generation += 1


def offers_failover(site: Site) -> bool:
    """Return whether the status has a token, and names a site that the administrator can fence."""
    shown = site.status.archive
    return shown is not None and shown.token is not None and shown.active_site in ("east", "west", "unnamed")


def _archiver_fails(site: Site) -> bool:
    return any(pod.task is Task.ARCHIVE and pod.report and pod.report.error for pod in site.archive_pods.values())


class Administrator:
    def __init__(self, sites: TwoSites) -> None:
        self._sites = sites
        self.destinations = {site: [sites.bucket] for site in sites.sites}
        """The destination in each revision of a site's CCFArchive."""
        self.backups: dict[Site, list[ClusterBackup]] = {site: [] for site in sites.sites}
        self.deleted_decisions: dict[Site, list[DecisionView]] = {site: [] for site in sites.sites}
        self.drafts: list[tuple[Site, DecisionView]] = []
        """The Failover decisions that wait in a pull request."""
        self.deleted_objects: dict[Bucket, dict[str, bytes]] = {}
        """The objects that each emptied location had, which a versioned bucket keeps."""
        self._archives = {site: deepcopy(site.archive) for site in sites.sites}
        self._version = sites.sites[0].spec.ccf_version
        self._decisions = 0
        self._has_waived = False

    # Manifests

    def apply_archive(self, site: Site, destination: Bucket | None = None) -> None:
        """Create a site's CCFArchive if it is missing, and change its destination if one is given."""
        revisions = self.destinations[site]
        site.archive = site.archive or deepcopy(self._archives[site])
        site.change_destination(destination or revisions[-1])
        if destination not in (None, revisions[-1]):
            revisions.append(destination)
            self._sites.invariants.record_hindrance(site)
            what = "move while serving" if site in self._sites.serving() else "move while not serving"
            self._sites.note(site, what, f"to location {self._sites.locations.index(destination)}")
        self.set_access(site, is_down=site.connection.is_down, is_read_only=site.connection.is_read_only)

    def set_access(self, site: Site, *, is_down: bool = False, is_read_only: bool = False) -> None:
        for connection in site.connections:
            connection.is_down = is_down
            connection.is_read_only = is_read_only

    # Decisions

    def create(self, site: Site, decision: DecisionView, *, keeps_name: bool = False) -> None:
        """Create a decision with a new UID and no status."""
        self._decisions += 1
        name = decision.name if keeps_name else f"{decision.spec.action.lower()}-{self._decisions}"
        site.decisions.append(DecisionView(name, f"uid-{name}-{self._decisions}", site.bucket.now, decision.spec))
        self._sites.note(site, f"decision {decision.spec.action}", name)

    def decide(self, site: Site, make: Callable[[], object]) -> None:
        """Let `make` create a decision, and record the possible loss that the status showed for it."""
        before = len(site.decisions)
        make()
        if len(site.decisions) == before:
            return
        self.create(site, decision := site.decisions.pop())
        if decision.spec.action is Action.IGNORE:
            self._sites.invariants.record_consent(site, Action.IGNORE, [site.status.next_step])
        shown = {Action.APPROVE: site.status.attempt, Action.FAILOVER: site.status.archive}.get(decision.spec.action)
        if shown is not None:
            self._sites.invariants.record_consent(site, decision.spec.action, shown.possible_loss or [])
            self._sites.trace.append(f"      approved: {shown.possible_loss}")

    def fence(self, site: Site, *, unsynced: int = 0) -> None:
        """Cut the power of a site. It stays down until it is repaired."""
        self._sites.offline.add(site)
        for machine in site.cluster.machines:
            site.cluster.power_off(machine, unsynced=unsynced)
        site.pass_time(1)

    def fail_over(self, site: Site, *, is_truthful: bool = True) -> None:
        """Fence the site that the status names, and confirm that. A former network of the same site is already gone."""
        shown = site.status.archive
        if not offers_failover(site) or site is self._sites.clone or site in self._sites.isolated:
            return
        other = self._sites.other(site)
        is_cut_off = other in self._sites.isolated and other in self._sites.serving()
        if is_cut_off or not is_truthful:
            invariants = self._sites.invariants
            invariants.unfenced |= {
                service_of(pod.process.log) for pod in other.processes() if has_opened(pod.process.log)
            }
            if not is_truthful and (self._has_waived or "its own recovery" in " ".join(shown.possible_loss)):
                invariants.excuses.granted.add(Excuse.UNFENCED)
        elif shown.active_site == (other.name or "unnamed") and other is not self._sites.vacant:
            self.fence(other)
        self.decide(site, lambda: site.fail_over(shown.active_site))

    def abort(self, site: Site) -> None:
        token = site.status.archive.abort_token if site.status.archive is not None else None
        self.decide(site, lambda: site.decide(Action.ABORT, token=token))

    def _may_waive(self, site: Site) -> bool:
        """Return whether it is true that no other site was promoted, or is about to be."""
        other = self._sites.other(site)
        for bucket in self._sites.locations:
            bucket.deliver()
        self._sites.invariants.check()
        is_decided = any(made.spec.action is Action.FAILOVER and made.state is None for made in other.decisions)
        return (
            site in (self._sites.invariants.promoted, self._sites.clone)
            and not is_decided
            and other.role is not SiteRole.PROMOTING
        )

    def follow_advice(self, site: Site, *, takes_risks: bool) -> None:
        """Do what a site's status advises. With `takes_risks`, prefer a waiver or a failover to waiting."""
        status = site.status
        if site in self._sites.offline | self._sites.isolated or site is self._sites.vacant:
            return
        if takes_risks and "failover" in status.next_step.lower() and offers_failover(site):
            self.fail_over(site)
        elif '"standby": true' in status.next_step and not site.spec.standby and self._sites.has_standby:
            edit_spec(site, standby=True)
        elif "apply it again without the status" in status.next_step and site.restores:
            self._sites.note(site, "restored status deleted as advised")
            site.delete_and_apply()
        elif status.reason == Reason.SWITCHOVER_BLOCKED:
            self.abort(site)
        elif status.reason == Reason.ARCHIVE_UNREACHABLE:
            if takes_risks and self._may_waive(site):
                self._has_waived = True
                self._sites.invariants.record_hindrance(site)
                self._sites.note(site, "claim waived")
                self.decide(site, lambda: site.decide(Action.APPROVE))
        elif not (status.orphaned_volumes and offers_failover(site)):
            site.confirm_terminations()
            site.delete_pods_as_advised()
            site.resume_rollout_as_advised()
            self.decide(site, site.make_requested_decision)

    # Repairs

    def repair(self, site: Site) -> None:
        self._sites.offline.discard(site)
        self._sites.isolated.discard(site)
        edit_spec(site, image=site.spec.image if site.spec.image in IMAGES else IMAGE, ccf_version=self._version)
        site.crashes_after = None
        site.heal()

    def repair_all(self, turn: int) -> None:
        for bucket in self._sites.locations:
            bucket.deliver()
        for site in self._sites.in_use:
            if not self._must_stay_down(site, turn):
                self.repair(site)

    def _must_stay_down(self, site: Site, turn: int) -> bool:
        """A lost cluster returns only after its replacement serves, and not if an approval said that it can open."""
        sites = self._sites
        replacement = sites.invariants.promoted
        has_returned = site in sites.serving() and site not in sites.isolated
        if sites.has_standby or has_returned or site in (replacement, sites.clone):
            return False
        if replacement in sites.serving():
            return replacement in sites.invariants.excuses.unmarked
        return turn < 8 or bool(sites.archived(replacement))

    def vacate(self, site: Site) -> None:
        """Delete a cluster with its volumes."""
        sites = self._sites
        restore(site, manifests_of(site), with_status=False)
        self.repair(site)
        self.backups[site].clear()
        sites.vacant = site
        sites.clone = None
        sites.invariants.forget(site)

    def restore_order(self, turn: int) -> None:
        """Follow the advice, and then correct the manifests. The later the turn, the more drastic the steps are."""
        sites = self._sites
        for site in sites.in_use:
            is_needed = (
                sites.other(site) not in set(sites.serving()) - sites.isolated and site is sites.invariants.promoted
            )
            self.follow_advice(site, takes_risks=turn >= 2 and is_needed)
        if turn == 0:
            return  # A wrong manifest gets the time to do its harm.
        for site in sites.sites:
            self.apply_archive(site)
        if sites.clone is not None:
            self.vacate(sites.clone)
        if not (serving := [site for site in sites.serving() if site not in sites.isolated]):
            if turn >= 2:
                self._restore_service(turn)
        elif sites.has_standby:
            self._restore_standby(serving[0], turn)
        elif turn >= 3:
            self._restore_single_site(sites.invariants.promoted if len(serving) > 1 else serving[0])

    def _restore_single_site(self, active: Site) -> None:
        """Give the serving site an archive, and delete the other cluster unless both serve clients."""
        sites = self._sites
        other = sites.other(active)
        if offers_failover(active):
            self.fail_over(active)
            sites.run(40, with_members=True)
        elif _archiver_fails(active) or "The archive has moved" in active.status.next_step:
            self.apply_archive(active, Bucket())
        elif other is not sites.vacant and (other in sites.isolated or other not in sites.serving()):
            sites.note(other, "cluster deleted", other.status.reason)
            self.vacate(other)
            sites.invariants.promoted = active

    def _restore_standby(self, active: Site, turn: int) -> None:
        standby = self._sites.other(active)
        if turn >= 2 and _archiver_fails(active) and not offers_failover(active):
            self.apply_archive(active, Bucket())
        elif self._sites.location(active) is self._sites.location(standby):
            self._discard_as_advised(standby)
            is_advised = "recreate the CCFNetwork" in standby.status.message
            may_fork = self._sites.invariants.excuses.find() is not None
            if turn >= 5 and (is_advised or standby.role is not SiteRole.STANDBY or may_fork):
                self._rebuild(standby)
        self.apply_archive(standby, self._sites.location(active))
        edit_spec(standby, standby=True)

    def _restore_service(self, turn: int) -> None:
        """No site serves, so look for a location from which one can take over."""
        sites = self._sites
        promoted = sites.invariants.promoted
        if turn >= 8:
            self._discard_as_advised(promoted)
            if "To cancel the failover" in sites.other(promoted).status.next_step:
                self.abort(sites.other(promoted))
        if turn % 2:
            return
        for site in promoted, sites.other(promoted):
            if offers_failover(site):
                self.fail_over(site)
                sites.run(40, with_members=True)
                return
            if turn < 6:
                break
        for bucket, objects in self.deleted_objects.items():
            if not any(map(RECORD_PATH.fullmatch, bucket.objects)):
                bucket.put_copies(objects)
        location = sites.invariants.latest_location
        if "The archive has moved" in promoted.status.next_step and sites.location(promoted) is location:
            location = next(it for it in reversed(self.destinations[sites.other(promoted)]) if it is not location)
            sites.invariants.latest_location = location
        for site in sites.sites:
            self.apply_archive(site, location)

    def _discard_as_advised(self, site: Site) -> None:
        for volume in list(site.cluster.claims):
            if f"delete PVC {volume} " in site.status.message:
                self._sites.note(site, "PVC deleted as advised")
                site.lose_claim(volume)

    def _rebuild(self, site: Site) -> None:
        """Replace a network and its volumes with a new standby."""
        self._sites.note(site, "standby rebuilt", site.status.reason)
        site.delete_and_apply()
        for volume in list(site.cluster.claims):
            site.lose_claim(volume)

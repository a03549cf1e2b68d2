"""Runs two clusters that share only their object storage, and checks the invariants that span both."""

import copy
from collections import Counter
from contextlib import suppress
from dataclasses import replace
from datetime import timedelta
from enum import StrEnum
from functools import cache

from ccf_operator.api.reasons import Reason
from ccf_operator.backup.archive.records import ArchiveDamaged
from histories.sites.site_administrator import Administrator
from histories.sites.site_invariants import SiteInvariants, is_ready, serving_node
from model.archive_pods import read_ledger
from model.bucket_model import Bucket, Connection
from model.ccf_model import Log
from model.checks.member_endpoint import requested_service
from model.kubernetes_model import Violation
from model.site_history import Site

UNTIL_IDLE = 40
"""More rounds than the sites need for all that they can do without help."""
_RETRY_ROUNDS = 3
"""The rounds without progress after which sites that only retry a failing pod count as idle."""
_IDLE_SECONDS = 16
"""How far the clock advances when nothing changes. This is longer than the operator's first retries."""


class Layout(StrEnum):
    """Without a standby, the second cluster is vacant until it replaces or clones the first."""

    STANDBY = "standby"
    NAMED = "named"
    UNNAMED = "unnamed"
    UNCONDITIONAL = "unnamed, without conditional writes"


class TwoSites:
    def __init__(self, nodes: int, layout: Layout) -> None:
        self.bucket = Bucket()
        self.bucket.has_conditional_writes = layout is not Layout.UNCONDITIONAL
        self.has_standby = layout is Layout.STANDBY
        name = "east" if layout in (Layout.STANDBY, Layout.NAMED) else None
        east = Site(self.bucket, name, nodes, region="east")
        west = Site(self.bucket, "west" if self.has_standby else name, nodes, region="west", standby=True)
        self.sites = east, west
        east.run_to_completion()
        if self.has_standby:
            east.spec = east.spec.model_copy(update={"standby": True})
        self.vacant: Site | None = None if self.has_standby else west
        """The cluster that has no CCFNetwork."""
        self.clone: Site | None = None
        """The cluster with a copy that is not meant to replace the original. It has no clients."""
        self.isolated: set[Site] = set()
        """The sites that still run, but that reach neither their bucket nor any person."""
        self.offline: set[Site] = set()
        """The sites whose operator is not running."""
        self.counts = Counter[str]()
        """How often each notable thing has really happened."""
        self.trace: list[str] = []
        self.invariants = SiteInvariants(self)
        self.administrator = Administrator(self)
        self._reconciled: dict[Site, object] = {}
        """What each site looked like before its last complete reconcile."""

    def copy(self) -> TwoSites:
        """Return an independent copy. It shares the earlier statuses, which nothing changes."""
        return copy.deepcopy(self, {id(status): status for site in self.sites for status in site.statuses[:-1]})

    def other(self, site: Site) -> Site:
        return self.sites[site is self.sites[0]]

    @property
    def in_use(self) -> list[Site]:
        return [site for site in self.sites if site is not self.vacant]

    def serving(self) -> list[Site]:
        return [site for site in self.sites if serving_node(site) is not None]

    @property
    def locations(self) -> list[Bucket]:
        return [self.bucket, *self.bucket.other_locations]

    def location(self, site: Site) -> Bucket | None:
        """Return the location that a site's CCFArchive points to."""
        return site.connection_to(site.archive.spec.destination.prefix).bucket if site.archive is not None else None

    def archived(self, site: Site) -> Log:
        """Return the ledger that can be restored from a site's location."""
        if (bucket := self.location(site)) is not None:
            connection = Connection(bucket)
            log = connection.open_log()
            with suppress(ArchiveDamaged):
                return read_ledger(connection, log, head) if (head := log.refresh_head()) is not None else []
        return []

    def note(self, site: Site, what: str, detail: object = "") -> None:
        self.counts[what] += 1
        self.trace.append(f"  {self.bucket.now:%d %H:%M:%S} {site.region}: {what} {detail}")

    def pass_time(self, seconds: float) -> None:
        """Advance the clock. The active site's pods run first, because they would have signalled all the time."""
        self.bucket.now += timedelta(seconds=seconds)
        for site in self.invariants.promoted, self.other(self.invariants.promoted):
            site.pass_time(0)
            if seconds >= 60 or not is_ready(site):
                self._reconciled.pop(site, None)

    def write(self) -> None:
        for site in self.serving():
            if site not in self.isolated:
                site.write()
        self.invariants.check()

    def run(self, rounds: int, *, with_members: bool = False, waits: bool = True) -> None:
        """Let the operators and the pods work. If they become idle, wait once for their timers, and then return."""
        states = []
        for _ in range(rounds):
            has_worked = [self._step(site, with_members) for site in self.in_use]
            states.append([(site.status.message, site.cluster.outline()) for site in self.sites])
            if any(has_worked) and states.count(states[-1]) <= _RETRY_ROUNDS:
                continue
            states.clear()
            waiting = [site for site in self.in_use if site not in self.offline and not is_ready(site)]
            if not (waits and waiting):
                self._check_ready_sites_serve()
                return
            waits = False
            for site in waiting:
                site.pass_time(_IDLE_SECONDS)
                self._reconciled.pop(site, None)

    def _step(self, site: Site, with_members: bool) -> bool:
        """Reconcile a site unless it is idle, because that takes most of the time. Return whether anything happened."""
        before = _outline(site)
        is_due = site not in self.offline and before != self._reconciled.get(site)
        if is_due:
            self._reconciled[site] = before if site.crashes_after is None else None
            self.reconcile(site)
        else:
            site.pass_time(1)
            self.invariants.check()
        if with_members:
            self.serve_requests(site)
        return is_due or _outline(site) != before

    def reconcile(self, site: Site) -> None:
        before = site.status
        primary = serving_node(site)
        decisions = list(site.decisions)
        site.reconcile()
        self.counts["reconcile"] += 1
        for decision in site.decisions:
            if decision not in decisions:
                self.note(site, f"decision {decision.spec.action} {decision.state}", decision.message)
        _update_archive_status(site)
        if (status := site.status).message != before.message:
            self.note(site, f"reason {status.reason}", f"({site.role}) {status.message}")
        self.invariants.check()
        self.invariants.check_keeps_serving(site, primary)
        self.invariants.check_forgets_archive(site, before)

    def _check_ready_sites_serve(self) -> None:
        def is_wrong() -> bool:
            can_know = not (self.offline or any(site.paused_tasks for site in self.sites))
            return can_know and all(map(is_ready, self.in_use)) and not self.serving()

        for seconds in (0, 60, 1200, 0, 0):
            if not is_wrong():
                return
            self.pass_time(seconds)
            for site in self.in_use:
                self.reconcile(site)
        raise Violation("both sites are Ready, and neither serves")

    def serve_requests(self, site: Site) -> None:
        """The members do what a site's status asks of them. Clients use a service as soon as it opens."""
        if site in self.isolated:
            return
        if site.status.attempt is not None and requested_service(site.status) and serving_node(site) is None:
            site.accept()
            site.submit_shares()
            site.write()
            self.invariants.check()
        site.trust_and_remove()

    def fail_over(self, site: Site) -> None:
        """Confirm that the active site is fenced, although it is not."""
        self.administrator.fail_over(site, is_truthful=False)

    def finish(self) -> None:
        """Repair all faults, and follow the advice. One site must then serve and archive, and a standby follow."""
        self.trace.append("finish")
        for turn in range(16):
            self.administrator.repair_all(turn)
            self.run(UNTIL_IDLE, with_members=True, waits=turn > 2)
            if self._is_settled():
                self.invariants.check_nothing_is_lost()
                self.invariants.check_stays_unnamed()
                return
            if turn >= 4 and len(set(self.serving()) - self.isolated) > 1:
                raise self.invariants.fork("fork: both sites keep serving")
            self.administrator.restore_order(turn)
            self.pass_time(1000 if turn % 4 == 3 else 40)
        raise Violation(f"the sites stay {' and '.join(sorted(site.status.reason for site in self.in_use))}")

    def check_fork_ends(self) -> None:
        """Even an excused fork ends when both sites can read the archive that they have always used."""
        destinations = {bucket for site in self.sites for bucket in self.administrator.destinations[site]}
        if len(destinations) > 1 or self.administrator.deleted_objects or not all(map(self.location, self.sites)):
            return
        for site in self.sites:
            self.administrator.repair(site)
        for seconds in (0, 60, 700, 60, 60):
            self.pass_time(seconds)
            for site in self.sites:
                site.accept()
                site.submit_shares()
                site.settle(6)
        if all(site.status.archive and site.status.archive.memory.original for site in self.sites):
            return  # Two copies of one lost original write nothing, so only a failover shows one to the other.
        if len(self.serving()) > 1:
            raise Violation("lasting fork: both sites serve although they can read one archive")
        self.counts["fork ended"] += 1

    def _is_settled(self) -> bool:
        if len(serving := self.serving()) != 1 or serving[0] in (self.clone, *self.isolated):
            return False
        [active] = serving
        standby = self.other(active)
        if not self.has_standby:
            is_down = standby is self.vacant or (standby.status.is_superseded and not standby.processes())
            return is_down and active.is_healthy() and self.archived(active) == serving_node(active).log
        if not (active.is_healthy() and is_ready(standby) and standby.status.reason == Reason.FOLLOWING):
            return False
        ledger = serving_node(active).log
        volumes = (volume for volume in standby.cluster.claims.values() if volume.generations and not volume.claimed)
        is_followed = any(volume.generations[0].entries == ledger for volume in volumes)
        return is_followed and self.location(active) is self.location(standby) and self.archived(active) == ledger


def _outline(site: Site) -> object:
    """Return what makes an operator reconcile when it changes."""
    moving = {"lag_seconds", "archived_at", "tx_id", "standbys"}
    pods = [
        (pod.uid, pod.ended, pod.report and pod.report.model_dump(exclude=moving)) for pod in site.archive_pods.values()
    ]
    hosts = [machine.works for machine in site.cluster.machines.values()]
    archive = site.archive and [site.archive.spec.destination.prefix]
    probes = [probe.ended_at for probe in site.cluster.probes.pods.values()]
    return pods, hosts, archive, probes, site.cluster.outline(), site.generation, list(site.decisions), site.status


def _update_archive_status(site: Site) -> None:
    """The status of a CCFArchive keeps the last end that its archiver or its followers reported."""
    for pod in site.archive_pods.values():
        if site.archive is not None and pod.ended is None and pod.report is not None and pod.report.tx_id is not None:
            site.archive = replace(site.archive, tx_id=pod.report.tx_id, service=pod.report.service)


@cache
def _following(nodes: int, layout: Layout) -> TwoSites:
    sites = TwoSites(nodes, layout)
    sites.write()
    sites.finish()
    return sites


def following(nodes: int, layout: Layout = Layout.STANDBY) -> TwoSites:
    """Return an active site, east, and its standby or a vacant cluster, west."""
    return _following(nodes, layout).copy()

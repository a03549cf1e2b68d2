"""A cluster with zones, whose scheduler honors the rendered scheduling terms and otherwise crowds one zone."""

import copy
from collections import Counter
from dataclasses import replace
from functools import cache

from ccf_operator.api.pod_settings import Pods
from ccf_operator.domain.observation import HostView
from ccf_operator.model import labels, names
from ccf_operator.render.scheduling import scheduling_terms
from model.governed import GovernedHistory
from model.kubernetes_model import Kubernetes, Machine, Violation

REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"
RACK = "example.com/rack"


def _matches(selector, found):
    expressions = [*selector.get("matchExpressions", ()), *selector.get("matchFields", ())]
    return selector.get("matchLabels", {}).items() <= found.items() and all(
        (found.get(one["key"]) in one["values"]) == (one["operator"] == "In") for one in expressions
    )


class ZonedKubernetes(Kubernetes):
    """`zones` has one letter for each Kubernetes node: its zone, or with `key` its value of another label."""

    def __init__(self, ccf, zones, key):
        super().__init__(ccf, len(zones))
        self.key = key
        self.labels = {
            name: {key: zone, labels.HOSTNAME: name} for name, zone in zip(self.machines, zones, strict=True)
        }
        self.full = set()
        """Kubernetes nodes without free CPU or memory. The operator cannot see this."""
        self.settings = Pods()
        self._terms = {}

    def zone(self, machine):
        return self.labels[machine][self.key]

    def add_host(self, zone):
        name = f"m{len(self.machines)}"
        self.machines[name] = Machine(name, f"uid-{name}")
        self.labels[name] = {self.key: zone, labels.HOSTNAME: name}
        return name

    def machine_views(self):
        return {name: replace(view, labels=self.labels[name]) for name, view in super().machine_views().items()}

    def host_views(self):
        existing = (one for one in self.machines.values() if one.exists)
        return tuple(HostView(one.name, {self.key: self.zone(one.name)}, _accepts_pods(one)) for one in existing)

    def create_node(self, name, status, *args, **kwargs):
        super().create_node(name, status, *args, **kwargs)
        network = names.NetworkRef("bank", "default", self.network_uid)
        for pod in self.pods.values():
            if pod.uid not in self._terms:
                self._terms[pod.uid] = pod.admitted_spec or scheduling_terms(network, self.settings, pod.record)

    def _schedule(self, pod):
        claim = self.claims.get(pod.volume)
        if pod.machine is not None or pod.deleting or claim is None or claim.deleting or claim.waits_for or claim.lost:
            return
        terms = self._terms[pod.uid]
        feasible = [
            one.name
            for one in self.machines.values()
            if _accepts_pods(one) and one.name not in self.full and claim.machine in (None, one.name)
            if self._passes_filters(pod, terms, one.name)
        ]
        if feasible:
            pod.machine = claim.machine = max(self._best_hosts(pod, feasible), key=self._pods_in_zone)
            claim.affinity = ({labels.HOSTNAME: frozenset({pod.machine})},)

    def _pods_in_zone(self, machine):
        return self._count({"topologyKey": self.key}, machine, terminating=True)

    def _count(self, term, machine, *, terminating):
        """Count the pods that a term selects in the domain of a Kubernetes node."""
        key = term["topologyKey"]
        return sum(
            _matches(term.get("labelSelector", {}), pod.labels)
            for pod in self.pods.values()
            if pod.machine and self._occupies_host(pod) and (terminating or not pod.deleting)
            if key in self.labels[machine] and self.labels[pod.machine][key] == self.labels[machine][key]
        )

    def _passes_filters(self, pod, terms, machine):
        if not pod.fits(self.machines[machine]):
            return False
        apart = self._anti_affinity(pod).get(REQUIRED, ())
        if any(self._count(term, machine, terminating=True) for term in apart):
            return False
        if (hosts := self._hosts_required_by_affinity(pod)) is not None and machine not in hosts:
            return False
        for term in terms["topologySpreadConstraints"]:
            if term["whenUnsatisfiable"] == "DoNotSchedule":
                counts = {
                    m.name: self._count(term, m.name, terminating=False) for m in self.machines.values() if m.exists
                }
                own = _matches(term["labelSelector"], pod.labels)
                if counts[machine] + own - min(counts.values()) > term["maxSkew"]:
                    return False
        return True

    def _hosts_required_by_affinity(self, pod):
        """Return None if any host will do. That is so for a pod that is the only one to match its own term."""
        for term in self._terms[pod.uid]["affinity"].get("podAffinity", {}).get(REQUIRED, ()):
            existing = (one.name for one in self.machines.values() if one.exists)
            hosts = {host for host in existing if self._count(term, host, terminating=True)}
            if hosts or not _matches(term["labelSelector"], pod.labels):
                return hosts
        return None

    def _best_hosts(self, pod, feasible):
        """Return the hosts with the highest score.

        As in the real scheduler, the three kinds of preferences are scaled separately and then weigh the same. Any
        matching pod can therefore cost a host as much as the node affinity gives it.
        """
        scores = Counter(dict.fromkeys(feasible, 0))
        for rate in (self._rate_node_affinity, self._rate_spread, self._rate_anti_affinity):
            scores.update(_scaled({host: rate(pod, host) for host in feasible}))
        return [host for host in feasible if scores[host] == max(scores.values())]

    def _rate_node_affinity(self, pod, host):
        fields = self.labels[host] | {"metadata.name": host}
        terms = self._terms[pod.uid]["affinity"].get("nodeAffinity", {}).get(PREFERRED, ())
        return sum(one["weight"] * _matches(one["preference"], fields) for one in terms)

    def _rate_spread(self, pod, host):
        terms = self._terms[pod.uid]["topologySpreadConstraints"]
        soft = (one for one in terms if one["whenUnsatisfiable"] == "ScheduleAnyway")
        return -sum(self._count(one, host, terminating=False) for one in soft)

    def _rate_anti_affinity(self, pod, host):
        """The pod's terms count against the pods on the host, and their terms count against the pod."""
        others = [other for other in self.pods.values() if other.machine == host and self._occupies_host(other)]
        return -sum(self._repulsion(pod, other) + self._repulsion(other, pod) for other in others)

    def _repulsion(self, owner, other):
        terms = self._anti_affinity(owner).get(PREFERRED, ())
        return sum(one["weight"] * _matches(one["podAffinityTerm"]["labelSelector"], other.labels) for one in terms)

    def _anti_affinity(self, pod):
        return self._terms[pod.uid]["affinity"].get("podAntiAffinity", {})

    def _occupies_host(self, pod):
        """Return whether the scheduler still counts a pod."""
        return not pod.terminal and not pod.rejected


def _scaled(ratings):
    """Scale the ratings of the hosts so that the worst is 0 and the best is 100."""
    worst, best = min(ratings.values()), max(ratings.values())
    return {host: 100 * (rating - worst) // ((best - worst) or 1) for host, rating in ratings.items()}


def _accepts_pods(machine):
    return machine.works and machine.exists and not machine.tainted and not machine.cordoned


class ZonedHistory(GovernedHistory):
    """A network with an operator member, on a cluster with zones."""

    cluster: ZonedKubernetes
    opened_crowded = False

    def __init__(self, nodes, zones, key=labels.ZONE, **pods):
        super().__init__(nodes, pods=pods)
        self.cluster = ZonedKubernetes(self.ccf, zones, key)
        self.cluster.settings = self.spec.pods

    def observe(self, between=lambda: None):
        hosts = self.cluster.host_views()
        return replace(super().observe(between), hosts=hosts)

    def trusted_machines(self):
        """Return the Kubernetes nodes that run the trusted CCF nodes."""
        trusted = self.trusted()
        return [pod.machine for pod in self.processes() if pod.process and pod.process.node_id in trusted]

    def spread(self):
        """Return the numbers of trusted nodes in the zones, largest first."""
        return sorted(Counter(map(self.cluster.zone, self.trusted_machines())).values(), reverse=True)

    def check_no_zone_has_a_majority(self):
        """Check a settled network on a cluster that has room for it in three zones."""
        if self.opened_crowded and self.spec.nodes == 4:
            return  # No spread of four nodes survives the loss of one of three zones, so the operator moves none.
        if self.spec.nodes >= 3 and self.spread()[0] > self.spec.nodes // 2:
            raise Violation(f"one zone holds a majority: {self.trusted_machines()}")


@cache
def _opened(nodes, zones, spread, hosts, without):
    if spread == "Racks":
        racks = [{"topologyKey": RACK, "whenUnsatisfiable": "DoNotSchedule"}]
        history = ZonedHistory(nodes, zones, RACK, hostSpread=hosts, topologySpreadConstraints=racks)
    else:
        history = ZonedHistory(nodes, zones, hostSpread=hosts, zoneSpread=spread)
    for machine in history.cluster.machines.values():
        machine.exists = history.cluster.zone(machine.name) not in without
    history.settle()
    history.open()
    history.settle()
    assert history.is_healthy(), history.status.message
    return history


def opened_in_zones(nodes=3, zones="aabbcc", spread="Required", hosts="Required", without=""):
    """Return an open network. The zones in `without` do not exist until the cluster heals."""
    history = copy.deepcopy(_opened(nodes, zones, spread, hosts, without))
    history.opened_crowded = bool(without)
    history.write()
    return history

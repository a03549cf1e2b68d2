"""A running backup or scrub outlasts an election, and stops for a recovery."""

import pytest

from ccf_operator.api.backup import CCFBackupStatus
from ccf_operator.api.node_status import NodeAbsence
from ccf_operator.api.service_status import QuorumStatus, Verdict
from ccf_operator.api.status import Phase
from ccf_operator.domain.effects import DeletePod
from ccf_operator.domain.observation import ContainerView
from ccf_operator.model import labels, names
from support.domain.given import START, at, attempt, configuration, pod, record, service, terminated, volume
from unit.domain.backups import given as backups
from unit.domain.nodes import scrubbed_network as scrubs

NO_PRIMARY = QuorumStatus(verdict=Verdict.HEALTHY, unseen_since=at(55))
ELECTIONS = {
    "no node is the primary": {"quorum": NO_PRIMARY},
    "the pods are not ready meanwhile": {"quorum": NO_PRIMARY, "phase": Phase.DEGRADED, "phase_since": at(55)},
    "a node still follows the old primary": {
        "quorum": QuorumStatus(verdict=Verdict.DEGRADED),
        "phase": Phase.DEGRADED,
        "phase_since": at(55),
    },
}
OUTAGES = {
    "no primary was elected in time": {"quorum": QuorumStatus(verdict=Verdict.SUSPECTED, unseen_since=START)},
    "the loss is proven": {"quorum": QuorumStatus(verdict=Verdict.LOST, unseen_since=at(60))},
    "an attempt has begun": {"attempt": attempt()},
}
elections = pytest.mark.parametrize("state", ELECTIONS.values(), ids=ELECTIONS)
outages = pytest.mark.parametrize("state", OUTAGES.values(), ids=OUTAGES)


def copying(state, now=60):
    status = CCFBackupStatus(attempts=1, node="n1")
    return backups.decide(status, backups.backup_pod(), network=backups.network(**state), now=now)


@elections
def test_copier_outlasts_an_election(state):
    plan = copying(state)
    assert (plan.delete, backups.condition(plan)) == ((), ("False", "Copying"))


@outages
def test_copier_stops_for_an_outage_without_counting_a_failure(state):
    plan = copying(state)
    assert [one.name for one in plan.delete] == ["backup-1"]
    assert (backups.condition(plan), plan.status.failures) == (("False", "Waiting"), 0)


def test_new_copier_starts_again_because_the_election_may_have_dropped_its_snapshot():
    plan = copying({"quorum": QuorumStatus(verdict=Verdict.HEALTHY, unseen_since=at(5))}, now=5)
    assert [one.name for one in plan.delete] == ["backup-1"]
    assert plan.status.failures == 0
    assert backups.decide(plan.status, now=10).create is not None


def test_no_long_read_starts_without_a_primary():
    assert backups.decide(network=backups.network(quorum=NO_PRIMARY)).create is None
    assert scrubs.changes(scrubs.network(committed=500, quorum=NO_PRIMARY)) == []


def scrubbing(state, **second_node):
    """Return the names of the deleted pods, of a node's scrubber and a spare volume's."""
    nodes = [scrubs.NODES[0], record("b", **{"joined_at": START, "serving": False, **second_node})]
    status = scrubs.network(nodes=nodes, service=service(), configuration=configuration("a", "b"), **state)
    status.volumes.append(volume("spare", lineage=[0], service=status.service.public_key))
    spare = pod(
        names.spare_scrubber("spare", 0),
        labels={labels.ROLE: labels.Role.SCRUBBER.value, labels.HELPER: "spare-scrubber"},
        scanner=ContainerView(running=True),
    )
    effects = scrubs.changes(status, scrubs.scrubber(), spare)
    assert all(isinstance(effect, DeletePod) for effect in effects)
    return {effect.pod for effect in effects}


BOTH = {scrubs.SCRUB, names.spare_scrubber("spare", 0)}


@elections
def test_scrubbers_outlast_an_election(state):
    assert scrubbing(state) == set()


@outages
def test_scrubbers_stop_for_an_outage(state):
    assert scrubbing(state) == BOTH


@pytest.mark.parametrize(
    "second_node",
    [
        pytest.param({"ended": terminated()}, id="terminated"),
        pytest.param({"absence": NodeAbsence(cause="Hung", since=START)}, id="failed"),
        pytest.param({"joined_at": None}, id="joining"),
    ],
)
def test_scrubbers_stop_if_a_degraded_network_needs_a_new_node(second_node):
    assert scrubbing({"phase": Phase.DEGRADED, "phase_since": at(55)}, **second_node) == BOTH

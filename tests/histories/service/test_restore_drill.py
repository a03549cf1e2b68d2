"""A restore drill reports what CCF recovered, stops CCF, and can never be opened."""

from copy import deepcopy
from dataclasses import replace
from functools import cache
from itertools import count
from types import SimpleNamespace

import pytest
from hypothesis import given, settings

from ccf_operator.api.decision import Action
from ccf_operator.api.restore_status import RestoreDrillStatus
from ccf_operator.api.spec import Restore
from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.stored_status import from_stored, to_stored
from ccf_operator.cli.errors import Failure
from ccf_operator.cli.sessions.service import expected_service
from ccf_operator.contract.scan_report import ScanReport, dump_report, parse_report
from ccf_operator.controller.network_object import to_wire
from ccf_operator.domain import effects as fx
from ccf_operator.domain.restore.drill import with_drill
from ccf_operator.domain.spec_digests import restore_digest
from ccf_operator.model import labels, names
from ccf_operator.render.backup_pods import restored_claim, restorer_pod
from histories.service.events import EVENT_HANDLERS, apply_events, events
from model.history import History
from model.kubernetes_model import CRASHING_IMAGE

SOURCE = {"source": {"persistentVolumeClaim": {"claimName": "backups"}}}


@cache
def original():
    history = History(1)
    history.settle()
    history.open()
    history.write()
    history.settle()
    history.write()
    history.settle()
    return history


class Drill(History):
    """The restorer copies the volume of `original`, or reports `failure`."""

    def __init__(self, failure=None, **spec):
        super().__init__(1, restoreDrill=SOURCE, **spec)
        self.spec = with_drill(self.spec, self.status)
        self.failure = failure
        self.cluster.network_uid = "d" * 8 + self.cluster.network_uid[8:]
        self.network = names.NetworkRef("bank", "default", self.cluster.network_uid)
        self.restorer = names.restorer("bank", self.network.uid)
        self.end = original().ccf.answers(original().leader()).commit
        self.invariants.record_archived(original().status.service.public_key, self.end)

    def carry_out(self, effect, status):
        assert not isinstance(effect, fx.ApplyIdentity | fx.ShowVolume | fx.AnnotateClaim | fx.CreateVolumeSnapshot)
        if not isinstance(effect, fx.FillVolume):
            super().carry_out(effect, status)
            return
        if effect.volume not in self.cluster.claims:
            self.cluster.create_claim(effect.volume)
            (source,) = original().cluster.claims.values()
            claim = self.cluster.claims[effect.volume]
            claim.machine = source.machine
            claim.generations = deepcopy(source.generations)
            claim.generations[0].sync()
            claim.annotations = restored_claim(self.spec, self.network, effect.volume)["metadata"]["annotations"]
        rendered = restorer_pod(self.spec, self.network, "operator", effect.volume)
        self.cluster.scrub(self.restorer, effect.volume, self.now)
        self.cluster.scanners[self.restorer].role = labels.Role(rendered["metadata"]["labels"][labels.ROLE])

    def observe(self, *arguments):
        seen = super().observe(*arguments)
        pod = seen.pods.get(self.restorer)
        if pod is None or (ended := pod.scanner.terminated) is None:
            return seen
        report = self.failure or parse_report(ended.message)
        if report.annotation is not None:
            report.annotation.high_water_mark = self.end
            report.annotation.final = True
            report.annotation.first_service_key = original().status.service.first_key
        ended = replace(ended, message=dump_report(report), exit_code=int(report.annotation is None))
        pod = replace(pod, scanner=replace(pod.scanner, terminated=ended), spec_digest=restore_digest(self.spec))
        return replace(seen, pods={**seen.pods, pod.name: pod})

    def check(self):
        assert self.status.attempt is None or self.status.attempt.winner is None
        assert all(pod.record.command == "Recover" for pod in self.cluster.pods.values())
        assert not any(record.serving for record in self.status.nodes)
        assert not any(it.type == "Ready" and it.status == "True" for it in self.status.conditions)
        assert all(decision.state in (None, "Refused") for decision in self.decisions)
        drill = self.status.restore_drill
        assert drill is None or drill.result != "Recovered" or drill.tx_id == self.end

    def until_candidate(self):
        for _ in range(20):
            self.reconcile()
            if self.cluster.pods:
                return self
        raise AssertionError(self.status.message)

    def finish(self, wait=0):
        for _ in range(12):
            self.settle()
            self.pass_time(wait)
        assert self.status.reason == "DrillFinished", self.status.message
        assert not self.processes()
        return self.status.restore_drill


def test_drill_recovers_and_stops():
    drill = Drill(standby=True, recovery={"mode": "Disabled", "snapshotBefore": {}})
    assert drill.finish().result == "Recovered"
    assert not (drill.cluster.pods)
    assert not (drill.cluster.scanners)
    assert not (drill.status.obstacles)
    drill.check_is_settled()


def test_finished_drill_names_the_service_of_its_backup():
    result = Drill().finish()
    assert result.service_key == result.first_service_key == original().status.service.public_key


def test_drill_recovers_after_a_crash_at_any_effect():
    for number in count():
        drill = Drill()
        drill.crashes_after = number
        drill.delays_pending_effects = number % 2 == 1
        assert drill.finish().result == "Recovered"
        if drill.crashes_after is not None:
            break


def test_damaged_backup_fails():
    result = Drill(ScanReport(problems=("Backup monday is damaged.",), unrestorable=True)).finish()
    assert (result.result, result.message) == ("Failed", "Backup monday is damaged.")


def test_unreachable_location_is_reported_and_retried():
    drill = Drill(ScanReport(problems=("The storage is unreachable.",)))
    drill.settle()
    assert "unreachable" in drill.status.message
    assert drill.status.required_action.actor == "Person"
    drill.failure = None
    assert drill.finish().result == "Recovered"


@pytest.mark.parametrize(
    ("spec", "wait"), [({"image": CRASHING_IMAGE}, 0), ({"image": "mistyped", "ccfVersion": None}, 60)]
)
def test_image_that_cannot_recover_fails(spec, wait):
    result = Drill(**spec).finish(wait)
    assert result.result == "Failed"
    assert spec["image"] in result.message


def test_unschedulable_candidate_blames_neither_image_nor_backup():
    drill = Drill().until_candidate()
    for machine in drill.cluster.machines.values():
        machine.cordoned = True
    drill.kill(*drill.cluster.pods)
    assert "could not run" in drill.finish(wait=120).message


def test_killed_candidate_is_retried():
    drill = Drill().until_candidate()
    drill.kill(*drill.cluster.pods)
    assert drill.finish(wait=20).result == "Recovered"


def test_shortened_ledger_fails():
    drill = Drill()
    drill.reconcile()
    (claim,) = drill.cluster.claims.values()
    del claim.generations[0].entries[drill.end.seqno - 1 :]
    assert f"the backup reaches TxID {drill.end}" in drill.finish().message


@pytest.mark.parametrize("action", [Action.APPROVE, Action.ABORT])
def test_decisions_are_refused(action):
    drill = Drill().until_candidate()
    drill.decide(action)
    assert drill.finish().result == "Recovered"
    assert "restore drill" in drill.decisions[0].message


def test_plugin_refuses_member_commands():
    with pytest.raises(Failure, match="restore drill"):
        expected_service(SimpleNamespace(name="bank", status=Drill().until_candidate().status))


def test_later_network_cannot_adopt_the_copy():
    drill = Drill()
    drill.finish()
    drill.delete_and_apply()
    drill.spec = original().spec
    drill.settle()
    drill.decide(Action.ADOPT, token=drill.status.orphaned_volumes.token)
    drill.settle()
    assert "can never be adopted" in drill.decisions[0].message


def test_drill_leaves_the_volumes_of_an_earlier_network_alone():
    drill = Drill()
    drill.cluster.claims = deepcopy(original().cluster.claims)
    assert "earlier network" in drill.finish().message
    assert drill.cluster.claims.keys() == original().cluster.claims.keys()


def test_marker_has_no_effect_on_a_network_that_has_started():
    marked = original().spec.model_copy(update={"restore_drill": Restore.model_validate(SOURCE)})
    assert with_drill(marked, original().status).model_dump() == original().spec.model_dump()


def test_result_in_the_status_of_a_real_network_stops_no_node():
    history = History(1)
    history.settle()
    history.open()
    history.settle()
    leader = history.leader()
    history.edit_status(restore_drill=RestoreDrillStatus())
    history.settle()
    assert history.leader() is leader
    assert (history.status.phase, history.status.restore_drill) == ("Running", None)


def test_drill_that_loses_its_marker_fails():
    drill = Drill().until_candidate()
    drill.spec = original().spec
    assert drill.finish().result == "Failed"


def test_operator_without_drills_finds_no_service_to_continue():
    drill = Drill().until_candidate()
    marked = drill.spec
    stored = to_stored(to_wire(drill.status))
    assert from_stored(stored) == to_wire(drill.status)
    del stored["restoreDrill"]
    drill.spec = original().spec
    drill.restore_status(NetworkStatus.model_validate(from_stored(stored)))
    drill.settle()
    assert (drill.status.reason, drill.status.service.public_key) == ("VolumesFound", None)
    drill.spec = marked
    assert drill.finish().result == "Failed"


@settings(max_examples=25)
@given(events(*EVENT_HANDLERS, least=5, most=25))
def test_drill_ends_after_any_faults(sequence):
    drill = Drill().until_candidate()
    apply_events(drill, sequence)
    drill.heal()
    drill.finish(wait=700)

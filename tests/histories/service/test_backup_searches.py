"""Networks that search for backups before they start, or before their members open them."""

from dataclasses import replace
from itertools import count

import pytest

from ccf_operator.api.archive import CCFArchiveSpec
from ccf_operator.api.backup_location import BackupLocation
from ccf_operator.api.spec import Restore
from ccf_operator.domain import effects as fx
from ccf_operator.domain.observation import ArchiveView, ContainerView, Terminated
from ccf_operator.model import labels
from model.history import History
from model.steps.scenarios import assert_healthy_without_loss, kill
from support.domain.given import pod

KEPT = {"persistentVolumeClaim": {"claimName": "kept"}}
CREATE = {"source": KEPT, "ifEmpty": "Create"}
MOVED = {**CREATE, "source": {**KEPT, "prefix": "moved"}}
EMPTY, FOUND, OWN = (0, "Empty: No backups."), (0, "Found: It has backup monday."), (0, "Own: Its backups.")
FAILED = 1, "Failed: The storage is unreachable."
LATE = "spec.restore has no effect"


class Searching(History):
    """Each search pod exits with the code and the message in `result`. With None, it never starts."""

    def __init__(self, result, **spec):
        super().__init__(**spec)
        self.result, self.searchers, self.schedules, self.restores = result, {}, {}, False
        self.archive = None

    def observe(self, *arguments):
        seen = super().observe(*arguments)
        return replace(seen, pods={**seen.pods, **self.searchers}, schedules=self.schedules, archive=self.archive)

    def carry_out(self, effect, status):
        match effect:
            case fx.SearchBackups(name):
                ended = self.result and Terminated(self.result[0], "", message=self.result[1], finished_at=self.now)
                made = pod(name, finalizers=(), labels={labels.ROLE: "verifier"}, created_at=self.now)
                made = replace(made, owner_uid=self.cluster.network_uid, scanner=ContainerView(terminated=ended))
                self.searchers.setdefault(name, made)
            case fx.DeletePod(name) if name in self.searchers:
                del self.searchers[name]
            case fx.FillVolume():
                self.restores = True
            case _:
                super().carry_out(effect, status)

    def run(self, after=0):
        self.pass_time(after)
        for _ in range(3):
            self.reconcile()
        self.settle()
        return self

    def opened(self):
        self.run().open()
        self.run_to_completion()
        assert_healthy_without_loss(self)
        return self

    def set_restore(self, restore):
        self.spec = self.spec.model_copy(update={"restore": restore and Restore.model_validate(restore)})
        self.generation += 1
        return self.run()


@pytest.mark.parametrize("result", [EMPTY, FOUND])
def test_search_decides_after_an_operator_crash_at_any_effect(result):
    for number in count():
        history = Searching(result, nodes=1, restore=CREATE)
        history.crashes_after, history.delays_pending_effects = number, number % 2 == 1
        history.run()
        assert (history.restores, len(history.cluster.claims)) == ((True, 0) if result == FOUND else (False, 1))
        assert not history.searchers
        if history.crashes_after is not None:
            break


@pytest.mark.parametrize("result", [FAILED, None, (137, EMPTY[1]), (0, ""), (1, "Traceback"), (0, "Newer: Unknown.")])
def test_failed_search_creates_nothing_and_is_retried(result):
    history = Searching(result, restore=CREATE).run().run(after=3600)
    assert (history.status.reason, history.status.required_action.kind) == ("Restoring", "FixInputs")
    assert {one.type: one.status for one in history.status.conditions}["Stalled"] == "True"
    assert (history.restores, history.status.volumes) == (False, [])
    history.result = EMPTY
    assert history.run(after=3600).status.phase == "AwaitingOpen"


@pytest.mark.parametrize("is_edited", [True, False])
def test_blocked_network_searches_again_after_an_edit_or_a_long_wait(is_edited):
    history = Searching(EMPTY, restore=CREATE, ccfVersion=None, image="mistyped").run()
    history.result = FOUND
    history.set_restore(MOVED) if is_edited else history.run(after=400)
    history.correct_image()
    assert (history.run().restores, history.status.volumes) == (True, [])


@pytest.mark.parametrize("event", [kill, History.lose_status, History.delete_and_apply])
def test_created_network_stays_quiet_and_prefers_its_volumes(event):
    history = Searching(EMPTY, restore=CREATE)
    history.schedules = {"nightly": BackupLocation.model_validate(KEPT)}
    history.opened().result = FOUND
    event(history)
    history.run().run_to_completion(decides=True)
    assert_healthy_without_loss(history)
    assert not history.restores
    assert not any(LATE in one.message or "new and empty" in one.message for one in history.statuses)


@pytest.mark.parametrize(
    ("result", "warning"), [(FOUND, "monday"), (FAILED, "unreachable"), (None, "not finished"), (EMPTY, "")]
)
def test_late_schedule_warns_the_members_but_lets_them_open(result, warning):
    history = Searching(result).run()
    history.schedules = {"nightly": BackupLocation.model_validate(KEPT)}
    status = history.run().status
    assert warning in status.message
    assert ("do not open" in status.next_step) == bool(warning)
    assert (status.opening_hold, status.required_action.kind) == (None, "OpenService")
    assert (history.opened().run().status.backup_searches, history.searchers) == (None, {})


@pytest.mark.parametrize(
    ("before", "after", "result", "is_reported"),
    [
        (None, {"source": KEPT}, None, True),
        (None, CREATE, FOUND, True),
        (None, CREATE, FAILED, True),
        (None, CREATE, OWN, False),
        (None, CREATE, EMPTY, False),
        (CREATE, MOVED, FOUND, True),
        (CREATE, MOVED, OWN, False),
        (CREATE, {"source": KEPT, "backup": "monday"}, None, True),
    ],
)
def test_late_restore_is_reported_until_it_is_reverted(before, after, result, is_reported):
    history = Searching(EMPTY, nodes=1, restore=before).opened()
    history.result = result
    status = history.set_restore(after).status
    assert (LATE in status.message) == ("delete the CCFNetwork" in status.next_step) == is_reported
    assert (status.phase, status.required_action, history.restores) == ("Running", None, False)
    assert LATE not in history.set_restore(before).status.message


@pytest.mark.parametrize("is_released", [True, False])
def test_restore_of_an_adopted_network_is_late_only_if_the_operator_recorded_that(is_released):
    history = Searching(None).opened()
    history.delete_and_apply()
    history.run_to_completion(decides=True)
    if is_released:
        history.status.initial_restore = None
    assert (LATE in history.set_restore({"source": KEPT}).status.message) != is_released


@pytest.mark.parametrize("restore", [None, CREATE])
@pytest.mark.parametrize("result", [EMPTY, FOUND])
def test_archive_is_searched_until_the_new_service_opens(restore, result):
    history = Searching(EMPTY, nodes=1, restore=restore).run()
    destination = {"s3": {"bucket": "ledgers", "credentialsSecretRef": {"name": "keys"}}}
    history.archive = ArchiveView("bank", CCFArchiveSpec(network="bank", destination=destination))
    history.result = result
    status = history.run().status
    assert [search.archive for search in status.backup_searches] == ["bank"]
    assert ("CCFArchive bank has the ledger of another service" in status.message) == (result == FOUND)
    assert ("do not open" in status.next_step) == (result == FOUND)
    history.open()
    assert history.run().status.backup_searches is None

"""A new volume that the pod's user cannot write leads to advice about the storage.

The default class of minikube prepares directories only on the first host. Elsewhere they belong to root.
"""

import json

import pytest

from model.history import History
from model.kubernetes_model import STORAGE_CLASSES
from model.steps.volumes import run_for

BROKEN_CLASS, WORKING_CLASS = STORAGE_CLASSES
ADVICE = "spec.storage.storageClassName"


def denied_network(monkeypatch, writable_on, **more):
    """Return a new network after 15 minutes. `more` are the fields of the report that older images do not write."""
    history = History()
    stage = history.cluster._stage

    def stage_or_deny(pod):
        if pod.machine == writable_on or history.cluster.claims[pod.volume].storage_class != BROKEN_CLASS:
            return stage(pod)
        error = f"PermissionError: [Errno 13] Permission denied: '/ledger/gen-{pod.record.generation}'"
        report = {"version": 1, "generation": pod.record.generation, "outcome": "Failed", "error": error, **more}
        pod.stage_code, pod.stage_message = 1, json.dumps(report)
        return None

    monkeypatch.setattr(history.cluster, "_stage", stage_or_deny)
    run_for(history, 15 * 60, 10)
    return history


@pytest.mark.parametrize("writable_on", ["m0", None], ids=["joiners", "first node"])
def test_status_names_a_repair_that_works_for_a_volume_that_belongs_to_root(writable_on, monkeypatch):
    history = denied_network(monkeypatch, writable_on, unwritable=True)
    assert "Permission denied" in history.status.message
    assert '"outcome"' not in history.status.message
    assert ADVICE in history.status.next_step
    assert "fsGroup" in history.status.next_step

    storage = history.spec.storage.model_copy(update={"storage_class_name": WORKING_CLASS})
    history.spec = history.spec.model_copy(update={"storage": storage})
    history.generation += 1
    run_for(history, 20 * 60, 10, lambda: history.status.phase == "AwaitingOpen")
    assert history.status.phase == "AwaitingOpen", history.status.message
    history.reconcile()
    assert history.status.obstacles == []


def test_advice_stays_between_the_tries_of_joiners(monkeypatch):
    history = denied_network(monkeypatch, "m0", unwritable=True)
    _, *since_failure = (status for status in history.statuses if status.join_failures is not None)
    assert any(status.node(status.join_failures.node) is None for status in since_failure)
    assert all(ADVICE in (status.next_step or "") for status in since_failure)


@pytest.mark.parametrize("writable_on", ["m0", None], ids=["joiners", "first node"])
def test_other_denied_permission_is_not_blamed_on_the_storage_class(writable_on, monkeypatch):
    history = denied_network(monkeypatch, writable_on)
    assert "Permission denied" in history.status.message
    assert ADVICE not in (history.status.next_step or "")

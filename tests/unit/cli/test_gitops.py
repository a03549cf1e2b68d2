"""Tests what the plugin does and says if Flux, Argo CD or Helm manages a network."""

import json
from dataclasses import replace

import pytest

from ccf_operator.api.rollout_status import Revision, RolloutStatus
from ccf_operator.cli.app import run
from ccf_operator.cli.cluster.gitops import Tool, managing_tool, overridden_fields
from ccf_operator.cli.cluster.rollout import abort_patch
from ccf_operator.cli.commands.rollout import commit_advice
from ccf_operator.cli.views.advice import advise
from ccf_operator.model.command_lines import NetworkCommands
from support.cli.kubectl_stub import stub
from support.cli.phases import awaiting_approval, network_object, observe
from support.domain.given import at

FIELDS = {"f:spec": {"f:image": {}, "f:nodes": {}, "f:env": {'k:{"name":"A"}': {}}}}
FLUX = {"managedFields": [{"manager": "kustomize-controller", "operation": "Apply", "fieldsV1": FIELDS}]}
MANIFEST = {"spec": {"image": "new", "nodes": 3, "env": [{"name": "A"}]}}
DEFAULTS = {"f:spec": {"f:rollout": {"f:paused": {}}}}
ARGO = {
    "annotations": {"kubectl.kubernetes.io/last-applied-configuration": json.dumps(MANIFEST)},
    "managedFields": [{"manager": "argocd-controller", "operation": "Update", "fieldsV1": DEFAULTS}],
}
HELM = {"annotations": {"meta.helm.sh/release-name": "bank"}}


def network(metadata, *, paused=False, **status):
    old, new = (Revision(image=image, command=["/bin/ccf"]) for image in ("old", "new"))
    rollout = RolloutStatus(previous=old, to=new, total=3, done=1, phase="Stopped", started_at=at(0))
    found = observe(awaiting_approval()).network
    updated = found.status.model_copy(update={"rollout": rollout, **status})
    return replace(found, metadata=metadata, spec={**MANIFEST["spec"], "rollout": {"paused": paused}}, status=updated)


def test_tool_is_recognized_by_its_marks():
    release = {**HELM, "labels": {"helm.toolkit.fluxcd.io/name": "bank"}}
    tools = [managing_tool(one) for one in (FLUX, release, ARGO, HELM, {"labels": None})]
    assert tools == [Tool.FLUX, Tool.FLUX, Tool.ARGO_CD, Tool.HELM, None]


@pytest.mark.parametrize("metadata", [FLUX, ARGO], ids=["server-side", "client-side"])
def test_only_changed_fields_of_the_manifest_are_overridden(metadata):
    patch = {"spec": {"image": "old", "nodes": 3, "env": None, "rollout": {"paused": True}}}
    assert overridden_fields(metadata, MANIFEST["spec"], patch) == ["spec.env", "spec.image"]


@pytest.mark.parametrize(("metadata", "resumes"), [(FLUX, False), (ARGO, False), (HELM, True), ({}, True)])
def test_abort_keeps_a_pause_if_a_sync_could_restart_the_rollout(metadata, resumes):
    patch = abort_patch(network(metadata, paused=True))["spec"]
    assert patch == {"image": "old", **({"rollout": {"paused": False}} if resumes else {})}


@pytest.mark.parametrize("paused", [False, True])
def test_abort_prints_the_change_to_commit(paused, wording):
    managed = network(FLUX, paused=paused)
    assert commit_advice(managed, Tool.FLUX, abort_patch(managed)) == wording


def test_pause_needs_no_commit_unless_the_manifest_sets_the_field(wording):
    assert commit_advice(network(ARGO), Tool.ARGO_CD, {"spec": {"rollout": {"paused": True}}}) == wording


@pytest.mark.parametrize("metadata", [FLUX, {}])
def test_status_asks_to_commit_a_suggested_patch(metadata):
    step = f"Run:\n{NetworkCommands('bank', 'default').patch('{}')}"
    assert ("commit" in str(advise(network(metadata, next_step=step))[-1])) is bool(metadata)
    assert "commit" not in str(advise(network(metadata, next_step="No user may patch ccf bank."))[-1])


def test_rollout_status_shows_a_pause_that_git_does_not(tmp_path, monkeypatch, capsys):
    kubectl, raw = stub(tmp_path), network_object(awaiting_approval())
    kubectl.put("ccfnetworks", raw | {"spec": {"rollout": {"paused": True}}})
    monkeypatch.setenv("KUBECTL", kubectl.program)
    assert run(["rollout", "status", "bank"]) == 0
    assert "kubectl ccf rollout resume bank" in capsys.readouterr().out

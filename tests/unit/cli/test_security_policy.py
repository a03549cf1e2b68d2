"""How `rollout abort` and `check` treat the security policy."""

import base64
from dataclasses import replace

import pytest

from ccf_operator.api.rollout_status import CurrentRevision, Revision, RolloutStatus
from ccf_operator.cli.cluster.rollout import abort_patch
from ccf_operator.cli.preflight.checklist import judge_policy
from ccf_operator.cli.preflight.findings import Result
from ccf_operator.cli.preflight.sample_objects import network_ref, samples
from ccf_operator.domain.spec_digests import revision_digest, revision_settings, with_policy
from ccf_operator.inputs.security_policy import ANNOTATION
from support.cli.phases import observe, running
from support.domain.given import at, spec

CONFIDENTIAL = {"platform": "AKSVirtualNodes", "securityPolicy": {"configMapKeyRef": {"name": "policy", "key": "p"}}}
OLD, NEW = "a" * 64, "b" * 64
PINNED = {"confidential": {"securityPolicy": {"hostData": OLD}}}


@pytest.mark.parametrize(
    ("host_data", "changes", "remembers", "expected"),
    [(NEW, {}, True, PINNED), (NEW, {}, False, PINNED), (OLD, {"logLevel": "Fail"}, True, {"logLevel": "Info"})],
)
def test_abort_sets_the_host_data_only_if_the_policy_changed(host_data, changes, remembers, expected):
    before, now = with_policy(spec(confidential=CONFIDENTIAL), OLD), spec(confidential=CONFIDENTIAL, **changes)
    previous, to = (
        Revision(image=one.image, command=one.command, host_data=one.host_data, digest=revision_digest(one))
        for one in (before, with_policy(now, host_data))
    )
    network = replace(observe(running()).network, spec=now.model_dump(mode="json", by_alias=True, exclude_none=True))
    network.status.rollout = RolloutStatus(previous=previous, to=to, total=3, phase="Waiting", started_at=at(0))
    current = CurrentRevision(**previous.model_dump(), settings=revision_settings(before))
    network.status.current_revision = current if remembers else None
    assert abort_patch(network)["spec"] == {**expected, "rollout": {"paused": False}}


def test_check_gives_the_policy_only_to_the_node_pods():
    wanted = spec(confidential=CONFIDENTIAL)
    finding, policy = judge_policy(wanted, {"data": {"p": "package policy"}})
    assert finding.result is Result.PASS
    rendered = samples(wanted, network_ref("bank", "money", None), "operator", [], at(0), policy)
    annotated = {
        one.id: value for one in rendered if (value := one.manifest["metadata"]["annotations"].get(ANNOTATION))
    }
    assert annotated.keys() == {"pod.first-node", "pod.joiner", "pod.candidate", "pod.winner"}
    assert base64.b64decode(annotated["pod.joiner"]) == b"package policy"


@pytest.mark.parametrize("config_map", [None, {"data": {"p": "text"}}, {"data": {"p": 3}}])
def test_check_fails_without_a_usable_policy(config_map):
    assert judge_policy(spec(confidential=CONFIDENTIAL), config_map)[0].result is Result.FAILURE

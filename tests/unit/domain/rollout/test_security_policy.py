"""The security policy as an input, as part of the revision, and in rollouts, replacements and recoveries."""

import base64
import hashlib
from dataclasses import replace

import pytest

from ccf_operator.api.object_metadata import ANNOTATIONS_LIMIT
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.rollout_status import CurrentRevision, FallbackReason, RolloutPhase
from ccf_operator.api.service_status import HighWaterMark, QuorumStatus, Verdict
from ccf_operator.domain.effects import DeleteConfigMap
from ccf_operator.domain.nodes.image_refusals import may_start_candidate
from ccf_operator.domain.observation import PolicyInputs
from ccf_operator.domain.obstacles.sources import find_obstacles
from ccf_operator.domain.presentation.rollout_summary import advise_on_rollout
from ccf_operator.domain.rollout.fallback import find_fallback
from ccf_operator.domain.rollout.join_policy import join_policy_target
from ccf_operator.domain.security_policy import resolve_policy, unused_policy_copies, with_host_data
from ccf_operator.domain.spec_digests import revision_digest, revision_settings, spec_of_node, with_policy
from ccf_operator.domain.steps.scaling import scale_and_replace_nodes
from ccf_operator.model import names
from ccf_operator.model.allowed_secrets import AllowedSecrets
from ccf_operator.model.txid import TxID
from support.domain import given
from support.specs.additions import TOKEN

FIRST, SECOND = 'package policy\n\napi_version := "0.10.0"', "package policy\n# second\n"
OLD, NEW = (hashlib.sha256(text.encode()).hexdigest() for text in (FIRST, SECOND))


def spec(host_data=None, **fields):
    source = {"configMapKeyRef": {"name": "policy", "key": "p"}, "hostData": host_data}
    return given.spec(confidential={"platform": "AKSVirtualNodes", "securityPolicy": source}, **fields)


@pytest.mark.parametrize(
    "content",
    [
        FIRST,
        "\ufeff" + FIRST.replace("\n", "\r\n"),
        FIRST.encode("utf-16"),
        base64.b64encode(FIRST.encode()).decode() + "\n",
        base64.encodebytes(FIRST.encode()).decode().replace("\n", "\r\n").encode("utf-16"),
    ],
)
def test_every_form_of_a_policy_has_the_same_digest(content):
    assert resolve_policy(spec(), {"p": content}) == PolicyInputs({OLD: FIRST}, given=OLD)


def test_the_text_inside_base64_is_not_changed():
    text = b"package policy\r\n\r\n"
    assert resolve_policy(spec(), {"p": base64.b64encode(text)}).given == hashlib.sha256(text).hexdigest()


BAD = {
    "no ConfigMap": None,
    "no key": {"other": FIRST},
    "empty": {"p": " \n"},
    "a file name": {"p": "policy.rego"},
    "base64 of something else": {"p": "aGVsbG8="},
    "base64 of binary data": {"p": "/////w=="},
    "not ASCII": {"p": "règle"},
    "too large": {"p": SECOND + "#" * 190_000},
}


@pytest.mark.parametrize("case", BAD)
def test_a_bad_policy_is_explained_and_keeps_the_last_digest(case, wording):
    policy = resolve_policy(spec(), BAD[case])
    assert (policy.texts, policy.given) == ({}, None)
    assert policy.problem == wording
    assert with_host_data(spec(), policy, given.status(host_data=OLD)).host_data == OLD


def test_a_digest_in_the_spec_overrides_the_config_map():
    policy = resolve_policy(spec(OLD), {"p": SECOND})
    assert NEW in policy.problem
    assert with_host_data(spec(OLD), policy, given.status(host_data=NEW)).host_data == OLD


def network(data, *, members="abc", allowed=(), remembers=True, saved=True, **changes):
    """Return a reconcile of a network that runs the first policy, after its ConfigMap has changed to `data`."""
    before = spec(OLD)
    made = {"host_data": OLD, "revision": revision_digest(before), "joined_at": given.at(0)}
    current = CurrentRevision(
        image=before.image,
        command=before.command,
        host_data=OLD,
        digest=revision_digest(before),
        settings=revision_settings(before),
    )
    status = given.status(
        *(given.record_with_image(name, before.image, **made) for name in members),
        service=given.service(),
        configuration=given.configuration(*members),
        quorum=QuorumStatus(verdict=Verdict.HEALTHY),
        high_water_mark=HighWaterMark(tx_id=TxID.parse("2.20"), service=given.OLD, seen_at=given.at(0)),
        host_data=OLD,
        current_revision=current if remembers else None,
    )
    policy = resolve_policy(spec(), data)
    policy = replace(policy, texts={**policy.texts, **({OLD: FIRST} if saved else {})})
    context = given.context(
        status,
        answers=given.quorum(*members),
        spec=with_host_data(spec(**changes), policy, status),
        inputs=given.inputs().with_policy(policy),
        allowed_host_data=frozenset(allowed),
    )
    context.status.fallback = find_fallback(context)
    return context


def new_nodes(context):
    before = len(context.status.nodes)
    scale_and_replace_nodes(context, given.view(context))
    return context.status.nodes[before:]


def test_previous_policy_is_no_fallback_if_its_secret_is_refused():
    context = network({"p": SECOND})
    context.status.current_revision.settings = revision_settings(spec(OLD, env=[TOKEN]))
    restricted = replace(context.observation, allowed_secrets=AllowedSecrets(()))
    assert find_fallback(replace(context, observation=restricted)) is None


def test_an_unchanged_policy_starts_nothing():
    context = network({"p": FIRST})
    assert join_policy_target(context.observation) is None
    assert (new_nodes(context), context.status.rollout, context.status.fallback) == ([], None, None)


def test_a_new_policy_waits_for_the_members_without_starting_a_node():
    context = network({"p": SECOND}, allowed=[OLD])
    assert join_policy_target(context.observation) == context.status.node("a")
    assert new_nodes(context) == []
    rollout = context.status.rollout
    assert (rollout.phase, rollout.previous.host_data, rollout.to.host_data) == (RolloutPhase.WAITING, OLD, NEW)
    advice = advise_on_rollout(context)
    assert advice is not None
    action = advice.required
    assert action is not None
    assert action.command is not None
    assert action.kind is ActionKind.ALLOW_CODE
    assert "add_snp_host_data" in action.command
    assert NEW in action.command


@pytest.mark.parametrize(
    "how",
    [{"allowed": [OLD, NEW]}, {}, {"allowed": [OLD], "attestation": {"hostDataTransparentStatementPath": "/s"}}],
    ids=["allowed", "unknown or Virtual", "transparent statement"],
)
def test_a_new_policy_is_tried_unless_the_service_is_known_to_refuse_it(how):
    assert [node.host_data for node in new_nodes(network({"p": SECOND}, ccfVersion="7.0.22", **how))] == [NEW]


@pytest.mark.parametrize("remembers", [True, False], ids=["with the last revision", "after the status was lost"])
@pytest.mark.parametrize("data", [{"p": SECOND}, None], ids=["edited", "deleted"])
def test_a_missing_node_gets_the_policy_that_the_network_runs(data, remembers):
    context = network(data, members="ab", allowed=[OLD], remembers=remembers)
    [node] = new_nodes(context)
    assert node.host_data == OLD
    assert spec_of_node(context.spec, context.observation.inputs, node, context.status.current_revision) == spec(OLD)
    assert may_start_candidate(context)


def test_a_recovery_does_not_rely_on_settings_that_the_policy_may_deny():
    assert network({"p": FIRST}, logLevel="Fail").node_spec == spec(OLD)


def test_a_missing_config_map_is_reported_and_replaces_no_node():
    context = network(None)
    assert (new_nodes(context), context.status.rollout) == ([], None)
    assert [(one.object, one.reason) for one in find_obstacles(context)] == [
        ("ConfigMap policy", "SecurityPolicyUnusable")
    ]


def test_a_new_revision_waits_while_the_config_map_is_missing():
    context = network(None, logLevel="Fail")
    assert new_nodes(context) == []
    assert context.status.rollout.phase is RolloutPhase.WAITING
    assert (context.status.fallback.reason, context.node_spec) == (FallbackReason.REFUSED, spec(OLD))


def test_no_node_is_planned_without_the_text_of_a_policy():
    context = network(None, members="ab", saved=False)
    assert new_nodes(context) == []
    assert not may_start_candidate(context)


def test_the_new_policy_is_used_if_the_saved_one_is_lost():
    assert network({"p": SECOND}, saved=False).node_spec == with_policy(spec(), NEW)


def test_only_saved_policies_that_nothing_uses_are_deleted():
    context = network({"p": SECOND})
    old, new, unused = (names.policy_copy(context.name, context.uid, one) for one in (OLD, NEW, "0" * 64))
    inputs = given.inputs().with_policy(PolicyInputs(copies=frozenset({old, new, unused})))
    seen = given.context(context.status, spec=context.spec, inputs=inputs)
    assert list(unused_policy_copies(seen)) == [DeleteConfigMap(unused)]


@pytest.mark.parametrize("field", ["pods", "objectMetadata"])
def test_policy_must_fit_beside_the_other_annotations(field):
    annotated = spec(**{field: {"annotations": {"note": "a" * 2000}}})
    policy = "package policy\n" + "#" * ((ANNOTATIONS_LIMIT - 1000) * 3 // 4)
    assert "have room for only" in resolve_policy(annotated, {"p": policy}).problem

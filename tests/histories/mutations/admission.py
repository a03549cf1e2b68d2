"""The mutations that the tests with admission webhooks catch."""

from datetime import timedelta

from ccf_operator.domain.nodes.refused_labels import NeededLabels
from histories.mutations.mutation import Mutation, UnitTest
from histories.mutations.replacements import return_false, return_none, return_true


def _history(name, **parameters):
    return UnitTest("histories.service.test_admission", name, parameters)


def _executor(name, **parameters):
    return UnitTest("unit.controller.test_slow_effects", name, parameters)


def _any_refusal(observation):
    return [(one.effect, one) for one in observation.refusals if isinstance(one.effect, NeededLabels)]


async def _any_version(*_):
    return None


MUTATIONS = (
    Mutation(
        31,
        "the primary label is added before the previous primary has lost it",
        "domain.nodes.service_labels.has_other_pods",
        return_false,
        _history("test_primary_label_is_added_only_after_the_old_primary_has_lost_it"),
    ),
    Mutation(
        31,
        "a pod whose CCF process has exited keeps the members from the recovered service",
        "domain.nodes.service_labels.has_other_pods",
        lambda labeled, own: any(pod.name not in own for pod in labeled),
        _history("test_members_reach_the_recovered_service_although_the_old_pods_keep_their_labels"),
    ),
    Mutation(
        44,
        "a write continues although the plan no longer has it",
        "controller.execute.jobs.is_outdated",
        return_false,
        _executor("test_write_that_is_no_longer_wanted_is_cancelled"),
    ),
    Mutation(
        44,
        "a conditional label can delay the removal of a label",
        "controller.execute.jobs.without_delays",
        tuple,
        _executor("test_removal_of_a_label_does_not_depend_on_a_conditional_label"),
    ),
    Mutation(
        44,
        "the trusted label overtakes the PodDisruptionBudget",
        "controller.execute.jobs.depends_on",
        return_false,
        _executor("test_trusted_label_waits_for_the_disruption_budget"),
    ),
    Mutation(
        44,
        "a late archive annotation overwrites a newer one",
        "controller.execute.effect_checks.version_with_observed_memory",
        _any_version,
        _executor("test_late_archive_annotation_does_not_overwrite_a_newer_one", changed_at="during admission"),
    ),
    Mutation(
        44,
        "a claim fails before its pod can have started",
        "domain.archive.claim.AWAITED_WHILE_SLOW",
        timedelta(seconds=45),
        _history("test_archive_is_not_called_unreachable_while_a_webhook_delays_the_claim_pod", delay=34),
    ),
    Mutation(
        45,
        "an update is sent although its dry run changed an image",
        "model.patch_guard.harmful_changes",
        return_none,
        UnitTest(
            "unit.kube.test_patch_dry_run",
            "test_update_that_would_stop_a_node_is_not_sent",
            {"change": {"containers": [{"name": "ccf", "image": "app:2"}]}, "update": "label"},
        ),
    ),
    Mutation(
        45,
        "any refusal of a label replaces the node",
        "domain.nodes.refused_labels.rewrite_refusals",
        _any_refusal,
        _history("test_node_is_not_replaced_for_another_kind_of_refusal"),
    ),
    Mutation(
        22,
        "a rollout replaces nodes although clients cannot reach the new ones",
        "domain.rollout.holds.hold_for_clients",
        return_none,
        _history("test_rollout_keeps_the_nodes_that_clients_can_reach_although_each_vote_takes_two_minutes"),
    ),
    Mutation(
        45,
        "the first refusal replaces a node",
        "domain.nodes.refused_labels.REFUSED_FOR",
        timedelta(),
        _history("test_node_is_not_replaced_for_a_policy_that_is_corrected_immediately"),
    ),
    Mutation(
        45,
        "nodes are replaced although the replacement is refused too",
        "domain.nodes.refused_labels.has_replacement_failed",
        return_false,
        _history("test_replacements_stop_if_a_new_node_is_refused_too_even_after_restarts"),
    ),
    Mutation(
        45,
        "an attempt stops a node that its quorum needs",
        "domain.recovery.relabeling.keeps_quorum_without",
        return_true,
        _history("test_node_that_the_quorum_needs_is_not_stopped_and_the_status_names_the_policy", nodes=2),
    ),
    Mutation(
        45,
        "members can reach a service after the request was withdrawn",
        "domain.recovery.relabeling.nodes_that_must_not_serve",
        lambda _context: [],
        _history("test_nodes_stop_if_members_could_reach_them_after_the_request_was_withdrawn"),
    ),
    Mutation(
        45,
        "a service that the members have accepted is stopped for its labels",
        "domain.recovery.relabeling.nodes_that_must_not_serve",
        lambda context: [record for record in context.status.live_nodes() if record.attempt and not record.stop],
        _history("test_service_that_the_members_have_accepted_is_not_stopped_for_its_labels"),
    ),
)

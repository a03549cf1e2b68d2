"""The mutations that the tests of foreign joiners and of the first opening catch."""

from datetime import timedelta

from ccf_operator.domain.protection.policy_check import PolicyState
from histories.mutations.mutation import Mutation, UnitTest
from histories.mutations.replacements import return_false, return_none
from model.history import History


def _joiners(name, **parameters):
    return UnitTest("histories.service.test_foreign_joiners", name, parameters)


def _late_joiners(name, **parameters):
    return UnitTest("histories.service.test_late_joiners", name, parameters)


def _second_node(name, **parameters):
    return UnitTest("histories.service.test_second_node", name, parameters)


def _first_opening(name):
    return UnitTest("histories.service.test_first_opening", name, {})


def _ids_by_published_name(context):
    answers = filter(None, map(context.answers, context.status.live_nodes()))
    return {row.node_name: row.node_id for one in answers for row in one.nodes if row.status == "Trusted"}


MUTATIONS = (
    Mutation(
        11,
        "a majority waits for a joiner that needs no vote",
        "domain.recovery.awaited_joiners.is_trusted_beside_majority",
        return_false,
        _late_joiners("test_members_are_asked_while_a_trusted_joiner_is_behind", kind=History),
    ),
    Mutation(
        11,
        "a spec change replaces a joiner that does not answer, and may be trusted",
        "domain.membership.known_to_primary.has_never_arrived",
        lambda *_: True,
        _late_joiners("test_stuck_joiner_stays_without_that_evidence", doubt="no answer"),
    ),
    Mutation(
        46,
        "the trusted nodes are not checked",
        "domain.membership.unknown_nodes.updated_unknown_nodes",
        return_none,
        _joiners("test_service_is_discarded_although_the_members_have_accepted_it"),
    ),
    Mutation(
        46,
        "a joiner is identified by the name that it publishes",
        "domain.nodes.records.ids_in_rows",
        _ids_by_published_name,
        _joiners("test_foreign_node_that_claims_the_name_of_a_joiner_is_found", is_joiner_reached=False),
    ),
    Mutation(
        46,
        "the operator does not wait for the keys of its own joiners",
        "domain.quorum.service.may_have_run",
        return_false,
        _joiners("test_own_joiner_that_responds_late_only_delays_the_members"),
    ),
    Mutation(
        46,
        "the log of a dead joiner is not awaited",
        "domain.nodes.unidentified_joiners.is_log_awaited",
        return_false,
        UnitTest("histories.service.test_unreached_joiners", "test_new_service_survives_the_death_of_a_joiner", {}),
    ),
    Mutation(
        47,
        "a new service is offered although its NetworkPolicy is not enforced",
        "domain.protection.policy_check.policy_state",
        lambda context: PolicyState.NO_OBJECTION,
        _first_opening("test_service_is_offered_once_the_policy_is_enforced"),
    ),
    Mutation(
        47,
        "a recovered service is offered although its join port is open",
        "domain.protection.policy_check.updated_open_join_ports",
        lambda context: [],
        UnitTest("histories.service.test_open_join_ports", "test_recovery_waits_until_the_risk_is_accepted", {}),
    ),
    Mutation(
        47,
        "a new service is offered although Synchronous has failed",
        "domain.protection.opening_hold.nodes_without_synchronous_writes",
        lambda context: [],
        _first_opening("test_working_volumes_end_the_hold_only_for_a_new_service"),
    ),
    Mutation(
        27,
        "a service with one node waits indefinitely for a third",
        "domain.membership.scaling.THIRD_NODE_WAIT",
        timedelta(days=1),
        _second_node("test_single_node_trusts_a_second_one_after_waiting_a_minute_for_a_third"),
    ),
    Mutation(
        27,
        "a service with one node depends on a joiner that must copy a long ledger",
        "domain.membership.reconfiguration.joiners_of_single_node",
        lambda _now, joiners, _wanted: tuple(joiners[:2]),
        _second_node("test_second_node_that_must_copy_a_long_ledger_is_trusted_after_the_advised_step"),
    ),
    Mutation(
        48,
        "a recovered service opens alone",
        "domain.protection.second_node.awaits_second_node",
        return_false,
        _second_node("test_members_are_not_asked_between_two_joiners_whose_disks_do_not_attach"),
    ),
    Mutation(
        48,
        "a new service is offered with one node",
        "domain.protection.second_node.awaits_second_node",
        return_false,
        _second_node("test_new_service_is_offered_only_with_a_second_node", delay="no host"),
    ),
)

"""The mutations that the tests of foreign joiners and of the first opening catch."""

from ccf_operator.domain.protection.policy_check import PolicyState
from histories.mutations.mutation import Mutation, UnitTest
from histories.mutations.replacements import return_false, return_none
from model.history import History


def _joiners(name, **parameters):
    return UnitTest("histories.service.test_foreign_joiners", name, parameters)


def _late_joiners(name, **parameters):
    return UnitTest("histories.service.test_late_joiners", name, parameters)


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
        48,
        "the winner opens alone although its joiners only wait for their disks",
        "domain.recovery.lone_winner.joiners_without_place",
        lambda context: [],
        UnitTest(
            "histories.service.test_lone_winner",
            "test_members_are_not_asked_between_two_joiners_whose_disks_do_not_attach",
            {},
        ),
    ),
    Mutation(
        48,
        "the winner opens alone while a new host pulls the image",
        "domain.recovery.lone_winner.is_pulling",
        return_false,
        UnitTest(
            "histories.service.test_lone_winner",
            "test_members_are_asked_only_after_a_new_host_has_pulled_the_image",
            {"kind": History, "seconds": 90},
        ),
    ),
)

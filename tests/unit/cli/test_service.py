from dataclasses import replace

import pytest

from ccf_operator.api.attempt_status import Winner
from ccf_operator.api.decision import Action
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.cli.connections.cluster_access import choose_node
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.sessions.service import Check, ServiceFinding, check, expected_service
from model.world import World, digest
from support.cli import phases
from support.cli.phases import ObservedNetwork, observe


def winner_of(observed: ObservedNetwork) -> str:
    attempt = observed.network.status.attempt
    assert attempt is not None
    assert attempt.winner is not None
    return attempt.winner.node


def failed_checks(observed: ObservedNetwork, node: str, **node_answers: NodeAnswers) -> list[str]:
    answers = {**observed.node_answers, **node_answers}
    found = check(observed.network, expected_service(observed.network), node, answers)
    return [one.what for one in found if one.finding is ServiceFinding.BAD]


def doubts(found: list[Check]) -> list[str]:
    return [one.what for one in found if one.finding is ServiceFinding.DOUBT]


def test_new_and_recovered_services_pass_the_checks() -> None:
    fresh = observe(phases.awaiting_open())
    assert failed_checks(fresh, next(iter(fresh.node_answers))) == []
    recovered = observe(phases.awaiting_members())
    for node in recovered.node_answers:
        assert failed_checks(recovered, node) == []


def test_no_service_is_expected_before_it_exists_or_a_winner_is_selected() -> None:
    for world in (phases.recovering(), phases.awaiting_approval(), phases.creating()):
        with pytest.raises(Failure) as refused:
            expected_service(observe(world).network)
        assert refused.value.code is Exit.NOT_NOW


def forged(observed: ObservedNetwork, **network: object) -> NodeAnswers:
    """Return the winner's responses with modified service fields."""
    answers = observed.node_answers[winner_of(observed)]
    assert answers.network is not None
    return replace(answers, network=replace(answers.network, **network))  # type: ignore[arg-type]


def test_another_service_on_the_right_node_is_a_fork(wording) -> None:
    observed = observe(phases.awaiting_members())
    node = winner_of(observed)
    found = failed_checks(observed, node, **{node: forged(observed, service_key="f" * 64)})
    [message] = found
    assert "ffffffff" in message
    assert digest(f"service of {node}")[:8] in message
    assert message == wording


@pytest.mark.parametrize("changed", [{"recovery_count": 7}, {"create_tx_id": None}])
def test_a_different_recovery_is_refused(changed: dict[str, object]) -> None:
    observed = observe(phases.awaiting_members())
    node = winner_of(observed)
    assert len(failed_checks(observed, node, **{node: forged(observed, **changed)})) == 1


@pytest.mark.parametrize("key", [None, "e" * 64])
def test_a_wrong_previous_service_is_refused(key: str | None, wording) -> None:
    observed = observe(phases.awaiting_members())
    node = winner_of(observed)
    answers = replace(observed.node_answers[node], previous_identity_key=key)
    [found] = failed_checks(observed, node, **{node: answers})
    assert found == wording


def test_a_wrong_node_identity_is_refused() -> None:
    observed = observe(phases.awaiting_members())
    node = winner_of(observed)
    assert failed_checks(observed, node, **{node: replace(observed.node_answers[node], node_id="d" * 64)})
    assert failed_checks(observed, node, **{node: replace(observed.node_answers[node], impostor=True)})


def test_a_node_that_does_not_report_its_service_is_refused() -> None:
    observed = observe(phases.awaiting_members())
    node = winner_of(observed)
    assert failed_checks(observed, node, **{node: replace(observed.node_answers[node], network=None, nodes=())})


def test_unknown_nodes_in_the_offered_service_are_refused() -> None:
    observed = observe(phases.awaiting_members())
    node = winner_of(observed)
    trusted = next(row for row in observed.node_answers[node].nodes if row.status == "Trusted")
    stranger = replace(trusted, node_id="c" * 64)
    [found] = failed_checks(
        observed,
        node,
        **{node: replace(observed.node_answers[node], nodes=(*observed.node_answers[node].nodes, stranger))},
    )
    assert "cccccccc" in found


def test_a_foreign_pod_is_refused_as_a_target_and_reported_otherwise(wording) -> None:
    observed = observe(phases.awaiting_members(), "bank-fork")
    node = winner_of(observed)
    fork = replace(forged(observed, service_key="f" * 64), node_id="b" * 64)
    found = failed_checks(observed, "bank-fork", **{"bank-fork": fork})
    assert any("bank-fork" in one for one in found)
    assert found == wording
    winner_checks = check(
        observed.network, expected_service(observed.network), node, {**observed.node_answers, "bank-fork": fork}
    )
    [doubt] = doubts(winner_checks)
    assert "bank-fork" in doubt
    assert "ffffffff" in doubt
    assert doubt == wording
    assert not [one for one in winner_checks if one.finding is ServiceFinding.BAD]


def test_signing_is_refused_while_other_candidates_may_run(wording) -> None:
    observed = observe(phases.awaiting_members())
    assert observed.network.status.attempt is not None
    observed.network.status.attempt.timeline.losers_gone_at = None
    [found] = failed_checks(observed, winner_of(observed))
    assert found == wording


def test_a_node_with_an_unrecorded_key_is_refused(wording) -> None:
    observed = observe(phases.awaiting_members())
    node = winner_of(observed)
    record = observed.network.status.node(node)
    assert record is not None
    record.node_id = None
    found = failed_checks(observed, node)
    assert any(node in one for one in found)
    assert found == wording


def test_a_replaced_pod_is_refused(wording) -> None:
    observed = observe(phases.awaiting_members())
    node = winner_of(observed)
    pods = {**observed.network.pods, node: replace(observed.network.pods[node], uid="another")}
    found = failed_checks(
        ObservedNetwork(replace(observed.network, pods=pods), observed.node_answers, observed.now), node
    )
    assert any(node in one for one in found)
    assert found == wording


@pytest.mark.parametrize("lie", ["9.99999", "2.1", "nonsense"])
def test_an_inconsistent_winner_txid_is_refused(lie: str, wording) -> None:
    observed = observe(phases.awaiting_members())
    attempt = observed.network.status.attempt
    assert attempt is not None
    assert attempt.winner is not None
    attempt.winner = Winner.model_validate({**attempt.winner.model_dump(), "tx_id": lie})
    [found] = failed_checks(observed, winner_of(observed))
    assert found == wording


def test_standing_approval_is_shown_to_members_and_fails_no_check() -> None:
    world = World(recovery={"standingApproval": {"allVolumesVerified": True}}).running()
    world.kill(*world.living())
    for record in world.status.nodes:
        record.own_vm = True
    world.settle()
    observed = observe(world)
    node = winner_of(observed)
    [doubt] = doubts(check(observed.network, expected_service(observed.network), node, observed.node_answers))
    assert doubt.startswith("The standing approval approved this possible data loss: ")
    assert failed_checks(observed, node) == []


def test_members_see_the_approved_data_loss(wording) -> None:
    world = phases.awaiting_approval()
    assert world.status.attempt is not None
    loss = world.status.attempt.possible_loss
    world.decide(Action.APPROVE, world.status.attempt.token)
    world.settle()
    observed = observe(world)
    node = winner_of(observed)
    found = doubts(check(observed.network, expected_service(observed.network), node, observed.node_answers))
    assert loss
    assert all(one in message for one, message in zip(loss, found, strict=True))
    assert found == wording


def test_the_primary_of_the_recovered_service_is_preferred_to_a_deposed_winner() -> None:
    observed = observe(phases.awaiting_members())
    winner = winner_of(observed)
    name, joiner = next(one for one in observed.node_answers.items() if one[0] != winner)
    deposed = forged(observed, primary_id=joiner.node_id)
    fork = forged(observed, primary_id=joiner.node_id, service_key="f" * 64)
    for reported, expected in ((deposed, name), (fork, winner)):
        answers = {winner: deposed, name: replace(joiner, network=reported.network)}
        assert choose_node(observed.network, answers, None).name == expected

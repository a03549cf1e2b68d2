from datetime import timedelta

import pytest

from ccf_operator.api.attempt_status import AttemptPhase, AttemptResult, CandidateResult
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.status import Phase
from model.kubernetes_model import Claim
from model.world import World, digest


def test_a_new_network_starts_one_service_and_awaits_its_opening() -> None:
    world = World()
    world.settle()
    assert world.phase() is Phase.AWAITING_OPEN
    assert len(world.services) == 1
    assert len(world.living()) == 3
    assert "transition_service_to_open" in world.status.next_step
    assert not world.serving()


def test_an_opened_network_serves_on_all_nodes() -> None:
    world = World().running()
    assert world.phase() is Phase.RUNNING
    assert len(world.serving()) == 3
    assert world.verdict() is Verdict.HEALTHY
    assert {c.type: c.status for c in world.status.conditions}["Ready"] == "True"


def test_stable_network_does_not_change_its_status() -> None:
    world = World().running()
    before = world.status.model_dump_json()
    for _ in range(5):
        world.step()
    assert world.status.model_dump_json() == before


def test_phase_and_message_change_only_after_the_quorum_loss_window() -> None:
    world = World().running()
    reported = world.status.message, world.status.next_step, world.phase()
    world.silence(*world.living())
    world.step()
    assert world.status.quorum.unseen_since is not None
    assert (world.status.message, world.status.next_step, world.phase()) == reported
    world.now += world.spec.recovery.quorum_loss_window
    world.step()
    assert world.phase() is Phase.DEGRADED
    assert world.status.message != reported[0]


def test_minority_failure_stops_no_node_and_requires_a_membership_proposal() -> None:
    world = World().running()
    first, *_ = world.living()
    world.kill(first)
    world.settle()
    assert world.phase() is Phase.DEGRADED
    assert first in world.status.message
    assert not world.deleted_running
    assert world.status.attempt is None
    newcomer = next(r for r in world.status.nodes if r.ended is None and r.joined_at is None)
    dead = world.status.node(first)
    assert dead is not None
    assert f"transition_node_to_trusted {newcomer.node_id}" in world.status.next_step
    assert f"remove_node {dead.node_id}" in world.status.next_step
    world.trust(newcomer.name, remove=first)
    world.settle()
    assert world.phase() is Phase.RUNNING
    assert len(world.serving()) == 3


def test_replacement_does_not_reuse_the_volume_of_the_failed_node() -> None:
    world = World().running()
    first, *_ = world.living()
    world.kill(first)
    world.settle()
    dead = world.status.node(first)
    assert dead is not None
    assert [r.name for r in world.status.nodes if r.volume == dead.volume] == [first]


def test_a_lost_majority_is_recovered() -> None:
    world = World().running()
    committed = world.write(10)
    old = world.service
    volumes = set(world.claims)
    world.kill(*world.living()[:2])
    world.settle()
    attempt = world.status.attempt
    assert attempt is not None
    assert world.phase() is Phase.AWAITING_MEMBERS
    assert attempt.winner is not None
    assert attempt.winner.tx_id >= committed
    assert len(world.living()) == 3
    world.accept()
    world.settle()
    assert world.phase() is Phase.RUNNING
    assert len(world.serving()) == 3
    assert world.status.service.recovery_count == 1
    assert world.status.service.public_key != old.key
    assert world.status.service.previous_certificate == f"PEM {old.key}"
    assert world.status.recoveries == 1
    assert set(world.claims) == volumes
    assert world.status.history[0].result is AttemptResult.SUCCEEDED


@pytest.mark.parametrize(("nodes", "action"), [(4, "transition_node_to_trusted"), (2, "remove_node")])
def test_no_membership_change_is_requested_while_no_quorum_is_observed(nodes: int, action: str) -> None:
    """If the primary has died, the change would leave only two of four nodes running, or one of two."""
    world = World().running()
    world.spec = world.spec.model_copy(update={"nodes": nodes})
    world.settle()
    assert action in world.status.next_step
    world.silence(*world.living())
    world.step()
    assert (world.phase(), world.status.next_step, world.status.required_action) == (Phase.RUNNING, "", None)
    world.unsilence(*world.living())
    world.step()
    assert action in world.status.next_step


def test_pending_joiner_of_the_lost_service_is_stopped_for_the_recovery() -> None:
    world = World().running()
    world.kill(world.living()[0])
    world.settle()
    pending = next(r.name for r in world.status.nodes if r.ended is None and r.joined_at is None)
    world.kill(*(name for name in world.living() if name != pending))
    world.settle()
    assert pending not in world.living()
    assert len(world.living()) == 3


@pytest.mark.parametrize("times", [5])
def test_repeated_majority_losses_are_recovered_without_additional_pvcs(times: int) -> None:
    world = World().running()
    for count in range(1, times + 1):
        committed = world.write(3)
        world.kill(*world.living()[:2])
        world.settle()
        assert world.status.attempt is not None
        assert world.status.attempt.winner is not None
        assert world.status.attempt.winner.tx_id >= committed
        world.accept()
        world.settle()
        assert world.phase() is Phase.RUNNING
        assert world.status.service.recovery_count == count
    assert len(world.claims) == 3


def test_unresponsive_nodes_cause_a_suspected_loss_but_no_recovery() -> None:
    world = World().running()
    world.silence(*world.living())
    for _ in range(600):
        world.step()
    assert world.verdict() is Verdict.SUSPECTED
    assert world.status.attempt is None
    assert not world.deleted_running
    world.unsilence(*world.living())
    world.settle()
    assert world.phase() is Phase.RUNNING
    assert world.status.recoveries == 0


def test_suspected_loss_is_reported_only_after_the_quorum_loss_window() -> None:
    world = World().running()
    world.silence(*world.living())
    world.step()
    assert world.verdict() is Verdict.HEALTHY
    assert world.status.quorum.unseen_since is not None
    world.now += timedelta(seconds=31)
    world.step()
    assert world.verdict() is Verdict.SUSPECTED


def test_unresponsive_survivor_is_stopped_only_after_the_winner_is_chosen() -> None:
    world = World().running()
    world.write(5)
    silent, *others = world.living()
    world.silence(silent)
    world.kill(*others)
    for _ in range(120):
        stopped = silent in world.deleted_running
        world.step()
        if world.status.attempt is not None and world.status.attempt.winner is not None:
            break
    assert not stopped
    world.settle()
    assert silent not in world.living()
    attempt = world.status.attempt
    assert attempt is not None
    assert attempt.winner is not None
    results = {c.volume: c.result for c in attempt.candidates}
    record = world.status.node(silent)
    assert record is not None
    assert results[record.volume] is CandidateResult.UNREACHABLE


def test_recovery_skips_an_unresponsive_survivor_if_no_data_can_be_missing() -> None:
    world = World(recovery={"quorumLossWindow": "1h"}).running()
    world.write(5)
    silent, *others = world.living()
    world.silence(silent)
    world.kill(*others)
    world.settle()
    world.now += timedelta(seconds=2)
    world.settle()
    attempt = world.status.attempt
    assert attempt is not None
    assert attempt.phase is AttemptPhase.AWAITING_MEMBERS
    assert attempt.approval is None


def test_recovery_waits_for_an_unresponsive_survivor_if_data_may_be_missing() -> None:
    world = World(recovery={"quorumLossWindow": "1h"}).running()
    world.write(5)
    silent, *others = world.living()
    world.change_boot_ids()
    world.silence(silent)
    world.kill(*others)
    world.settle()
    attempt = world.status.attempt
    assert attempt is not None
    assert attempt.phase is AttemptPhase.FENCING


def test_recovery_from_one_of_three_volumes_requires_approval() -> None:
    world = World().running()
    world.write(5)
    world.kill(*world.living())
    for volume in list(world.claims)[:2]:
        del world.claims[volume]
    world.settle()
    assert world.phase() is Phase.BLOCKED
    assert world.status.reason == "ApprovalRequired"
    assert world.status.attempt is not None
    assert world.status.attempt.winner is None
    assert world.status.attempt.possible_loss


def test_recovery_after_all_hosts_reboot_requires_approval() -> None:
    world = World().running()
    world.write(5)
    world.change_boot_ids()
    world.kill(*world.living())
    world.settle()
    assert world.status.reason == "ApprovalRequired"


def test_manual_mode_blocks_the_recovery_until_approval() -> None:
    world = World(recovery={"mode": "Manual"}).running()
    world.kill(*world.living())
    world.settle()
    assert world.phase() is Phase.BLOCKED
    assert world.status.reason == "ApprovalRequired"
    assert world.status.attempt is not None
    assert world.status.attempt.winner is None


def test_disabled_recovery_blocks_and_suggests_a_command() -> None:
    world = World(recovery={"mode": "Disabled"}).running()
    world.kill(*world.living())
    world.settle()
    assert world.phase() is Phase.BLOCKED
    assert world.status.reason == "RecoveryDisabled"
    assert "kubectl" in world.status.next_step


def test_disabling_recovery_abandons_the_attempt_and_enabling_it_starts_another() -> None:
    world = World().running()
    enabled = world.spec
    world.kill(*world.living())
    world.step()
    assert world.attempt.winner is None

    world.spec = World(recovery={"mode": "Disabled"}).spec
    world.settle()
    assert (world.phase(), world.status.reason) == (Phase.BLOCKED, "RecoveryDisabled")
    assert [past.result for past in world.status.history] == [AttemptResult.ABANDONED]

    world.spec = enabled
    world.settle()
    assert (world.attempt.number, world.attempt.phase) == (2, AttemptPhase.AWAITING_MEMBERS)


def test_recovery_restarts_when_the_winner_of_a_single_node_network_dies() -> None:
    world = World(nodes=1).running()
    committed = world.write(5)
    world.kill(*world.living())
    world.settle()
    assert world.status.attempt is not None
    assert world.status.attempt.winner is not None
    world.kill(world.status.attempt.winner.node)
    world.settle()
    assert world.status.history[0].result is AttemptResult.SUPERSEDED
    assert world.status.attempt is not None
    assert world.status.attempt.number == 3, (
        "the second found out that the members had not opened the first one's network"
    )
    assert world.status.attempt.winner is not None
    assert world.status.attempt.winner.tx_id == committed


def test_attempt_continues_when_the_winner_dies_after_other_nodes_joined() -> None:
    world = World().running()
    world.kill(*world.living())
    world.settle()
    assert world.status.attempt is not None
    assert world.status.attempt.winner is not None
    world.kill(world.status.attempt.winner.node)
    world.settle()
    assert world.status.attempt is not None
    assert world.status.attempt.number == 1
    world.accept()
    world.settle()
    assert world.status.recoveries == 1


def test_survivor_with_a_quorum_in_a_newer_configuration_prevents_recovery() -> None:
    world = World().running()
    keeper, *others = world.living()
    world.change_members(frozenset({digest(keeper)}))
    world.kill(*others)
    world.settle()
    assert world.status.attempt is None
    assert keeper in world.living()


def test_scaling_waits_for_members_to_trust_or_remove_nodes() -> None:
    world = World().running()
    world.spec = world.spec.model_copy(update={"nodes": 4})
    world.generation = 2
    world.settle()
    assert len(world.living()) == 4
    assert "transition_node_to_trusted" in world.status.next_step
    world.spec = world.spec.model_copy(update={"nodes": 2})
    world.generation = 3
    world.settle()
    assert len(world.living()) == 3
    assert "remove_node" in world.status.next_step
    assert len(world.deleted_running) == 1


def test_deletion_finishes_despite_an_unreachable_host_and_keeps_the_pvcs() -> None:
    world = World().running()
    volumes = set(world.claims)
    world.machines[world.pods[world.living()[0]].machine or ""].cut = True
    world.deleting = True
    for _ in range(5):
        world.step()
    assert world.gone
    assert set(world.claims) == volumes


def test_orphaned_pvc_blocks_the_start_of_a_new_service() -> None:
    world = World()
    world.claims["bank-ledger-aaaaa-0"] = Claim("claim", "another")
    world.settle()
    assert world.phase() is Phase.BLOCKED
    assert world.status.reason == "VolumesFound"
    assert not world.services

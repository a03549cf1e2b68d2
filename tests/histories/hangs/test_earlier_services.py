"""A node of a lost service may never be shown to have terminated, but it is no voter of the recovered service."""

from ccf_operator.api.reasons import Reason
from histories.hangs.hang_events import apply_hang_events
from histories.hangs.hang_search import Script, play
from histories.service.events import event_sequence
from model.hang_history import Setup, network
from model.releases import OLD_VERSION

FIRST_DISASTER = [("kill", 22, 2), ("dead host", 7, 3), ("exit", 30, 1), ("run", 1, 3)]
THREE_HOSTS = Setup(spare_hosts=0, durability="Periodic", version=OLD_VERSION)


def test_second_disaster_is_recovered_while_a_host_of_the_first_is_still_down():
    events = event_sequence(*FIRST_DISASTER, ("hang disk", 17, 0))
    history, error = play(Script(THREE_HOSTS, events, patience=2))
    assert error is None
    second = [status.attempt for status in history.statuses if status.attempt and status.attempt.number == 2]
    assert second[-1].winner is not None
    assert all(attempt.reason is not Reason.LOSS_DOUBTED for attempt in second)


def test_joiner_that_the_recovery_still_awaits_belongs_to_the_recovered_service():
    history = network(THREE_HOSTS)
    old = {record.name for record in history.status.nodes}
    apply_hang_events(history, event_sequence(*FIRST_DISASTER))
    status = history.status
    running = {record.name for record in status.live_nodes()}
    assert status.recoveries == 1
    assert running & old
    assert any(record.joined_at is None for record in status.live_nodes())
    assert {record.name for record in status.possible_participants() if record.ended is None} == running - old

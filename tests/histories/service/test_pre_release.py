"""The manual offers no pre-release of CCF, but an existing network on one must keep working."""

from model.history import History
from model.steps.scenarios import assert_healthy_without_loss, kill, names
from simulator.versions import PRE_RELEASE


def test_network_on_a_pre_release_replaces_a_node_and_recovers() -> None:
    history = History(ccfVersion=None)
    history.ccf.version = PRE_RELEASE
    history.cluster.probes.answers[history.spec.image] = f"CCF host: ccf-{PRE_RELEASE}\n"
    history.settle()
    history.open()
    history.run_to_completion()

    for crashes, recoveries in ((1, 0), (2, 1)):
        history.write()
        victims = names(history)[:crashes]
        kill(history, *victims)
        history.run_to_completion()
        assert_healthy_without_loss(history)
        assert not set(victims) & set(names(history))
        assert (history.status.recoveries, history.status.ccf.version) == (recoveries, PRE_RELEASE)

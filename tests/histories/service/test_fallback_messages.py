from ccf_operator.api.ccf_settings import Snapshots
from ccf_operator.api.volume_status import LedgerCheck
from model.steps.scenarios import (
    assert_writes_commit,
    heal_and_assert_healthy,
    kill,
    opened,
    reconcile_until,
)


def test_full_replay_is_explained_until_the_service_opens() -> None:
    history = opened()
    assert_writes_commit(history, writes=10)
    history.pass_time(60)
    history.reconcile()
    history.status.volumes[0].check = LedgerCheck(at=history.now, generation=0, problem="PermissionError: gen-0")
    kill(history)
    history.spec = history.spec.model_copy(update={"snapshots": Snapshots(tx_count=10)})
    reconcile_until(history, lambda: any(record.fallback for record in history.status.nodes))
    assert "helper pods cannot read a volume" in history.status.message
    heal_and_assert_healthy(history)
    assert not any(record.fallback for record in history.status.live_nodes())

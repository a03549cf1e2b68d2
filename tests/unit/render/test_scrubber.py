import json

import pytest

from ccf_operator.api.node_status import Command, Machine, NodeRecord
from ccf_operator.model.labels import SAFE_TO_EVICT
from ccf_operator.model.txid import TxID
from ccf_operator.render.helper_pods import scrubber_pod, spare_scrubber_pod
from support.specs import orders


@pytest.mark.parametrize(("command", "goes_on"), [(Command.RECOVER, (0, 2)), (Command.JOIN, ())])
def test_scrubber_has_minimal_writable_mounts_and_relabels_no_ledger_file(
    command: Command, goes_on: tuple[int, ...]
) -> None:
    node = NodeRecord(
        name="bank-0a1b2-1",
        volume="claim",
        generation=3,
        command=command,
        planned_at=orders.NOW,
        machine=Machine(name="m7"),
    )
    made = scrubber_pod(
        orders.spec(),
        orders.NETWORK,
        "operator:1",
        node,
        whole=True,
        remove=(1,),
        peers=("bank-0:8444",),
        lineage=(0, 2, 3),
    )
    [container] = made["spec"]["containers"]
    mounts = [(mount.get("subPath"), mount.get("readOnly", False)) for mount in container["volumeMounts"]]
    snapshots = [(f"gen-{number}/snapshots", False) for number in (*goes_on, 3)]
    # A Kubernetes node with SELinux relabels the files under the first mount of a volume.
    assert mounts == [("verified", False), *snapshots, ("gen-1", False), (None, True)]
    assert container["args"][-5:] == ["--whole", "--remove", "1", "--snapshots-from", "bank-0:8444"]
    assert "m7" in json.dumps(made["spec"]["affinity"])


def test_only_the_snapshots_of_a_pruned_generation_are_writable() -> None:
    node = NodeRecord(name="bank-0a1b2-1", volume="claim", generation=3, command=Command.JOIN, planned_at=orders.NOW)
    made = scrubber_pod(orders.spec(), orders.NETWORK, "operator:1", node, True, (), prune=(1,), at_least=TxID(2, 9))
    [container] = made["spec"]["containers"]
    writable = [mount["subPath"] for mount in container["volumeMounts"] if not mount.get("readOnly")]
    assert writable == ["verified", "gen-1/snapshots", "gen-3/snapshots"]
    assert container["args"][-4:] == ["--prune", "1", "--at-least", "2.9"]


def test_scrubber_of_a_spare_volume_has_no_affinity_and_can_remove_nothing() -> None:
    made = spare_scrubber_pod(orders.spec(), orders.NETWORK, "operator:1", "claim", 3)
    [container] = made["spec"]["containers"]
    assert [mount["subPath"] for mount in container["volumeMounts"] if not mount.get("readOnly")] == ["verified"]
    assert container["args"][-5:] == ["--generation", "3", "--keep-snapshots", "3", "--whole"]
    assert "affinity" not in made["spec"]


@pytest.mark.parametrize(("given", "expected"), [({}, "true"), ({SAFE_TO_EVICT: "false"}, "false")])
def test_the_autoscaler_may_move_the_scrubber_of_an_unused_volume(given: dict[str, str], expected: str) -> None:
    made = spare_scrubber_pod(orders.spec(pods={"annotations": given}), orders.NETWORK, "operator:1", "claim", 3)
    assert made["metadata"]["annotations"][SAFE_TO_EVICT] == expected

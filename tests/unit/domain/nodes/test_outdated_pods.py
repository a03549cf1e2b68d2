from typing import Any

import pytest

from ccf_operator.api.node_status import PodState
from ccf_operator.domain.nodes.outdated_pods import has_outdated_spec, is_claim_unbound
from ccf_operator.domain.observation import ContainerView, Terminated
from ccf_operator.domain.spec_digests import pod_spec_digest, storage_digest
from support.domain.given import claim, context, ended_container, pod, record, spec, status, terminated, volume

NOT_STARTED: dict[str, Any] = {"ccf": ContainerView(), "stage": ContainerView(), "images": {"ccf": "ccf:7"}}
DONE = ContainerView(terminated=Terminated(0))
CORRECTED = spec(image="ccf:8")
CURRENT_DIGEST, OLD_DIGEST = pod_spec_digest(spec()), pod_spec_digest(CORRECTED)


def outdated(view: Any = NOT_STARTED, observed: dict[str, Any] | None = None, **fields: Any) -> bool:
    """Return whether the node would be recreated. `view=None` means that its pod does not exist."""
    of = record("n", **{"node_id": None, "spec_digest": OLD_DIGEST, **fields})
    pods = {"n": pod("n", **view)} if view is not None else {}
    ctx = context(status(of), **{"pods": pods, **(observed or {})})
    return has_outdated_spec(ctx, ctx.status.nodes[0])


def test_unstarted_node_is_outdated_only_if_the_spec_has_changed() -> None:
    assert outdated()
    assert outdated({**NOT_STARTED, "stage": ContainerView(running=True)})
    assert outdated({**NOT_STARTED, "stage": DONE})
    assert outdated(None, pod_uid=None)
    assert not outdated(spec_digest=CURRENT_DIGEST)
    assert not outdated(None, pod_uid=None, spec_digest=CURRENT_DIGEST)


@pytest.mark.parametrize(
    ("view", "fields"),
    [
        ({}, {}),
        (NOT_STARTED | {"ccf": ended_container()}, {}),
        (NOT_STARTED, {"node_id": "f" * 64}),
        (NOT_STARTED, {"state": PodState.RUNNING}),
        (None, {}),
        (NOT_STARTED, {"ended": terminated()}),
        (NOT_STARTED, {"stop": "Retired"}),
    ],
    ids=[
        "it runs",
        "it ran",
        "it was met",
        "it was seen to run",
        "its pod has vanished",
        "it has ended",
        "it is stopped",
    ],
)
def test_node_that_may_have_started_or_is_stopping_is_not_outdated(view: Any, fields: dict[str, Any]) -> None:
    assert not outdated(view, **fields)


def test_node_without_a_spec_digest_is_compared_by_image() -> None:
    assert not outdated(spec_digest=None)
    assert outdated(spec_digest=None, observed={"spec": CORRECTED})
    assert not outdated(spec_digest=None, view={**NOT_STARTED, "images": {}}, observed={"spec": CORRECTED})
    before = {"spec_digest": None, "pod_uid": None}
    assert outdated(None, observed={"config_maps": frozenset({"n"})}, **before), "of what that is made nobody knows"
    assert not outdated(None, **before)


def test_pod_with_another_spec_digest_than_its_record_is_outdated_unless_it_may_have_started() -> None:
    assert outdated(NOT_STARTED | {"spec_digest": OLD_DIGEST}, spec_digest=CURRENT_DIGEST)
    assert not outdated(NOT_STARTED | {"spec_digest": CURRENT_DIGEST}, spec_digest=CURRENT_DIGEST)
    assert not outdated({"spec_digest": OLD_DIGEST}, spec_digest=CURRENT_DIGEST)


def test_new_stage_image_outdates_only_a_node_that_waits_for_the_old_one() -> None:
    def replaced(state: PodState, view: Any = NOT_STARTED, image: str = "operator:2") -> bool:
        return outdated(view, {"stage_image": image}, spec_digest=CURRENT_DIGEST, stage_image="operator:1", state=state)

    assert replaced(PodState.PULLING)
    assert replaced(PodState.CREATING)
    assert not replaced(PodState.PULLING, image="operator:1")
    assert not replaced(PodState.PULLING, image="")
    assert not replaced(PodState.PULLING, NOT_STARTED | {"stage": DONE}), "it waits for the image of CCF"
    assert not replaced(PodState.ATTACHING)
    assert not replaced(PodState.STAGING)


def test_storage_change_outdates_a_node_only_while_its_pvc_is_unbound() -> None:
    def replaced(bound: Any, storage: str | None) -> bool:
        of = record("n", node_id=None, spec_digest=CURRENT_DIGEST)
        known = status(of, volumes=[volume("v-n", storage=storage)])
        ctx = context(known, pods={"n": pod("n", **NOT_STARTED)}, claims={"v-n": bound})
        return has_outdated_spec(ctx, ctx.status.nodes[0])

    unbound = claim("v-n", phase="Pending", volume_name=None)
    assert replaced(unbound, "another")
    assert not replaced(unbound, storage_digest(spec()))
    assert not replaced(unbound, None)
    assert not replaced(claim("v-n"), "another")


def test_pvc_counts_as_unbound_only_if_it_never_had_a_volume() -> None:
    def unbound(uid: str | None, **claims: Any) -> bool:
        return is_claim_unbound(context(status(volumes=[volume("v", uid=uid)]), claims=claims), "v")

    assert unbound(None)
    assert not unbound("uid-v"), "its claim is gone"
    assert unbound("uid-v", v=claim("v", phase="Pending", volume_name=None))
    assert not unbound("uid-v", v=claim("v", phase="Pending"))
    assert not unbound("uid-v", v=claim("v", phase="Lost", volume_name=None))
    assert not unbound("uid-v", v=claim("v"))

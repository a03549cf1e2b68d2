from __future__ import annotations

from typing import Any

import pytest

from ccf_operator.api.node_status import PodState
from ccf_operator.domain.nodes.outdated_pods import has_outdated_spec, is_claim_unbound
from ccf_operator.domain.observation import ContainerView, Terminated
from ccf_operator.domain.spec_digests import pod_spec_digest, storage_digest
from unit.domain.given import claim, context, end, ended_container, pod, record, spec, status, volume

NOT_YET: dict[str, Any] = {"ccf": ContainerView(), "stage": ContainerView(), "images": {"ccf": "ccf:7"}}
DONE = ContainerView(terminated=Terminated(0))
CORRECTED = spec(image="ccf:8")
NOW, BEFORE = pod_spec_digest(spec()), pod_spec_digest(CORRECTED)


def outdated(view: Any = NOT_YET, observed: dict[str, Any] | None = None, **fields: Any) -> bool:
    """Whether a node would be made anew; `view` None: its pod is not there."""
    of = record("n", **{"node_id": None, "spec_digest": BEFORE, **fields})
    pods = {"n": pod("n", **view)} if view is not None else {}
    ctx = context(status(of), **{"pods": pods, **(observed or {})})
    return has_outdated_spec(ctx, ctx.status.nodes[0])


def test_a_node_that_has_not_started_is_made_anew_from_a_corrected_spec_and_from_no_other() -> None:
    assert outdated()
    assert outdated({**NOT_YET, "stage": ContainerView(running=True)})
    assert outdated({**NOT_YET, "stage": DONE})
    assert outdated(None, pod_uid=None)
    assert not outdated(spec_digest=NOW)
    assert not outdated(None, pod_uid=None, spec_digest=NOW)


@pytest.mark.parametrize(
    ("view", "fields"),
    [
        ({}, {}),
        (NOT_YET | {"ccf": ended_container()}, {}),
        (NOT_YET, {"node_id": "f" * 64}),
        (NOT_YET, {"state": PodState.RUNNING}),
        (None, {}),
        (NOT_YET, {"ended": end()}),
        (NOT_YET, {"stop": "Retired"}),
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
def test_one_that_may_have_started_is_left_alone(view: Any, fields: dict[str, Any]) -> None:
    assert not outdated(view, **fields)


def test_of_one_planned_by_an_operator_that_noted_nothing_the_image_tells() -> None:
    assert not outdated(spec_digest=None)
    assert outdated(spec_digest=None, observed={"spec": CORRECTED})
    assert not outdated(spec_digest=None, view={**NOT_YET, "images": {}}, observed={"spec": CORRECTED})
    before = {"spec_digest": None, "pod_uid": None}
    assert outdated(None, observed={"config_maps": frozenset({"n"})}, **before), "of what that is made nobody knows"
    assert not outdated(None, **before)


def test_a_pod_that_was_made_for_another_node_of_the_name_makes_way_unless_it_may_have_started() -> None:
    assert outdated(NOT_YET | {"spec_digest": BEFORE}, spec_digest=NOW)
    assert not outdated(NOT_YET | {"spec_digest": NOW}, spec_digest=NOW)
    assert not outdated({"spec_digest": BEFORE}, spec_digest=NOW)


def test_another_image_of_stage_is_a_correction_only_for_one_that_waits_for_it() -> None:
    def replaced(state: PodState, view: Any = NOT_YET, image: str = "operator:2") -> bool:
        return outdated(view, {"stage_image": image}, spec_digest=NOW, stage_image="operator:1", state=state)

    assert replaced(PodState.PULLING)
    assert replaced(PodState.CREATING)
    assert not replaced(PodState.PULLING, image="operator:1")
    assert not replaced(PodState.PULLING, image="")
    assert not replaced(PodState.PULLING, NOT_YET | {"stage": DONE}), "it waits for the image of CCF"
    assert not replaced(PodState.ATTACHING)
    assert not replaced(PodState.STAGING)


def test_another_storage_is_a_correction_only_while_the_claim_is_not_bound() -> None:
    def replaced(bound: Any, storage: str | None) -> bool:
        of = record("n", node_id=None, spec_digest=NOW)
        known = status(of, volumes=[volume("v-n", storage=storage)])
        ctx = context(known, pods={"n": pod("n", **NOT_YET)}, claims={"v-n": bound})
        return has_outdated_spec(ctx, ctx.status.nodes[0])

    unbound = claim("v-n", phase="Pending", volume_name=None)
    assert replaced(unbound, "another")
    assert not replaced(unbound, storage_digest(spec()))
    assert not replaced(unbound, None)
    assert not replaced(claim("v-n"), "another")


def test_nothing_was_written_to_a_volume_that_is_not_made_yet() -> None:
    def unbound(uid: str | None, **claims: Any) -> bool:
        return is_claim_unbound(context(status(volumes=[volume("v", uid=uid)]), claims=claims), "v")

    assert unbound(None)
    assert not unbound("uid-v"), "its claim is gone"
    assert unbound("uid-v", v=claim("v", phase="Pending", volume_name=None))
    assert not unbound("uid-v", v=claim("v", phase="Pending"))
    assert not unbound("uid-v", v=claim("v", phase="Lost", volume_name=None))
    assert not unbound("uid-v", v=claim("v"))

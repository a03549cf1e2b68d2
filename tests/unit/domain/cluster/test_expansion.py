from typing import Any

import pytest

from ccf_operator.api.obstacle_status import ObstacleSource
from ccf_operator.api.service_status import ServiceStatus
from ccf_operator.domain.cluster.expansion import expansion_changes, pending_expansions
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.effects import ExpandClaim
from ccf_operator.domain.observation import RefusedEffect
from ccf_operator.domain.presentation.volume_summary import summarize_expansion
from ccf_operator.domain.spec_digests import storage_digest
from ccf_operator.domain.steps.records import update_node_and_claim_records
from support.domain.given import START, attempt, claim, context, record, spec, status, terminated, volume

GROWS = ExpandClaim("v-a", "uid-v-a", "20Gi")


def network(size: str = "20Gi", *, ended: bool = False, service: ServiceStatus | None = None, **of: Any) -> Draft:
    """Return a one-node network whose spec requests `size`. Its PVC has 10Gi, unless `of` overrides that."""
    known = {"requested": "10Gi", "capacity": "10Gi", **of}
    node = record("a", ended=terminated() if ended else None)
    written = status(node, volumes=[volume("v-a")], **({"service": service} if service is not None else {}))
    refusals = known.pop("refusals", ())
    claims = {"v-a": claim("v-a", **known)}
    return context(written, spec=spec(storage={"size": size}), claims=claims, refusals=refusals)


@pytest.mark.parametrize(
    ("of", "expected"),
    [
        ({}, [GROWS]),
        ({"ended": True}, [GROWS]),
        ({"size": "10Gi"}, []),
        ({"size": "5Gi"}, []),
        ({"requested": "20Gi"}, []),
        ({"requested": "20Ti"}, [GROWS]),
        ({"requested": "20Ti", "size": "10Gi"}, []),
        ({"capacity": "30Gi"}, []),
        ({"phase": "Pending"}, []),
        ({"deleting": True}, []),
        ({"service": ServiceStatus()}, []),
    ],
    ids=[
        "raised",
        "a volume that nobody writes on",
        "as it was",
        "smaller: never shrunk",
        "asked for already",
        "a mistyped request is lowered",
        "Kubernetes does not lower a request to the capacity",
        "it got more than it asked for",
        "it has no volume yet",
        "it is being deleted",
        "there is no service yet",
    ],
)
def test_bound_pvc_is_expanded_to_the_spec_size_and_never_shrunk(
    of: dict[str, Any], expected: list[ExpandClaim]
) -> None:
    assert list(expansion_changes(network(**of))) == expected


@pytest.mark.parametrize("why", [{"set_aside": "a person has had a replaced"}, {"storage_class": "old"}])
@pytest.mark.parametrize(
    ("ended", "recovers", "grows"), [(True, False, False), (False, False, True), (True, True, True)]
)
def test_abandoned_volume_is_expanded_only_during_a_recovery(
    why: dict[str, Any], ended: bool, recovers: bool, grows: bool
) -> None:
    node = record("a", ended=terminated() if ended else None)
    ctx = context(
        status(node, volumes=[volume("v-a", **why)], attempt=attempt() if recovers else None),
        spec=spec(storage={"size": "20Gi", "storageClassName": "new"}),
        claims={"v-a": claim("v-a", requested="10Gi", capacity="10Gi", storage_class="old")},
    )
    assert list(expansion_changes(ctx)) == ([GROWS] if grows else [])
    assert bool(pending_expansions(ctx)) is grows


def refused() -> RefusedEffect:
    message = "the storageclass that provisions the pvc must support resize"
    return RefusedEffect(GROWS, ObstacleSource.API_SERVER, "v-a", "ExpansionNotAllowed", message, START, passing=False)


@pytest.mark.parametrize(
    ("of", "status", "reason", "says"),
    [
        ({}, True, "Expanding", "20Gi"),
        ({"requested": "20Gi"}, True, "Expanding", "20Gi"),
        ({"requested": "20Gi", "ended": True}, False, "None", ""),
        ({"requested": "20Gi", "capacity": "20Gi"}, False, "None", ""),
        ({"requested": "20Gi", "expansion_problem": "no quota"}, True, "Failed", "no quota"),
        ({"refusals": (refused(),)}, False, "Refused", "must support resize"),
    ],
    ids=["not requested", "requested", "node ended", "done", "failed", "refused"],
)
def test_condition_reports_the_progress_of_the_expansion(
    of: dict[str, Any], status: bool, reason: str, says: str, wording
) -> None:
    found = summarize_expansion(network(**of))
    assert (found.status, found.reason) == (status, reason)
    assert says in found.message
    assert found.message == wording
    assert bool(pending_expansions(network(**of))) is (reason != "None")


@pytest.mark.parametrize(("capacity", "grown"), [("20Gi", True), ("10Gi", False)])
def test_storage_digest_is_updated_once_the_volume_has_expanded(capacity: str, grown: bool) -> None:
    ctx = network(capacity=capacity)
    update_node_and_claim_records(ctx)
    assert (ctx.status.volumes[0].storage == storage_digest(ctx.spec)) is grown

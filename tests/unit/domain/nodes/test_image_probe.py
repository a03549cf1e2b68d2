from __future__ import annotations

from typing import Any

import pytest

from ccf_operator.api.image_status import ImageProblem, ImageRecord
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.rollout_status import CurrentRevision
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.effects import DeletePod, ProbeImage
from ccf_operator.domain.nodes.image_probe import is_awaited, probe_changes
from ccf_operator.domain.nodes.image_refusals import may_start_candidate, may_start_joiner
from ccf_operator.domain.observation import ContainerView, PodView, ProbeOutput
from ccf_operator.domain.spec_digests import probe_digest
from ccf_operator.domain.steps.records import update_image_records
from ccf_operator.model import labels, names
from unit.domain.given import (
    START,
    at,
    attempt,
    candidate,
    context,
    ended_container,
    inputs,
    pod,
    record,
    service,
    spec,
    status,
)

ASKS = spec(ccfVersion=None)
NAME = names.image_probe("bank", probe_digest(ASKS))
UNASKED = ContainerView()


def unborn(*images: ImageRecord) -> NetworkStatus:
    return status(service=service(opened_at=None, public_key=None), images=list(images))


def asked(**fields: Any) -> ImageRecord:
    return ImageRecord(**{"image": "ccf:7", "at": START, **fields})


def probe(ccf: ContainerView = UNASKED, name: str = NAME, **fields: Any) -> PodView:
    known = {"labels": {labels.ROLE: labels.Role.PROBE.value}, "finalizers": (), "stage": UNASKED, "phase": "Pending"}
    return pod(name, ccf=ccf, **{**known, **fields})


def after_pass(
    of: NetworkStatus, pod_view: PodView | None = None, output: ProbeOutput | None = None, **fields: Any
) -> Draft:
    """What a pass has made of the record of images."""
    pods = {pod_view.name: pod_view} if pod_view is not None else {}
    probes = {pod_view.uid: output} if pod_view is not None and output is not None else {}
    ctx = context(of, **{"spec": ASKS, "pods": pods, "probes": probes, **fields})
    update_image_records(ctx)
    return ctx


def test_an_image_that_nobody_has_run_is_asked_once() -> None:
    ctx = after_pass(unborn())
    assert ctx.status.images == [asked()]
    assert is_awaited(ctx)
    assert list(probe_changes(ctx)) == [ProbeImage(NAME)]
    assert list(probe_changes(after_pass(ctx.status, probe()))) == []


def test_what_it_answers_is_known_from_then_on_and_the_pod_goes() -> None:
    ended = probe(ended_container(0, "Completed"), phase="Succeeded", image_digest="sha256:ab")
    assert is_awaited(after_pass(unborn(asked()), ended)), "its log is not read yet"
    ctx = after_pass(unborn(asked()), ended, ProbeOutput("CCF host: ccf-7.0.0-dev7\n"), after=2)
    assert ctx.status.images == [asked(digest="sha256:ab", version="7.0.0-dev7", at=at(2))]
    assert not is_awaited(ctx)
    assert list(probe_changes(ctx)) == [DeletePod(NAME, ended.uid)]
    assert list(probe_changes(after_pass(ctx.status))) == []


@pytest.mark.parametrize(
    ("on_pod", "output", "after", "problem", "detail"),
    [
        (None, None, 601, ImageProblem.NOT_STARTED, ""),
        (probe(), None, 600, None, ""),
        (
            probe(ContainerView(waiting_reason="ImagePullBackOff", waiting_message="no such tag")),
            None,
            601,
            ImageProblem.NOT_STARTED,
            "ImagePullBackOff no such tag",
        ),
        (probe(unschedulable="no room"), None, 601, ImageProblem.NOT_STARTED, "no room"),
        (probe(ended_container(137)), ProbeOutput(""), 600, None, ""),
        (probe(ended_container(0)), ProbeOutput(problem="pods/log is forbidden"), 10, None, ""),
        (
            probe(ended_container(0)),
            ProbeOutput(problem="pods/log is forbidden"),
            11,
            ImageProblem.NOT_READ,
            "pods/log is forbidden",
        ),
        (probe(ended_container(0)), ProbeOutput("bank 1.2.3"), 1, ImageProblem.SAYS_NOTHING, "bank 1.2.3"),
        (probe(ended_container(109)), ProbeOutput(""), 1, ImageProblem.SAYS_NOTHING, "109"),
        (
            probe(ended_container(128, "StartError", "no such file")),
            ProbeOutput(""),
            1,
            ImageProblem.SAYS_NOTHING,
            "no such file",
        ),
    ],
    ids=[
        "no pod",
        "starting",
        "no image",
        "unschedulable",
        "killed",
        "log refused briefly",
        "log refused",
        "no version",
        "no output",
        "start error",
    ],
)
def test_every_wait_ends_with_a_reason(
    on_pod: PodView | None, output: ProbeOutput | None, after: float, problem: ImageProblem | None, detail: str, wording
) -> None:
    ctx = after_pass(unborn(asked()), on_pod, output, after=after)
    [found] = ctx.status.images
    assert (found.problem, found.version) == (problem, None)
    assert detail in found.detail
    assert found.detail == wording
    assert is_awaited(ctx) == (problem is None)


def test_an_image_that_is_late_is_still_heard() -> None:
    late = asked(problem=ImageProblem.NOT_STARTED, detail="ImagePullBackOff")
    ctx = after_pass(unborn(late), probe(ended_container(0)), ProbeOutput("ccf-7.0.22"), after=900)
    assert [(one.version, one.problem) for one in ctx.status.images] == [("7.0.22", None)]


def test_one_that_says_nothing_is_not_asked_again() -> None:
    ctx = after_pass(unborn(asked(problem=ImageProblem.SAYS_NOTHING)))
    assert list(probe_changes(ctx)) == []


@pytest.mark.parametrize(
    "over", [probe(ended_container(137)), probe(phase="Failed", reason="Evicted"), probe(name="bank-version-of-before")]
)
def test_a_pod_that_cannot_tell_makes_way(over: PodView) -> None:
    assert DeletePod(over.name, over.uid) in list(probe_changes(after_pass(unborn(asked()), over, after=11)))


@pytest.mark.parametrize(
    "node",
    [
        record("a", image="ccf:7", ccf_version="ccf-7.0.3"),
        record("a", image="ccf:7"),
        record("a"),
    ],
    ids=["told its version", "has run", "of an operator that noted no image"],
)
def test_what_a_network_has_run_is_never_asked_nor_waited_for(node: NodeRecord) -> None:
    ctx = after_pass(status(node))
    assert not is_awaited(ctx)
    assert list(probe_changes(ctx)) == []
    told = [one.version for one in ctx.status.images]
    assert told == (["7.0.3"] if node.ccf_version is not None else [])


def test_nothing_is_asked_while_the_spec_refers_to_what_is_not_there() -> None:
    ctx = after_pass(unborn(), inputs=inputs("no ConfigMap constitution"))
    assert ctx.status.images == []
    assert list(probe_changes(ctx)) == []


def test_the_spec_overrides_and_spares_the_question() -> None:
    ctx = after_pass(unborn(), spec=spec(ccfVersion="7.0.1"))
    assert not is_awaited(ctx)
    assert list(probe_changes(ctx)) == []


def test_what_a_rollout_came_from_stays_known_when_no_node_is_made_of_it_any_more() -> None:
    of = {image: {"image": image, "command": ASKS.command} for image in ("ccf:6", "ccf:7")}
    rollout = {"from": of["ccf:6"], "to": of["ccf:7"], "total": 1, "phase": "ReplacingNode", "started_at": START}
    older = ImageRecord(image="ccf:6", at=START, version="6.0.28")
    known = status(record("a", image="ccf:7"), images=[older, asked(version="7.0.0")], rollout=rollout)
    assert older in after_pass(known).status.images
    assert older not in after_pass(known.model_copy(update={"rollout": None})).status.images


def test_the_newest_node_tells_what_a_tag_stands_for() -> None:
    nodes = [
        record("a", image="ccf:7", ccf_version="7.0.1"),
        record("b", image="ccf:7", ccf_version="7.0.2", planned_at=at(9)),
    ]
    known = asked(version="7.0.1", at=at(5))
    assert [one.version for one in after_pass(status(*nodes, images=[known]), after=10).status.images] == ["7.0.2"]
    asked_since = asked(version="7.0.3", at=at(10))
    assert after_pass(status(*nodes, images=[asked_since]), after=11).status.images == [asked_since]


def test_images_that_nobody_uses_are_forgotten() -> None:
    others = [asked(image="ccf:6", version="6.0.28"), asked(image="old", version="6.0.1")]
    ctx = after_pass(status(record("a", image="ccf:6", ccf_version="6.0.28"), images=others))
    assert [one.image for one in ctx.status.images] == ["ccf:6", "ccf:7"]


def test_a_pinned_image_is_known_under_each_of_its_names() -> None:
    known = asked(image="mirror/ccf:7", digest="sha256:ab", version="7.0.4")
    node = record("a", image="mirror/ccf:7", ccf_version="7.0.4")
    assert not is_awaited(after_pass(status(node, images=[known]), spec=spec(image="ccf@sha256:ab", ccfVersion=None)))


def test_a_version_that_came_after_the_operator_is_said_to_be(wording) -> None:
    ctx = after_pass(unborn(asked()), probe(ended_container(0)), ProbeOutput("ccf-7.9.0"))
    [event] = ctx.status.pending_events
    assert event.reason == "NewerVersion"
    assert "7.9.0" in event.message
    assert event.message == wording


def with_joiner() -> NetworkStatus:
    """Node a has told what the image has answered; b has told nothing."""
    nodes = record("a", image="ccf:7", ccf_version="7.0.22"), record("b", image="ccf:7", planned_at=at(5))
    known = asked(digest="sha256:old", version="7.0.22", at=at(1))
    written = {"oldest": "7.0.22", "newest": "7.0.22", "running": "7.0.22"}
    return status(*nodes, images=[known], service=service(versions=written))


def showing(digest: str | None, of: NetworkStatus, after: float, answer: str | None = None, **fields: Any) -> Draft:
    """A pass in which the pod of b shows a digest, and a probe, with yet another, may have answered."""
    pods = {"a": pod("a", image_digest="sha256:of-a"), "b": pod("b", image_digest=digest)}
    if answer is None:
        return after_pass(of, pods=pods, after=after, **fields)
    ended = probe(ended_container(0), image_digest="sha256:of-probe")
    return after_pass(of, ended, ProbeOutput(answer), pods={**pods, NAME: ended}, after=after, **fields)


def moved_to(answer: str) -> Draft:
    return showing("sha256:new", showing("sha256:new", with_joiner(), 10).status, 12, answer)


@pytest.mark.parametrize(
    ("digest", "given", "is_asked_again"),
    [
        ("sha256:new", ASKS, True),
        ("sha256:old", ASKS, False),
        ("sha256:of-a", ASKS, False),
        (None, ASKS, False),
        ("sha256:new", spec(ccfVersion="7.0.22"), False),
    ],
)
def test_joiners_wait_for_a_new_answer_where_a_pod_shows_an_unknown_digest(
    digest: str | None, given: Any, is_asked_again: bool
) -> None:
    ctx = showing(digest, with_joiner(), 10, spec=given)
    assert list(probe_changes(ctx)) == ([ProbeImage(NAME)] if is_asked_again else [])
    assert may_start_joiner(ctx) is not is_asked_again


def test_joiners_are_made_for_what_a_moved_tag_holds_though_older_nodes_tell_otherwise() -> None:
    ctx = moved_to("ccf-7.0.3")
    assert [event.reason for event in ctx.status.pending_events] == ["ImageChanged"]
    ctx.status.current_revision = CurrentRevision(image=ASKS.image, settings="{}")
    later = showing("sha256:new", ctx.status, 20)
    assert (str(later.version_of(ASKS)), may_start_joiner(later), list(probe_changes(later))) == ("7.0.3", True, [])
    later.status.nodes[1].ccf_version = "ccf-7.0.3"
    confirmed = showing("sha256:new", later.status, 9000)
    assert (str(confirmed.version_of(ASKS)), list(probe_changes(confirmed))) == ("7.0.3", [])
    older, newer = confirmed.status.nodes
    assert str(showing(None, confirmed.status.model_copy(update={"nodes": [older]}), 9001).version_of(ASKS)) == "7.0.3"
    replaced = showing(None, confirmed.status.model_copy(update={"nodes": [newer]}), 9001)
    assert [one.previous_version for one in replaced.status.images] == [None]


@pytest.mark.parametrize(("answer", "after"), [("ccf-7.0.22", 12), ("bank 1.2.3", 12), (None, 131)])
def test_a_digest_is_asked_for_once_whatever_comes_of_it(answer: str | None, after: float) -> None:
    asking = showing("sha256:new", showing("sha256:new", with_joiner(), 10).status, 11)
    assert is_awaited(asking)
    later = showing("sha256:new", showing("sha256:new", asking.status, after, answer).status, 9000)
    assert (str(later.version_of(ASKS)), may_start_joiner(later), list(probe_changes(later))) == ("7.0.22", True, [])


def test_a_recovery_that_names_the_digest_of_a_moved_tag_is_made_for_what_that_holds() -> None:
    ctx = moved_to("ccf-7.0.3")
    ctx.status.attempt = attempt(candidate("a"), members=("a",), phase="Fencing")
    assert str(ctx.version_of(spec(image="ccf@sha256:of-probe", ccfVersion=None))) == "7.0.3"


def test_a_tag_that_has_moved_to_what_is_refused_is_heard_when_it_has_moved_back() -> None:
    refused = showing(None, moved_to("ccf-6.0.28").status, 311)
    assert (may_start_joiner(refused), list(probe_changes(refused))) == (False, [])
    still = showing(None, showing(None, refused.status, 312).status, 314, "ccf-6.0.28")
    assert list(probe_changes(showing(None, still.status, 320))) == []
    assert may_start_joiner(showing(None, showing(None, still.status, 614).status, 616, "ccf-7.0.22"))


@pytest.mark.parametrize("answer", [None, "ccf-6.0.28"], ids=["being asked", "refused"])
def test_a_moved_tag_holds_up_no_recovery(answer: str | None) -> None:
    known = showing("sha256:new", showing("sha256:new", with_joiner(), 10).status, 12, answer).status
    known.attempt = attempt(candidate("a"), members=("a",), phase="Fencing")
    ctx = showing("sha256:newer", known, 13)
    assert (str(ctx.version_of(ASKS)), may_start_candidate(ctx), list(probe_changes(ctx))) == ("7.0.22", True, [])

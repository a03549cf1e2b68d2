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
from support.domain.given import (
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

NO_VERSION_SPEC = spec(ccfVersion=None)
NAME = names.image_probe("bank", probe_digest(NO_VERSION_SPEC))
NOT_STARTED = ContainerView()


def new_network(*images: ImageRecord) -> NetworkStatus:
    return status(service=service(opened_at=None, public_key=None), images=list(images))


def image_record(**fields: Any) -> ImageRecord:
    return ImageRecord(**{"image": "ccf:7", "at": START, **fields})


def probe(ccf: ContainerView = NOT_STARTED, name: str = NAME, **fields: Any) -> PodView:
    known = {
        "labels": {labels.ROLE: labels.Role.PROBE.value},
        "finalizers": (),
        "stage": NOT_STARTED,
        "phase": "Pending",
    }
    return pod(name, ccf=ccf, **{**known, **fields})


def reconcile(
    of: NetworkStatus, pod_view: PodView | None = None, output: ProbeOutput | None = None, **fields: Any
) -> Draft:
    """Return the draft after one update of the image records."""
    pods = {pod_view.name: pod_view} if pod_view is not None else {}
    probes = {pod_view.uid: output} if pod_view is not None and output is not None else {}
    ctx = context(of, **{"spec": NO_VERSION_SPEC, "pods": pods, "probes": probes, **fields})
    update_image_records(ctx)
    return ctx


def test_unknown_image_is_probed_once() -> None:
    ctx = reconcile(new_network())
    assert ctx.status.images == [image_record()]
    assert is_awaited(ctx)
    assert list(probe_changes(ctx)) == [ProbeImage(NAME)]
    assert list(probe_changes(reconcile(ctx.status, probe()))) == []


def test_probed_version_is_recorded_and_the_probe_pod_is_deleted() -> None:
    ended = probe(ended_container(0, "Completed"), phase="Succeeded", image_digest="sha256:ab")
    assert is_awaited(reconcile(new_network(image_record()), ended)), "its log is not read yet"
    ctx = reconcile(new_network(image_record()), ended, ProbeOutput("CCF host: ccf-7.0.0-dev7\n"), after=2)
    assert ctx.status.images == [image_record(digest="sha256:ab", version="7.0.0-dev7", at=at(2))]
    assert not is_awaited(ctx)
    assert list(probe_changes(ctx)) == [DeletePod(NAME, ended.uid)]
    assert list(probe_changes(reconcile(ctx.status))) == []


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
def test_unsuccessful_probe_is_awaited_until_its_problem_is_recorded(
    on_pod: PodView | None, output: ProbeOutput | None, after: float, problem: ImageProblem | None, detail: str, wording
) -> None:
    ctx = reconcile(new_network(image_record()), on_pod, output, after=after)
    [found] = ctx.status.images
    assert (found.problem, found.version) == (problem, None)
    assert detail in found.detail
    assert found.detail == wording
    assert is_awaited(ctx) == (problem is None)


def test_probe_result_is_accepted_after_the_deadline() -> None:
    late = image_record(problem=ImageProblem.NOT_STARTED, detail="ImagePullBackOff")
    ctx = reconcile(new_network(late), probe(ended_container(0)), ProbeOutput("ccf-7.0.22"), after=900)
    assert [(one.version, one.problem) for one in ctx.status.images] == [("7.0.22", None)]


def without_version() -> NetworkStatus:
    """Return the status of a new network whose probe has printed no version."""
    return reconcile(new_network(image_record()), probe(ended_container(0)), ProbeOutput("bank 1.2.3")).status


def test_image_that_prints_no_version_is_not_probed_again() -> None:
    ctx = reconcile(without_version(), after=3600)
    assert [one.problem for one in ctx.status.images] == [ImageProblem.SAYS_NOTHING]
    assert list(probe_changes(ctx)) == []


def test_image_that_printed_no_version_is_probed_again_with_a_corrected_command() -> None:
    corrected = spec(ccfVersion=None, command=["/opt/bank"])
    ctx = reconcile(without_version(), spec=corrected, after=3600)
    assert list(probe_changes(ctx)) == [ProbeImage(names.image_probe("bank", probe_digest(corrected)))]


def test_image_that_an_earlier_release_refused_is_probed_again_with_a_new_deadline() -> None:
    refused = image_record(problem=ImageProblem.SAYS_NOTHING, detail="--config is required")
    ctx = reconcile(reconcile(new_network(refused), after=3600).status, after=3601)
    assert is_awaited(ctx)
    assert list(probe_changes(ctx)) == [ProbeImage(NAME)]
    ctx = reconcile(ctx.status, probe(ended_container(0)), ProbeOutput("CCF host: ccf-7.0.34\n"), after=3602)
    assert [(one.version, one.problem) for one in ctx.status.images] == [("7.0.34", None)]


@pytest.mark.parametrize(
    "over", [probe(ended_container(137)), probe(phase="Failed", reason="Evicted"), probe(name="bank-version-of-before")]
)
def test_killed_evicted_or_outdated_probe_pod_is_deleted(over: PodView) -> None:
    assert DeletePod(over.name, over.uid) in list(probe_changes(reconcile(new_network(image_record()), over, after=11)))


@pytest.mark.parametrize(
    "node",
    [
        record("a", image="ccf:7", ccf_version="ccf-7.0.3"),
        record("a", image="ccf:7"),
        record("a"),
    ],
    ids=["told its version", "has run", "of an operator that noted no image"],
)
def test_image_that_the_network_has_run_is_not_probed(node: NodeRecord) -> None:
    ctx = reconcile(status(node))
    assert not is_awaited(ctx)
    assert list(probe_changes(ctx)) == []
    reported = [one.version for one in ctx.status.images]
    assert reported == (["7.0.3"] if node.ccf_version is not None else [])


def test_image_is_not_probed_while_a_referenced_input_is_missing() -> None:
    ctx = reconcile(new_network(), inputs=inputs("no ConfigMap constitution"))
    assert ctx.status.images == []
    assert list(probe_changes(ctx)) == []


def test_version_in_the_spec_skips_the_probe() -> None:
    ctx = reconcile(new_network(), spec=spec(ccfVersion="7.0.1"))
    assert not is_awaited(ctx)
    assert list(probe_changes(ctx)) == []


def test_record_of_the_previous_image_is_kept_while_the_rollout_refers_to_it() -> None:
    of = {image: {"image": image, "command": NO_VERSION_SPEC.command} for image in ("ccf:6", "ccf:7")}
    rollout = {"from": of["ccf:6"], "to": of["ccf:7"], "total": 1, "phase": "ReplacingNode", "started_at": START}
    older = ImageRecord(image="ccf:6", at=START, version="6.0.28")
    known = status(record("a", image="ccf:7"), images=[older, image_record(version="7.0.0")], rollout=rollout)
    assert older in reconcile(known).status.images
    assert older not in reconcile(known.model_copy(update={"rollout": None})).status.images


def test_newest_node_or_probe_determines_the_version_of_a_tag() -> None:
    nodes = [
        record("a", image="ccf:7", ccf_version="7.0.1"),
        record("b", image="ccf:7", ccf_version="7.0.2", planned_at=at(9)),
    ]
    known = image_record(version="7.0.1", at=at(5))
    assert [one.version for one in reconcile(status(*nodes, images=[known]), after=10).status.images] == ["7.0.2"]
    asked_since = image_record(version="7.0.3", at=at(10))
    assert reconcile(status(*nodes, images=[asked_since]), after=11).status.images == [asked_since]


def test_records_of_unused_images_are_removed() -> None:
    others = [image_record(image="ccf:6", version="6.0.28"), image_record(image="old", version="6.0.1")]
    ctx = reconcile(status(record("a", image="ccf:6", ccf_version="6.0.28"), images=others))
    assert [one.image for one in ctx.status.images] == ["ccf:6", "ccf:7"]


def test_image_pinned_to_a_known_digest_needs_no_probe() -> None:
    known = image_record(image="mirror/ccf:7", digest="sha256:ab", version="7.0.4")
    node = record("a", image="mirror/ccf:7", ccf_version="7.0.4")
    assert not is_awaited(reconcile(status(node, images=[known]), spec=spec(image="ccf@sha256:ab", ccfVersion=None)))


def test_version_newer_than_the_operator_knows_produces_an_event(wording) -> None:
    ctx = reconcile(new_network(image_record()), probe(ended_container(0)), ProbeOutput("ccf-7.9.0"))
    [event] = ctx.status.pending_events
    assert event.reason == "NewerVersion"
    assert "7.9.0" in event.message
    assert event.message == wording


def with_joiner() -> NetworkStatus:
    """Return a status in which node a reported the probed version and node b has reported no version."""
    nodes = record("a", image="ccf:7", ccf_version="7.0.22"), record("b", image="ccf:7", planned_at=at(5))
    known = image_record(digest="sha256:old", version="7.0.22", at=at(1))
    written = {"oldest": "7.0.22", "newest": "7.0.22", "running": "7.0.22"}
    return status(*nodes, images=[known], service=service(versions=written))


def with_digest(digest: str | None, of: NetworkStatus, after: float, answer: str | None = None, **fields: Any) -> Draft:
    """Reconcile while the pod of b shows `digest`. `answer` is the output of a probe with a different digest."""
    pods = {"a": pod("a", image_digest="sha256:of-a"), "b": pod("b", image_digest=digest)}
    if answer is None:
        return reconcile(of, pods=pods, after=after, **fields)
    ended = probe(ended_container(0), image_digest="sha256:of-probe")
    return reconcile(of, ended, ProbeOutput(answer), pods={**pods, NAME: ended}, after=after, **fields)


def tag_moved_to(answer: str) -> Draft:
    return with_digest("sha256:new", with_digest("sha256:new", with_joiner(), 10).status, 12, answer)


@pytest.mark.parametrize(
    ("digest", "given", "is_asked_again"),
    [
        ("sha256:new", NO_VERSION_SPEC, True),
        ("sha256:old", NO_VERSION_SPEC, False),
        ("sha256:of-a", NO_VERSION_SPEC, False),
        (None, NO_VERSION_SPEC, False),
        ("sha256:new", spec(ccfVersion="7.0.22"), False),
    ],
)
def test_unknown_image_digest_triggers_a_new_probe_and_delays_joiners(
    digest: str | None, given: Any, is_asked_again: bool
) -> None:
    ctx = with_digest(digest, with_joiner(), 10, spec=given)
    assert list(probe_changes(ctx)) == ([ProbeImage(NAME)] if is_asked_again else [])
    assert may_start_joiner(ctx) is not is_asked_again


def test_joiners_use_the_new_version_of_a_moved_tag_while_older_nodes_run() -> None:
    ctx = tag_moved_to("ccf-7.0.3")
    assert [event.reason for event in ctx.status.pending_events] == ["ImageChanged"]
    ctx.status.current_revision = CurrentRevision(image=NO_VERSION_SPEC.image, settings="{}")
    later = with_digest("sha256:new", ctx.status, 20)
    assert (str(later.version_of(NO_VERSION_SPEC)), may_start_joiner(later), list(probe_changes(later))) == (
        "7.0.3",
        True,
        [],
    )
    later.status.nodes[1].ccf_version = "ccf-7.0.3"
    confirmed = with_digest("sha256:new", later.status, 9000)
    assert (str(confirmed.version_of(NO_VERSION_SPEC)), list(probe_changes(confirmed))) == ("7.0.3", [])
    older, newer = confirmed.status.nodes
    assert (
        str(with_digest(None, confirmed.status.model_copy(update={"nodes": [older]}), 9001).version_of(NO_VERSION_SPEC))
        == "7.0.3"
    )
    replaced = with_digest(None, confirmed.status.model_copy(update={"nodes": [newer]}), 9001)
    assert [one.previous_version for one in replaced.status.images] == [None]


@pytest.mark.parametrize(("answer", "after"), [("ccf-7.0.22", 12), ("bank 1.2.3", 12), (None, 131)])
def test_new_digest_is_probed_only_once_regardless_of_the_result(answer: str | None, after: float) -> None:
    asking = with_digest("sha256:new", with_digest("sha256:new", with_joiner(), 10).status, 11)
    assert is_awaited(asking)
    later = with_digest("sha256:new", with_digest("sha256:new", asking.status, after, answer).status, 9000)
    assert (str(later.version_of(NO_VERSION_SPEC)), may_start_joiner(later), list(probe_changes(later))) == (
        "7.0.22",
        True,
        [],
    )


def test_recovery_pinned_to_the_digest_of_a_moved_tag_uses_its_version() -> None:
    ctx = tag_moved_to("ccf-7.0.3")
    ctx.status.attempt = attempt(candidate("a"), members=("a",), phase="Fencing")
    assert str(ctx.version_of(spec(image="ccf@sha256:of-probe", ccfVersion=None))) == "7.0.3"


def test_tag_that_moved_to_a_refused_version_is_probed_until_it_moves_back() -> None:
    refused = with_digest(None, tag_moved_to("ccf-6.0.28").status, 311)
    assert (may_start_joiner(refused), list(probe_changes(refused))) == (False, [])
    still = with_digest(None, with_digest(None, refused.status, 312).status, 314, "ccf-6.0.28")
    assert list(probe_changes(with_digest(None, still.status, 320))) == []
    assert may_start_joiner(with_digest(None, with_digest(None, still.status, 614).status, 616, "ccf-7.0.22"))


@pytest.mark.parametrize("answer", [None, "ccf-6.0.28"], ids=["being asked", "refused"])
def test_moved_tag_does_not_delay_a_recovery(answer: str | None) -> None:
    known = with_digest("sha256:new", with_digest("sha256:new", with_joiner(), 10).status, 12, answer).status
    known.attempt = attempt(candidate("a"), members=("a",), phase="Fencing")
    ctx = with_digest("sha256:newer", known, 13)
    assert (str(ctx.version_of(NO_VERSION_SPEC)), may_start_candidate(ctx), list(probe_changes(ctx))) == (
        "7.0.22",
        True,
        [],
    )

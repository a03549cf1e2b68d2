"""Finding out which version of CCF an image holds: a node that has run it tells, else the image is asked itself.

An image that a node on record has run is asked only where its tag may have moved: the pod of a node shows a digest that
is not on record. No recovery waits for that. Digests also differ by architecture and by runtime, and the pod that asks
may get yet another, so each is asked for once, whatever comes of it.
"""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime, timedelta

from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.image_status import ImageProblem, ImageRecord
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.ccf.versions.releases import Support, counterpart, support
from ccf_operator.ccf.versions.version import CCFVersion, version_in, version_or_none
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import Effect, ProbeImage
from ccf_operator.domain.helper_pods.lifecycle import WantedPod, helper_pod_changes, own_pod
from ccf_operator.domain.helper_pods.outcome import Cause, classify
from ccf_operator.domain.helper_pods.policy import Kind
from ccf_operator.domain.image_versions import record_of, version_of_image
from ccf_operator.domain.observation import Observation, PodView, Terminated
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.spec_digests import probe_digest
from ccf_operator.model import names

LOG_DEADLINE = timedelta(seconds=10)
"""How long the log of a probe may be unreadable before the status reports it."""

ASKED_AGAIN_WITHIN = timedelta(minutes=2)
"""How long joiners wait for the answer of an image whose version was known; then they go by that."""

MOVED_TAG_INTERVAL = timedelta(minutes=5)
"""How often a moved tag is asked while no node tells its version: if that is refused, no pod shows it moved back."""

KEPT_DIGESTS = 8
"""How many digests stay on record that no pod shows any more."""

LONGEST_DETAIL = 300
"""Characters of what an image, or whoever runs it, is quoted with."""


def updated_images(context: ReadOnlyContext) -> list[ImageRecord]:
    """The record of the images in use, with what nodes say of themselves."""
    status = context.status
    used = {context.spec.image, *(context.image_of(record) for record in status.nodes)}
    if status.rollout is not None:  # to which a person may want to go back
        used.add(status.rollout.previous.image)
    if status.fallback is not None:
        used.add(status.fallback.image)
    images = [one for one in status.images if one.image in used]
    for image, record in context.newest_with_version().items():
        if (reported := _reported_by_node(context, image, record)) is not None:
            images = _with_record(images, reported)
    return images


def probed_images(context: ReadOnlyContext) -> list[ImageRecord]:
    """The record of images, with what the spec's has answered where it is asked."""
    images, image = context.status.images, context.spec.image
    if (tag := _known_tag(context)) is not None:
        return _with_record(images, _judge_again(context, tag) if tag.asked_again_at else _doubted(context, tag))
    if not (is_asked(context) and _is_time(context)):
        return images
    known = record_of(images, image) or ImageRecord(image=image, at=context.now)
    return _with_record(images, _judge(context.observation, known, _probe(context.observation)))


def image_events(before: list[ImageRecord], after: list[ImageRecord]) -> Iterator[Event]:
    """What people are told when the record of images changes so."""
    for found in (one for one in after if one not in before):
        known = next((one for one in before if one.image == found.image), None)
        if found.version is not None and (known is None or known.version != found.version):
            version = CCFVersion.parse(found.version)
            if known is not None and known.version is not None:
                yield Event(
                    EventReason.IMAGE_CHANGED, f"{found.image} holds CCF {version} by now, and held {known.version}"
                )
            if support(version) is Support.NEWER:
                newer = f"{found.image} holds CCF {version}, which came after this operator"
                yield Event(EventReason.NEWER_VERSION, f"{newer}: it is treated as {counterpart(version)}")
        elif found.problem is not None and (known is None or known.problem is not found.problem):
            message = f"{found.image} does not tell its version of CCF: {found.detail}"
            yield Event(EventReason.IMAGE_VERSION_UNKNOWN, message, warning=True)


def probe_changes(context: ReadOnlyContext, another: ProbeImage | None = None) -> Iterator[Effect]:
    """Run the version probe if the image's version is needed, and also the probe `another`."""
    for_version = (
        ProbeImage(_probe_name(context.name, context.spec)) if is_asked(context) and _is_time(context) else None
    )
    wanted = []
    for probe in filter(None, (for_version, another)):
        # A deleted network of the same name may have left this pod behind. Wait until it is gone.
        pod = context.observation.pods.get(probe.pod)
        has_result = pod is not None and _own_exit(pod, context.now) is not None
        wanted.append(WantedPod(probe.pod, probe if pod is None else None, keep=has_result))
    return helper_pod_changes(context.observation, wanted, Kind.IMAGE_PROBE)


def is_asked(context: ReadOnlyContext) -> bool:
    """Whether the spec's image is to be asked for its version: nobody knows it, and it has not answered in vain; or
    its tag may have moved."""
    if (tag := _known_tag(context)) is not None:
        return tag.asked_again_at is not None
    if version_of_image(context.spec, context.status.images) is not None or has_run(context):
        return False
    known = record_of(context.status.images, context.spec.image)
    return known is None or known.problem is not ImageProblem.SAYS_NOTHING


def _known_tag(context: ReadOnlyContext) -> ImageRecord | None:
    """The record of the spec's image, where nodes go by a version in it that a moved tag would make wrong."""
    spec = context.spec
    if "@" in spec.image or spec.ccf_version is not None or context.status.attempt is not None:
        return None
    known = record_of(context.status.images, spec.image)
    return known if known is not None and known.version is not None else None


def _reported_versions(context: ReadOnlyContext, image: str) -> set[str]:
    nodes = (record for record in context.status.nodes if context.image_of(record) == image)
    return {str(version) for record in nodes if (version := version_or_none(record.ccf_version)) is not None}


def _shown_digests(context: ReadOnlyContext, image: str, version: str | None) -> set[str]:
    """Digests on the pods of those nodes of an image that have told this version; with None, that have told none."""
    nodes = (record for record in context.status.nodes if context.image_of(record) == image)
    pods = (context.pod(record) for record in nodes if version_or_none(record.ccf_version) == version_or_none(version))
    return {pod.image_digest for pod in pods if pod is not None and pod.image_digest is not None}


def _doubted(context: ReadOnlyContext, known: ImageRecord) -> ImageRecord:
    """The record of a tag, marked to be asked again if there is a reason to."""
    explained = {known.digest, *known.other_digests, *_shown_digests(context, known.image, known.version)} - {None}
    shown = _shown_digests(context, known.image, None)
    is_untried = known.previous_version is not None and known.version not in _reported_versions(context, known.image)
    is_due = is_untried and context.now - known.at >= MOVED_TAG_INTERVAL
    if not (is_due or (explained and shown - explained)):
        return known
    kept = [digest for digest in known.other_digests if digest not in shown][-KEPT_DIGESTS:]
    return known.model_copy(update={"asked_again_at": context.now, "other_digests": [*kept, *sorted(shown)]})


def _judge_again(context: ReadOnlyContext, known: ImageRecord) -> ImageRecord:
    """What is known of a tag that is asked again; without an answer, what was known before."""
    assert known.asked_again_at is not None
    found = _judge(
        context.observation, ImageRecord(image=known.image, at=known.asked_again_at), _probe(context.observation)
    )
    if found.version is None and found.problem is None and context.now - found.at <= ASKED_AGAIN_WITHIN:
        return known
    if found.version in (None, known.version):
        at = context.now if known.previous_version is not None else known.at
        return known.model_copy(update={"asked_again_at": None, "at": at})
    before, shown = known.previous_version or known.version, sorted(_shown_digests(context, known.image, None))
    previous = before if before != found.version else None
    return found.model_copy(update={"previous_version": previous, "other_digests": shown})


def _is_time(context: ReadOnlyContext) -> bool:
    """Whether a pod can be made, and nodes may soon follow: not while the spec refers to what is not there."""
    incomplete = context.status.service.public_key is None and context.observation.inputs.problems
    return not (incomplete or context.observation.namespace_terminating)


def is_awaited(context: ReadOnlyContext) -> bool:
    """Whether nodes of the spec's image wait until it has told its version."""
    known = record_of(context.status.images, context.spec.image)
    return is_asked(context) and (known is None or known.problem is None)


def has_run(context: ReadOnlyContext) -> bool:
    """Whether a node on record has run the spec's image; one of which the image is not known counts as such."""
    return any(
        context.image_of(record) in (None, context.spec.image)
        and (record.started_at is not None or record.node_id is not None)
        for record in context.status.nodes
    )


def _reported_by_node(context: ReadOnlyContext, image: str, record: NodeRecord) -> ImageRecord | None:
    """What a node tells of its image that is not on record yet."""
    version, pod = version_or_none(record.ccf_version), context.pod(record)
    known = next((one for one in context.status.images if one.image == image), None)
    is_news = known is None or known.version is None or record.planned_at >= known.at
    if (
        known is not None
        and known.previous_version is not None
        and _reported_versions(context, image) == {known.version}
    ):
        return known.model_copy(update={"previous_version": None})
    if not is_news or version is None or (known is not None and known.version == str(version)):
        return None
    digest = pod.image_digest if pod is not None else None
    return ImageRecord(image=image, digest=digest, version=str(version), at=context.now)


def _with_record(images: list[ImageRecord], found: ImageRecord) -> list[ImageRecord]:
    known = next((one for one in images if one.image == found.image), None)
    return images if found == known else [*(one for one in images if one is not known), found]


def _probe_name(network_name: str, spec: CCFNetworkSpec) -> str:
    return names.image_probe(network_name, probe_digest(spec))


def _probe(observation: Observation) -> PodView | None:
    return own_pod(observation, Kind.IMAGE_PROBE, _probe_name(observation.name, observation.spec))


def _judge(observation: Observation, known: ImageRecord, pod: PodView | None) -> ImageRecord:
    """What is known of an image that is asked, by the pod that asks it."""
    said = observation.probes.get(pod.uid) if pod is not None else None
    if pod is None or (ended := _own_exit(pod, observation.now)) is None:
        late = observation.now - known.at > observation.spec.recovery.start_deadline
        return _with_problem(known, ImageProblem.NOT_STARTED, _why_not_started(pod)) if late else known
    if said is None or said.text is None:
        late = said is not None and observation.now - (ended.finished_at or known.at) > LOG_DEADLINE
        return _with_problem(known, ImageProblem.NOT_READ, said.problem) if said is not None and late else known
    version = version_in(said.text)
    if version is None:
        words = said.text.strip() or ended.message or f"it prints nothing, and ends with exit code {ended.exit_code}"
        return _with_problem(known, ImageProblem.SAYS_NOTHING, words)
    return ImageRecord(image=known.image, digest=pod.image_digest, version=str(version), at=observation.now)


def _with_problem(known: ImageRecord, problem: ImageProblem, detail: str) -> ImageRecord:
    return known.model_copy(update={"problem": problem, "detail": " ".join(detail.split())[:LONGEST_DETAIL]})


def _own_exit(pod: PodView, now: datetime) -> Terminated | None:
    """Return how a probe exited, unless it is unfinished or was killed."""
    outcome = classify(Kind.IMAGE_PROBE, pod, now)
    return outcome.exit if outcome.cause is not Cause.KILLED else None


def _why_not_started(pod: PodView | None) -> str:
    if pod is None:
        return "the pod that asks it could not be made"
    waits = f"{pod.ccf.waiting_reason or ''} {pod.ccf.waiting_message or ''}".strip()
    return pod.unschedulable or waits or pod.message or f"the pod that asks it is {pod.phase}"


def describe_probe(observation: Observation) -> str:
    """How far the asking has come, in words."""
    pod = _probe(observation)
    if pod is None:
        return f"pod {_probe_name(observation.name, observation.spec)} is being made, which asks it"
    if pod.ccf.terminated is not None:
        return f"pod {pod.name} has asked it, and its answer is being read"
    return f"pod {pod.name} asks it: {_why_not_started(pod)}" if not pod.ccf.running else f"pod {pod.name} asks it"

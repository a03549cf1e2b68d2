"""This module determines an image's CCF version, either from a node that runs the image or from a probe pod.

If a recorded node has run the image, the operator probes the image only when its tag may have moved to another image.
The sign of a moved tag is a node's pod that shows an unknown image digest. A recovery never waits for such a probe.

An unknown digest does not prove that the tag moved, because digests also differ by architecture and container runtime.
The probe pod may even show a third digest. To avoid endless probing, each digest triggers only one probe.

A standby runs no node, so it repeats the probe to show that the image can still start, even if the version is known.
"""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime, timedelta

from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.image_status import ImageProblem, ImageRecord
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.reasons import Reason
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
"""How long joiners wait for a repeated probe. After that, they use the version that was already known."""

MOVED_TAG_INTERVAL = timedelta(minutes=5)
"""How often a tag that moved to another CCF version is probed again, until a node reports the new version.

If the operator refuses the new version, no node starts from it. Only a probe can then show that the tag was moved back.
"""

STANDBY_INTERVAL = timedelta(hours=6)
"""How often a standby probes an image that works."""

KEPT_DIGESTS = 8
"""How many digests stay in the status after no pod uses them."""

MAX_DETAIL_LENGTH = 300
"""The maximum number of characters quoted from the output of an image or from an error of its pod."""


def updated_images(context: ReadOnlyContext) -> list[ImageRecord]:
    """Return the records of the images in use, updated with the versions that the nodes report."""
    status = context.status
    used = {context.spec.image, *(context.image_of(record) for record in status.nodes)}
    if status.rollout is not None:  # The user may want to roll back to this image.
        used.add(status.rollout.previous.image)
    if status.fallback is not None:
        used.add(status.fallback.image)
    images = [one for one in status.images if one.image in used]
    for image, record in context.newest_with_version().items():
        if (reported := _reported_by_node(context, image, record)) is not None:
            images = _with_record(images, reported)
    return images


def probed_images(context: ReadOnlyContext) -> list[ImageRecord]:
    """Return the image records, updated with the result of probing the spec's image."""
    images, image = context.status.images, context.spec.image
    known = record_of(images, image) or ImageRecord(image=image, at=context.now)
    if context.status.is_standby and version_of_image(context.spec, images) is not None:
        return _with_record(images, _probed_by_standby(context, known))
    if known.problem is ImageProblem.SAYS_NOTHING and version_of_image(context.spec, images) is None:
        # Another command, or other arguments after an upgrade of the operator, may make the image print its version.
        is_current = known.probed_with == probe_digest(context.spec)
        return images if is_current else _with_record(images, ImageRecord(image=image, at=context.now))
    if known.probed_with is not None:  # A standby's probe must not hold up the recovery or its joiners.
        cleared = {"probed_with": None, "asked_again_at": None, "problem": None, "detail": ""}
        return _with_record(images, known.model_copy(update=cleared))
    if (tag := _known_tag(context)) is not None:
        return _with_record(
            images, _apply_reprobe_result(context, tag) if tag.asked_again_at else _marked_for_reprobe(context, tag)
        )
    if not (is_asked(context) and _can_probe(context)):
        return images
    return _with_record(images, _apply_probe_result(context.observation, known, _probe(context.observation)))


def has_current_result(spec: CCFNetworkSpec, known: ImageRecord) -> bool:
    """Return whether a standby has a result for its image, and no setting of the probe pod has changed since."""
    return bool(known.version or known.problem) and known.probed_with in (None, probe_digest(spec))


def _probed_by_standby(context: ReadOnlyContext, known: ImageRecord) -> ImageRecord:
    """Return the record of a standby's image. Each result stays in effect until the next, so Ready does not flap."""
    known = known.model_copy(update={"probed_with": known.probed_with or probe_digest(context.spec)})
    if context.status.promotion is not None or known.asked_again_at is None:
        interval = MOVED_TAG_INTERVAL if context.status.reason == Reason.IMAGE_REFUSED else STANDBY_INTERVAL
        is_due = not has_current_result(context.spec, known) or context.now - known.at >= interval
        known.asked_again_at = context.now if is_due and context.status.promotion is None else None
        return known
    pod = _probe(context.observation)
    found = _apply_probe_result(context.observation, ImageRecord(image=known.image, at=known.asked_again_at), pod)
    if found.version is None and found.problem is None:
        return known
    found = found.model_copy(update={"probed_with": probe_digest(context.spec)})
    ended = _own_exit(pod, context.now) if pod is not None else None
    if pod is not None and pod.ccf.running and context.spec.ccf_version is not None:
        found.problem = ImageProblem.SAYS_NOTHING  # Its command may ignore --version.
    elif ended is None:
        found.asked_again_at = known.asked_again_at  # The pod stays, and the kubelet retries the pull.
    elif ended.reason == "StartError":
        found.problem = ImageProblem.NOT_STARTED
    found.version = found.version or known.version
    return found


def image_events(before: list[ImageRecord], after: list[ImageRecord]) -> Iterator[Event]:
    """Yield the events for a change of the image records from `before` to `after`."""
    for found in (one for one in after if one not in before):
        known = next((one for one in before if one.image == found.image), None)
        if found.version is not None and (known is None or known.version != found.version):
            version = CCFVersion.parse(found.version)
            if known is not None and known.version is not None:
                message = f"Image {found.image} now contains CCF {version}. It contained CCF {known.version} before."
                yield Event(EventReason.IMAGE_CHANGED, message)
            if support(version) is Support.NEWER:
                message = (
                    f"Image {found.image} contains CCF {version}, which is newer than the versions that this operator "
                    f"knows. The operator treats it as CCF {counterpart(version)}."
                )
                yield Event(EventReason.NEWER_VERSION, message)
        elif found.problem is not None and (known is None or known.problem is not found.problem):
            message = f"The operator cannot determine the CCF version of image {found.image}: {found.detail}"
            yield Event(EventReason.IMAGE_VERSION_UNKNOWN, message, warning=True)


def probe_changes(context: ReadOnlyContext, another: ProbeImage | None = None) -> Iterator[Effect]:
    """Yield the effects that create the wanted image probe pods and delete the others.

    The version probe is wanted while the CCF version of the spec's image must be determined. `another` is an additional
    probe that the caller wants, such as the host data probe.
    """
    known = record_of(context.status.images, context.spec.image)
    is_repeated = context.status.is_standby and known is not None and known.asked_again_at is not None
    is_wanted = (is_repeated or is_asked(context)) and _can_probe(context)
    for_version = ProbeImage(_probe_name(context.name, context.spec)) if is_wanted else None
    wanted = []
    for probe in filter(None, (for_version, another)):
        # A deleted network of the same name may have left this pod behind. Wait until it is gone.
        pod = context.observation.pods.get(probe.pod)
        has_result = pod is not None and _own_exit(pod, context.now) is not None
        wanted.append(WantedPod(probe.pod, probe if pod is None else None, keep=has_result))
    return helper_pod_changes(context.observation, wanted, Kind.IMAGE_PROBE)


def is_asked(context: ReadOnlyContext) -> bool:
    """Return whether the spec's image needs a version probe.

    It needs one in two cases. Either its tag may have moved, or its version is unknown and no recorded node has run it.
    An image whose probe already finished without printing a version is not probed again with the same settings.
    """
    if (tag := _known_tag(context)) is not None:
        return tag.asked_again_at is not None
    if version_of_image(context.spec, context.status.images) is not None or has_run(context):
        return False
    known = record_of(context.status.images, context.spec.image)
    return known is None or known.problem is not ImageProblem.SAYS_NOTHING


def _known_tag(context: ReadOnlyContext) -> ImageRecord | None:
    """Return the record of the spec's image if the image is a tag with a known version, or else None.

    Such a tag is probed again when it may have moved. The result is also None if the spec states the CCF version, and
    during a recovery, which must not wait for a probe.
    """
    spec = context.spec
    if "@" in spec.image or spec.ccf_version is not None or context.status.attempt is not None:
        return None
    known = record_of(context.status.images, spec.image)
    return known if known is not None and known.version is not None and known.probed_with is None else None


def _reported_versions(context: ReadOnlyContext, image: str) -> set[str]:
    nodes = (record for record in context.status.nodes if context.image_of(record) == image)
    return {str(version) for record in nodes if (version := version_or_none(record.ccf_version)) is not None}


def _shown_digests(context: ReadOnlyContext, image: str, version: str | None) -> set[str]:
    """Return the image digests on the pods of nodes that reported `version`, or that reported none if it is None."""
    nodes = (record for record in context.status.nodes if context.image_of(record) == image)
    pods = (context.pod(record) for record in nodes if version_or_none(record.ccf_version) == version_or_none(version))
    return {pod.image_digest for pod in pods if pod is not None and pod.image_digest is not None}


def _marked_for_reprobe(context: ReadOnlyContext, known: ImageRecord) -> ImageRecord:
    """Return the record of a tag, marked for another probe if the tag may have moved."""
    explained = {known.digest, *known.other_digests, *_shown_digests(context, known.image, known.version)} - {None}
    shown = _shown_digests(context, known.image, None)
    is_untried = known.previous_version is not None and known.version not in _reported_versions(context, known.image)
    is_due = is_untried and context.now - known.at >= MOVED_TAG_INTERVAL
    if not (is_due or (explained and shown - explained)):
        return known
    kept = [digest for digest in known.other_digests if digest not in shown][-KEPT_DIGESTS:]
    return known.model_copy(update={"asked_again_at": context.now, "other_digests": [*kept, *sorted(shown)]})


def _apply_reprobe_result(context: ReadOnlyContext, known: ImageRecord) -> ImageRecord:
    """Return the record of a tag after a repeated probe. If the probe gives no result, the known version stays."""
    assert known.asked_again_at is not None
    found = _apply_probe_result(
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


def _can_probe(context: ReadOnlyContext) -> bool:
    """Return whether a probe pod may be created now.

    It may not in a terminating namespace. It also may not while a new network lacks an object that its spec refers to,
    because no node could start after the probe.
    """
    incomplete = context.status.service.public_key is None and context.observation.inputs.problems
    return not ((incomplete and not context.status.is_standby) or context.observation.namespace_terminating)


def is_awaited(context: ReadOnlyContext) -> bool:
    """Return whether new nodes of the spec's image must wait for the version probe."""
    known = record_of(context.status.images, context.spec.image)
    return is_asked(context) and (known is None or known.problem is None)


def has_run(context: ReadOnlyContext) -> bool:
    """Return whether a recorded node has run the spec's image. A node whose image is unknown counts too."""
    return any(
        context.image_of(record) in (None, context.spec.image)
        and (record.started_at is not None or record.node_id is not None)
        for record in context.status.nodes
    )


def _reported_by_node(context: ReadOnlyContext, image: str, record: NodeRecord) -> ImageRecord | None:
    """Return an updated image record if a node reports something new about its image, and otherwise None."""
    version, pod = version_or_none(record.ccf_version), context.pod(record)
    known = next((one for one in context.status.images if one.image == image), None)
    is_newer = known is None or known.version is None or record.planned_at >= known.at
    if (
        known is not None
        and known.previous_version is not None
        and _reported_versions(context, image) == {known.version}
    ):
        return known.model_copy(update={"previous_version": None})
    if not is_newer or version is None or (known is not None and known.version == str(version)):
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


def _apply_probe_result(observation: Observation, known: ImageRecord, pod: PodView | None) -> ImageRecord:
    """Return the image record, updated with the state and the output of the probe pod."""
    log = observation.probes.get(pod.uid) if pod is not None else None
    if pod is None or (ended := _own_exit(pod, observation.now)) is None:
        late = observation.now - known.at > observation.spec.recovery.start_deadline
        return _with_problem(known, ImageProblem.NOT_STARTED, _why_not_started(pod)) if late else known
    if log is None or log.text is None:
        late = log is not None and observation.now - (ended.finished_at or known.at) > LOG_DEADLINE
        return _with_problem(known, ImageProblem.NOT_READ, log.problem) if log is not None and late else known
    version = version_in(log.text)
    if version is None:
        output = log.text.strip() or ended.message or f"The probe exited with code {ended.exit_code} and no output."
        found = _with_problem(known, ImageProblem.SAYS_NOTHING, output)
        return found.model_copy(update={"probed_with": probe_digest(observation.spec)})
    return ImageRecord(image=known.image, digest=pod.image_digest, version=str(version), at=observation.now)


def _with_problem(known: ImageRecord, problem: ImageProblem, detail: str) -> ImageRecord:
    return known.model_copy(update={"problem": problem, "detail": " ".join(detail.split())[:MAX_DETAIL_LENGTH]})


def _own_exit(pod: PodView, now: datetime) -> Terminated | None:
    """Return the exit status of a probe that finished on its own, or None if it is unfinished or was killed."""
    outcome = classify(Kind.IMAGE_PROBE, pod, now)
    return outcome.exit if outcome.cause is not Cause.KILLED else None


def _why_not_started(pod: PodView | None) -> str:
    if pod is None:
        return "The operator could not create the probe pod."
    waits = f"{pod.ccf.waiting_reason or ''} {pod.ccf.waiting_message or ''}".strip()
    return pod.unschedulable or waits or pod.message or f"The probe pod is in phase {pod.phase}."


def describe_probe(observation: Observation) -> str:
    """Describe the progress of the version probe."""
    pod = _probe(observation)
    if pod is None:
        return f"The operator is creating the probe pod {_probe_name(observation.name, observation.spec)}."
    if pod.ccf.terminated is not None:
        return f"The probe pod {pod.name} has finished, and the operator is reading its log."
    if pod.ccf.running:
        return f"The probe pod {pod.name} is running."
    return f"The probe pod {pod.name} has not started: {_why_not_started(pod)}"

"""Builds the messages for an outdated status, volumes that the status does not list, and unrestored backups."""

from collections.abc import Iterator, Mapping
from dataclasses import replace

from ccf_operator.api.decision import Action
from ccf_operator.api.obstacle_status import Obstacle, ObstacleReason
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.restore_status import OrphanedVolumes, SearchResult
from ccf_operator.domain.adoption.orphaned_volumes import (
    describe_missing,
    empty_volumes,
    missing_ledgers,
    service_without_volumes,
    step_after_ignoring,
)
from ccf_operator.domain.adoption.volume_scan import pods_possibly_running
from ccf_operator.domain.backup_text import opening_warnings
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.modes import source_result
from ccf_operator.domain.observation import FINAL_PHASES, PodView, scanner_name
from ccf_operator.domain.obstacles.tracking import obstacles_of
from ccf_operator.domain.presentation import offers
from ccf_operator.domain.presentation.machine_advice import LIST_CONTAINERS
from ccf_operator.domain.presentation.message import (
    Message,
    Step,
    decision_step,
    for_decision,
    for_person,
    optional,
)
from ccf_operator.domain.presentation.obstacles import advise_on_obstacles
from ccf_operator.domain.presentation.reasons import Runbook
from ccf_operator.domain.presentation.store_advice import repair_archive
from ccf_operator.domain.restore.searches import is_restore_late
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.domain.status_repair.rebuild_status import runs_without_status
from ccf_operator.domain.status_repair.stale_status import describe_evidence
from ccf_operator.model import names
from ccf_operator.model.command_lines import kubectl_command
from ccf_operator.model.plurals import counted

_RECREATE = (
    "delete the CCFNetwork, create it again with spec.restore, and ignore its old volumes. Before you delete it, set "
    "spec.deletionProtection to false."
)
_ADOPT_OLD_DISKS = (
    "Adopt them even if they are old. The recovery also reads the archive. If you restored a lost cluster, follow "
    f"{Runbook.CLUSTER_LOST.path}."
)

_DESCRIBED_VOLUMES = 10
"""How many orphaned volumes the message describes."""


def add_unrestored_backups(context: ReadOnlyContext, message: Message) -> Message:
    """Add the warnings about backups that a new service does not continue, and about a late `spec.restore`."""
    status = context.status
    if not status.volumes or context.observation.status.outdated is not None or status.outdated is not None:
        return message
    if status.service.public_key is not None and not status.is_superseded and (warnings := opening_warnings(status)):
        message = message.with_details(*warnings).preceded_by(*_instead_of_opening(context))
    is_harmless = source_result(status) in (SearchResult.PENDING, SearchResult.EMPTY, SearchResult.OWN)
    is_in_approval = status.adopted is not None and status.adopted.backups  # The approval reports the change.
    if not is_restore_late(context) or is_harmless or is_in_approval:
        return message
    found = (one.message for one in status.backup_searches or () if one.is_of_source)
    problem = "spec.restore has no effect, because it was added or changed after the network started."
    choice = "To keep this service, remove or correct spec.restore. To replace it and all its data with a backup,"
    return message.with_details(problem, *found).followed_by(optional(Step(f"{choice} {_RECREATE}")))


def _instead_of_opening(context: ReadOnlyContext) -> Iterator[Step]:
    status = context.status
    if status.is_unclaimed:  # The failover takes the place of these steps.
        return
    in_archive = [search.result for search in status.backup_searches or () if search.archive]
    if SearchResult.FAILED in in_archive:
        yield repair_archive(context, None)
    if SearchResult.FOUND in in_archive:
        yield Step("If another site runs the archived service, recreate this network with spec.standby.")
    yield Step(f"If you expect existing data, do not open this empty service. To restore a backup instead, {_RECREATE}")


def status_outdated(context: ReadOnlyContext) -> Message:
    outdated, found = context.status.outdated, context.status.orphaned_volumes
    restore = Step(
        "If you have a newer copy of the status, restore it. The operator then continues from that copy:",
        offers.restore_status(context),
    )
    otherwise = _advise_on_volumes(context, found) if found is not None else _advise_on_pods(context)
    advice = for_person(ActionKind.RESTORE_STATUS, restore)
    if otherwise is not None:
        advice = advice.followed_by(otherwise.preceded_by(Step("If you have no newer copy, continue below.")))
        if otherwise.required is not None and otherwise.required.kind is ActionKind.DECIDE:
            advice = replace(advice, required=otherwise.required)
    return (
        Message("The status is older than the state of the cluster, so the operator does not act on it.")
        .with_details(
            describe_evidence(outdated.evidence) if outdated is not None else None,
            _describe_volumes(found) if found is not None else None,
        )
        .with_advice(advice)
    )


def _advise_on_pods(context: ReadOnlyContext) -> Message:
    if running := pods_possibly_running(context.observation):
        return _terminate_pods(context, running)
    return optional(
        Step(
            "If the objects that status.message names are wrong, correct them. The operator checks again automatically."
        )
    )


def volumes_found(context: ReadOnlyContext) -> Message:
    found = context.status.orphaned_volumes
    assert found is not None
    problem = (
        "Volumes of an earlier network with this name exist. The operator does not start a new service, because "
        "their ledgers may hold committed transactions."
    )
    if names.restored_volume(context.name, context.uid) in {volume.name for volume in found.volumes}:
        problem = (
            "The backup has been restored to a volume. Before you adopt it, make sure that its service does not run "
            "anywhere else. The operator cannot see other clusters, or namespaces that it does not watch."
        )
    if (lost := service_without_volumes(context)) is not None:
        problem = (
            f"ConfigMap {names.identity_config_map(context.name)} still publishes service {lost[:8]} to clients, but "
            "the status and the volumes of that service are gone. The operator does not start a new service in its "
            "place."
        )
    if runs_without_status(context):
        problem = (
            "The status of this network was lost, but its nodes are still running. The operator leaves them running. "
            "It rebuilds the status when they all report the same service and a quorum reports it as open."
        )
    return Message(problem).with_details(_describe_volumes(found)).with_advice(_advise_on_volumes(context, found))


def _describe_volumes(found: OrphanedVolumes) -> str:
    sentences = [f"Volume {volume.name}: {volume.shows}" for volume in found.volumes[:_DESCRIBED_VOLUMES]]
    if len(found.volumes) > _DESCRIBED_VOLUMES:
        sentences.append(f"See status.orphanedVolumes for all {len(found.volumes)} volumes.")
    return join_sentences(*sentences) or "None of the volumes exists any longer."


def _terminate_pods(context: ReadOnlyContext, running: list[str]) -> Message:
    unreported = [name for name in running if _is_never_reported(context.observation.pods, name)]
    reported = [name for name in running if name not in unreported]
    delete = offers.delete_pods(context, reported) if reported else None
    steps = []
    if runs_without_status(context) or context.status.outdated is not None:
        wait = (
            "Wait for the operator to rebuild the status from the nodes that serve. If the service is not open, ask "
            "the members to open it. Continue below only if the status cannot be rebuilt."
        )
        steps.append(Step(wait))
    if reported:
        steps.append(Step("Delete the pods that may still be running:", delete))
    steps += [step for name in unreported for step in _release_pod(context, name)]
    steps.append(Step("The operator reads the volumes after the pods are gone."))
    return for_person(ActionKind.END_NODES, *steps, targets=running, command=delete.command if delete else None)


def _is_never_reported(pods: Mapping[str, PodView], name: str) -> bool:
    """Return whether a pod is being deleted and has finished without any report on its CCF container."""
    pod = pods[name]
    return pod.deleting and pod.phase in FINAL_PHASES and not pod.ccf.running and pod.ccf.terminated is None


def _release_pod(context: ReadOnlyContext, name: str) -> list[Step]:
    machine = context.observation.pods[name].machine
    where = f"Kubernetes node {machine}" if machine else "its Kubernetes node"
    return [
        Step(
            f"Pod {name} has finished, but the kubelet has not reported whether its container ever ran. To check, run "
            f"this on {where}:",
            LIST_CONTAINERS,
        ),
        Step(
            "Only if none of its containers is running, remove the pod's finalizers:",
            offers.forget_pod(context, name),
        ),
    ]


def _reader_obstacles(context: ReadOnlyContext, found: OrphanedVolumes) -> list[Obstacle]:
    """Return the obstacles of the unread volumes, and of the pods that read them."""
    unread = [volume for volume in found.volumes if volume.being_read]
    readers = {scanner_name(context.observation, volume.uid) for volume in unread}
    return obstacles_of(context.status.obstacles, readers | {volume.name for volume in unread})


def _advise_on_volumes(context: ReadOnlyContext, found: OrphanedVolumes) -> Message | None:
    """Advise on volumes that the status does not list. A decision is offered only after the operator has read them."""
    if running := pods_possibly_running(context.observation):
        return _terminate_pods(context, running)
    about_volumes = obstacles_of(context.status.obstacles, {volume.name for volume in found.volumes})
    if newer := [one for one in about_volumes if one.reason == ObstacleReason.NEWER_FORMAT]:
        return advise_on_obstacles(newer, context.namespace)
    if found.token is None:
        if _reader_obstacles(context, found):
            return None  # The advice for that obstacle becomes the next step.
        read = sum(not volume.being_read for volume in found.volumes)
        total = counted(len(found.volumes), "volume")
        return optional(
            Step(
                f"Wait until the operator has read all volumes ({read} of {total} so far). It then lists the decisions "
                "that you can make."
            )
        )
    return _offer_decisions(context, found, found.token).preceded_by(*_restore_missing_ledgers(context))


def _restore_missing_ledgers(context: ReadOnlyContext) -> list[Step]:
    if not (missing := describe_missing(context, missing_ledgers(context).values())):
        return []
    advice = "The disks are older than their PVCs. If you have newer snapshots, restore those before you decide."
    if empty_volumes(context):
        advice = (
            "A file backup that is restored without pods leaves the PVCs empty. If you have snapshots of the disks, "
            "restore those before you decide."
        )
    return [Step(join_sentences(*missing, advice))]


def _offer_decisions(context: ReadOnlyContext, found: OrphanedVolumes, token: str) -> Message:
    if service_without_volumes(context) is not None:
        restore = Step(
            "Restore a copy of the status, or recreate the PVCs of any retained volumes so that the operator reads "
            "them. To list the volumes, run:",
            kubectl_command("get", "pv"),
        )
        text = "To abandon that service permanently and start a new one, run:"
        return for_decision(Action.IGNORE, restore, decision_step(context, text, Action.IGNORE, token))
    text = f"To ignore these volumes permanently and {step_after_ignoring(context)}, run:"
    if context.status.outdated is not None:
        text = "To permanently ignore the volumes that the status does not list, run:"
    ignore = decision_step(context, text, Action.IGNORE, token)
    if found.to_choose_from:
        choices = [
            decision_step(context, f"To recover the service on volume {name}, run:", Action.ADOPT, token, volume=name)
            for name in found.to_choose_from
        ]
        find_out = Step("The volumes hold more than one service. Find out which one clients used last.")
        return for_decision(Action.ADOPT, find_out, *choices, ignore)
    if any(volume.service is not None for volume in found.volumes):
        adopt = decision_step(context, "To recover the service from these volumes, run:", Action.ADOPT, token)
        is_restored = names.restored_volume(context.name, context.uid) in {volume.name for volume in found.volumes}
        change = [Step("To restore another backup instead, change spec.restore.")] if is_restored else []
        if context.observation.archive is not None:
            change.insert(0, Step(_ADOPT_OLD_DISKS))
        return for_decision(Action.ADOPT, adopt, *change, ignore)
    return for_decision(Action.IGNORE, ignore)
